// Measures the series, bytes and oldest sample of groups of series, in the heads and blocks of all storage workers of
// this server or node. One measurement runs at a time. Blocks never change, so each is read once for a grouping.
// A grouping says how series are divided into groups, such as by retention rule. A part is one group's share of a block
// or head.
import type { Cancellation } from '../../../core/base/cancel.ts'
import { largest } from '../../../core/base/extremes.ts'
import { Serial } from '../../../core/base/serial.ts'
import { weekMs } from '../../../core/base/time/units.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { StorageWorkers } from '../../shards/main/workers.ts'
import { usageOperations } from '../../shards/shared/usage-operations.ts'
import type { BlockFacts } from '../../tsdb/sampling/contents.ts'
import { sumOfBytes } from '../../tsdb/sampling/draw.ts'
import type { Grouping, GroupKey, GroupOptions, HeadGrouping } from '../../tsdb/sampling/groups.ts'
import { addHeadParts, emptyHeadPart, type HeadPart } from '../../tsdb/sampling/head-groups.ts'
import {
  blockOptions,
  blocksMax,
  measureStoredGroups,
  type BlockGroups,
  type StoredGroups,
} from '../../tsdb/sampling/stored-groups.ts'

export type StoredSeriesDependencies = Readonly<{
  workers: Pick<StorageWorkers, 'requestAll'>
  clock: Pick<Clock, 'nowMs'>
  /** A hive imports a block that has no shard into its shards. The samples are then there twice, and count once. */
  hive: object | undefined
}>

export type GroupsQuery = Readonly<{
  grouping: Grouping
  /** A tenant's matchers. Default: all series. */
  scope?: readonly Matcher[]
  /**
   * Whether to estimate the size that the newest week's blocks in Prometheus' format (plain) would have in Promhive's
   * own, smaller one (dense). Default: no.
   */
  estimatesDense?: boolean
}>

/** About so many series are read in the head of each worker. */
const headMeasuredMax = 2_000
/** The parts of groups that stay in memory, about 150 bytes each. */
const cachedPartsMax = 50_000
const cachedQueriesMax = 8

export class StoredSeries {
  readonly #deps: StoredSeriesDependencies
  readonly #measuring = new Serial()
  /** By query, the least recently used first, and then by the name of the block. */
  readonly #cache = new Map<string, ReadonlyMap<string, BlockGroups>>()

  constructor(deps: StoredSeriesDependencies) {
    this.#deps = deps
  }

  /** @param signal may be a reservation of query memory, which the workers then charge. */
  measure(query: GroupsQuery, signal?: Cancellation): Promise<StoredGroups> {
    return this.#measuring.run(() => this.#measure(query, signal))
  }

  /** Measures only the samples that are not in blocks yet. */
  async measureHead(
    grouping: HeadGrouping,
    scope: readonly Matcher[],
    signal?: Cancellation,
  ): Promise<ReadonlyMap<GroupKey, HeadPart>> {
    const { workers, clock } = this.#deps
    // `encodedMax` is the number of series whose size in the dense format is estimated
    const responses = await workers.requestAll(
      usageOperations.headGroups,
      { grouping, scope, measuredMax: headMeasuredMax, encodedMax: 0, nowMs: clock.nowMs() },
      signal,
    )
    const head = new Map<GroupKey, HeadPart>()
    for (const [key, part] of responses.flat()) head.set(key, addHeadParts(head.get(key) ?? emptyHeadPart, part))
    return head
  }

  async #measure(query: GroupsQuery, signal: Cancellation | undefined): Promise<StoredGroups> {
    const { workers, clock, hive } = this.#deps
    const { grouping, scope = [], estimatesDense = false } = query
    const head = await this.measureHead(grouping, scope, signal)

    const usages = await workers.requestAll(usageOperations.usage, null, signal)
    const isBeingImported = ({ shard }: BlockFacts): boolean => shard === null && hive !== undefined
    const blocks = usages.flatMap((usage) => usage.blocks).filter((block) => !isBeingImported(block))
    const totalBytes = sumOfBytes(blocks)
    const plainEndMs = largest(blocks.filter(({ isDense }) => !isDense).map(({ endMs }) => endMs))
    const estimateDenseFromMs = estimatesDense ? Math.min(plainEndMs, clock.nowMs()) - weekMs : Infinity

    const cacheKey = JSON.stringify([grouping, scope, estimatesDense])
    const cached = this.#cache.get(cacheKey)
    const usedBlocks = new Map<string, BlockGroups>()

    const readBlock = async ({ ulid, bytes, endMs }: BlockFacts): Promise<BlockGroups | null> => {
      const shareOfStorage = bytes / totalBytes
      const options = blockOptions({ grouping, scope, estimatesDense: endMs > estimateDenseFromMs }, shareOfStorage)
      const groups = cached?.get(ulid) ?? (await this.#readFromWorker(ulid, options, signal))
      if (groups !== null) usedBlocks.set(ulid, groups)
      return groups
    }
    const stored = await measureStoredGroups({ blocks, head }, blocksMax[grouping.kind], readBlock)
    this.#remember(cacheKey, usedBlocks)
    return stored
  }

  async #readFromWorker(
    ulid: string,
    options: GroupOptions,
    signal: Cancellation | undefined,
  ): Promise<BlockGroups | null> {
    const responses = await this.#deps.workers.requestAll(usageOperations.blockGroups, { ...options, ulid }, signal)
    const found = responses.find((response) => response !== null)
    return found === undefined ? null : { sizeBytes: found.sizeBytes, parts: new Map(found.parts) }
  }

  #remember(cacheKey: string, blocks: ReadonlyMap<string, BlockGroups>): void {
    const cache = this.#cache
    cache.delete(cacheKey)
    if (countParts([blocks]) > cachedPartsMax) return
    cache.set(cacheKey, blocks)
    while (cache.size > cachedQueriesMax || countParts([...cache.values()]) > cachedPartsMax) {
      const [leastRecentlyUsed] = cache.keys()
      cache.delete(leastRecentlyUsed!)
    }
  }
}

function countParts(lists: readonly ReadonlyMap<string, BlockGroups>[]): number {
  return lists.flatMap((blocks) => [...blocks.values()]).reduce((sum, { parts }) => sum + parts.size, 0)
}
