// Reads foreign blocks: those written by Prometheus or another program, which contain series of all shards. The worker with shard 0 manages
// them. Each worker reads only its own shards' series from them, so that all samples of a series come from one worker.
import { ByteWriter } from '../../../src/base/bytes.ts'
import { messageOf } from '../../../src/base/errors.ts'
import type { Logger } from '../../../src/base/logger.ts'
import { encodeLabels, placementHash } from '../../../src/model/label-bytes.ts'
import type { Disk } from '../../../src/ports/disk.ts'
import type { PageCache } from '../../../src/tsdb/block/pages.ts'
import { BlockReader, type BlockSeriesSet } from '../../../src/tsdb/block/reader.ts'
import type { SeriesPart } from '../../../src/tsdb/query/merged-source.ts'
import type { BatchDeletion } from '../../../protocols/bus/batch-parts.ts'

export type ForeignBlocksDependencies = Readonly<{
  disk: Disk
  cache: PageCache
  directory: string
  log: Logger
  /** Called before a block is closed. */
  beforeClosing: () => void
}>

/** The foreign blocks that this worker reads and another one manages. */
export class ForeignBlocks {
  readonly #deps: ForeignBlocksDependencies
  readonly #open = new Map<string, Readonly<{ block: BlockReader; deleted: number }>>()

  constructor(deps: ForeignBlocksDependencies) {
    this.#deps = deps
  }

  *blocks(): Generator<BlockReader> {
    for (const { block } of this.#open.values()) yield block
  }

  /** Opens a block, or opens it again if samples were deleted in it since. Returns whether this changed anything. */
  open(ulid: string): boolean {
    const { disk, cache, directory, log } = this.#deps
    const path = `${directory}/${ulid}`
    const known = this.#open.get(ulid)
    try {
      const deleted = disk.exists(`${path}/tombstones`) ? disk.stat(`${path}/tombstones`).sizeBytes : 0
      if (known?.deleted === deleted) return false
      const block = BlockReader.open(disk, cache, path)
      // keep the files open, because the managing worker may delete the block at any time
      block.hold()
      this.#close(ulid)
      this.#open.set(ulid, { block, deleted })
      return true
    } catch (thrown) {
      log.warn({ block: ulid, err: messageOf(thrown) }, 'a block of another program cannot be read now')
      return false
    }
  }

  /** Closes deleted blocks. Returns whether there were any. */
  keep(present: ReadonlySet<string>): boolean {
    const gone = [...this.#open.keys()].filter((ulid) => !present.has(ulid))
    for (const ulid of gone) this.#close(ulid)
    return gone.length > 0
  }

  /** Hides deleted samples until the tombstones are in the blocks' files. */
  hide(deletions: readonly BatchDeletion[]): void {
    for (const { block } of this.#open.values()) for (const { matchers, startMs, endMs } of deletions) block.hide(matchers, startMs, endMs)
  }

  close(): void {
    for (const ulid of this.#open.keys()) this.#close(ulid)
  }

  #close(ulid: string): void {
    const known = this.#open.get(ulid)
    if (known === undefined) return
    this.#deps.beforeClosing()
    known.block.close()
    this.#open.delete(ulid)
  }
}

const labelBytes = new ByteWriter(1024)

/** `shard` null: the block has series of all shards. */
export type BlockPart = SeriesPart & Readonly<{ shard: number | null; block: BlockReader }>

/** Limits parts to the series of those shards for which `isMeant` is true. */
export function partsOfShards(parts: readonly BlockPart[], total: number, isMeant: (shard: number) => boolean): SeriesPart[] {
  return parts
    .filter(({ shard }) => shard === null || isMeant(shard))
    .map((part): SeriesPart => {
      if (part.shard !== null) return part
      const { block, minTime, maxTime } = part
      const select: SeriesPart['select'] = (matchers, startMs, endMs) =>
        ofShards(block, block.selectCompiled(matchers, startMs, endMs), total, isMeant)
      return { minTime, maxTime, select }
    })
}

/** Limits a set to the series of those shards for which `isMeant` is true. */
function ofShards(block: BlockReader, set: BlockSeriesSet, total: number, isMeant: (shard: number) => boolean): BlockSeriesSet {
  return set.filtered((ref) => {
    labelBytes.length = 0
    encodeLabels(block.labelsOf(ref), labelBytes)
    return isMeant(placementHash(labelBytes) & (total - 1))
  })
}
