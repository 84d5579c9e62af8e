// Reads foreign blocks: those written by Prometheus or another program, which contain series of all shards. The first
// worker of each node manages their files. Each worker reads only its own shards' series from them, so that all samples
// of a series come from one worker. The same hash filter applies to the blocks that a shard wrote before it split.
import { crc32c } from '../../../core/base/crc32c.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { largest } from '../../../core/base/extremes.ts'
import type { Logger } from '../../../core/base/logger.ts'
import { hashOfLabels } from '../../../core/model/label-bytes.ts'
import type { Labels } from '../../../core/model/labels.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import type { PageCache } from '../../tsdb/block/pages.ts'
import { BlockReader } from '../../tsdb/block/reader.ts'
import type { SeriesPart } from '../../tsdb/query/merged-source.ts'
import type { BatchDeletion } from '../../../../protocols/bus/batch-parts.ts'
import type { Shard } from './shard.ts'

export type ForeignBlocksDependencies = Readonly<{
  disk: Disk
  cache: PageCache
  directory: string
  log: Logger
  /** Called before a block is closed. */
  beforeClosing: () => void
}>

const checksumBytes = 4

/** The foreign blocks that this worker reads and another one manages. */
export class ForeignBlocks {
  readonly #deps: ForeignBlocksDependencies
  /** By ULID. The checksum is from the time when the block was opened. */
  readonly #open = new Map<string, Readonly<{ block: BlockReader; tombstonesChecksum: number }>>()

  constructor(deps: ForeignBlocksDependencies) {
    this.#deps = deps
  }

  *blocks(): Generator<BlockReader> {
    for (const { block } of this.#open.values()) yield block
  }

  /** Opens a block, or opens it again if samples were deleted in it since. Returns whether this changed anything. */
  open(ulid: string): boolean {
    const { disk, cache, directory } = this.#deps
    const path = `${directory}/${ulid}`
    // A change of the tombstones is detected by a checksum, because a deletion that widens an earlier one may leave the
    // size unchanged. The file ends with its own checksum. That is left out, because a CRC over data and its CRC is
    // constant
    const tombstones = disk.exists(`${path}/tombstones`) ? disk.read(`${path}/tombstones`) : new Uint8Array(0)
    const tombstonesChecksum = crc32c(tombstones, 0, Math.max(0, tombstones.length - checksumBytes))
    if (this.#open.get(ulid)?.tombstonesChecksum === tombstonesChecksum) return false

    const block = BlockReader.open(disk, cache, path)
    // keep the files open, because the managing worker may delete the block at any time
    block.hold()
    this.forget(ulid)
    this.#open.set(ulid, { block, tombstonesChecksum })
    return true
  }

  /** Returns whether any block was closed. */
  closeAllExcept(present: ReadonlySet<string>): boolean {
    const gone = [...this.#open.keys()].filter((ulid) => !present.has(ulid))
    for (const ulid of gone) this.forget(ulid)
    return gone.length > 0
  }

  /** Hides deleted samples until the tombstones are in the blocks' files. */
  hide(deletions: readonly BatchDeletion[]): void {
    for (const [ulid, { block }] of this.#open) {
      try {
        for (const { matchers, startMs, endMs } of deletions) block.hide(matchers, startMs, endMs)
      } catch (thrown) {
        if (!(thrown instanceof PromhiveError)) throw thrown
        this.#deps.log.error({ block: ulid, err: thrown.message }, 'cannot delete in a damaged block')
      }
    }
  }

  close(): void {
    for (const ulid of this.#open.keys()) this.forget(ulid)
  }

  forget(ulid: string): void {
    const entry = this.#open.get(ulid)
    if (entry === undefined) return
    this.#deps.beforeClosing()
    entry.block.close()
    this.#open.delete(ulid)
  }
}

/** A block as a source of series for queries. `shard` is null if the block has series of all shards. */
export type BlockPart = Omit<SeriesPart, 'select'> &
  Readonly<{ shard: number | null; block: BlockReader; select: BlockReader['selectCompiled'] }>

/** The series of some shards: those whose placement hash, modulo `total`, passes `includesRemainder`. */
export type HashFilter = Readonly<{ total: number; includesRemainder: (remainder: number) => boolean }>

/**
 * A shard has the series whose hash equals its id modulo a power of two, its modulus, which a split doubles.
 * @param shardsTotal the modulus of shards that have never split.
 */
export function hashFilterOf(shards: readonly Pick<Shard, 'id' | 'modulus'>[], shardsTotal: number): HashFilter {
  const total = Math.max(shardsTotal, largest(shards.map(({ modulus }) => modulus)))
  const mask = new Uint8Array(total)
  for (const { id, modulus } of shards) {
    const stride = Math.max(shardsTotal, modulus)
    for (let remainder = id; remainder < total; remainder += stride) mask[remainder] = 1
  }
  return { total, includesRemainder: (remainder) => mask[remainder] === 1 }
}

export function passes({ total, includesRemainder }: HashFilter, labels: Labels): boolean {
  // `total` is a power of two
  const remainder = hashOfLabels(labels) & (total - 1)
  return includesRemainder(remainder)
}

/** Limits a part to the series that pass a filter. */
export function filteredPart(part: BlockPart, filter: HashFilter): SeriesPart {
  const { block, minTime, maxTime, isRetired = false } = part
  const select: SeriesPart['select'] = (matchers, startMs, endMs, hints) =>
    part.select(matchers, startMs, endMs, hints).filtered((ref) => passes(filter, block.labelsOf(ref)))
  return { minTime, maxTime, isRetired, select }
}
