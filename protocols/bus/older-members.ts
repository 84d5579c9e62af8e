// What a hive must do without while some members run an older release. Each node states in the table which format it
// reads.
import { currentNodes } from '../http/node-states.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import type { Accounting } from '../../src/core/model/series-limits.ts'
import { denseTableFormat, nodeOf, type ClusterNode, type ClusterTable } from './cluster-table.ts'

/**
 * For each feature of records and requests, the first format that has it. A node supports a feature if `reads` in its
 * entry of the table is at least this number. This release reads `newest`.
 */
export const recordFormats = {
  replicaTags: 2,
  splits: 2,
  leafOperations: 2,
  targetCounts: 2,
  accounting: 3,
  repairs: 3,
  origins: 3,
  isolation: 3,
  writtenMetadata: 3,
  ruleRecords: 4,
  incidents: 4,
  shardIsolation: 5,
  denseBlocks: 6,
  localInstances: 7,
  pairLookups: 7,
  newest: 7,
} as const

function membersWithout({ nodes }: ClusterTable, format: number): ClusterNode[] {
  return currentNodes({ nodes }).filter(({ reads = 1 }) => reads < format)
}

/** Whether all members, also those that are down, can apply records of a format. */
export function allRead(table: ClusterTable, format: number): boolean {
  return membersWithout(table, format).length === 0
}

/** The newest accounting of memory that all members know. */
export function accountingOf(table: ClusterTable): Accounting {
  return allRead(table, recordFormats.accounting) ? 2 : 1
}

/** Leaves out the nodes of releases before 0.3, which can neither verify their replicas nor serve repairs. */
export function repairingNodes(table: ClusterTable, nodes: readonly NodeId[]): NodeId[] {
  return nodes.filter((node) => (nodeOf(table, node)?.reads ?? 1) >= recordFormats.repairs)
}

/** What the operator must do before shards can split; null if nothing. */
export function upgradeForSplits(table: ClusterTable): string | null {
  const names = membersWithout(table, recordFormats.splits).map(({ name }) => name)
  return names.length === 0 ? null : `upgrade or drain the nodes that run a release before 0.2.0: ${names.join(', ')}`
}

/** What the operator must do before the hive can write dense blocks; null if nothing. */
export function upgradeForDenseBlocks(table: ClusterTable): string | null {
  const names = membersWithout(table, recordFormats.denseBlocks).map(({ name }) => name)
  return names.length === 0 ? null : `upgrade or drain the nodes that run a release before 0.8.0: ${names.join(', ')}`
}

/**
 * The change after which a release that cannot read dense blocks can neither join the hive nor return to it. Null if it
 * has been made, or if a member still runs such a release.
 */
export function withDenseFormat(table: ClusterTable): Pick<ClusterTable, 'format'> | null {
  return table.format < denseTableFormat && allRead(table, recordFormats.denseBlocks)
    ? { format: denseTableFormat }
    : null
}
