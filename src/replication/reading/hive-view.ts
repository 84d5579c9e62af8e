// Interprets a poll of the nodes (view-poller.ts), which a query makes when it cannot rely on NATS. From the nodes'
// responses, their views, it derives where the logs end, and what each replica may lack.
//
// A view has these flags for each shard:
//
//   isSure        NATS has just confirmed the end of the log to that node
//   isLost        NATS has lost the log, and the node has yet to find where its replica continues
//   isForgotten   the node has crashed and not reached NATS since, so it may not know its own last records
//
// In a view, `places` are the positions of the node's replicas, and `isCutOff` means partitioned from NATS. Spooled
// records wait on their writer's disk for NATS. A replica is current if it is not far behind its log.
//
// A client is warned whenever samples may be missing. A rule is not, once the responding nodes do the work of all
// others: it then evaluates on what they have, like the survivor of a pair of Prometheus servers. Waiting for certainty
// would page nobody until the others return.
import type { PeerView } from '../../../protocols/bus/peer-message.ts'
import { largest } from '../../core/base/extremes.ts'
import type { NodeId, Offset, ShardId } from '../../core/model/ids.ts'
import type { Gaps } from '../../storage/shards/shared/gaps.ts'
import type { PolledReplica } from './replica-ranking.ts'

/**
 * `ready`: the nodes with in-sync replicas of a shard. `droppedMs`: the wall time when one was last removed. That
 * replica may have had records that the rest lack.
 */
export type InSyncReplicas = Readonly<{ ready: readonly NodeId[]; droppedMs: number }>

/** Lists in a view have an element for each polled shard. Its `ends` are the highest offsets that its node knows of. */
export type PollResult = Readonly<{
  /** The polled shards, in the order of the lists in each view. */
  shards: ReadonlyMap<ShardId, InSyncReplicas>
  views: ReadonlyMap<NodeId, PeerView>
  /** By node: the shards whose replica lacks records that writers have spooled. */
  lacksSpooled: ReadonlyMap<NodeId, readonly ShardId[]>
  /**
   * The members that did not respond. Even one that counts as down may have restarted, and written records behind a
   * partition.
   */
  unreached: readonly NodeId[]
  /** Whether others do the work of all unreached members. */
  isTakenOver: boolean
  /** Whether the caller takes a result that may lack samples. */
  acceptsGaps: boolean
  /** Whether this node has been unable to use NATS for some seconds. */
  isWithoutLogs: boolean
  /** By shard: the log that a planned move of NATS has left behind. */
  retiredLogs?: readonly Offset[] | undefined
}>

/** A replica that lacks more than this many records of its log is far behind: it would keep a query waiting. */
export const farBehindRecords = 200

export class HiveView {
  readonly acceptsGaps: boolean
  readonly #poll: PollResult
  /** Each shard's index in the lists of a view. */
  readonly #indexOfShard: ReadonlyMap<ShardId, number>

  constructor(poll: PollResult) {
    this.acceptsGaps = poll.acceptsGaps
    this.#poll = poll
    this.#indexOfShard = new Map(Array.from(poll.shards.keys(), (shard, i) => [shard, i]))
  }

  /** Whether a replica of a responding node lacks spooled records. */
  get lacksSpooled(): boolean {
    const { views, lacksSpooled } = this.#poll
    return views.keys().some((node) => lacksSpooled.get(node)!.length > 0)
  }

  hasResponded(node: NodeId): boolean {
    return this.#poll.views.has(node)
  }

  /** The highest end of the log that any node has reported. An earlier query may have seen the records up to there. */
  endOf(shard: ShardId): Offset {
    const index = this.#indexOfShard.get(shard)!
    const reportedEnds = this.#poll.views.values().map(({ ends }) => ends[index]!)
    return Math.max(0, largest(reportedEnds))
  }

  /**
   * The last offset of a replica that is behind `endOf` and cannot catch up now; the query then reads it without
   * waiting. Undefined for other replicas, and if the query accepts no gaps. A replica is stuck while its log is lost,
   * or if one machine with both the shard's leader and NATS dies just after an ack.
   */
  stuckAt(shard: ShardId, node: NodeId): Offset | undefined {
    const isLogDown = this.#poll.isWithoutLogs && !this.#isEndConfirmed(shard)
    const cannotCatchUp = isLogDown || this.#nodesWith('isLost', shard).includes(node)
    if (!this.acceptsGaps || !cannotCatchUp) return undefined

    const offset = this.#offsetOf(shard, node)
    return offset !== undefined && offset < this.endOf(shard) ? offset : undefined
  }

  /** The facts by which a query ranks a replica. */
  replica(shard: ShardId, node: NodeId): PolledReplica {
    const { views } = this.#poll
    return {
      hasResponded: this.hasResponded(node),
      isFarBehind: this.#isFarBehind(shard, node),
      lacksSpooled: this.#lacksSpooled(shard, node),
      isStuck: this.stuckAt(shard, node) !== undefined,
      isPartitioned: views.get(node)?.isCutOff === true,
      hasReachedEnd: this.#hasReachedEnd(shard, node),
      isEndConfirmed: this.#nodesWith('isSure', shard).includes(node),
    }
  }

