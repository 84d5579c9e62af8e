// The interface through which the rest of a node sees the hive: the table, which nodes are alive, who leads each shard,
// and which work is this node's. node-membership.ts implements it.
//
// The table lists the members, each shard's replicas (`ready` are the in-sync ones), and who does which work. An item
// of work is a target or a rule group.
//
// A learner is a node that is building a replica. A partial replica has only the records that are still in the log, and
// serves them while all in-sync replicas are down. A local target, such as localhost:9100, is a different program on
// each machine. Each run of a node's process is an incarnation, whose number, the epoch, grows with each start.
import { nodeOf, type ClusterTable, type TableRow, type StatedRules } from '../../protocols/bus/cluster-table.ts'
import type { DiskReport, ScrapeTrouble, SlowPart, WorkCosts } from '../../protocols/bus/heartbeat.ts'
import type { SpooledId } from '../../protocols/bus/peer-message.ts'
import { DiskSpace, listsShard } from '../../cluster/placement/disk-space.ts'
import { currentNodes } from '../../protocols/http/node-states.ts'
import { planShards } from '../../cluster/placement/plan-shards.ts'
import type { UnscrapedTarget } from '../../cluster/placement/unscraped-targets.ts'
import type { WorkItem } from '../../cluster/placement/work-item.ts'
import type { ClockCheck } from './clock-check.ts'
import type { BackloggedNodes } from './backlogged-nodes.ts'
import type { FullNodes } from './full-nodes.ts'
import type { LeavingNodes } from './leaving-nodes.ts'
import type { Minority } from './minority.ts'
import type { Fence } from './member-machine.ts'
import { lostMs } from './timers.ts'
import type { NodeId, Offset, ShardId } from '../../src/core/model/ids.ts'
import type { StorageFacts } from './storage-facts.ts'
import type { InvariantMonitor } from './invariant-monitor.ts'

/**
 * What a node does when one of its targets is due. If an address such as localhost:9100 means another node's machine,
 * no request is sent: the node writes `up` 0 (`record-down`), or nothing (`skip`).
 */
export type ScrapeDuty = 'scrape' | 'record-down' | 'skip'

/** Node numbers start at 1. */
const noNode: NodeId = 0

/** Says which targets and rule groups this node is responsible for. */
export interface WorkShare {
  /** Whether this node should scrape or evaluate the item now. */
  isOwn(item: WorkItem): boolean
  /** The node that should do the item now; 0 if there is none. */
  ownerOf?(item: WorkItem): NodeId
  /** Why an item has its owner, in words; undefined if the table simply assigns it. */
  ownerReason?(item: WorkItem): string | undefined
  /** Why nobody scrapes a target or records it as down, and what to do about it; undefined in all other cases. */
  whyUnowned?(item: WorkItem): string | undefined
  dutyFor?(item: WorkItem): ScrapeDuty
  /**
   * For an item that this node has just taken over, the wall time since which its scrapes or evaluations may be
   * missing; otherwise Infinity.
   */
  missedFromMs?(item: WorkItem): number
  /**
   * Whether an item is changing owner. Two nodes may then write samples for the same time, and the samples that reach
   * the log first are kept.
   */
  isMoving?(item: WorkItem): boolean
  /**
   * Whether another node may be scraping a target of this node, or may just have done so: because the target is moving,
   * or because this node has stalled or was cut off, and may not have learned of a takeover yet.
   */
  mayRunElsewhere?(item: WorkItem): boolean
  /**
   * Whether a target's series may end when another node takes the target over. While an edit is rolled out, the next
   * owner may know the target with other labels. And the node on a local target's machine may lack that target.
   */
  mayEndOnHandover?(item: WorkItem): boolean
  /**
   * Resolves to whether a scrape that has just failed is recorded. It is not if this node turns out to be cut off, and
   * leaves the target to the others. Undefined if the failure is recorded at once.
   */
  confirmFailure?(item: WorkItem): Promise<boolean> | undefined
  /** Calls the handler when this node may have gained or lost items. Returns a function that unsubscribes. */
  onChange(handler: () => void): () => void
}

