// Collects the facts about all nodes from which cluster/placement/work-owner.ts decides who does what, and keeps this
// node's share of the work (work-share.ts) up to date with them.
//
//   working-nodes.ts       which nodes take work (the candidates)         ─┐
//   offered-jobs.ts        the jobs that each node leaves to others        ├─▶ assignment ─▶ work-share.ts
//   inventories.ts         each node's items, while configurations differ  │
//   target-comparison.ts   the targets that other nodes lack              ─┘
//
// An item is a target or a rule group. Items are hashed into slots, which the table assigns to nodes. A local target,
// such as localhost:9100, is pinned to its machine instead.
//
// The assignment is all that decides the owners: the slots and the facts about the nodes. A record is an entry in the
// table's `localInstances`, which ties a local target to a node.
//
// During an upgrade, all nodes must choose the same owners. older-nodes.ts says how newer nodes adapt to the others.
import type { ClusterNode, ClusterTable } from '../../protocols/bus/cluster-table.ts'
import { allSupport } from '../../protocols/bus/older-members.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import { machineOf } from '../../src/core/model/net/url.ts'
import { ownMetricsJob } from '../../src/ingest/scrape/own-metrics.ts'
import { candidatesOf, type NodeFacts } from '../../cluster/placement/node-facts.ts'
import type { SlotWeights } from '../../cluster/placement/plan-work.ts'
import { costsBySlot, SlotCosts } from '../../cluster/placement/slot-costs.ts'
import { withFullKey, type WorkItem } from '../../cluster/placement/work-item.ts'
import { localTargetHomes, type LocalTargetHome } from '../../cluster/placement/local-target-homes.ts'
import { planAssignment, type AssignmentPlan } from '../../cluster/placement/local-assignment.ts'
import { withScraped } from '../../cluster/placement/local-records.ts'
import { isNamedAfter } from '../../cluster/placement/local-targets.ts'
import { asUnscraped, type UnscrapedTarget } from '../../cluster/placement/unscraped-targets.ts'
import { isPinned, ownerOf, soleTargets, type Assignment } from '../../cluster/placement/work-owner.ts'
import type { Bus } from '../../cluster/ports.ts'
import type { Heartbeat, SentHeartbeat, WorkCosts } from '../../protocols/bus/heartbeat.ts'
import { Inventories } from './inventories.ts'
import { LabelRecords } from './label-records.ts'
import { LocalTargetLists } from './local-target-lists.ts'
import type { Liveness } from './liveness.ts'
import type { LocalTable } from './local-table.ts'
import type { KnownWork } from './membership.ts'
import { compareEveryMs, TargetComparison } from './target-comparison.ts'
import { otherNodes } from '../../protocols/http/node-states.ts'
import { heartbeatEveryMs, lostMs } from './timers.ts'
import { OfferedJobs } from './offered-jobs.ts'
import { OlderProbes } from './older-probes.ts'
import { unwrittenMs, WorkingNodes, type LocalNode, type WorkingNodesDependencies } from './working-nodes.ts'
import { movingMs, OwnWork, type Restart } from './work-share.ts'
import {
  allWorkOn,
  assumesEqualTargets,
  checksumForOlder,
  hasTakenAllWork,
  sharesByChecksum,
  usesFullKeys,
} from './older-nodes.ts'

type WorkAssignerDependencies = WorkingNodesDependencies &
  Readonly<{
    bus: Bus
    localTable: Pick<LocalTable, 'change'>
    /** The table as this node's previous run has left it; null for a new node. */
    savedTable: ClusterTable | null
    sendHeartbeat: () => void
  }>

type WorkReport = Pick<
  Heartbeat & SentHeartbeat,
  'checksum' | 'placesByLabels' | 'targets' | 'configuration' | 'unseen' | 'isBacklogged' | 'costs'
>

const costsEveryMs = 30_000

export class WorkAssigner {
  readonly work: OwnWork
  readonly nodes: WorkingNodes
  /** The items in this node's configuration, including those that other nodes do. */
  known: KnownWork = { targets: () => [], groups: () => [], failingJobs: () => [] }
  readonly #node: LocalNode
  readonly #deps: WorkAssignerDependencies
  readonly #liveness: Liveness
  readonly #offeredJobs: OfferedJobs
  readonly #inventories: Inventories
  readonly #comparison: TargetComparison
  readonly #olderProbes: OlderProbes
  readonly #labelRecords: LabelRecords
  readonly #localTargetLists: LocalTargetLists
  /** When the targets were last compared with those of the other nodes. */
  #comparedMs = -Infinity
  readonly #costs = { groups: new SlotCosts(), targets: new SlotCosts() }
  #costsReportedMs = -Infinity

