// Collects the appends that a query must not see (src/storage/shards/shared/isolation.ts). In a hive, every node
// writes, so each query requests a list of unfinished appends from every node. A list that was published in advance
// would hide samples that have been acknowledged since. The responses also say how far the logs have come, which gives
// the query a read index (the offsets that replicas must have applied) without another request.
//
// An append, such as a scrape, is unfinished until all shards have applied their parts. Hiding it keeps a query from
// seeing half a scrape. A report's `hasBacklog` means that the node has many spooled records, which replicas may lack.
// Its `unapplied` are records that a client's query must see (unapplied-records.ts).
import { hasLeft } from '../../../protocols/http/node-states.ts'
import type { Bus } from '../../../cluster/ports.ts'
import type { AppendReport, HiddenAppends } from '../../../protocols/bus/append-report.ts'
import { subjects } from '../../../protocols/bus/subjects.ts'
import { serve } from '../../../cluster/messaging.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import type { ReadIndex, UnappliedByNode, Visibility } from '../../storage/shards/shared/isolation.ts'
import type { SeriesHolders } from '../../storage/shards/shared/operations.ts'
import type { MetricsRegistry } from '../../core/base/metrics.ts'
import { AppendReports } from './append-reports.ts'
import { unappliedPartOf } from './unapplied-records.ts'

/** `holders` reads the hive's replicas (hive-holders.ts). Only a lone node lacks its optional methods. */
type Hive = Readonly<{ bus: Bus; membership: Membership; holders: SeriesHolders; metrics: MetricsRegistry }>

/**
 * Returns a function that a query calls when it begins, and that never rejects. Only rules pass a timestamp to it. Also
 * serves this node's list to the other nodes, until the bus is closed.
 * @param listLocalAppends lists this node's unfinished appends.
 * @param hive null for a lone node.
 */
export function isolationSource(
  listLocalAppends: () => HiddenAppends,
  clock: Clock,
  hive: Hive | null,
): (ruleTimeMs?: number) => Promise<Visibility> {
  if (hive === null) return async () => ({ isolation: [listLocalAppends()] })

  const { bus, membership, holders, metrics } = hive
  const localReport = (): AppendReport => ({
    ...listLocalAppends(),
    progress: holders.progress?.(),
    ...(holders.hasBacklog?.() && { hasBacklog: true }),
    ...unappliedPartOf(membership),
  })
  serve(bus, subjects.appends(membership.number), localReport)

  const waitSeconds = metrics.counter(
    'promhive_cluster_isolation_wait_seconds_total',
    'Time that queries of rules have waited for other nodes to list their unfinished appends.',
  )
  const failures = metrics.counter(
    'promhive_cluster_isolation_failures_total',
    'Queries of rules that may have seen a part of a scrape, because a live node did not list its unfinished appends.',
  )

  const deps = { bus, membership, clock, requestByHttp: holders.appendsOf!.bind(holders) }
  const fetchersByNode: AppendReports[] = []
  return async (ruleTimeMs) => {
    const isRule = ruleTimeMs !== undefined
    const { table } = membership
    const startMs = clock.monotonicMs()
    // A node's report is null if the node was not asked, or has not responded in time.
    const requests = table.nodes.map(async ({ number, state }) => {
      const isGone = state === 'left' && !membership.isAlive(number)
      if (number === membership.number || isGone) return [number, null] as const

      fetchersByNode[number] ??= new AppendReports(number, deps)
      const fetcher = fetchersByNode[number]
      const report = await (isRule ? fetcher.forRule(ruleTimeMs) : fetcher.forClient())
      return [number, report] as const
    })
    const reports = new Map(await Promise.all(requests))
    if (reports.values().some((report) => report?.hasBacklog === true)) holders.noteBacklog!()
    reports.set(membership.number, localReport())

    if (isRule) {
      waitSeconds.inc((clock.monotonicMs() - startMs) / 1000)
      const lacksReport = table.nodes.some(
        ({ number, state }) => state !== 'left' && reports.get(number) === null && !membership.isTakenOver(number),
      )
      if (lacksReport) failures.inc()
    }

    const received = [...reports.values()].filter((report) => report !== null)
    const isolation = received.map((report) => hiddenAppendsOf(report, isRule))
    return { isolation, index: readIndex(table, reports), unapplied: unappliedByNode(reports) }
  }
}

/**
 * The part of a report that replicas need. `unacked` lists records whose writers have stopped waiting for an ack.
 * Only rules wait for these (unacked-wait.ts).
 */
function hiddenAppendsOf(report: AppendReport, isRule: boolean): HiddenAppends {
  const { progress: _progress, hasBacklog: _hasBacklog, unapplied: _unapplied, unacked, ...hidden } = report
  return isRule && unacked ? { ...hidden, unacked } : hidden
}

function unappliedByNode(reports: ReadonlyMap<number, AppendReport | null>): UnappliedByNode {
  const byNode = new Map<number, NonNullable<AppendReport['unapplied']>>()
  for (const [node, report] of reports) if (report !== null) byNode.set(node, report.unapplied ?? [])
  return byNode
}

/**
 * For each shard, the highest offset that any node knows, and the node that reports to lead it. Undefined unless all
 * members have reported their progress, and agree on the table. `revision` is that of the table, and `led` lists the
 * shards that a node leads.
 */
function readIndex(
  { revision, nodes, rows }: Membership['table'],
  reports: ReadonlyMap<number, AppendReport | null>,
): ReadIndex | undefined {
  const offsets = rows.map(() => 0)
  const leaders: number[] = []
  for (const node of nodes) {
    const { number } = node
    if (hasLeft(node) && reports.get(number) === null) continue
    const progress = reports.get(number)?.progress
    if (progress?.revision !== revision) return undefined

    progress.offsets.forEach((offset, shard) => {
      offsets[shard] = Math.max(offsets[shard]!, offset)
    })
    for (const shard of progress.led) leaders[shard] = number
  }
  return { revision, offsets, leaders }
}
