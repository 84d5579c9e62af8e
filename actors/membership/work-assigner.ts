// Collects the facts about all nodes from which cluster/placement/work-owner.ts decides who does what, and keeps this
// node's share of the work (work-share.ts) up to date with them.
//
// Targets and rule groups (items) are hashed into slots, which the table assigns to nodes. A candidate is a node that
// takes work; it stands in when a slot's node cannot do an item. While the candidates' configurations differ, they
// exchange inventories, the lists of their items. A full node has no disk space for samples, and the new samples of a
// backlogged node wait behind its spool; both leave their work to others.
import type { ClusterNode } from '../../protocols/bus/cluster-table.ts'
import { hasLeft } from '../../protocols/http/node-states.ts'
import type { Clock } from '../../src/ports/clock.ts'
import type { NodeId } from '../../src/model/ids.ts'
import { machineOf } from '../../src/model/net/url.ts'
import { candidatesOf, type Absence } from '../../cluster/placement/node-facts.ts'
import type { SlotWeights } from '../../cluster/placement/plan-work.ts'
import { costsBySlot, SlotCosts } from '../../cluster/placement/slot-costs.ts'
import { withFullKey, type WorkItem } from '../../cluster/placement/work-owner.ts'
import type { Bus } from '../../cluster/ports.ts'
import type { Heartbeat, SentHeartbeat } from '../../protocols/bus/heartbeat.ts'
import type { BackloggedNodes } from './backlogged-nodes.ts'
import type { FullNodes } from './full-nodes.ts'
import { Inventories } from './inventories.ts'
import type { Liveness } from './liveness.ts'
import type { KnownWork, Membership } from './membership.ts'
import { compareEveryMs, TargetComparison } from './target-comparison.ts'
import { heartbeatEveryMs, lostMs, unresponsiveMs } from './timers.ts'
import type { UnreachedNodes } from './unreached-nodes.ts'
import { OwnWork, type Restart } from './work-share.ts'
import { assumesEqualTargets, checksumForOlder, sharesByChecksum, usesFullKeys, yieldsToOlder } from './older-nodes.ts'

type LocalNode = Pick<Membership, 'number' | 'table' | 'fence' | 'isPartitioned' | 'slowPartOf'>

type WorkAssignerDependencies = Readonly<{
  bus: Bus
  clock: Clock
  liveness: Liveness
  /** The nodes that were found dead by HTTP during a NATS outage. */
  unreached: Pick<UnreachedNodes, 'has' | 'idleMs'>
  full: Pick<FullNodes, 'has'>
  backlogged: Pick<BackloggedNodes, 'has' | 'hear' | 'poll'>
  sendHeartbeat: () => void
}>

/** A node that crashes may lose the samples of its last moments, because writes are batched. */
const unwrittenMs = 3_000
const costsEveryMs = 30_000

export class WorkAssigner {
  readonly work: OwnWork
  /** The items in this node's configuration, including those that other nodes do. */
  known: KnownWork = { targets: () => [], groups: () => [], failingJobs: () => [] }
  readonly #node: LocalNode
  readonly #deps: WorkAssignerDependencies
  readonly #liveness: Liveness
  readonly #inventories: Inventories
  readonly #comparison: TargetComparison
  #comparedMs = -Infinity
  /** For each node that is known to take no work: since when, by the monotonic clock. */
  #idleSinceMs = new Map<NodeId, number>()
  readonly #costs = { groups: new SlotCosts(), targets: new SlotCosts() }
  #costsReportedMs = -Infinity
  #appliedChecksum = ''

