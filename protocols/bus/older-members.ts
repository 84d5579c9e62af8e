// What a hive must do without while some members run an older release. Each node states in the table which format it
// reads. Other code asks for a capability by name, and knows neither formats nor releases.
import { currentNodes } from '../http/node-states.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import type { Accounting } from '../../src/core/model/series-limits.ts'
import { denseTableFormat, nodeOf, type ClusterNode, type ClusterTable } from './cluster-table.ts'

/**
 * For each capability, the first format that has it. A node has a capability if `reads` in its entry of the table is at
 * least this number. Each comment says what a hive does while some member lacks the capability. "Such a node" is a
 * member that lacks it.
 */
export const firstFormats = {
  // Release 0.2
  /** Series of HA pairs are appended without the tag that says which server has sent them. */
  replicaTags: 2,
  /** Shards do not split. */
  splits: 2,
  /** The parts of a query that run on the shards (its leaves) include no further operations, such as joins. */
  leafOperations: 2,
  /** Nodes send all their targets and metadata, instead of counts and metadata by job. */
  targetCounts: 2,

  // Release 0.3
  /** The memory of series is counted by the rules of release 0.2 (version 1), in which ended series free none. */
  accounting: 3,
  /** Such a node is asked neither to verify its replicas nor to serve repairs. */
  repairs: 3,
  /**
   * Replicas read foreign blocks (those with series of all shards) instead of importing them, so a joining node sends
   * its blocks to all others.
   */
  blockImports: 3,
  /** The node that assigns replicas does not wait for the disk report of such a node. */
  diskReports: 3,
  /** Samples do not say what kind of sender they come from, and the servers of HA pairs are not elected. */
  origins: 3,
  /** Queries are not isolated from unfinished appends, because such a node would ignore the isolation. */
  isolation: 3,
  /** Each node lists only the metadata that was written to it. */
  writtenMetadata: 3,

  // Release 0.5
  /** The stored state of rules is not published, and only what this process has written counts as up to date. */
  ruleRecords: 4,
  /** Such a node is not asked for incidents. */
  incidents: 4,

  // Release 0.6
  /** A request lists all unfinished appends that its query must not see, not only those of its shards. */
  shardIsolation: 5,

  // Release 0.8
  /** All blocks keep Prometheus' encoding, and none gets the more compact, dense one. */
  denseBlocks: 6,

  // Release 0.9
  /**
   * The table records which node scrapes a local target (such as localhost) also by the target's labels, not only by
   * its `instance`. Probes are assigned to nodes by their hash, like other targets.
   */
  localInstances: 7,
  /** Samples of HA pairs are judged by the rule of releases 0.3 to 0.8 (older-origins.ts). */
  pairLookups: 7,
  /**
   * Incidents do not record that an alert resolved because its series ended. Such a node would drop that field, find
   * that its copy differs, and fetch the incident again and again.
   */
  dataEnds: 7,
  /** Retention rules remove nothing. */
  retentionRules: 7,
  /** The time for which a metric has been unused does not grow, because such a node keeps no record of its reads. */
  metricUse: 7,
  /** Nodes return the samples for /federate as columns, and the main thread of the requested node writes them. */
  writtenFederation: 7,

  // Release 0.10
  /** The label `__promhive_node__` acts only through the records of local targets, which such a node follows too. */
  nodeLabels: 8,
  /** Such a node is not asked for its local targets before an operator assigns them to a node. */
  localTargetLists: 8,
  /** All newer nodes check for silent senders, because the task may be assigned to such a node. */
  blindSpots: 8,
  /** `join` refuses a machine with old samples, because such a node applies retention rules to imports at once. */
  arrivals: 8,
  /** The costs of queries lack those that such a node has received, and have a warning. */
  queryCosts: 8,

  // Release 0.11
  /** Such a node is given no checks. */
  checks: 9,

  // Release 0.12
  /** A sender's backlog is accepted for one day, instead of back to the retention time. */
  longBacklogs: 10,
  /** OTLP's zero threshold of 0 is stored as 1e-128, because such a node would take the change for a counter reset. */
  otlpZeroThreshold: 10,
  /** Each node adds up the deltas of OTLP that it receives. */
  forwardedDeltas: 10,
  /** Rules lack the samples that such a node cannot store. */
  unstoredSamples: 10,
  /** A series limit may admit only some buckets of a classic histogram. */
  wholeHistograms: 10,
  /** Nodes do not demand the password of --cluster.password-file from each other. */
  passwords: 10,
} as const
export type Capability = keyof typeof firstFormats

