// Polls the nodes over HTTP for their views (hive-view.ts), and remembers which of them do not respond. A request to a
// dead machine takes seconds to fail, so queries must not repeat it.
//
// A view is what one node knows about the table and the logs of some shards. Queries need views when NATS is down, or
// when records wait in a writer's spool. A poll has two rounds of requests:
//
//   1. `viewRequest`, to all nodes. Each view also names its node's newest spooled records.
//   2. `missingRecordsRequest`, to the replicas of the shards with such records, to find the replicas that lack them.
//
// A node that does not respond is asked less and less:
//
//   the node has failed                         later queries   later polls
//   a query (`isReachable` is false)            avoid it        include it, with a short timeout
//   a poll too                                  avoid it        include it every few seconds
//   a poll, and others do its work (`isGone`)   leave it out    only ping it in the background
import type { Membership } from '../../../actors/membership/membership.ts'
import {
  absentPeerMs,
  pollAbsentPeerMs,
  shortViewDeadlineMs,
  viewDeadlineMs,
} from '../../../actors/membership/timers.ts'
import { decodeTable } from '../../../protocols/bus/cluster-table.ts'
import type { PeerView, SpooledId } from '../../../protocols/bus/peer-message.ts'
import { currentNodes } from '../../../protocols/http/node-states.ts'
import type { NodeId, ShardId } from '../../core/model/ids.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Peers } from '../peers/peers.ts'
import { HiveView, type InSyncReplicas } from './hive-view.ts'
import type { OwnReplicas } from './replica-responder.ts'
import { missingRecordsRequest, viewRequest } from '../peers/questions.ts'

export type ViewPollerDependencies = Readonly<{ membership: Membership; own: OwnReplicas; peers: Peers; clock: Clock }>

/** What this node knows about spooled records that replicas lack. */
type Backlog =
  | Readonly<{ kind: 'none' }>
  /** There is no report yet, as after this node's start. */
  | Readonly<{ kind: 'assumed'; untilMs: number }>
  /** Lasts until a poll finds that no responding replica lacks such records. */
  | Readonly<{ kind: 'reported' }>

export class ViewPoller {
  #backlog: Backlog = { kind: 'none' }
  readonly #deps: ViewPollerDependencies
  /** By shard. Updated on every change of the table, to record when a replica is removed. */
  readonly #replicas: InSyncReplicas[] = []
  /** By node: until when queries avoid the node after a request has failed to reach it. */
  readonly #avoidedUntilMs = new Map<NodeId, number>()
  /** The nodes whose last poll has failed, with the time of that failure. */
  readonly #pollFailedMs = new Map<NodeId, number>()
  readonly #pinging = new Set<NodeId>()

