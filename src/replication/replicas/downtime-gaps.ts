// Records a gap, a time range in which a replica may lack samples, after this sequence of events:
//
//   1. This node is down, while other replicas of a shard may go on storing samples.
//   2. NATS loses the shard's log, and the nodes of all other in-sync replicas are drained ("given up").
//   3. A new log continues from this node's replica, which has had no chance to catch up.
//
// No node can tell whether samples were stored during the downtime. So queries of that time warn, until the operator
// accepts the loss.
import type { Membership } from '../../../actors/membership/membership.ts'
import { logStartOf, nodeOf, type TableRow } from '../../../protocols/bus/cluster-table.ts'
import type { ShardId } from '../../core/model/ids.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { StorageWorkers } from '../../storage/shards/main/workers.ts'
import { gapId } from '../../storage/shards/shared/losses.ts'
import { operations } from '../../storage/shards/shared/operations.ts'
import { repairOperations } from '../../storage/shards/shared/repair-operations.ts'
import type { ConfirmedEnds } from '../reading/confirmed-ends.ts'

type DowntimeGapsDependencies = Readonly<{
  membership: Pick<Membership, 'table' | 'number'>
  /** `firstEnd` is the first end of a log that NATS has reported to this process. */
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
    // In the shard's row of the table, `ready` lists the nodes with in-sync replicas
    const row = this.#rowsAtStart[shard]
    const position = workers.positionOf(shard)
    const wasInSync = row !== undefined && row.ready.includes(number)
    // Only the log that was current at this node's start had the records of the downtime. A log is identified by its
    // first offset, which `logStartOf` returns for the current one
    if (!wasInSync || position?.log !== logStartOf(row)) return

    // Whether the log still existed after this node's start. NATS reports a lost log as empty, so its end then lies
    // before `position.log`, the log's first offset
    const firstReportedEnd = confirmed.firstEnd(shard) ?? 0
    const hasSeenLog = firstReportedEnd >= position.log
    const others = row.ready.filter((node) => node !== number)
    const areGivenUp = others.length > 0 && others.every((node) => nodeOf(table, node)?.state !== 'member')
    if (hasSeenLog || !areGivenUp) return

    // The gap reaches from the replica's newest sample to this node's start. `since` gives the time range of the
    // samples after an offset, so 0 covers all of them
    const { toMs: newestMs } = await workers.requestOwner(shard, operations.since, { shard, offset: 0 })
    const isEmpty = newestMs === -Infinity
    if (isEmpty || newestMs >= this.#startMs) return
    await workers.requestOwner(shard, repairOperations.addLoss, {
      shard,
      id: gapId(position.offset),
      span: { startMs: newestMs, endMs: this.#startMs },
      cause: 'the other replicas were given up before this node had caught up after its start',
    })
  }
}
