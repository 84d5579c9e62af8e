// The interface between a node's membership in the hive and its other parts.
import type { ClusterTable, TableRow } from '../../protocols/bus/cluster-table.ts'
import type { FindOthers } from './lost-table.ts'

/** Which targets and rule groups are this node's. Those with the same key belong to the same node, whichever node discovers them. */
export interface WorkShare {
  /** The slot a target or a rule group falls into. */
  slotOf(key: string): number
  /** Whether the work of a slot is currently this node's. @param job of a target: if the slot's node can't discover the job, another one scrapes the target. */
  isOwn(slot: number, job?: string): boolean
  /** The wall time since which no node has done the work of a slot that is new on this one; Infinity, the default, if there was no interruption. */
  missedFromMs?(slot: number): number
  /** Whether a slot is moving between nodes: another node may do the same work at the same time, and the log keeps the samples that arrive first. */
  isMoving?(slot: number): boolean
  /** Calls the handler when this node gets or loses slots. Returns a function that unsubscribes. */
  onChange(handler: () => void): () => void
}

/** The shard leader: the first living node with an in-sync replica, which acknowledges records to their writers, and answers queries. 0 if no node has an in-sync replica. */
export function leaderOf(membership: Pick<Membership, 'number' | 'table' | 'isAlive'>, shard: number): number {
  const ready = membership.table.rows[shard]?.ready ?? []
  return ready.find((node) => node === membership.number || membership.isAlive(node)) ?? ready[0] ?? 0
}

/** The node that acknowledges records to their writers: the first living one with an in-sync replica, or else with a partial one. */
export function acknowledgerOf(membership: Pick<Membership, 'number' | 'table' | 'isAlive'>, shard: number): number {
  const isThere = (node: number): boolean => node === membership.number || membership.isAlive(node)
  const leader = leaderOf(membership, shard)
  return isThere(leader) ? leader : (membership.table.rows[shard]?.partial?.find(isThere) ?? leader)
}

export interface Membership {
  /** This node's number in the hive. */
  readonly number: number
  readonly table: ClusterTable
  /** Grows with each new table. */
  readonly version: number
  readonly work: WorkShare
  /** Whether this node receives no heartbeats over the servers, not even its own. */
  readonly isPartitioned: boolean
  /** Whether an earlier member knows that this node has joined (admission.ts). */
  readonly isAdmitted: boolean
  /** For how long this node has had contact to the hive without interruption. */
  readonly hearingMs: number
  /** For how long this node has heard all nodes without a gap. Where it has missed heartbeats, others have probably missed its own. */
  readonly steadyMs: number
  /** Another node has given this one its table. */
  learn(table: ClusterTable): void
  /** Sets the function that returns the amount of work in each slot, for the node that plans. */
  weighBy?(weights: () => readonly number[]): void
  /** Sets the function that names the jobs of which this node does not know all targets. */
  unseenBy?(jobs: () => readonly string[]): void
  /** Called when this node ends its scrapes and rules for good, so that others need not wait until the whole shutdown is over. */
  endWork?(): void
  /** False once a node has been unresponsive for some seconds. While this node itself is partitioned, the responses stay as they were. */
  isAlive(node: number): boolean
  /** For how many ms a node has been unresponsive. */
  sinceHeartbeatMs(node: number): number
  /** Whether another living node may still take itself for the leader of a shard, and answer queries without checking the end of the log. */
  isClaimed(shard: number): boolean
  /** The time since this node last heard such a claim. */
  unclaimedMs(shard: number): number
  /** Calls the handler after the table has changed, or a node has stopped or resumed sending heartbeats. Returns a function that unsubscribes. */
  onChange(handler: () => void): () => void
  /** Called when this node's replica of a shard has caught up with the log, and can answer queries. Resolves when the table contains this, or no longer contains this node. */
  promote(shard: number): Promise<void>
  /** Changes a shard's logs in the table (cluster/placement/later-logs.ts). @param step returns null if no change is necessary. */
  changeLogs?(shard: number, step: (row: TableRow) => TableRow | null): Promise<void>
  /** The members with which this node has contact over servers without the table of the hive; undefined if the servers have it. */
  readonly here?: readonly number[] | undefined
  /** Sets the function by which this node finds out whether the hive is on other servers. */
  findOthersBy?(others: FindOthers): void
  /** Called when this node's replica of a shard lacks records that the log no longer contains, so that it must be replaced. Resolves when the table contains this. */
  demote(shard: number): Promise<void>
  /** Called when a node with an in-sync replica of the shard answers again, so that this one drops its partial replica. */
  dropPartial(shard: number): Promise<void>
}
