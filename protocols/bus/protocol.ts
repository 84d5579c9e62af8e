// The protocol number says which release a node runs, and rises with each release. Nodes of neighbouring releases share
// a hive. A node states its number in its heartbeats, and in its entry of the table, where it outlasts the process. The
// entry's field is called `reads`, because release 0.11 drops fields that it does not know.
//
//   protocol   release
//   9          0.11
//   10         0.12
import { currentNodes } from '../http/node-states.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import { nodeOf, type ClusterNode, type ClusterTable } from './cluster-table.ts'
import type { Heartbeat } from './heartbeat.ts'

export const currentProtocol = 10
const previousProtocol = currentProtocol - 1
const previousRelease = '0.11'

/** Whether a node is more than one release behind. Its heartbeat may be newer than its entry. */
export function isTooOld(node: ClusterNode, heartbeat?: Pick<Heartbeat, 'protocol'>): boolean {
  return (heartbeat?.protocol ?? node.reads ?? 0) < previousProtocol
}

/** What an operator must do about running nodes that are too old. */
export function upgradeAdvice(names: readonly string[]): string {
  const [runs, them] = names.length === 1 ? ['runs', 'it'] : ['run', 'them']
  return (
    `${names.join(', ')} ${runs} a release before ${previousRelease}. ` +
    `Upgrade ${them} to ${previousRelease} first, or stop all nodes and upgrade them together`
  )
}

/**
 * What the previous release lacks, with the first protocol that has it. Each comment says what a hive does while some
 * member lacks the capability. "Such a node" is a member that lacks it.
 */
const firstProtocols = {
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
  /** Nodes also ask each other for their pauses over NATS, every minute. */
  sharedPauses: 10,
} as const
type Capability = keyof typeof firstProtocols

export function nodeSupports(table: ClusterTable, node: NodeId, capability: Capability): boolean {
  return (nodeOf(table, node)?.reads ?? 0) >= firstProtocols[capability]
}

/** Whether all members have a capability, also those that are down: they may return without an upgrade. */
export function allSupport(table: ClusterTable, capability: Capability): boolean {
  return currentNodes(table).every(({ reads = 0 }) => reads >= firstProtocols[capability])
}

/** A node's view of its hive; null for a lone node. */
export type OptionalHive = Readonly<{ membership: Readonly<{ table: ClusterTable }> }> | null

/** Like `allSupport`, for code that also runs on a lone node, which has every capability. */
export function hiveSupports(hive: OptionalHive, capability: Capability): boolean {
  return hive === null || allSupport(hive.membership.table, capability)
}
