// Reports records that are gone: NATS has lost them with a shard's log, and no node has them. The table lists such
// records. This file logs an error for them, and describes them for the cluster API and tool.
//
// So that one incident gives one error, only the planner (the live node with the lowest number) logs the incident, and
// only after no further loss has been recorded for `logAfterMs`. A node does not log losses from before its start; the
// API and the metrics keep showing them.
import type { Logger } from '../../core/base/logger.ts'
import { every, type Clock } from '../../core/ports/clock.ts'
import { totalLossOf } from '../../../cluster/placement/later-logs.ts'
import type { ClusterTable } from '../../../protocols/bus/cluster-table.ts'
import type { GoneStatus } from '../../../protocols/http/cluster-responses.ts'
import { isPlanner, type Membership } from '../../../actors/membership/membership.ts'
import { logAfterMs } from '../../../actors/membership/timers.ts'

export type DataLossLoggerDependencies = Readonly<{ membership: Membership; clock: Clock; logger: Logger }>

/**
 * For this many checks, the other nodes stand by in case the planner dies before it has logged a loss. The planner's
 * own check may come one interval later than theirs, and noticing its death takes less than one more interval.
 */
const standbyChecks = 3

/** Starts watching the table. Returns a function that stops watching. */
export function logDataLoss({ membership, clock, logger }: DataLossLoggerDependencies): () => void {
  const newestLossMs = (): number => totalLossOf(membership.table)?.toMs ?? 0
  // The times of the newest loss that needs no logging any more, and of the newest one at the last check
  let loggedMs = newestLossMs()
  let seenMs = loggedMs
  // The number of checks in a row that have found no newer loss
  let quietChecks = 0
  return every(clock, logAfterMs, () => {
    quietChecks = seenMs === newestLossMs() ? quietChecks + 1 : 0
    seenMs = newestLossMs()

    const isUnlogged = seenMs > loggedMs
    const hasJustEnded = quietChecks > 0 && quietChecks <= standbyChecks
    if (!isUnlogged || !hasJustEnded || !isPlanner(membership)) return

    loggedMs = seenMs
    const gone = goneStatus(membership.table)!
    logger.error(gone, describeGone(gone))
  })
}

/**
 * Null if no records are gone. `records` is 0 if their number is unknown. `from` is null if all earlier ones are gone.
 */
export function goneStatus(table: ClusterTable): GoneStatus | null {
  const gone = totalLossOf(table)
  if (gone === null) return null
  const { records, shards, fromMs, toMs } = gone
  return {
    records,
    shards,
    from: fromMs === 0 ? null : new Date(fromMs).toISOString(),
    until: new Date(toMs).toISOString(),
  }
}

export function describeGone({ records, shards, from, until }: GoneStatus): string {
  const howMany = records === 0 ? 'An unknown number of' : `At least ${records}`
  const when = from === null ? `all until ${until}` : `from ${from} until ${until}`
  const shardsText = `${shards} ${shards === 1 ? 'shard' : 'shards'}`
  const cause = 'the NATS servers had lost them, and no node has them'
  return `${howMany} records of ${shardsText} are gone for good, ${when}: ${cause}`
}
