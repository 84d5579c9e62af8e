// Records a gap for the time in which this node was down, if both the log and all other replicas are given up before
// the node could catch up. It cannot know whether the others stored samples meanwhile, so the operator must decide.
import type { Membership } from '../../../actors/membership/membership.ts'
import { logOf, nodeOf, type TableRow } from '../../../protocols/bus/cluster-table.ts'
import type { ShardId } from '../../model/ids.ts'
import type { Clock } from '../../ports/clock.ts'
import type { StorageWorkers } from '../../storage/main/workers.ts'
import { gapId } from '../../storage/shared/losses.ts'
import { operations } from '../../storage/shared/operations.ts'
import { repairOperations } from '../../storage/shared/repair-operations.ts'
import type { ConfirmedEnds } from '../reading/confirmed-ends.ts'

type DowntimeGapsDependencies = Readonly<{
  membership: Pick<Membership, 'table' | 'number'>
  confirmed: Pick<ConfirmedEnds, 'firstEnd'>
  clock: Clock
}>

export class DowntimeGaps {
  readonly #deps: DowntimeGapsDependencies
  readonly #startMs: number
  readonly #rowsAtStart: readonly TableRow[]

  constructor(deps: DowntimeGapsDependencies) {
    this.#deps = deps
    this.#startMs = Math.ceil(deps.clock.nowMs())
    this.#rowsAtStart = deps.membership.table.rows
  }

  /** To be called before a replica continues in a log that replaces a lost one. */
  async record(shard: ShardId, workers: StorageWorkers): Promise<void> {
    const { membership, confirmed } = this.#deps
    const { table, number } = membership
    const row = this.#rowsAtStart[shard]
    const position = workers.positionOf(shard)
    if (row?.ready.includes(number) !== true || position?.log !== logOf(row)) return

    // NATS reports a lost log as empty
    const hasSeenLog = (confirmed.firstEnd(shard) ?? 0) >= position.log
    const others = row.ready.filter((node) => node !== number)
    const areGivenUp = others.length > 0 && others.every((node) => nodeOf(table, node)?.state !== 'member')
    if (hasSeenLog || !areGivenUp) return

    const { toMs: newestMs } = await workers.requestOwner(shard, operations.since, { shard, offset: 0 })
    if (newestMs === -Infinity || newestMs >= this.#startMs) return
    await workers.requestOwner(shard, repairOperations.addLoss, {
      shard,
      id: gapId(position.offset),
      span: { startMs: newestMs, endMs: this.#startMs },
      cause: 'the other replicas were given up before this node had caught up after its start',
    })
  }
}
