// Shares state between the nodes of a hive. The registry (registry.ts), the embedded Alertmanager and the incidents
// each have a peer on every node. The hive's table lists the members, and they use its authenticated HTTP route, so
// they need neither NATS nor a port of their own. Alertmanager's protocol (cluster/gossip/) would need both a port and
// a second membership.
//
//   a state changes ─▶ pushed to every node          all states ◀── exchanged after a failure, and with one node every minute ──▶
//
// State is accepted only from members. The others do not remember deletions for a node that has left, so its state
// would bring deleted entries back.
//
// A peer has a link (hive-link.ts) to each other node. The link is `up` once the two have exchanged their states,
// `down` before that and after a failure, and `absent` if the node does not keep these states. Flushing a link sends
// its queued changes, or an empty request as a probe.
import { hasLeft, otherNodes } from '../../protocols/http/node-states.ts'
import type { StatePart } from '../../protocols/alertmanager/cluster.ts'
import { nodeOf, type ClusterTable } from '../../protocols/bus/cluster-table.ts'
import type { GossipPull, GossipRequest, GossipResponse } from '../../protocols/bus/peer-message.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import { compareText } from '../../src/core/model/labels.ts'
import { within, type Clock } from '../../src/core/ports/clock.ts'
import { lacksMajority } from '../placement/quorum.ts'
import { HiveLink } from './hive-link.ts'
import type { Rejoin } from './rejoin.ts'
import type { SharedState } from './state.ts'

/** What a peer needs from its node. */
export type GossipHive = Readonly<{
  membership: Readonly<{
    number: NodeId
    table: ClusterTable
    /** Whether this node had left the hive before this start. */
    wasDrained: boolean
    /** Whether this node is cut off from NATS, and may not take over the work of the nodes that it cannot reach. */
    isIsolated: boolean
    /** Whether this node does no work while it reaches too few members, and whether that is so now. */
    minority?: Readonly<{ mayWait: boolean; isWaiting: boolean; isLockedOut: boolean }>
    /**
     * Set once this process must stop acting as a member, for example because a newer process runs as the same node.
     */
    fence: object | null
    /** Whether a node is dead or unreachable, and others do its work. */
    isTakenOver(node: NodeId): boolean
    sinceHeartbeatMs(node: NodeId): number
    /** The nodes whose drain is about to end. */
    leavingNodes: Readonly<{ has(node: NodeId): boolean; attachAlertmanager(mayNotify: () => boolean): void }>
  }>
  /** Notices the end of a partition. Without it, notifications do not wait for the other nodes' state then. */
  rejoin?: Rejoin
  request: (node: NodeId, request: GossipRequest, timeoutMs: number) => Promise<GossipResponse>
  /** Sets the handler for the requests of other nodes. */
  serve: (handler: (request: GossipRequest) => GossipResponse) => void
}>

type NodeLink = Readonly<{ node: NodeId; link: HiveLink }>

const requestTimeoutMs = 10_000
/** Short, because an Alertmanager waits for the turn of each earlier peer that it believes to be up. */
const probeEveryMs = 5_000
/** A node without a heartbeat for this long is probed at every poll. */
const lateHeartbeatMs = 2_000
const pushPullEveryMs = 60_000
/** A periodic exchange (push-pull) covers the entries that have changed within this time. */
const recentMs = 3 * pushPullEveryMs
/** This long after a link has gone down, other nodes are assumed to evaluate the rules of the dead node. */
const takeoverMs = 30_000
const closeMsMax = 2_000

export class HivePeer {
  readonly name: string
  /** When state last arrived from a node whose link was not up, on the monotonic clock. */
  reconnectedMs = -Infinity
  readonly #hive: GossipHive
  readonly #clock: Clock
  readonly #states: readonly SharedState[]
  readonly #links = new Map<NodeId, HiveLink>()
  /** Selects the partner of the next periodic exchange. It starts at the node's number, to spread the choices. */
  #pushPullCount: number
  /** When the last periodic exchange began, on the monotonic clock. */
  #lastPushPullMs: number
  /** The value of `#hasLeft` when `#discardOnMembershipChange` last ran. */
  #hadLeftAtLastCheck: boolean
  /**
   * Without NATS, this node's table may be too old to show that the node was drained. Other nodes then say so in their
   * responses, with the revision of their table. This is the highest such revision; -Infinity if there was none.
   */
  #leftInRevision = -Infinity
  #isClosed = false

