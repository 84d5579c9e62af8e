// Raises the wanted number of shards in the table when the hive has more nodes than shards, or a shard that this node
// leads has too many series. shard-splitter.ts then does the splits. A split cannot be undone, so the condition must
// hold for a long time while all members are up. A rolling replacement of nodes or a burst of series therefore causes
// no split.
import { currentNodes } from '../../../protocols/http/node-states.ts'
import { wantedShards } from '../../../cluster/placement/plan-splits.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { hourMs } from '../../core/base/time/units.ts'
import type { ShardId } from '../../core/model/ids.ts'
import { hiveShardsMax, powerOfTwoAtLeast } from '../../../protocols/bus/shard-numbers.ts'
import type { Clock, Timer } from '../../core/ports/clock.ts'
import { leaderOf, type Membership } from '../../../actors/membership/membership.ts'

export type AutoSplitDependencies = Readonly<{
  membership: Pick<Membership, 'number' | 'table' | 'isAlive' | 'isPartitioned' | 'reshard'>
  /** The number of series that writers have open or have recently written, in this node's replica of a shard. */
  activeSeries: (shard: ShardId) => Promise<number>
  clock: Clock
  logger: Logger
}>

/** A shard with more series is too large, because a single thread has to apply all its samples. */
export const shardSeriesMax = 2_000_000
/** How long the hive must have more nodes than shards before it splits. */
export const outnumberedForMs = 30 * 60_000
/**
 * How long a shard must have too many series before the hive splits. It is well above an hour, because even the series
 * of a short burst count as active for an hour after their last sample.
 */
export const oversizedForMs = 3 * hourMs
const checkEveryMs = 60_000

/** Tracks for how long a condition has held at every poll. */
class LastingCondition {
  /** The first and the latest poll of the current period; null while the condition does not hold. */
  #period: Readonly<{ startMs: number; endMs: number }> | null = null

  note(holds: boolean, nowMs: number): void {
    this.#period = holds ? { startMs: this.#period?.startMs ?? nowMs, endMs: nowMs } : null
  }

  hasLasted(durationMs: number): boolean {
    return this.#period !== null && this.#period.endMs - this.#period.startMs >= durationMs
  }
}

export class AutoSplit {
  readonly #deps: AutoSplitDependencies
  readonly #tooManyNodes = new LastingCondition()
  readonly #tooManySeries = new LastingCondition()
  #timer: Timer | null = null
  #isStopped = false

  constructor(deps: AutoSplitDependencies) {
    this.#deps = deps
    this.#schedulePoll()
  }

  #schedulePoll(): void {
    if (this.#isStopped) return
    this.#timer = this.#deps.clock.after(checkEveryMs, () => {
      void this.#poll()
        .catch((thrown: unknown) => {
          if (!(thrown instanceof PromhiveError)) throw thrown
          this.#deps.logger.debug({ err: messageOf(thrown) }, 'Cannot check the number of shards now')
        })
        .finally(() => this.#schedulePoll())
    })
  }

  async #poll(): Promise<void> {
    const { membership, clock, logger } = this.#deps
    const { table, isPartitioned } = membership
    const shardCount = table.rows.length
    const nodes = currentNodes(table)
    const areAllMembersUp =
      !isPartitioned && nodes.every(({ number, state }) => state === 'member' && membership.isAlive(number))
    const isSplitPending = shardCount !== wantedShards(table)
    const canHaveMoreShards = shardCount < hiveShardsMax
    const mayGrow = areAllMembersUp && !isSplitPending && canHaveMoreShards
    const series = mayGrow ? await this.#seriesOfLargestShard() : 0

    // With no more nodes than replicas of a shard (`copies`), every node has all series, and more shards would only add
    // logs.
    const hasSpareNodes = nodes.length > Math.max(shardCount, table.copies)
    this.#tooManyNodes.note(mayGrow && hasSpareNodes, clock.monotonicMs())
    this.#tooManySeries.note(series > shardSeriesMax, clock.monotonicMs())
    const isOutnumbered = this.#tooManyNodes.hasLasted(outnumberedForMs)
    const isOversized = this.#tooManySeries.hasLasted(oversizedForMs)
    if (!isOutnumbered && !isOversized) return

    // Every node gets at least one shard. Series are spread by hash, so if one shard is too large, all are split.
    const newShardCount = isOutnumbered ? powerOfTwoAtLeast(nodes.length) : 2 * shardCount
    // Another node may have raised the number while this one counted its series.
    if (wantedShards(membership.table) !== shardCount) return

    await membership.reshard(newShardCount)
    logger.warn(
      { from: shardCount, to: newShardCount, nodes: nodes.length, series },
      'The hive has outgrown its shards, and splits them',
    )
  }

  /** The highest number of active series among the shards that this node leads. */
  async #seriesOfLargestShard(): Promise<number> {
    const { membership, activeSeries } = this.#deps
    let mostSeries = 0
    for (const shard of membership.table.rows.keys())
      if (leaderOf(membership, shard) === membership.number)
        mostSeries = Math.max(mostSeries, await activeSeries(shard))
    return mostSeries
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }
}