  constructor(node: LocalNode, deps: WorkAssignerDependencies) {
    this.#node = node
    this.#deps = deps
    this.#liveness = deps.liveness
    this.work = new OwnWork(node.number, deps.clock)
    const items = () => [...this.#targets, ...this.known.groups()]
    this.#inventories = new Inventories(node.number, deps.bus, items, () => this.assign())
    this.#comparison = new TargetComparison(deps.bus)
  }

  stop(): void {
    this.#inventories.stop()
  }

  /** Sets the checksum of the configuration that this node has applied, and announces it. */
  configure(checksum: string): void {
    if (checksum === this.#appliedChecksum) return
    this.#appliedChecksum = checksum
    this.#deps.sendHeartbeat()
    this.poll()
  }

  /** Passes a heartbeat to `Liveness`, and moves work if the sender has restarted or reloaded its configuration. */
  hear(heartbeat: Heartbeat): void {
    const { number, costs } = heartbeat
    if (costs !== undefined)
      for (const kind of ['groups', 'targets'] as const)
        this.#costs[kind].note(costs[kind], this.#deps.clock.monotonicMs())

    const previousChecksum = this.configurationOf(number)
    // The wall time at which the sender was last known to work, before this heartbeat
    const lastSignMs = this.#liveness.lastSignMs(number)
    this.#liveness.hear(heartbeat)
    this.#deps.backlogged.hear(heartbeat)

    // A starting process has no checksum yet. Its work moves at once, so that the scrapes missed during the restart are
    // made up for.
    const hasRestarted = previousChecksum !== '' && this.configurationOf(number) === ''
    // Gaps are only made up for if they began less than `lostMs` ago
    if (hasRestarted && this.#deps.clock.nowMs() - lastSignMs < lostMs)
      this.assign({ node: number, stoppedMs: lastSignMs - unwrittenMs })

    // After a reload, a node of release 0.1 does all work until the others send its new checksum. `yieldsToOlder`
    // records that in `work`. This node then sends the checksum, and takes its share back with the usual handover.
    if (!yieldsToOlder(heartbeat, previousChecksum, this.work, this.#node.table.work)) return
    this.#deps.sendHeartbeat()
    this.assign()
  }

  /** The checksum of a node's configuration; '' if it takes no work, undefined before its first heartbeat. */
  configurationOf(node: NodeId): string | undefined {
    return node === this.#node.number ? this.checksum : this.#liveness.latestOf(node)?.checksum
  }

  /**
   * The checksum of this node's configuration; '' if it takes no work, because it is starting, is fenced or has a wrong
   * clock.
   */
  get checksum(): string {
    return this.#node.fence !== null || this.#liveness.clocks.problem !== null ? '' : this.#appliedChecksum
  }

  /** Whether a node is neither dead nor shutting down. */
  works(node: NodeId): boolean {
    return !this.#deps.unreached.has(node) && this.#liveness.idleMs(node) <= unresponsiveMs
  }

  #absenceOf(node: ClusterNode): Absence | undefined {
    const { number } = node
    if (hasLeft(node)) return 'left'
    if (!this.works(number)) return 'down'

    const checksum = this.configurationOf(number)
    // A node without a heartbeat so far is assumed to take work, unless this node receives no heartbeats at all
    if (checksum === undefined) return this.#node.isPartitioned ? 'unheard' : undefined
    if (checksum !== '') return undefined

    if (this.#deps.full.has(number)) return 'full'
    return this.#liveness.clocks.isWrong(number) ? 'wrong-clock' : 'not-ready'
  }

  /** For each node of the table, the facts that decide whether it is a candidate. */
  get #states() {
    return this.#node.table.nodes.map((node) => ({
      number: node.number,
      name: node.name,
      address: node.address,
      absence: this.#absenceOf(node),
      isFull: this.#deps.full.has(node.number),
    }))
  }

  get #candidates(): NodeId[] {
    return candidatesOf(this.#states).map(({ number }) => number)
  }

  /**
   * Whether a candidate runs a release up to 0.3, which chooses a target's slot by its full key: URL, labels and scrape
   * options. All nodes must then do so.
   */
  get #usesFullKeys(): boolean {
    return this.#candidates.some((node) => usesFullKeys(this.#liveness.latestOf(node)))
  }