  constructor(name: string, hive: GossipHive, states: readonly SharedState[], clock: Clock) {
    this.name = name
    this.#hive = hive
    this.#states = states
    this.#clock = clock
    this.#hadLeftAtLastCheck = hive.membership.wasDrained
    this.#pushPullCount = hive.membership.number
    this.#lastPushPullMs = clock.monotonicMs()

    for (const state of states) {
      // A state may already broadcast to a gossip cluster, and keeps doing so
      const { key, broadcast: toOtherPeers } = state
      state.broadcast = (data) => {
        toOtherPeers(data)
        if (this.isMember) for (const link of this.#links.values()) link.push({ key, data })
      }
    }
    hive.serve((request) => this.#respond(request))
    this.poll()
  }

  /**
   * False once the node has been drained or superseded. The others then ignore it, so it must not act on its states.
   */
  get isMember(): boolean {
    const isFenced = this.#hive.membership.fence !== null
    // A node that has returned counts as a member only after it has discarded its old states
    return !isFenced && !this.#hasLeft && !this.#hasMembershipChanged
  }

  get #hasLeft(): boolean {
    const { table, number } = this.#hive.membership
    const hasLeftInNewerTable = table.revision < this.#leftInRevision
    return hasLeft(nodeOf(table, number)) || hasLeftInNewerTable
  }

  /** Whether this node has left the hive or returned to it, and has yet to discard its states. */
  get #hasMembershipChanged(): boolean {
    return this.#hasLeft !== this.#hadLeftAtLastCheck
  }

