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
import type { ClusterNode, ClusterTable } from '../../../protocols/bus/cluster-table.ts'
import type { NodeId } from '../../../src/core/model/ids.ts'
import { machineOf } from '../../../src/core/model/net/url.ts'
import { ownMetricsJob } from '../../../src/ingest/scrape/own-metrics.ts'
import type { NodeFacts } from '../../../cluster/placement/node-facts.ts'
import type { SlotWeights } from '../../../cluster/placement/plan-work.ts'
import { costsBySlot, SlotCosts } from '../../../cluster/placement/slot-costs.ts'
import type { WorkItem } from '../../../cluster/placement/work-item.ts'
import { localTargetHomes, type LocalTargetHome } from '../../../cluster/placement/local-target-homes.ts'
import { planAssignment, type AssignmentPlan } from '../../../cluster/placement/local-assignment.ts'
import { withScraped } from '../../../cluster/placement/local-records.ts'
import { isNamedAfter } from '../../../cluster/placement/local-targets.ts'
import { asUnscraped, type UnscrapedTarget } from '../../../cluster/placement/unscraped-targets.ts'
import { isPinned, ownerOf, soleTargets, type Assignment } from '../../../cluster/placement/work-owner.ts'
import type { Bus } from '../../../cluster/ports.ts'
import type { Heartbeat, WorkCosts } from '../../../protocols/bus/heartbeat.ts'
import { Inventories } from '../inventories.ts'
import { LabelRecords } from '../label-records.ts'
import { LocalTargetLists } from './local-target-lists.ts'
import type { Liveness } from '../liveness.ts'
import type { LocalTable } from '../local-table.ts'
import type { KnownWork } from '../membership.ts'
import { compareEveryMs, TargetComparison } from './target-comparison.ts'
import { otherNodes } from '../../../protocols/http/node-states.ts'
import { heartbeatEveryMs, lostMs } from '../timers.ts'
import { OfferedJobs } from './offered-jobs.ts'
import {
  noWorkChecksum,
  unwrittenMs,
  WorkingNodes,
  type LocalNode,
  type WorkingNodesDependencies,
} from './working-nodes.ts'
import { movingMs, OwnWork, type Restart } from './work-share.ts'

type WorkAssignerDependencies = WorkingNodesDependencies &
  Readonly<{
    bus: Bus
    localTable: Pick<LocalTable, 'change'>
    sendHeartbeat: () => void
  }>

type WorkReport = Pick<Heartbeat, 'checksum' | 'placesByLabels' | 'targets' | 'unseen' | 'isBacklogged' | 'costs'>

const costsEveryMs = 30_000

export class WorkAssigner {
  readonly work: OwnWork
  readonly workingNodes: WorkingNodes
  /** The items in this node's configuration, including those that other nodes do. */
  knownWork: KnownWork = { targets: () => [], groups: () => [], failingJobs: () => [] }
  readonly #localNode: LocalNode
  readonly #deps: WorkAssignerDependencies
  readonly #liveness: Liveness
  readonly #offeredJobs: OfferedJobs
  readonly #inventories: Inventories
  readonly #comparison: TargetComparison
  readonly #labelRecords: LabelRecords
  readonly #localTargetLists: LocalTargetLists
  /** When the targets were last compared with those of the other nodes. */
  #comparedMs = -Infinity
  readonly #costs = { groups: new SlotCosts(), targets: new SlotCosts() }
  #costsReportedMs = -Infinity