/** The work that a node's configuration and service discovery give it, including the part that other nodes do. */
export type KnownWork = Readonly<{
  targets(): readonly WorkItem[]
  groups(): readonly WorkItem[]
  /** The costs of the items that this node works on. */
  costs?(): WorkCosts
  /** Scrape jobs for which service discovery is failing, or whose targets only other nodes reach. */
  failingJobs(): readonly string[]
  /** Whether this node fails to reach targets that others reach (actors/scrape-pool/reach-check.ts). */
  scrapeTrouble?(): ScrapeTrouble | undefined
}>

/**
 * The shard leader, which acknowledges records and answers queries: the first live node with an in-sync replica. If all
 * such nodes are down, returns the first of them; `noNode` if there is none.
 */
export function leaderOf(membership: Pick<Membership, 'number' | 'table' | 'isAlive'>, shard: ShardId): NodeId {
  const ready = membership.table.rows[shard]?.ready ?? []
  const firstAlive = ready.find((node) => node === membership.number || membership.isAlive(node))
  return firstAlive ?? ready[0] ?? noNode
}

/**
 * The node that acknowledges a shard's records to their writers: its leader, or a live partial replica if the leader is
 * down.
 */
export function acknowledgerOf(membership: Pick<Membership, 'number' | 'table' | 'isAlive'>, shard: ShardId): NodeId {
  const isAlive = (node: NodeId): boolean => node === membership.number || membership.isAlive(node)
  const leader = leaderOf(membership, shard)
  if (isAlive(leader)) return leader

  const partialReplicas = membership.table.rows[shard]?.partial
  return partialReplicas?.find(isAlive) ?? leader
}

/** The live member with the lowest number, which does the tasks that only one node should do. */
export function plannerOf(membership: Pick<Membership, 'table' | 'isAlive'>): NodeId | undefined {
  // The table's nodes are sorted by number
  return membership.table.nodes.find(({ number, state }) => state === 'member' && membership.isAlive(number))?.number
}

export function isPlanner(membership: Pick<Membership, 'number' | 'table' | 'isAlive'>): boolean {
  return plannerOf(membership) === membership.number
}

/** Whether a node has been unresponsive for so long that only the replacement of its replicas still waits for it. */
export function isLost(membership: Pick<Membership, 'sinceHeartbeatMs'>, node: NodeId): boolean {
  return membership.sinceHeartbeatMs(node) > lostMs
}

/** Whether a node is opening its storage, so that its heartbeats do not name its replicas and its spool yet. */
export function isStarting(membership: Pick<Membership, 'table' | 'diskOf'>, node: NodeId): boolean {
  const hasHadStorage = nodeOf(membership.table, node)?.incarnation !== undefined
  return hasHadStorage && membership.diskOf(node) === undefined
}

/** How much longer a node may be down before its replicas are replaced; 0 once the wait is over, or it is drained. */
export function replacementWaitMs(
  membership: Pick<Membership, 'table' | 'replaceAfterMs' | 'absentMs' | 'sinceHeartbeatMs'>,
  node: NodeId,
): number {
  if (nodeOf(membership.table, node)?.state !== 'member') return 0
  // After its own start or partition, this node first listens for heartbeats until it would call the node lost
  const untilLostMs = lostMs - membership.sinceHeartbeatMs(node)
  return Math.max(0, untilLostMs, membership.replaceAfterMs - membership.absentMs(node))
}

/**
 * The nodes with an in-sync replica of a shard. A lost node stays in the table until its replica is replaced, but
 * counts here only if all are lost.
 */
export function inSyncNodes(
  membership: Pick<Membership, 'table' | 'sinceHeartbeatMs'>,
  shard: ShardId,
): readonly NodeId[] {
  const { ready } = membership.table.rows[shard]!
  const notLost = ready.filter((node) => !isLost(membership, node))
  return notLost.length > 0 ? notLost : ready
}

/** The members that last reported any replica of a shard on their disks, whatever the table says. */
export function nodesWithFiles(membership: Pick<Membership, 'table' | 'diskOf'>, shard: ShardId): NodeId[] {
  const members = currentNodes(membership.table).map(({ number }) => number)
  return members.filter((node) => listsShard(membership.diskOf(node), shard))
}

/**
 * The table's rows after the next step of replica planning, by what this node knows about the others.
 * @param isStarting whether a node is still opening its storage, so that its replicas on disk are unknown.
 */