  /** Adds to `gaps` the samples that may be missing after the shard was read from this node. */
  noteGaps(gaps: Gaps, shard: ShardId, node: NodeId): void {
    if (this.#lacksSpooled(shard, node)) {
      const ignoresBacklog = gaps.isOfRule && this.#isBacklogUnreadable(shard)
      if (!ignoresBacklog) gaps.lacksSpooled(shard)
    }

    // The responding nodes do all the work, so rules evaluate on what these nodes have
    if (gaps.isOfRule && this.#poll.isTakenOver) return

    // Another replica may have more records of a lost log, even a replica that the table no longer lists
    const withoutLog = this.#nodesWith('isLost', shard)
    if (withoutLog.some((other) => !this.#isInRetiredLog(shard, other))) return gaps.lacksLog(shard)
    if (withoutLog.length > 0) return gaps.awaitsMovedLog(shard)

    // The end of the log is confirmed, so there are no unknown records
    if (this.#isEndConfirmed(shard)) return
    // The newest samples may be missing: from an unknown time after crashes, or else since the replica was complete
    if (this.#isForgotten(shard)) gaps.lacksNewest(shard)
    else if (this.#mayHaveUnknownRecords(shard) || this.stuckAt(shard, node) !== undefined)
      gaps.lacksSince(shard, this.#completeMs(shard, node))
  }

  /**
   * For backlog-check.ts: whether the writer's new samples wait behind its spool, so that rules would get them sooner
   * if another node did its work. This is so if some replicas are current, and all of them lack the spooled records.
   * The writer's own replica gets these without the network, so a writer with a current replica is never backlogged.
   */
  isBacklogged(shard: ShardId, writer: NodeId): boolean {
    const { ready } = this.#poll.shards.get(shard)!
    const current = ready.filter((node) => this.#poll.views.has(node) && !this.#isFarBehind(shard, node))
    return current.length > 0 && current.every((node) => node !== writer && this.#lacksSpooled(shard, node))
  }

  /**
   * Whether the log works, but no current replica has all spooled records. That happens when a writer returns from a
   * long partition. Rules have run without that writer, and must not stop for its backlog.
   */
  #isBacklogUnreadable(shard: ShardId): boolean {
    const lacksRecords = (node: NodeId): boolean => this.#lacksSpooled(shard, node) || this.#isFarBehind(shard, node)
    return this.#isEndConfirmed(shard) && this.#poll.shards.get(shard)!.ready.every(lacksRecords)
  }

  /** Whether NATS has just confirmed the end of the log to some responding node. */
  #isEndConfirmed(shard: ShardId): boolean {
    return this.#nodesWith('isSure', shard).length > 0
  }

  /** Even a replica that lacks only one record may keep a query waiting, if it gets its log from a slow server. */
  #hasReachedEnd(shard: ShardId, node: NodeId): boolean {
    const offset = this.#offsetOf(shard, node)
    return offset !== undefined && offset >= this.endOf(shard)
  }

  #isFarBehind(shard: ShardId, node: NodeId): boolean {
    const offset = this.#offsetOf(shard, node)
    return offset !== undefined && this.endOf(shard) - offset > farBehindRecords
  }

  /** The log and last offset of the node's replica; null if the node has not reported them. */
  #positionOf(shard: ShardId, node: NodeId): PeerView['places'][number] {
    const index = this.#indexOfShard.get(shard)!
    return this.#poll.views.get(node)?.places[index] ?? null
  }

  #offsetOf(shard: ShardId, node: NodeId): Offset | undefined {
    return this.#positionOf(shard, node)?.offset
  }

  /** Whether the replica is still in a log that a planned move of NATS has left behind, which is no loss. */
  #isInRetiredLog(shard: ShardId, node: NodeId): boolean {
    const log = this.#positionOf(shard, node)?.log
    return log !== undefined && log === this.#poll.retiredLogs?.[shard]
  }

  #lacksSpooled(shard: ShardId, node: NodeId): boolean {
    return this.#poll.lacksSpooled.get(node)?.includes(shard) === true
  }

  /**
   * Whether the writer of the last records and the node that acked them may both have crashed, and have not reached
   * NATS since.
   */
  #isForgotten(shard: ShardId): boolean {
    const { ready } = this.#poll.shards.get(shard)!
    // Writer and leader each know of an acked record, so it takes two crashes to forget it, including one of a replica.
    // For a shard with a single replica, that replica's crash counts as enough
    const crashed = this.#nodesWith('isForgotten', shard)
    const crashesNeeded = Math.min(2, ready.length)
    return crashed.length >= crashesNeeded && crashed.some((node) => ready.includes(node))
  }

  /**
   * Whether the shard may have records of which no responding node knows: an unreached member may have written some, or
   * a removed replica may have received some after the remaining replicas were last complete.
   */
  #mayHaveUnknownRecords(shard: ShardId): boolean {
    const { ready, droppedMs } = this.#poll.shards.get(shard)!
    return this.#poll.unreached.length > 0 || ready.every((node) => this.#completeMs(shard, node) < droppedMs)
  }

  /** The wall time until which a replica had received all records. 0 if that is unknown. */
  #completeMs(shard: ShardId, node: NodeId): number {
    const index = this.#indexOfShard.get(shard)!
    return this.#poll.views.get(node)?.completeMs[index] ?? 0
  }

  /** The responding nodes whose view has this flag set for the shard. */
  #nodesWith(flag: 'isSure' | 'isLost' | 'isForgotten', shard: ShardId): NodeId[] {
    const index = this.#indexOfShard.get(shard)!
    const nodes: NodeId[] = []
    for (const [node, view] of this.#poll.views) if (view[flag][index] === true) nodes.push(node)
    return nodes
  }
}