  constructor(node: LocalNode, deps: WorkAssignerDependencies) {
    this.#node = node
    this.#deps = deps
    this.#liveness = deps.liveness
    this.work = new OwnWork(node.number, deps.clock, () => this.#mayHaveMissedMove)
    this.nodes = new WorkingNodes(node, deps)
    this.#offeredJobs = new OfferedJobs({
      ...deps,
      node,
      known: () => this.known,
      candidates: () => this.nodes.candidates,
    })

    const items = () => [...this.#targets, ...this.known.groups()]
    this.#inventories = new Inventories(node.number, deps.bus, items, () => this.assign())
    this.#comparison = new TargetComparison(deps.bus)
    this.#olderProbes = new OlderProbes(node.number, deps.savedTable)
    this.#labelRecords = new LabelRecords(deps.localTable)
    this.#localTargetLists = new LocalTargetLists(node.number, deps.bus, () => this.known.targets())
  }

  stop(): void {
    this.#inventories.stop()
    this.#localTargetLists.stop()
  }

  /** Whether this node's heartbeats have just been interrupted, while another node was there to take its work. */
  get #mayHaveMissedMove(): boolean {
    const { table, number } = this.#node
    const isOtherUp = otherNodes(table, number).some((other) => this.nodes.isUp(other.number))
    return isOtherUp && this.#liveness.connectedForMs < movingMs
  }

  /** Sets the checksum of the configuration that this node has applied, and announces it. */
  configure(checksum: string): void {
    if (checksum === this.nodes.appliedChecksum) return
    this.nodes.appliedChecksum = checksum
    this.#deps.sendHeartbeat()
    this.poll()
  }

  /** Passes a heartbeat to `Liveness`, and moves work if the sender has restarted or reloaded its configuration. */
  noteHeartbeat(heartbeat: Heartbeat): void {
    const { number, costs } = heartbeat
    if (costs !== undefined) this.#noteCosts(costs)

    // What was known about the sender before this heartbeat
    const previousChecksum = this.nodes.configurationOf(number)
    const lastWorkedMs = this.#liveness.lastWorkedWallMs(number)

    this.#liveness.noteHeartbeat(heartbeat)
    this.#deps.backlogged.noteHeartbeat(heartbeat)

    // A starting process has no configuration yet, and sends an empty checksum
    const hasRestarted = previousChecksum !== '' && this.nodes.configurationOf(number) === ''
    if (hasRestarted) this.#takeOverFromRestarted(number, lastWorkedMs)
    if (hasTakenAllWork(heartbeat, previousChecksum)) this.#takeShareBackFrom(number)
  }

  #noteCosts({ groups, targets }: WorkCosts): void {
    const nowMs = this.#deps.clock.monotonicMs()
    this.#costs.groups.note(groups, nowMs)
    this.#costs.targets.note(targets, nowMs)
  }

  /** Moves a node's work at once, so that the new owners make up for the scrapes and evaluations that it has missed. */
  #takeOverFromRestarted(node: NodeId, lastWorkedMs: number): void {
    // A long gap is not made up for, and the next `poll` moves the work
    const isGapShort = this.#deps.clock.nowMs() - lastWorkedMs < lostMs
    if (isGapShort) this.assign({ node, stoppedMs: lastWorkedMs - unwrittenMs })
  }

  /** After a reload, a node of release 0.1 does all work until the others' heartbeats repeat its new checksum. */
  #takeShareBackFrom(node: NodeId): void {
    // Giving up all work first causes a handover, which pauses the rule groups here until that node has stopped them
    this.work.update(allWorkOn(node, this.#node.table.work))
    this.#deps.sendHeartbeat()
    this.assign()
  }

  /**
   * Whether a candidate chooses a target's slot by its full key: URL, labels and scrape options. All nodes must then do
   * so.
   */
  get #usesFullKeys(): boolean {
    return this.nodes.candidates.some((node) => usesFullKeys(this.#liveness.latestOf(node)))
  }

  get #targets(): readonly WorkItem[] {
    return this.#usesFullKeys ? this.known.targets().map(withFullKey) : this.known.targets()
  }

  /** Makes the part of the next heartbeat that concerns work. */
  report(): WorkReport {
    const { number } = this.#node
    const { full, backlogged } = this.#deps
    // Updates whether this node's spool has a backlog. Doing so here lets all nodes learn of a change together.
    backlogged.poll()

    const { candidates, ownChecksum } = this.nodes
    const isIdleForFullDisk = full.has(number) && !candidates.includes(number)
    // An empty checksum says that a node takes no work, even to releases that know nothing of full disks
    const checksum = isIdleForFullDisk ? '' : ownChecksum
    const offeredJobs = this.#offeredJobs.own
    const costs = this.#takeCostsIfDue()

    return {
      checksum,
      // Tells the others that this node does not need full keys
      placesByLabels: true,
      targets: this.#comparison.checksum,
      ...checksumForOlder(checksum, candidates, this.#liveness),
      ...(offeredJobs.length > 0 && { unseen: offeredJobs }),
      ...(backlogged.has(number) && { isBacklogged: true }),
      ...(costs && { costs }),
    }
  }

  /** The costs of this node's work by slot, once in `costsEveryMs`. */
  #takeCostsIfDue(): WorkCosts | undefined {
    const nowMs = this.#deps.clock.monotonicMs()
    if (nowMs - this.#costsReportedMs < costsEveryMs || this.known.costs === undefined) return undefined
    this.#costsReportedMs = nowMs

    const { groups, targets } = this.known.costs()
    const slots = this.#node.table.work.length
    // With full keys, the costs of targets would be attributed to the wrong slots
    return { groups: costsBySlot(groups, slots), targets: this.#usesFullKeys ? [] : costsBySlot(targets, slots) }
  }

  /** The cost of the work in each slot, by which the planner balances the nodes. */
  get weights(): SlotWeights {
    const slots = this.#node.table.work.length
    const { groups, targets } = this.#costs
    return { groups: groups.weights(this.known.groups(), slots), targets: targets.weights(this.#targets, slots) }
  }

  /**
   * The slots that the planner must not move now, because their rule groups have just moved. Each move pauses a group,
   * so a group that kept moving would never be evaluated.
   */
  get recentlyMovedSlots(): ReadonlySet<number> {
    const moved = this.work.movedSlots
    if (moved.size === 0) return moved

    const slots = this.known.groups().map(({ keyHash }) => keyHash % this.#node.table.work.length)
    return new Set(slots.filter((slot) => moved.has(slot)))
  }

  /** Refreshes what is known of the candidates' items, and reassigns the work. To be called every second. */
  poll(): void {
    // A node counts as a candidate even before its first heartbeat has brought its checksum
    const heard = this.nodes.candidates.filter((node) => this.nodes.configurationOf(node) !== undefined)
    this.#pollInventories(heard)
    this.nodes.poll()
    this.assign()
    this.#checkTargetsIfDue(heard)
    // During an upgrade, another machine may scrape a newly labelled target until its record is written
    if (!this.#followsNodeLabels) this.#recordNodeLabels(this.known.targets())
  }

  #pollInventories(candidates: readonly NodeId[]): void {
    const checksums = new Set(candidates.map((node) => this.nodes.configurationOf(node)))
    const configurationsDiffer = checksums.size > 1
    const sendsNoListing = (node: NodeId): boolean => sharesByChecksum(this.#liveness.latestOf(node))
    this.#inventories.poll(configurationsDiffer ? candidates : [], sendsNoListing)
  }

  #checkTargetsIfDue(candidates: readonly NodeId[]): void {
    const nowMs = this.#deps.clock.monotonicMs()
    if (nowMs - this.#comparedMs < compareEveryMs || this.#node.isPartitioned) return
    // Inventories with full keys would match none of the keys that the comparison uses
    if (this.#usesFullKeys) return
    this.#comparedMs = nowMs

    const targets = this.known.targets()
    this.#compareTargets(targets, candidates)
    this.#recordLocalTargets(targets)
    this.#recordNodeLabels(targets)
  }

  /** Copies each target's choice of a node by the label `__promhive_node__` into a record. */
  #recordNodeLabels(targets: readonly WorkItem[]): void {
    if (!this.#node.isPartitioned) void this.#labelRecords.poll(this.#node.table, this.#assignment(), targets)
  }

  #compareTargets(targets: readonly WorkItem[], candidates: readonly NodeId[]): void {
    const others = candidates
      .filter((number) => number !== this.#node.number)
      .map((number) => ({
        number,
        checksum: this.#liveness.latestOf(number)?.targets,
        isConfiguredAlike: this.nodes.configurationOf(number) === this.nodes.appliedChecksum,
      }))
    void this.#comparison.compare(targets, others)
  }

  /**
   * Records in the table which local targets this node scrapes, so that they stay on its machine. If the write fails,
   * the next call tries again.
   */
  #recordLocalTargets(targets: readonly WorkItem[]): void {
    const { number, table } = this.#node
    const assignment = this.#assignment()
    const scraped = targets.filter((target) => {
      // A target that names its node must not decide for other targets with its `instance`
      if (!isPinned(assignment, target) || target.nodeLabel !== undefined) return false
      if (table.nodes.some((node) => isNamedAfter(target, node))) return false
      const { node, reason } = ownerOf(assignment, target)
      return node === number && reason === 'own-machine'
    })

    const olderProbes = this.#olderProbes.poll(assignment, targets)
    // Older nodes, and probes taken over from them, need a record for each target's labels, not only for its `instance`
    const recordsLabels = !this.#allPinByInstance || olderProbes.length > 0

    const step = ({ localInstances: records = [] }: ClusterTable): Partial<ClusterTable> | null => {
      const localInstances = withScraped(records, number, [...scraped, ...olderProbes], { recordsLabels })
      return localInstances && { localInstances }
    }
    if (step(table) !== null) this.#deps.localTable.change(step, heartbeatEveryMs).catch(() => {})
  }

  /** Whether all members run a release that ties local targets to machines by their `instance`. */
  get #allPinByInstance(): boolean {
    return allSupport(this.#node.table, 'localInstances')
  }

  /** Whether all members run a release that obeys the label `__promhive_node__`. */
  get #followsNodeLabels(): boolean {
    return allSupport(this.#node.table, 'nodeLabels')
  }

  /** The number of targets that no other member knows; undefined while this node takes no work. */
  get soleTargetCount(): number | undefined {
    const { number } = this.#node
    if (!this.nodes.candidates.includes(number)) return undefined
    return soleTargets(this.#assignment(), number, this.known.targets()).length
  }

  get localTargets(): LocalTargetHome[] {
    return localTargetHomes(this.#assignment(), this.#node.number, this.#configuredTargets)
  }

  get unscrapedTargets(): UnscrapedTarget[] {
    const assignment = this.#assignment()
    return this.#configuredTargets.flatMap((target) => asUnscraped(assignment, this.#node.number, target) ?? [])
  }

  /** The known targets, except the one by which each node reads its own metrics. */
  get #configuredTargets(): WorkItem[] {
    return this.known.targets().filter(({ job }) => job !== ownMetricsJob)
  }

  /** Collects the members' targets, and returns a function that plans their assignment on the newest table. */
  async prepareAssignment(
    node: NodeId,
    instances: readonly string[],
  ): Promise<(table: ClusterTable) => AssignmentPlan> {
    const targets = await this.#localTargetLists.ofMembers(this.#node.table, this.#assignment().nodes, instances)
    return (table) => planAssignment(this.#assignment(table), node, instances, targets)
  }

  /** Recomputes this node's share of the work. @param restart the restart of another node, if that is the cause. */
  assign(restart?: Restart): void {
    this.work.update(this.#assignment(), (node) => this.nodes.stoppedMs(node), restart)
  }

  #assignment(table = this.#node.table): Assignment {
    const nodes = table.nodes.map((node) => this.#factsOf(node))
    return {
      slots: table.work,
      nodes,
      localInstances: table.localInstances,
      awaitedOwners: table.awaitedOwners,
      usesFullKeys: this.#usesFullKeys,
      placesProbesBySlot: !this.#allPinByInstance,
      followsNodeLabels: this.#followsNodeLabels,
      ...rulesForLocalTargets(nodes, table),
    }
  }

  #factsOf(node: ClusterNode): NodeFacts {
    const { number, name, formerNames, address } = node
    const condition = this.nodes.conditionOf(node)
    return {
      ...condition,
      name,
      formerNames,
      host: machineOf(address),
      assumesEqualTargets: assumesEqualTargets(this.#liveness.latestOf(number)),
      missingTargets: this.#comparison.missingOn(number),
      inventory: this.#inventories.of(number),
      failingJobs: condition.absence === undefined ? this.#offeredJobs.of(number) : [],
    }
  }
}

/** Chooses how targets such as localhost:9100 are placed, in a way that all nodes agree with. */
function rulesForLocalTargets(
  nodes: readonly NodeFacts[],
  { nats, awaitedOwners = [] }: ClusterTable,
): Pick<Assignment, 'pinsLocalTargets' | 'prefersFirstNode'> {
  // If the hive runs NATS itself, a node of a release up to 0.7 (`assumesEqualTargets`) keeps loopback targets on the
  // first node. Otherwise it places such targets by slot, and all nodes must do the same.
  const prefersFirstNode = nats !== undefined && nodes.some(({ host }) => host !== 'localhost')
  const mustPlaceBySlot = !prefersFirstNode && candidatesOf(nodes).some((node) => node.assumesEqualTargets)

  // On a single machine, a local target means the same program to all nodes. A restored hive may await more machines
  const hasSeveralMachines = awaitedOwners.length > 0 || nodes.some(({ host }) => host !== nodes[0]!.host)
  return { pinsLocalTargets: hasSeveralMachines && !mustPlaceBySlot, prefersFirstNode }
}
