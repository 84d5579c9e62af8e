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
// During an upgrade, all nodes must choose the same owners, so newer nodes adapt to older ones (older-nodes.ts):
//
//   release 0.1   shares work only with nodes that send its checksum   `sharesByChecksum`, `checksumForOlder`
//   up to 0.3     selects a target's slot by its full key              `usesFullKeys`
//   up to 0.7     neither compares nor pins targets                    `isOlder`
import type { ClusterNode, ClusterTable } from '../../protocols/bus/cluster-table.ts'
import type { NodeId } from '../../src/model/ids.ts'
import { machineOf } from '../../src/model/net/url.ts'
import { candidatesOf, type NodeFacts } from '../../cluster/placement/node-facts.ts'
import type { SlotWeights } from '../../cluster/placement/plan-work.ts'
import { costsBySlot, SlotCosts } from '../../cluster/placement/slot-costs.ts'
import { withFullKey, type WorkItem } from '../../cluster/placement/work-item.ts'
import { affinityOf, isNamedAfter, recordsAfter } from '../../cluster/placement/local-targets.ts'
import { isPinned, ownerOf, soleTargets, type Assignment } from '../../cluster/placement/work-owner.ts'
import type { Bus } from '../../cluster/ports.ts'
import type { Heartbeat, SentHeartbeat, WorkCosts } from '../../protocols/bus/heartbeat.ts'
import { Inventories } from './inventories.ts'
import type { Liveness } from './liveness.ts'
import type { LocalTable } from './local-table.ts'
import type { KnownWork } from './membership.ts'
import { compareEveryMs, TargetComparison } from './target-comparison.ts'
import { heartbeatEveryMs, lostMs } from './timers.ts'
import { OfferedJobs } from './offered-jobs.ts'
import { unwrittenMs, WorkingNodes, type LocalNode, type WorkingNodesDependencies } from './working-nodes.ts'
import { OwnWork, type Restart } from './work-share.ts'
import { assumesEqualTargets, checksumForOlder, sharesByChecksum, usesFullKeys, yieldsToOlder } from './older-nodes.ts'