export function plannedRows(
  membership: Membership,
  table = membership.table,
  isStarting: (node: NodeId) => boolean = () => false,
): readonly TableRow[] {
  const isNotLost = (node: NodeId): boolean => !isLost(membership, node)
  const isSlow = (node: NodeId): boolean => membership.slowPartOf(node) !== undefined
  const isAwaited = (node: NodeId): boolean => replacementWaitMs(membership, node) > 0
  return planShards(table, isNotLost, diskSpaceOf(membership, table), {
    isSlow,
    isStarting,
    isAwaited,
    isCatchingUp: (node) => membership.isCatchingUp(node),
    isDown: (node) => !membership.isAlive(node),
  })
}

export function diskSpaceOf(membership: Pick<Membership, 'table' | 'diskOf'>, table = membership.table): DiskSpace {
  return new DiskSpace(table, (node) => membership.diskOf(node))
}

export interface Membership {
  /** This node's number in the hive. */
  readonly number: NodeId
  /**
   * Whether this node had left the hive before this start. The members do not keep deletions for a node that has left,
   * so it may have missed some.
   */
  readonly wasDrained: boolean
  readonly table: ClusterTable
  readonly work: WorkShare
  /** The targets of this node's configuration that no node scrapes. Walks all targets. */
  readonly unscrapedTargets: readonly UnscrapedTarget[]
  /** The targets that no other member knows; undefined while this node takes no work. Walks all targets. */
  readonly soleTargets: readonly WorkItem[] | undefined
  /** Whether a node scrapes targets and evaluates rules. */
  takesWork(node: NodeId): boolean
  /** Takes the reports of bugs that must not end the process. */
  readonly invariants: InvariantMonitor
  /** Tells whether this node's wall clock disagrees with those of the other nodes. */
  readonly clocks: Pick<ClockCheck, 'problem' | 'isWrong' | 'isDoubted' | 'whenCompared'>
  /** The nodes that have no disk space for samples, and leave their work to others. */
  readonly fullNodes: Pick<FullNodes, 'has' | 'setFull'>
  /** The nodes whose new samples wait on their disks behind many older ones, and that leave their work to others. */
  readonly backloggedNodes: Pick<BackloggedNodes, 'has' | 'confirmOwn'>
  /**
   * Whether this node is disconnected from the hive: not even its own heartbeats arrive, or its NATS servers lack the
   * table.
   */
  readonly isPartitioned: boolean
  /**
   * Whether this node is cut off, and may not take over the work of the nodes that it cannot reach (unreached-nodes.ts,
   * minority.ts). Some targets and rule groups may then run nowhere.
   */
  readonly isIsolated: boolean
  /** Tells whether this node leaves all work to the others, because it reaches too few of them. */
  readonly minority: Pick<Minority, 'mayWait' | 'isWaiting' | 'isLockedOut' | 'waitingText' | 'confirmContact'>
  /**
   * Whether a node is dead or unreachable, and the nodes on this side do its work. Unlike `isAlive`, this works without
   * NATS.
   */
  isTakenOver(node: NodeId): boolean
  /** The nodes whose drain is about to end. */
  readonly leavingNodes: Pick<LeavingNodes, 'has' | 'attachAlertmanager'>
  /** Whether this node may accept writes, because a member with replicas or work knows of it (member-machine.ts). */
  readonly isAdmitted: boolean
  /** Set once this process must stop acting as a member, with the reason in words. `onChange` reports it. */
  readonly fence: Readonly<{ kind: Fence; why: string }> | null
  /**
   * Makes this process the newest incarnation of its node, which makes all others stop acting as members (fences them).
   * Returns its epoch.
   * @param epochInReplicas the highest epoch that the local replicas have seen.
   * @param hasEndedCleanly whether the last process on this data directory ended cleanly.
   */
  incarnate(epochInReplicas: number, hasEndedCleanly: boolean): number
  /** The result of `incarnate`; 0 until that is called. */
  readonly epoch: number
  /** The epoch of the last process on this data directory, or the one that has superseded it. */
  readonly previousEpoch: number
  /**
   * Reports that an incarnation of this node with the given epoch exists. A higher epoch than its own fences this
   * process.
   */
  noteEpoch(epoch: number): void
  /** For how long this node has been receiving its own heartbeats through NATS without interruption. */
  readonly connectedForMs: number
  /**
   * For how long heartbeats of all nodes have arrived without a gap. If this node missed heartbeats, the others
   * probably missed this node's too.
   */
  readonly steadyMs: number
  /** Adopts a table received from another node, if it is newer. */
  learn(table: ClusterTable): void
  /** Sets the source of this node's targets and rule groups. */
  offerWork?(work: KnownWork): void
  /**
   * Announces that this node has stopped scraping and evaluating rules, so that others take over before its shutdown is
   * complete.
   */
  endWork?(): void
  /**
   * False once a node has been unresponsive for some seconds. The result is frozen while this node receives no
   * heartbeats at all.
   */
  isAlive(node: NodeId): boolean
  /** What is slow about a live node that gives its work and its leadership to others; undefined for all other nodes. */
  slowPartOf(node: NodeId): SlowPart | undefined
  /** Whether a node's start takes long, so that writes to the shards that it leads would wait for its replicas. */
  isCatchingUp(node: NodeId): boolean
  /** The time since a node's last heartbeat; 0 for this node. */
  sinceHeartbeatMs(node: NodeId): number
  /** Like `sinceHeartbeatMs`, but it does not restart when this node starts or reconnects (absences.ts). */
  absentMs(node: NodeId): number
  /** The planner's --cluster.replace-after, which applies to the whole hive. */
  readonly replaceAfterMs: number
  /**
   * Whether another process may still believe that it leads a shard, and so answer queries without checking the end of
   * the log.
   */
  isClaimed(shard: ShardId): boolean
  /** The time since another node's heartbeat last claimed leadership of a shard. */
  unclaimedMs(shard: ShardId): number
  /**
   * Calls the handler when the table changes, or a node stops or resumes its heartbeats. Returns a function that
   * unsubscribes.
   */
  onChange(handler: () => void): () => void
  /**
   * Marks this node's replica as in-sync once it has caught up with the log. Does nothing if the node is no longer a
   * learner.
   */
  promote(shard: ShardId): Promise<void>
  /**
   * Changes a shard's row in the table: its replicas, or its logs (cluster/placement/later-logs.ts).
   * @param step returns null if no change is necessary.
   */
  changeRow(shard: ShardId, step: (row: TableRow) => TableRow | null): Promise<void>
  /**
   * Bars releases that cannot read dense blocks, the more compact block format, from the hive.
   * Throws UNAVAILABLE.
   */
  requireDenseFormat(): Promise<void>
  /**
   * Adds the shard that a split has created (cluster/placement/plan-splits.ts).
   * @param step returns null if no change is necessary.
   */
  addShard(step: (table: ClusterTable) => Partial<ClusterTable> | null): Promise<void>
  /** Makes the hive split its shards until it has this many. Throws BAD_REQUEST if it cannot. */
  reshard(shards: number): Promise<void>
  /** The revision of a node's table at its last heartbeat. */
  revisionOf(node: NodeId): number
  /** Connects the parts of the storage as they open. Fields that are left out keep their current values. */
  attachStorage(facts: Partial<StorageFacts>): void
  /** A node's disk space at its last heartbeat; undefined if it is starting. */
  diskOf(node: NodeId): DiskReport | undefined
  /**
   * The newest records that a node has acknowledged to clients, and that replicas may lack. Those of another node are
   * from its last heartbeat; empty if its heartbeats do not arrive.
   */
  unappliedOf(node: NodeId): readonly SpooledId[]
  /** Records in the table that this node receives remote write or OTLP. */
  noteReceivedWrite(): void
  /** Records this node's retention rules in the table; undefined if it has none. */
  stateRetentionRules(rules: StatedRules | undefined): void
  /** Reads the table from NATS. Throws UNAVAILABLE. */
  refresh(): Promise<void>
  /** While NATS lacks the hive's table, the members whose heartbeats still arrive through NATS; otherwise undefined. */
  readonly membersWithoutTable?: readonly NodeId[] | undefined
  /**
   * By shard: the first offset of the log that the last planned move of NATS has left behind (retired-logs.ts);
   * undefined if this process has seen no such move.
   */
  readonly retiredLogs?: readonly Offset[] | undefined
  /**
   * Marks this node as a learner again, because its replica lacks records that the log no longer has and must be
   * rebuilt.
   */
  demote(shard: ShardId): Promise<void>
  /** Removes this node's partial replica from the table, once an in-sync replica of the shard responds again. */
  dropPartial(shard: ShardId): Promise<void>
}