/** The format that this release states in the table. */
export const newestFormat = 10

/** Release 0.1 states no format. A node that is not in the table counts as one of that release. */
function supports(node: ClusterNode | undefined, capability: Capability): boolean {
  return (node?.reads ?? 1) >= firstFormats[capability]
}

function membersWithout({ nodes }: ClusterTable, capability: Capability): ClusterNode[] {
  return currentNodes({ nodes }).filter((node) => !supports(node, capability))
}

export function nodeSupports(table: ClusterTable, node: NodeId, capability: Capability): boolean {
  return supports(nodeOf(table, node), capability)
}

/** Whether all members have a capability, also those that are down. */
export function allSupport(table: ClusterTable, capability: Capability): boolean {
  return membersWithout(table, capability).length === 0
}

/** A node's view of its hive; null for a lone node. */
export type OptionalHive = Readonly<{ membership: Readonly<{ table: ClusterTable }> }> | null

/** Like `allSupport`, for code that also runs on a lone node, which has every capability. */
export function hiveSupports(hive: OptionalHive, capability: Capability): boolean {
  return hive === null || allSupport(hive.membership.table, capability)
}

/** The newest accounting of memory that all members know. */
export function accountingOf(table: ClusterTable): Accounting {
  return allSupport(table, 'accounting') ? 2 : 1
}

/** Selects the nodes that can verify their replicas and serve repairs. */
export function repairingNodes(table: ClusterTable, nodes: readonly NodeId[]): NodeId[] {
  return nodes.filter((node) => nodeSupports(table, node, 'repairs'))
}

/** Tells the operator to upgrade the members that lack a capability; null if all have it. */
function upgradeAdvice(table: ClusterTable, capability: Capability, firstRelease: string): string | null {
  const names = membersWithout(table, capability).map(({ name }) => name)
  if (names.length === 0) return null
  return `upgrade or drain the nodes that run a release before ${firstRelease}: ${names.join(', ')}`
}

/** What the operator must do before shards can split; null if nothing. */
export function upgradeForSplits(table: ClusterTable): string | null {
  return upgradeAdvice(table, 'splits', '0.2.0')
}

/** What the operator must do before the hive can write dense blocks; null if nothing. */
export function upgradeForDenseBlocks(table: ClusterTable): string | null {
  return upgradeAdvice(table, 'denseBlocks', '0.8.0')
}

/** What the operator must do before retention rules can act; null if nothing. */
export function upgradeForRetentionRules(table: ClusterTable): string | null {
  return upgradeAdvice(table, 'retentionRules', '0.9.0')
}

/** What the operator must do before imported samples get the delay of retention rules on all nodes; null if nothing. */
export function upgradeForArrivals(table: ClusterTable): string | null {
  return upgradeAdvice(table, 'arrivals', '0.10.0')
}

/**
 * Raises the table's format, so that a release that cannot read dense blocks can neither join the hive nor return to
 * it. Null if the format has already been raised, or if a member still runs such a release.
 */
export function withDenseFormat(table: ClusterTable): Pick<ClusterTable, 'format'> | null {
  return table.format < denseTableFormat && allSupport(table, 'denseBlocks') ? { format: denseTableFormat } : null
}
