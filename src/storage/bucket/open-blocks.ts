// What the queries of a bucket share: its blocks by server, and the indexes that are open.
import { Cancel, type Cancellation } from '../../core/base/cancel.ts'
import { PageCache } from '../tsdb/block/pages.ts'
import type { DamagedBlock, HistoryBlock } from './blocks/description.ts'
import { RemoteBlock } from './blocks/reader.ts'
import { hasAll } from './duplicates.ts'
import { unlessAborted, type Fetcher } from './fetcher.ts'
import { Reading, type ReadScope, type Unlisted } from './query-access.ts'
import { blocksBySource, type HistoryIdentity, type SourceBlocks, type SourceExtent } from './sources.ts'
import type { Deletion } from '../../../protocols/bus/history-messages.ts'

const openBlocksMax = 64
const ulidLength = 26
export const pageCacheBytesDefault = 32 << 20

export class HistoryReader {
  /** This server's external labels and replica labels. */
  identity: HistoryIdentity
  /** The deletions of series that queries apply. */
  deletions: readonly Deletion[] = []
  readonly #fetcher: Fetcher
  readonly #cache: PageCache
  /** Least recently used first. */
  readonly #openBlocks = new Map<string, Promise<RemoteBlock>>()
  /** The blocks, grouped by the server that wrote them. */
  #sources: readonly SourceBlocks[] = []

  constructor(fetcher: Fetcher, identity: HistoryIdentity, pageCacheBytes = pageCacheBytesDefault) {
    this.#fetcher = fetcher
    this.identity = identity
    this.#cache = new PageCache(pageCacheBytes)
  }

  /** Sets the blocks to read from now on. Closes all others, and drops their files from the cache. */
  use(intact: readonly HistoryBlock[], damaged: readonly DamagedBlock[] = []): void {
    // One changed byte must not hide weeks of all series. Queries compare checksums themselves, and report what they
    // cannot read.
    const { readable = [], unreadable = [] } = Object.groupBy(damaged, (entry) =>
      entry.isReadable === true ? 'readable' : 'unreadable',
    )
    // A damaged block is not read if an intact one that is at least as fine was made from the same blocks (`sources`)
    const isNeeded = ({ labels, resolutionMs, sources }: HistoryBlock): boolean =>
      !intact.some(
        (other) => other.labels === labels && other.resolutionMs <= resolutionMs && hasAll(other.sources, sources),
      )
    const blocks = [...intact, ...readable.map(({ block }) => block).filter(isNeeded)]
    this.#sources = blocksBySource(blocks, unreadable)

    const names = new Set(blocks.map(({ ulid }) => ulid))
    for (const ulid of this.#openBlocks.keys()) if (!names.has(ulid)) this.#close(ulid)
    // A key begins with its block's ULID
    this.#fetcher.files.forget((key) => !names.has(key.slice(0, ulidLength)))
  }

  /** For each server: its labels, and the time range of its blocks. */
  extents(): SourceExtent[] {
    return this.#sources.map(({ labels, startMs, endMs }) => ({ labels, startMs, endMs }))
  }

  /** Begins a query. The caller closes the result. @param unlisted blocks that an outdated list may lack. */
  begin(scope: ReadScope, signal: Cancellation, unlisted: readonly Unlisted[] = []): Reading {
    const identity = { ...this.identity, replicaLabels: scope.replicaLabels ?? this.identity.replicaLabels }
    const open = (block: HistoryBlock): Promise<RemoteBlock> => this.open(block, signal)
    return new Reading({ identity, blocks: this.#sources, deletions: this.deletions, unlisted, open }, scope, signal)
  }

  /** Opens a block. Its index stays in the cache until the caller calls `unpin` on it. */
  async open(description: HistoryBlock, signal: Cancellation = new Cancel()): Promise<RemoteBlock> {
    const block = await unlessAborted(this.#getOrOpen(description), signal)
    block.pin()
    return block
  }

  close(): void {
    for (const ulid of this.#openBlocks.keys()) this.#close(ulid)
  }

  #getOrOpen(block: HistoryBlock): Promise<RemoteBlock> {
    const { ulid } = block
    let open = this.#openBlocks.get(ulid)
    if (open === undefined) {
      // Not canceled with the query that opens the block, because other queries may wait for it
      open = RemoteBlock.open(block, this.#fetcher, this.#cache, new Cancel())
      const opening = open
      // A failure is forgotten, so that the next query tries again
      open.catch(() => {
        if (this.#openBlocks.get(ulid) === opening) this.#openBlocks.delete(ulid)
      })
    }

    // Moves the block to the end of the map, as the most recently used one
    this.#openBlocks.delete(ulid)
    this.#openBlocks.set(ulid, open)
    if (this.#openBlocks.size > openBlocksMax) {
      const [leastRecentlyUsed] = this.#openBlocks.keys()
      this.#close(leastRecentlyUsed!)
    }
    return open
  }

  #close(ulid: string): void {
    const open = this.#openBlocks.get(ulid)
    this.#openBlocks.delete(ulid)
    open?.then(
      (block) => block.close(),
      () => {},
    )
  }
}
