// Requests and commands to nodes over the message bus. A channel is one kind of request, with the type of its response.
// Samples, records and parts of queries use other connections.
//
//   subject   node.‹node name›.‹channel›          body   the channel's request; the reply contains its response
//
// Requests and responses are plain data. The channels that assign work (actors/*/control.ts) never leave the process,
// so they are declared next to the actors whose types they use.
import type {
  ActiveTarget,
  AlertmanagerUrls,
  DiscoveryTrouble,
  DroppedTarget,
  RelabelStep,
  RouteStatus,
  RuleGroupStatus,
  RuleSelection,
  TargetCount,
  TargetCounting,
  TargetMetadata,
  TargetSelection,
} from './status.ts'
import type { MetricUseRow } from './metric-use.ts'
import type { CostEntry, CostTableRequest } from './query-costs.ts'
import type { ReplicaStatus } from '../http/cluster-responses.ts'
import type { HistoryWork } from '../http/history-responses.ts'
import { dayMs } from '../../src/core/base/time/units.ts'
import type { Labels } from '../../src/core/model/labels.ts'
import { requestSubject, streamSubject, type RequestSubject, type StreamSubject } from './subject.ts'

export interface Channel<Request, Response> {
  readonly name: string
  /** How long a response may take. */
  readonly deadlineMs: number
  /** Always undefined: it only carries the types. */
  readonly shape?: (request: Request) => Response
}

/** Requests of status pages are answered from memory, so the usual deadline is plenty. */
export function channel<Request, Response>(name: string, deadlineMs = 10_000): Channel<Request, Response> {
  return { name, deadlineMs }
}

/** Names a target as users know it. `scrapeUrl` '' stands for all targets of the pool. */
export type TargetAddress = Readonly<{ scrapePool: string; scrapeUrl: string }>
/** `file` '' stands for any file. The folder is ignored, because nodes may keep their files in different folders. */
export type RuleGroupAddress = Readonly<{ file: string; name: string }>
/** An order to pause targets or a rule group. Its field names are those on the wire. */
export type Pause = Readonly<{
  kind: 'target' | 'group'
  /** The scrape pool of the targets, or the name of the rule group. */
  of: string
  /** Narrows the order to the target with this URL, or to the group in the file of this name; '' does not narrow it. */
  one: string
  /** An order with a time in the past ends a pause. */
  untilMs: number
  orderedMs: number
}>
/** No pause lasts longer. */
export const pauseMsMax = 7 * dayMs

/** A scrape or an evaluation may take as long as its interval. */
const orderDeadlineMs = 120_000

/** @param node must be one word of a subject, without dots. */
export function subjectOf<Request, Response>(
  node: string,
  { name }: Channel<Request, Response>,
): RequestSubject<Request, Response> {
  return requestSubject(`node.${node}.${name}`)
}

/** What status pages ask every node, and orders to its actors. Each node answers only about its own work. */
export const channels = {
  /** Nodes of release 0.1 ignore the selection. */
  activeTargets: channel<TargetSelection | null, readonly ActiveTarget[]>('scrape.active'),
  targetCounts: channel<TargetCounting, readonly TargetCount[]>('scrape.counts'),
  /** The dropped targets of one pool; '' = all pools. */
  droppedTargets: channel<string, readonly DroppedTarget[]>('scrape.dropped'),
  /** Dropped targets by scrape pool, including those that are not kept for display. */
  droppedCounts: channel<null, Readonly<Record<string, number>>>('scrape.dropped-counts'),
  scrapePools: channel<null, readonly string[]>('scrape.pools'),
  discoveryTroubles: channel<null, readonly DiscoveryTrouble[]>('discovery.troubles'),
  /** Fails with NOT_FOUND if there is no such pool. */
  relabelSteps: channel<Readonly<{ pool: string; labels: Labels }>, readonly RelabelStep[]>('scrape.relabel-steps'),
  /** Metadata of one metric; '' = all. */
  metadata: channel<string, readonly TargetMetadata[]>('scrape.metadata'),
  /** Like `metadata`, but with each entry only once for each job. */
  jobMetadata: channel<string, readonly TargetMetadata[]>('scrape.job-metadata'),
  /** Like `metadata`, for what a node has received by remote write and OTLP. Since release 0.3. */
  writtenMetadata: channel<string, readonly TargetMetadata[]>('written.metadata'),
  ruleGroups: channel<RuleSelection | null, readonly RuleGroupStatus[]>('rules.groups'),
  alertmanagers: channel<null, AlertmanagerUrls>('notifier.alertmanagers'),
  /** Scrapes targets now. Answers with their new status after that; with an empty list if the node has none of them. */
  scrapeNow: channel<TargetAddress, readonly ActiveTarget[]>('scrape.now', orderDeadlineMs),
  /** Evaluates rule groups now, and answers in the same way. */
  evaluateNow: channel<RuleGroupAddress, readonly RuleGroupStatus[]>('rules.now', orderDeadlineMs),
  /** Pauses targets, and answers with the new status of those that the node has. All nodes keep the order. */
  pauseTargets: channel<Pause, readonly ActiveTarget[]>('scrape.pause'),
  /** Pauses a rule group in the same way. */
  pauseGroup: channel<Pause, readonly RuleGroupStatus[]>('rules.pause'),
  /** The pauses that a node knows. Only used while some member lacks the capability `sharedPauses`. */
  pauses: channel<null, readonly Pause[]>('pauses'),
  /** The routes of the embedded Alertmanager. Only members of a hive answer, since release 0.3. */
  routes: channel<null, readonly RouteStatus[]>('routes.status'),
  /**
   * Flushes the alert group with this key now, and answers with its route; with an empty list if the node has no such
   * group.
   */
  flushGroup: channel<string, readonly RouteStatus[]>('routes.flush', orderDeadlineMs),
  /** The state of the node's replicas. Only members of a hive answer. */
  shardReplicas: channel<null, readonly ReplicaStatus[]>('hive.copies'),
  /** The state of the node's work on the bucket. Only members of a hive with a bucket answer. */
  historyWork: channel<null, readonly HistoryWork[]>('history.work'),
  /** When each metric was last read. Only members of a hive answer, since release 0.9. */
  metricUse: channel<null, readonly MetricUseRow[]>('metrics.use'),
  /** The time and samples that the node's queries have taken. Only members of a hive answer, since release 0.10. */
  queryCosts: channel<CostTableRequest, readonly CostEntry[]>('queries.costs'),
} as const

/**
 * The subject on which a node of a hive responds to a channel's requests from other nodes. The response comes in
 * pieces, each with some items of the list.
 */
export function statusSubject<Request, Item>(
  node: number,
  { name }: Channel<Request, readonly Item[]>,
): StreamSubject<Request, readonly Item[]> {
  return streamSubject(`status.${node}.${name}`)
}