  get #targets(): readonly WorkItem[] {
    return this.#usesFullKeys ? this.known.targets().map(withFullKey) : this.known.targets()
  }

  /** Makes the part of the next heartbeat that concerns work. */
  report(): Pick<
    Heartbeat & SentHeartbeat,
    'checksum' | 'placesByLabels' | 'targets' | 'configuration' | 'unseen' | 'isBacklogged' | 'costs'
  > {
    const { known } = this
    const { number } = this.#node
    this.#deps.backlogged.poll()

    // Older releases know nothing of full nodes, but take over from one without a checksum
    const checksum = this.#deps.full.has(number) && !this.#candidates.includes(number) ? '' : this.checksum
    const offeredJobs = this.#offeredJobs

    const nowMs = this.#deps.clock.monotonicMs()
    const ownCosts = nowMs - this.#costsReportedMs >= costsEveryMs ? known.costs?.() : undefined
    if (ownCosts !== undefined) this.#costsReportedMs = nowMs
    const slots = this.#node.table.work.length
    // With full keys, these costs would be attributed to the wrong slots
    const targets = ownCosts === undefined || this.#usesFullKeys ? [] : costsBySlot(ownCosts.targets, slots)

    return {
      checksum,
      // Tells the others that this node does not need full keys
      placesByLabels: true,
      targets: this.#comparison.checksum,
      ...checksumForOlder(checksum, this.#candidates, this.#liveness),
      ...(offeredJobs.length > 0 && { unseen: offeredJobs }),
      ...(this.#deps.backlogged.has(number) && { isBacklogged: true }),
      ...(ownCosts && { costs: { groups: costsBySlot(ownCosts.groups, slots), targets } }),
    }
  }

  /** The cost of the work in each slot, by which the planner balances the nodes. */
  get weights(): SlotWeights {
    const slots = this.#node.table.work.length
    const { groups, targets } = this.#costs
    return { groups: groups.weights(this.known.groups(), slots), targets: targets.weights(this.#targets, slots) }
  }

  /**
   * The slots of rule groups that have just moved. Each move pauses a group, so a group that kept moving would never be
   * evaluated.
   */
  get pinnedSlots(): ReadonlySet<number> {
    const moved = this.work.movedSlots
    const slots =
      moved.size === 0 ? [] : this.known.groups().map(({ keyHash }) => keyHash % this.#node.table.work.length)
    return new Set(slots.filter((slot) => moved.has(slot)))
  }

  /** Refreshes what is known of the candidates' items, and then reassigns the work. */
  poll(): void {
    const heard = this.#candidates.filter((node) => this.configurationOf(node) !== undefined)
    const configurationsDiffer = new Set(heard.map((node) => this.configurationOf(node))).size > 1
    this.#inventories.poll(configurationsDiffer ? heard : [], (node) => sharesByChecksum(this.#liveness.latestOf(node)))
    this.#compareTargetsIfDue(heard)
    this.#noteIdleNodes()
    this.assign()
  }

  #compareTargetsIfDue(candidates: readonly NodeId[]): void {
    const nowMs = this.#deps.clock.monotonicMs()
    if (nowMs - this.#comparedMs < compareEveryMs || this.#node.isPartitioned || this.#usesFullKeys) return
    this.#comparedMs = nowMs

    const others = candidates
      .filter((number) => number !== this.#node.number)
      .map((number) => ({
        number,
        checksum: this.#liveness.latestOf(number)?.targets,
        isConfiguredAlike: this.configurationOf(number) === this.#appliedChecksum,
        failingJobs: this.#offeredJobsOf(number),
      }))
    void this.#comparison.compare(this.known.targets(), others)
  }

  #noteIdleNodes(): void {
    const { clock, unreached, full } = this.#deps
    const candidates = this.#candidates
    // Without NATS, a node may have returned since its last heartbeat, so only the polls by HTTP count
    const isCertain = (node: NodeId): boolean => !this.#node.isPartitioned || unreached.has(node) || full.has(node)

    const idle = this.#node.table.nodes.filter(({ number }) => !candidates.includes(number) && isCertain(number))
    const nowMs = clock.monotonicMs()
    this.#idleSinceMs = new Map(idle.map(({ number }) => [number, this.#idleSinceMs.get(number) ?? nowMs]))
  }

  /** Why the new samples of a member do not reach the hive's rules; undefined if they do, or if that is unknown. */
  idleReasonOf(node: ClusterNode): Absence | 'backlogged' | undefined {
    if (this.#idleSinceMs.has(node.number)) return this.#deps.full.has(node.number) ? 'full' : this.#absenceOf(node)
    return this.#deps.backlogged.has(node.number) ? 'backlogged' : undefined
  }

  /** Recomputes this node's share of the work. */
  assign(restart?: Restart): void {
    const nowMs = this.#deps.clock.monotonicMs()
    const nodes = this.#states.map(({ address, ...state }) => ({
      ...state,
      host: machineOf(address),
      isOverdue: state.absence === 'left' || nowMs - (this.#idleSinceMs.get(state.number) ?? nowMs) >= lostMs,
      isSlow: this.#node.slowPartOf(state.number) !== undefined,
      isOlder: assumesEqualTargets(this.#liveness.latestOf(state.number)),
      missingTargets: this.#comparison.missingOn(state.number),
      inventory: this.#inventories.of(state.number),
      failingJobs: state.absence === undefined ? this.#offeredJobsOf(state.number) : [],
    }))

    const { work: slots, nats } = this.#node.table
    const isOnOneMachine = nodes.every(({ host }) => host === nodes[0]!.host)
    // With external NATS, older nodes place local targets by their slots, and all nodes must then do so
    const prefersMachines = nats !== undefined && nodes.some(({ host }) => host !== 'localhost')
    const mayPin = prefersMachines || !candidatesOf(nodes).some(({ isOlder }) => isOlder)

    const pinsLocalTargets = mayPin && !isOnOneMachine
    const assignment = { slots, nodes, usesFullKeys: this.#usesFullKeys, pinsLocalTargets, prefersMachines }
    this.work.update(assignment, (node) => this.#stoppedMs(node), restart)
  }

  /**
   * The jobs that this node leaves to others: those whose targets it fails to discover or reach. A backlogged node adds
   * every job that some node without a backlog can do, including '', the job of rule groups. By offering jobs, it stays
   * a candidate, and so keeps the items that no other node has. Older releases follow this list too.
   */
  get #offeredJobs(): readonly string[] {
    const { backlogged } = this.#deps
    const failing = this.known.failingJobs()
    if (!backlogged.has(this.#node.number)) return failing

    const others = this.#candidates.filter((node) => !backlogged.has(node))
    const jobs = new Set([...this.known.targets(), ...this.known.groups()].map(({ job }) => job))
    const offered = [...jobs].filter((job) => others.some((node) => !this.#offeredJobsOf(node).includes(job)))
    return [...new Set([...failing, ...offered])]
  }

  /** The jobs that a node leaves to others. Heartbeats carry them in the field `unseen`. */
  #offeredJobsOf(node: NodeId): readonly string[] {
    const reported = this.#liveness.latestOf(node)?.unseen ?? []
    if (node !== this.#node.number) return reported

    // A partitioned node cannot announce further jobs, so it gives up only those that its last heartbeat listed
    const failing = this.#offeredJobs
    return this.#node.isPartitioned ? failing.filter((job) => reported.includes(job)) : failing
  }

  /** The wall time from which a node that has just stopped working may have left gaps; Infinity for other nodes. */
  #stoppedMs(node: NodeId): number {
    const idleMs = Math.max(this.#liveness.idleMs(node), this.#deps.unreached.idleMs(node))
    // The node is either still working, or has been gone for too long to make up for its gaps
    if (idleMs <= 2 * heartbeatEveryMs || idleMs >= lostMs) return Infinity
    const nowMs = this.#deps.clock.nowMs()
    // If this process was suspended, heartbeats arrived late, and the other node stopped earlier than their arrival
    // suggests.
    const lastSignMs = this.#liveness.lastSignMs(node)
    const recentSignMs = nowMs - lastSignMs < lostMs ? lastSignMs : Infinity
    return Math.min(nowMs - idleMs, recentSignMs) - unwrittenMs
  }
}