  /** Discards the states when this node leaves the hive, and again when it returns. */
  #discardOnMembershipChange(): void {
    if (!this.#hasMembershipChanged) return
    this.#hadLeftAtLastCheck = this.#hasLeft
    for (const state of this.#states) state.discard?.()
    // New links fetch the whole states
    this.#links.clear()
  }

  /**
   * Whether a node that cannot be reached may be evaluating rules, or its rules have yet to be taken over. The embedded
   * Alertmanager then keeps its alerts from expiring.
   */
  get mayMissAlerts(): boolean {
    const { membership } = this.#hive
    const nowMs = this.#clock.monotonicMs()
    const mayBeWorking = ({ node, link }: NodeLink): boolean => {
      const hasJustGoneDown = nowMs - link.downSinceMs < takeoverMs
      return membership.isIsolated || !membership.isTakenOver(node) || hasJustGoneDown
    }
    return !this.isMember || this.#linksThatAre('down').some(mayBeWorking)
  }

  /** Whether each other node has sent its state, or failed to, since the start or the last `reconnect`. */
  get hasTriedAll(): boolean {
    return this.#links.values().every((link) => link.hasTried)
  }

  /** Whether the states of half of the members, or more, cannot reach this node. */
  get lacksMajority(): boolean {
    const total = this.#links.size + 1
    return lacksMajority({ reached: total - this.#linksThatAre('down').length, total })
  }

  get queued(): number {
    return this.#links.values().reduce((sum, link) => sum + link.queued, 0)
  }

  /** Whether a node that responds may still lack a change of this one. */
  get isSending(): boolean {
    return this.#linksThatAre('up').some(({ link }) => link.isSending)
  }

  /** The peers that respond and are not leaving, and this one, sorted by name. */
  members(): { name: string; address: string }[] {
    const { table, leavingNodes } = this.#hive.membership
    // The link to a node that has left remains until the next poll
    const otherPeers = this.#linksThatAre('up')
      .filter(({ node }) => !leavingNodes.has(node) && !hasLeft(nodeOf(table, node)))
      .map(({ node, link }) => ({ name: link.name, address: this.#addressOf(node) }))
    const thisPeer = { name: this.name, address: this.#addressOf(this.#hive.membership.number) }
    return [...otherPeers, thisPeer].sort((a, b) => compareText(a.name, b.name))
  }

  /** The addresses of the nodes whose links are in this state. */
  addresses(state: HiveLink['state']): string[] {
    return this.#linksThatAre(state).map(({ node }) => this.#addressOf(node))
  }

  /** The nodes that have sent heartbeats for `forMs` without a successful exchange, and the causes. */
  failingNodes(forMs: number): { address: string; cause: string }[] {
    const nowMs = this.#clock.monotonicMs()
    return this.#linksThatAre('down').flatMap(({ node, link }) => {
      const isFailing = nowMs - Math.max(link.downSinceMs, link.lastUnresponsiveMs) >= forMs
      return isFailing && link.failure !== null ? [{ address: this.#addressOf(node), cause: link.failure }] : []
    })
  }

  #linksThatAre(state: HiveLink['state']): NodeLink[] {
    return Array.from(this.#links, ([node, link]) => ({ node, link })).filter(({ link }) => link.state === state)
  }

  /** A node's host and port; '' if the table has no URL for it. */
  #addressOf(node: NodeId): string {
    const url = nodeOf(this.#hive.membership.table, node)?.address ?? ''
    return URL.parse(url)?.host ?? ''
  }

  /** Follows the table, and probes the links that have been idle for `idleMs`. To be called every second. */
  poll(idleMs = probeEveryMs): void {
    const { membership } = this.#hive
    const nowMs = this.#clock.monotonicMs()
    this.#followTable()
    for (const [node, link] of this.#links) {
      if (membership.sinceHeartbeatMs(node) > probeEveryMs) link.lastUnresponsiveMs = nowMs
      const isSuspect = link.state === 'down' || membership.sinceHeartbeatMs(node) > lateHeartbeatMs
      if (isSuspect || nowMs - link.lastRequestMs >= idleMs) void link.flush()
    }

    if (nowMs - this.#lastPushPullMs < pushPullEveryMs) return
    this.#lastPushPullMs = nowMs
    const upLinks = this.#linksThatAre('up').map(({ link }) => link)
    const partner = upLinks[this.#pushPullCount % upLinks.length]
    this.#pushPullCount++
    void partner?.pushPull()
  }

  /** Treats all nodes as unreachable until the states have been exchanged again. */
  reconnect(): void {
    this.#links.clear()
    this.poll()
  }

  /** Keeps one link for each other member in the table. */
  #followTable(): void {
    this.#discardOnMembershipChange()
    const { membership } = this.#hive
    const from = membership.number
    const otherMembers = otherNodes(membership.table, from).map(({ number }) => number)
    for (const node of this.#links.keys()) if (!otherMembers.includes(node)) this.#links.delete(node)

    for (const node of otherMembers) {
      if (this.#links.has(node)) continue
      const link = new HiveLink({
        clock: this.#clock,
        request: (parts, pull) => this.#request(node, { kind: 'gossip', from, name: this.name, parts, pull }),
        ownState: (pull) => this.#ownState(pull),
        merge: (parts) => this.#merge(node, parts),
      })
      this.#links.set(node, link)
    }
  }

  async #request(node: NodeId, request: GossipRequest): Promise<GossipResponse> {
    const response = await this.#hive.request(node, request, requestTimeoutMs)
    this.#leftInRevision = Math.max(this.#leftInRevision, response.leftInRevision ?? -Infinity)
    if (!this.#isClosed && this.#hasMembershipChanged) this.#followTable()
    return response
  }

  #respond({ from, name, parts, pull }: GossipRequest): GossipResponse {
    if (this.#isClosed) throw new PromhiveError('UNAVAILABLE', 'this node has stopped sharing its state')
    if (!this.#links.has(from) || this.#hasMembershipChanged) this.#followTable()
    this.#merge(from, parts)

    const link = this.#links.get(from)
    // If the link is not up, the sender is new or back. A flush brings it up, so that the sender gets later changes.
    if (link?.state === 'up') link.name = name
    else void link?.flush()

    const { table } = this.#hive.membership
    return {
      name: this.name,
      parts: this.#ownState(pull),
      ...(hasLeft(nodeOf(table, from)) && { leftInRevision: table.revision }),
    }
  }

  /** The entries that a request pulls: `all`, the `recent` ones, or `none`. */
  #ownState(pull: GossipPull): StatePart[] {
    if (pull === 'none' || !this.isMember) return []
    const sinceMs = pull === 'all' ? -Infinity : this.#clock.nowMs() - recentMs
    return this.#states.map((state) => ({ key: state.key, data: state.encode(sinceMs) }))
  }

  /**
   * Merges state from a member, and ignores other senders. That loses nothing of a new member that the table does not
   * show yet, because the first request to that node will fetch its whole state.
   */
  #merge(from: NodeId, parts: readonly StatePart[]): void {
    const sender = nodeOf(this.#hive.membership.table, from)
    if (this.#isClosed || sender === undefined || hasLeft(sender)) return
    if (parts.length > 0 && this.#links.get(from)?.state !== 'up') this.reconnectedMs = this.#clock.monotonicMs()

    // The sender pushes its changes to every node itself
    const passOn = false
    for (const { key, data } of parts) {
      const state = this.#states.find((candidate) => candidate.key === key)
      state?.merge(data, passOn)
    }
  }

  /** Sends the last changes. */
  async close(): Promise<void> {
    this.#isClosed = true
    const flushed = Promise.all(this.#linksThatAre('up').map(({ link }) => link.flush()))
    await within(this.#clock, closeMsMax, flushed)
    this.#links.clear()
  }
}
