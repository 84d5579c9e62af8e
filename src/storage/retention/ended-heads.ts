// Supports --storage.whole-blocks.path, which gets a copy of each window as one block with the samples of all shards.
// A shard cuts a window only when newer samples arrive, so a shard whose series have all ended keeps its last samples
// in the head. Such heads are written to blocks of their own, which are read only to make those copies:
// ‹data›/promhive/ended/‹ULID›/. A window is the time range of one block, usually two hours, and to cut it is to write
// it from the head to a block.
import { largest, smallest } from '../../core/base/extremes.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { blockNames, deleteBlock, sweepUnfinished } from '../tsdb/block/directory.ts'
import { readMeta, type BlockMeta } from '../tsdb/block/meta.ts'
import { operations } from '../shards/shared/operations.ts'
import type { HeadState } from '../shards/shared/worker-protocol.ts'
import type { StorageWorkers } from '../shards/main/workers.ts'

export type EndedHeadsDependencies = Readonly<{
  options: Readonly<{ dataDirectory: string; chunkRangeMs: number }>
  disk: Disk
  clock: Pick<Clock, 'nowMs'>
  workers: Pick<StorageWorkers, 'requestAll'>
}>

/**
 * `ended`: the number of ended heads. `blocks` have their samples;
 * `headFromMs` is the start of the oldest window that is neither in these nor in the usual blocks.
 */
export type WrittenHeads = Readonly<{ ended: number; headFromMs: number; blocks: readonly BlockMeta[] }>

const target = 'promhive/ended'
/**
 * A head has ended when its newest sample is this far behind those of other shards, as a share of a window.
 * Live shards cut their windows with a similar delay.
 */
const behindPart = 7 / 12

export class EndedHeads {
  readonly #deps: EndedHeadsDependencies
  /**
   * Time of the newest sample of each shard at the last call: a shard that still receives old samples has not ended.
   */
  #before: ReadonlyMap<number, number> = new Map()

  constructor(deps: EndedHeadsDependencies) {
    this.#deps = deps
  }

  /** Writes the heads that have ended, unless their blocks exist, and removes the blocks of others. */
  async write(heads: readonly HeadState[]): Promise<WrittenHeads> {
    const { options, disk, clock, workers } = this.#deps
    // one sample with a time in the future must not make all other shards look old
    const newestMs = Math.min(clock.nowMs(), largest(heads.map((head) => head.newestMs)))
    const settledMs = newestMs - options.chunkRangeMs * behindPart
    const before = this.#before
    this.#before = new Map(heads.map((head) => [head.shard, head.newestMs]))
    const hasEnded = (head: HeadState): boolean => head.newestMs < settledMs && before.get(head.shard) === head.newestMs
    // `fromMs` is the start of a head's oldest window, and Infinity for an empty head
    const { ended = [], live = [] } = Object.groupBy(
      heads.filter(({ fromMs }) => fromMs < Infinity),
      (head) => (hasEnded(head) ? 'ended' : 'live'),
    )
    const directory = `${options.dataDirectory}/${target}`
    const shards = ended.map(({ shard }) => shard)
    const names =
      shards.length === 0 ? [] : (await workers.requestAll(operations.writeHeads, { directory, shards })).flat()
    if (disk.exists(directory)) {
      sweepUnfinished(disk, directory)
      for (const ulid of blockNames(disk, directory)) if (!names.includes(ulid)) deleteBlock(disk, directory, ulid)
    }
    return {
      ended: ended.length,
      headFromMs: Math.min(smallest(live.map(({ fromMs }) => fromMs)), ended.length > 0 ? settledMs : Infinity),
      // the names of a copy's parts are relative to the data directory
      blocks: names.map((ulid) => ({ ...readMeta(disk, `${directory}/${ulid}`), ulid: `${target}/${ulid}` })),
    }
  }
}