  constructor(node: LocalNode, deps: WorkAssignerDependencies) {
    this.#localNode = node
    this.#deps = deps
    this.#liveness = deps.liveness
    this.work = new OwnWork(node.number, deps.clock, {
      mayHaveMissedMove: () => this.#mayHaveMissedMove,
      confirmContact: () => node.minority.confirmContact(),
    })
    this.workingNodes = new WorkingNodes(node, deps)
    this.#offeredJobs = new OfferedJobs({
      ...deps,
      node,
      knownWork: () => this.knownWork,
      candidates: () => this.workingNodes.candidates,
    })

    const items = () => [...this.knownWork.targets(), ...this.knownWork.groups()]
    this.#inventories = new Inventories(node.number, deps.bus, items, () => this.updateShare())
    this.#comparison = new TargetComparison(deps.bus)
    this.#labelRecords = new LabelRecords(deps.localTable)
    this.#localTargetLists = new LocalTargetLists(node.number, deps.bus, () => this.knownWork.targets())
  }

  stop(): void {
    this.#inventories.stop()
    this.#localTargetLists.stop()
  }

  /** Whether this node's heartbeats have just been interrupted, while another node was there to take its work. */
  get #mayHaveMissedMove(): boolean {
    const { table, number } = this.#localNode
    const isOtherUp = otherNodes(table, number).some((other) => this.workingNodes.isUp(other.number))
    return isOtherUp && this.#liveness.connectedForMs < movingMs
  }

  /** Sets the checksum of the configuration that this node has applied, and announces it. */
  configure(checksum: string): void {
    if (checksum === this.workingNodes.appliedChecksum) return
    this.workingNodes.appliedChecksum = checksum
    this.#deps.sendHeartbeat()
    this.poll()
  }

  /** Passes a heartbeat to `Liveness`, and moves work if the sender has restarted. */
  noteHeartbeat(heartbeat: Heartbeat): void {
    const { number, costs } = heartbeat
    if (costs !== undefined) this.#noteCosts(costs)

    // What was known about the sender before this heartbeat
    const previousChecksum = this.workingNodes.configurationOf(number)
    const lastWorkedMs = this.#liveness.lastWorkedWallMs(number)

    this.#liveness.noteHeartbeat(heartbeat)

    // A starting process has no configuration yet, and sends an empty checksum
    const hasRestarted =
      previousChecksum !== noWorkChecksum && this.workingNodes.configurationOf(number) === noWorkChecksum
    if (hasRestarted) this.#takeOverFromRestarted(number, lastWorkedMs)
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
    if (isGapShort) this.updateShare({ node, stoppedMs: lastWorkedMs - unwrittenMs })
  }

  /** Makes the part of the next heartbeat that concerns work. */
  report(): WorkReport {
    const { number } = this.#localNode
    const { full, backlogged } = this.#deps
    // Updates whether this node's spool has a backlog. Doing so here lets all nodes learn of a change together.
    backlogged.poll()

    const { candidates, ownChecksum } = this.workingNodes
    const isIdleForFullDisk = full.has(number) && !candidates.includes(number)
    const checksum = isIdleForFullDisk || this.#localNode.minority.isWaiting ? noWorkChecksum : ownChecksum
    const offeredJobs = this.#offeredJobs.ownJobs
    const costs = this.#takeCostsIfDue()

    return {
      checksum,
      placesByLabels: true,
      targets: this.#comparison.checksum,
      // `unseen` is the name on the wire for the jobs that this node leaves to others
      ...(offeredJobs.length > 0 && { unseen: offeredJobs }),
      ...(backlogged.has(number) && { isBacklogged: true }),
      ...(costs && { costs }),
    }
  }

  /** The costs of this node's work by slot, once in `costsEveryMs`. */
  #takeCostsIfDue(): WorkCosts | undefined {
    const nowMs = this.#deps.clock.monotonicMs()
    if (nowMs - this.#costsReportedMs < costsEveryMs || this.knownWork.costs === undefined) return undefined
    this.#costsReportedMs = nowMs

    const { groups, targets } = this.knownWork.costs()
    return { groups: costsBySlot(groups, this.#slotCount), targets: costsBySlot(targets, this.#slotCount) }
  }

  get #slotCount(): number {
    return this.#localNode.table.work.length
  }

  /** The cost of the work in each slot, by which the planner balances the nodes. */
  get weights(): SlotWeights {
    return {
      groups: this.#costs.groups.weights(this.knownWork.groups(), this.#slotCount),
      targets: this.#costs.targets.weights(this.knownWork.targets(), this.#slotCount),
    }
  }

  /**
   * The slots that the planner must not move now, because their rule groups have just moved. Each move pauses a group,
   * so a group that kept moving would never be evaluated.
   */
  get recentlyMovedSlots(): ReadonlySet<number> {
    const moved = this.work.movedSlots
    if (moved.size === 0) return moved

    const slotsOfGroups = this.knownWork.groups().map(({ keyHash }) => keyHash % this.#slotCount)
    return new Set(slotsOfGroups.filter((slot) => moved.has(slot)))
  }

  /** Refreshes what is known of the candidates' items, and reassigns the work. To be called every second. */
  poll(): void {
    // A node counts as a candidate even before its first heartbeat has brought its checksum
    const candidatesWithChecksum = this.workingNodes.candidates.filter(
      (node) => this.workingNodes.configurationOf(node) !== undefined,
    )
    this.#pollInventories(candidatesWithChecksum)
    this.workingNodes.poll()
    this.updateShare()
    this.#checkTargetsIfDue(candidatesWithChecksum)
  }

  #pollInventories(candidates: readonly NodeId[]): void {
    const checksums = new Set(candidates.map((node) => this.workingNodes.configurationOf(node)))
    const configurationsDiffer = checksums.size > 1
    this.#inventories.poll(configurationsDiffer ? candidates : [])
  }

  #checkTargetsIfDue(candidates: readonly NodeId[]): void {
    const nowMs = this.#deps.clock.monotonicMs()
    if (nowMs - this.#comparedMs < compareEveryMs || this.#localNode.isPartitioned) return
    this.#comparedMs = nowMs

    const targets = this.knownWork.targets()
    this.#compareTargets(targets, candidates)
    this.#recordLocalTargets(targets)
    // Copies each target's choice of a node by the label `__promhive_node__` into a record
    void this.#labelRecords.poll(this.#localNode.table, this.#buildAssignment(), targets)
  }

  #compareTargets(targets: readonly WorkItem[], candidates: readonly NodeId[]): void {
    const others = candidates
      .filter((number) => number !== this.#localNode.number)
      .map((number) => ({
        number,
        checksum: this.#liveness.latestOf(number)!.targets,
        isConfiguredAlike: this.workingNodes.configurationOf(number) === this.workingNodes.appliedChecksum,
      }))
    void this.#comparison.compare(targets, others)
  }

  /**
   * Records in the table which local targets this node scrapes, so that they stay on its machine. If the write fails,
   * the next call tries again.
   */
  #recordLocalTargets(targets: readonly WorkItem[]): void {
    const { number, table } = this.#localNode
    const assignment = this.#buildAssignment()
    const scrapedTargets = targets.filter((target) => {
      if (!isPinned(assignment, target)) return false
      // A target that names its own node is left out, or its record would bind all targets with its `instance`
      const namesNode = target.nodeLabel !== undefined || table.nodes.some((node) => isNamedAfter(target, node))
      if (namesNode) return false
      const { node, reason } = ownerOf(assignment, target)
      return node === number && reason === 'own-machine'
    })

    const computeChange = ({ localInstances: records = [] }: ClusterTable): Partial<ClusterTable> | null => {
      const localInstances = withScraped(records, number, scrapedTargets)
      return localInstances === null ? null : { localInstances }
    }
    const needsChange = computeChange(table) !== null
    if (needsChange) this.#deps.localTable.change(computeChange, heartbeatEveryMs).catch(() => {})
  }

  /** The targets that no other member knows; undefined while this node takes no work. */
  get soleTargets(): WorkItem[] | undefined {
    const { number } = this.#localNode
    if (!this.workingNodes.candidates.includes(number)) return undefined
    return soleTargets(this.#buildAssignment(), number, this.knownWork.targets())
  }

  get localTargets(): LocalTargetHome[] {
    return localTargetHomes(this.#buildAssignment(), this.#localNode.number, this.#configuredTargets)
  }

  get unscrapedTargets(): UnscrapedTarget[] {
    const assignment = this.#buildAssignment()
    return this.#configuredTargets.flatMap((target) => asUnscraped(assignment, this.#localNode.number, target) ?? [])
  }

  /** The known targets, except the one by which each node reads its own metrics. */
  get #configuredTargets(): WorkItem[] {
    return this.knownWork.targets().filter(({ job }) => job !== ownMetricsJob)
  }

  /**
   * Prepares `promhive cluster assign`, which gives the local targets with these instances to a node. Collects the
   * members' targets, and returns a function that plans the new records on the newest table.
   */
  async prepareAssignment(
    node: NodeId,
    instances: readonly string[],
  ): Promise<(table: ClusterTable) => AssignmentPlan> {
    const targets = await this.#localTargetLists.fetchFromMembers(this.#buildAssignment().nodes, instances)
    return (table) => planAssignment(this.#buildAssignment(table), node, instances, targets)
  }

  /** Recomputes this node's share of the work. @param restart the restart of another node, if that is the cause. */
  updateShare(restart?: Restart): void {
    this.work.update(this.#buildAssignment(), (node) => this.workingNodes.stoppedMs(node), restart)
  }

  #buildAssignment(table = this.#localNode.table): Assignment {
    const nodes = table.nodes.map((node) => this.#collectFacts(node))
    return {
      slots: table.work,
      nodes,
      localInstances: table.localInstances,
      awaitedOwners: table.awaitedOwners,
      ...rulesForLocalTargets(nodes, table),
    }
  }

  #collectFacts(node: ClusterNode): NodeFacts {
    const { number, name, formerNames, address } = node
    const condition = this.workingNodes.conditionOf(node)
    const offersToWork = condition.absence === undefined
    return {
      ...condition,
      name,
      formerNames,
      host: machineOf(address),
      missingTargets: this.#comparison.missingOn(number),
      inventory: this.#inventories.get(number),
      failingJobs: offersToWork ? this.#offeredJobs.offeredBy(number) : [],
    }
  }
}

/** Chooses how targets such as localhost:9100 are placed, in a way that all nodes agree with. */
function rulesForLocalTargets(
  nodes: readonly NodeFacts[],
  { nats, awaitedOwners = [] }: ClusterTable,
): Pick<Assignment, 'pinsLocalTargets' | 'prefersFirstNode'> {
  const hiveRunsNats = nats !== undefined
  const prefersFirstNode = hiveRunsNats && nodes.some(({ host }) => host !== 'localhost')

  // On a single machine, a local target means the same program to all nodes. A restored hive may await more machines
  const hasSeveralMachines = awaitedOwners.length > 0 || nodes.some(({ host }) => host !== nodes[0]!.host)
  return { pinsLocalTargets: hasSeveralMachines, prefersFirstNode }
}