type WorkAssignerDependencies = WorkingNodesDependencies &
  Readonly<{ bus: Bus; localTable: Pick<LocalTable, 'change'>; sendHeartbeat: () => void }>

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
  #comparedMs = -Infinity
  readonly #costs = { groups: new SlotCosts(), targets: new SlotCosts() }
  #costsReportedMs = -Infinity

  constructor(node: LocalNode, deps: WorkAssignerDependencies) {
    this.#node = node
    this.#deps = deps
    this.#liveness = deps.liveness
    this.work = new OwnWork(node.number, deps.clock)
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
  }

  stop(): void {
    this.#inventories.stop()
  }

  /** Sets the checksum of the configuration that this node has applied, and announces it. */
  configure(checksum: string): void {
    if (checksum === this.nodes.appliedChecksum) return
    this.nodes.appliedChecksum = checksum
    this.#deps.sendHeartbeat()
    this.poll()
  }

  /** Passes a heartbeat to `Liveness`, and moves work if the sender has restarted or reloaded its configuration. */
  hear(heartbeat: Heartbeat): void {
    const { number, costs } = heartbeat
    if (costs !== undefined)
      for (const kind of ['groups', 'targets'] as const)
        this.#costs[kind].note(costs[kind], this.#deps.clock.monotonicMs())

    const previousChecksum = this.nodes.configurationOf(number)
    // The wall time at which the sender was last known to work, before this heartbeat
    const lastSignMs = this.#liveness.lastSignMs(number)
    this.#liveness.hear(heartbeat)
    this.#deps.backlogged.hear(heartbeat)

    // A starting process has no checksum yet. Its work moves at once, so that the scrapes missed during the restart are
    // made up for.
    const hasRestarted = previousChecksum !== '' && this.nodes.configurationOf(number) === ''
    // Gaps are only made up for if they began less than `lostMs` ago
    if (hasRestarted && this.#deps.clock.nowMs() - lastSignMs < lostMs)
      this.assign({ node: number, stoppedMs: lastSignMs - unwrittenMs })

    // After a reload, a node of release 0.1 does all work until the others send its new checksum. In that case,
    // `yieldsToOlder` gives up all of this node's work, and returns true. This node then sends the checksum, and takes
    // its share back with the usual handover.
    if (!yieldsToOlder(heartbeat, previousChecksum, this.work, this.#node.table.work)) return
    this.#deps.sendHeartbeat()
    this.assign()
  }

  /**
   * Whether a candidate runs a release up to 0.3, which chooses a target's slot by its full key: URL, labels and scrape
   * options. All nodes must then do so.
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
    backlogged.poll()

    const { candidates, ownChecksum } = this.nodes
    // Older releases know nothing of full nodes, but take over from one without a checksum
    const checksum = full.has(number) && !candidates.includes(number) ? '' : ownChecksum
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
   * so a group that kept moving would never be evaluated. This is unrelated to pinned targets.
   */
  get pinnedSlots(): ReadonlySet<number> {
    const moved = this.work.movedSlots
    if (moved.size === 0) return moved

    const slots = this.known.groups().map(({ keyHash }) => keyHash % this.#node.table.work.length)
    return new Set(slots.filter((slot) => moved.has(slot)))
  }

  /** Refreshes what is known of the candidates' items, and reassigns the work. To be called every second. */
  poll(): void {
    const heard = this.nodes.candidates.filter((node) => this.nodes.configurationOf(node) !== undefined)
    const configurationsDiffer = new Set(heard.map((node) => this.nodes.configurationOf(node))).size > 1
    this.#inventories.poll(configurationsDiffer ? heard : [], (node) => sharesByChecksum(this.#liveness.latestOf(node)))
    this.nodes.poll()
    this.assign()

    const nowMs = this.#deps.clock.monotonicMs()
    if (nowMs - this.#comparedMs < compareEveryMs || this.#node.isPartitioned || this.#usesFullKeys) return
    this.#comparedMs = nowMs

    const targets = this.known.targets()
    this.#compareTargets(targets, heard)
    this.#recordLocalTargets(targets)
  }

  #compareTargets(targets: readonly WorkItem[], candidates: readonly NodeId[]): void {
    const assignment = this.#assignment()
    const others = assignment.nodes
      .filter(({ number }) => number !== this.#node.number && candidates.includes(number))
      .map((node) => ({
        number: node.number,
        checksum: this.#liveness.latestOf(node.number)?.targets,
        isConfiguredAlike: this.nodes.configurationOf(node.number) === this.nodes.appliedChecksum,
        affinityOf: (target: WorkItem) => affinityOf(assignment, target, node),
      }))
    void this.#comparison.compare(targets, others)
  }

  /** Binds the local targets that this node scrapes to its machine. If that fails, the next round tries again. */
  #recordLocalTargets(targets: readonly WorkItem[]): void {
    const { number, table } = this.#node
    if (!this.nodes.candidates.includes(number)) return

    const assignment = this.#assignment()
    const unnamed = targets.filter(
      (target) => isPinned(assignment, target) && !table.nodes.some((node) => isNamedAfter(target, node)),
    )
    const scraped = unnamed.filter((target) => {
      const { node, reason } = ownerOf(assignment, target)
      return node === number && reason === 'own-machine'
    })

    const step = (newest: ClusterTable): Partial<ClusterTable> | null => {
      const hive = { nodes: assignment.nodes, localInstances: newest.localInstances }
      const localInstances = recordsAfter(hive, number, unnamed, scraped)
      return localInstances && { localInstances }
    }
    if (step(table) !== null) this.#deps.localTable.change(step, heartbeatEveryMs).catch(() => {})
  }

  /** The number of targets that no other member knows; undefined while this node takes no work. */
  get soleTargetCount(): number | undefined {
    const { number } = this.#node
    if (!this.nodes.candidates.includes(number)) return undefined
    return soleTargets(this.#assignment(), number, this.known.targets()).length
  }

  /** Recomputes this node's share of the work. */
  assign(restart?: Restart): void {
    this.work.update(this.#assignment(), (node) => this.nodes.stoppedMs(node), restart)
  }

  #assignment(): Assignment {
    const nodes = this.#node.table.nodes.map((node) => this.#factsOf(node))
    const { work: slots, localInstances, nats } = this.#node.table
    const isOnOneMachine = nodes.every(({ host }) => host === nodes[0]!.host)

    // `nats` is set if the hive runs NATS itself. There, even older nodes keep loopback targets on one machine
    const prefersMachines = nats !== undefined && nodes.some(({ host }) => host !== 'localhost')
    // With external NATS, older nodes place local targets by their slots, and all nodes must then do so
    const mayPin = prefersMachines || !candidatesOf(nodes).some(({ isOlder }) => isOlder)

    const pinsLocalTargets = mayPin && !isOnOneMachine
    return { slots, nodes, localInstances, usesFullKeys: this.#usesFullKeys, pinsLocalTargets, prefersMachines }
  }

  #factsOf(node: ClusterNode): NodeFacts {
    const { number, name, address } = node
    const condition = this.nodes.conditionOf(node)
    return {
      ...condition,
      name,
      host: machineOf(address),
      isOlder: assumesEqualTargets(this.#liveness.latestOf(number)),
      missingTargets: this.#comparison.missingOn(number),
      inventory: this.#inventories.of(number),
      failingJobs: condition.absence === undefined ? this.#offeredJobs.of(number) : [],
    }
  }
}