  constructor(deps: ViewPollerDependencies) {
    this.#deps = deps
    const followTable = (): void => deps.membership.table.rows.forEach((_, shard) => this.#trackReplicas(shard))
    deps.membership.onChange(followTable)
    followTable()
  }

  /** False for `absentPeerMs` after a query failed to reach the node, unless it has responded to a poll since. */
  isReachable(node: NodeId): boolean {
    return this.#deps.clock.monotonicMs() > (this.#avoidedUntilMs.get(node) ?? -Infinity)
  }

  noteUnreached(node: NodeId): void {
    this.#avoidedUntilMs.set(node, this.#deps.clock.monotonicMs() + absentPeerMs)
  }

  /** Whether a node has lost its work to others, and does not respond by HTTP either. No query waits for it. */
  isGone(node: NodeId): boolean {
    return this.#pollFailedMs.has(node) && this.#deps.membership.isTakenOver(node)
  }

  /**
   * Notes that another node has so many spooled records that replicas need long to get them. With `assumedForMs`, this
   * is only assumed, and for that long.
   */
  noteBacklog(assumedForMs?: number): void {
    if (assumedForMs === undefined) this.#backlog = { kind: 'reported' }
    else this.#backlog = { kind: 'assumed', untilMs: this.#deps.clock.monotonicMs() + assumedForMs }
  }

  /** Whether a query has reason to call `pollForBacklog`. */
  get suspectsBacklog(): boolean {
    const { clock, own: localNode } = this.#deps
    const isAssumed = this.#backlog.kind === 'assumed' && clock.monotonicMs() < this.#backlog.untilMs
    return isAssumed || this.#backlog.kind === 'reported' || localNode.hasBacklog
  }

  /** Returns whether a responding replica lacks spooled records, and updates `suspectsBacklog`. */
  async pollForBacklog(): Promise<boolean> {
    const view = await this.poll([...this.#deps.membership.table.rows.keys()])
    this.#backlog = { kind: view.lacksSpooled ? 'reported' : 'none' }
    return view.lacksSpooled
  }

  /**
   * Collects the views of all members that are worth polling. Also adopts the newest table, because this node may have
   * missed changes. With `onlyOwnSpool`, the view ignores the records that other nodes have spooled. The other options
   * are only passed on to the HiveView.
   */
  async poll(
    shards: readonly ShardId[],
    { acceptsGaps = false, isWithoutLogs = false, onlyOwnSpool = false } = {},
  ): Promise<HiveView> {
    const { membership } = this.#deps
    const members = (): NodeId[] => currentNodes(membership.table).map(({ number }) => number)
    const polled = members()
    for (const node of polled) if (this.isGone(node)) void this.#ping(node)

    const views = new Map<NodeId, PeerView>()
    const collect = async (node: NodeId): Promise<void> => {
      views.set(node, await this.#requestView(node, shards))
    }
    await Promise.allSettled(polled.filter((node) => this.#isWorthPolling(node)).map(collect))

    // `kept` lists a node's newest spooled records.
    const writers = onlyOwnSpool ? [membership.number] : [...views.keys()]
    const spooled = writers.flatMap((node) => views.get(node)?.kept ?? [])
    const lacksSpooled = new Map<NodeId, readonly ShardId[]>()
    await Promise.all(
      membership.table.nodes.map(async ({ number }) => {
        lacksSpooled.set(number, await this.#shardsWithoutSpooled(number, views.has(number), spooled))
      }),
    )

    // The poll may have brought a newer table with more nodes.
    const unreached = [...new Set([...polled, ...members()])].filter((node) => !views.has(node))
    return new HiveView({
      shards: new Map(shards.map((shard) => [shard, this.#trackReplicas(shard)])),
      views,
      lacksSpooled,
      unreached,
      acceptsGaps,
      isWithoutLogs,
      retiredLogs: membership.retiredLogs,
      isTakenOver: unreached.every((node) => membership.isTakenOver(node)),
    })
  }

  #isWorthPolling(node: NodeId): boolean {
    const { membership, clock } = this.#deps
    if (node === membership.number) return true
    if (this.isGone(node)) return false

    const sinceFailedPollMs = clock.monotonicMs() - (this.#pollFailedMs.get(node) ?? -Infinity)
    return this.isReachable(node) || sinceFailedPollMs > pollAbsentPeerMs
  }

  async #requestView(node: NodeId, shards: readonly ShardId[]): Promise<PeerView> {
    const { membership, own: localNode, peers, clock } = this.#deps
    const { revision } = membership.table
    if (node === membership.number) return localNode.view(shards, revision)

    const isLikelyUp = this.isReachable(node) && !membership.isTakenOver(node)
    const deadlineMs = isLikelyUp ? viewDeadlineMs : shortViewDeadlineMs
    const view = await peers.request(node, viewRequest(shards, revision), deadlineMs).catch((thrown: unknown) => {
      this.#pollFailedMs.set(node, clock.monotonicMs())
      throw thrown
    })
    this.#pollFailedMs.delete(node)
    this.#avoidedUntilMs.delete(node)
    if (view.table !== null) membership.learn(decodeTable(view.table))
    return view
  }

  /** Lets later queries use a node that responds again, even if its heartbeats do not arrive. */
  async #ping(node: NodeId): Promise<void> {
    if (this.#pinging.has(node)) return
    this.#pinging.add(node)
    // The view of no shards serves as a ping. `#requestView` notes whether it succeeds.
    const noShards: ShardId[] = []
    await Promise.allSettled([this.#requestView(node, noShards)])
    this.#pinging.delete(node)
  }

  /**
   * The shards whose replica on a node lacks the newest spooled record of some writer. Writers send such records
   * directly to the replicas, but a node that has restarted or was unreachable gets them late. A node that does not
   * respond lacks all.
   */
  async #shardsWithoutSpooled(
    node: NodeId,
    hasResponded: boolean,
    spooled: readonly SpooledId[],
  ): Promise<readonly ShardId[]> {
    const { membership, own: localNode, peers } = this.#deps
    // Only the shards of which the node has an in-sync replica (`ready`) count
    const expected = spooled.filter(({ shard }) => membership.table.rows[shard]!.ready.includes(node))
    const allShards = expected.map(({ shard }) => shard)
    if (expected.length === 0 || !hasResponded) return allShards

    const response =
      node === membership.number
        ? localNode.lacks(expected)
        : peers.request(node, missingRecordsRequest(expected), viewDeadlineMs)
    return response.catch(() => allShards)
  }

  /** The shard's in-sync replicas. Records the time if one has been removed since the last call. */
  #trackReplicas(shard: ShardId): InSyncReplicas {
    const { membership, clock } = this.#deps
    const { ready } = membership.table.rows[shard]!
    const previous = this.#replicas[shard] ?? { ready, droppedMs: -Infinity }
    const hasDropped = previous.ready.some((node) => !ready.includes(node))
    const replicas = { ready, droppedMs: hasDropped ? clock.nowMs() : previous.droppedMs }
    this.#replicas[shard] = replicas
    return replicas
  }
}
