// Implements a node's membership in the hive. Every second, the node publishes a heartbeat, and works out from the
// table and the others' heartbeats which shards it leads and which work it owns (work-assigner.ts).
//
// membership.ts documents the public members, and member-machine.ts the life cycle. Each run of a node's process is an
// incarnation, whose epoch grows with each start. A process is fenced, and no longer acts as a member, once it learns
// of a newer incarnation or of an older hive of the same name.
//
// A node is partitioned while its own heartbeats do not come back, or its NATS servers lack the table. It is admitted,
// and takes writes, once a member with replicas or work knows of it. Targets and rule groups are hashed into slots,
// which the table assigns to nodes.
import { currentNodes, hasLeft } from '../../protocols/http/node-states.ts'
import { smallest } from '../../src/core/base/extremes.ts'
import { untilMark, type Timer } from '../../src/core/ports/clock.ts'
import { Absences } from '../../cluster/placement/absences.ts'
import { withWantedShards } from '../../cluster/placement/plan-splits.ts'
import { planWork, workShares } from '../../cluster/placement/plan-work.ts'
import type { Bus } from '../../cluster/ports.ts'
import {
  isOlder,
  nodeOf,
  scopeOf,
  withDenseFormat,
  type ClusterNode,
  type ClusterTable,
  type TableRow,
  type StatedRules,
} from '../../protocols/bus/cluster-table.ts'
import type { DiskReport, Heartbeat, ScrapeTrouble, SlowPart } from '../../protocols/bus/heartbeat.ts'
import type { SpooledId } from '../../protocols/bus/peer-message.ts'
import { currentProtocol } from '../../protocols/bus/protocol.ts'
import { subjects } from '../../protocols/bus/subjects.ts'
import { publish, serve, subscribe } from '../../cluster/messaging.ts'
import { LifeCycle } from '../runtime/life-cycle.ts'
import type { LocalTargetHome } from '../../cluster/placement/local-target-homes.ts'
import type { UnscrapedTarget } from '../../cluster/placement/unscraped-targets.ts'
import type { WorkItem } from '../../cluster/placement/work-item.ts'
import type { AssignedTarget } from '../../protocols/http/cluster-responses.ts'
import { checkAssignment, withDraining, withRestored } from './drains.ts'
import { BackloggedNodes } from './backlogged-nodes.ts'
import { FullNodes } from './full-nodes.ts'
import { isEstablished, memberMachine, needsNoAdmission, type Fence } from './member-machine.ts'
import { scopedBus } from './scoped-bus.ts'
import { join, type Joined, type MembershipOptions, type MembershipDependencies } from './joining.ts'
import { LostTable } from './lost-table.ts'
import { isNatsMoving, RetiredLogs } from './retired-logs.ts'
import { LeavingNodes } from './leaving-nodes.ts'
import { Liveness } from './liveness.ts'
import { Minority } from './minority.ts'
import { isLost, leaderOf, plannerOf, type KnownWork, type Membership } from './membership.ts'
import type { LocalTable } from './local-table.ts'
import { Planner } from './planner.ts'
import { SlowNodes } from './slow-nodes.ts'
import { TableFetcher } from './table-fetcher.ts'
import { UnreachedNodes } from './unreached-nodes.ts'
import { WorkAssigner } from './work/work-assigner.ts'
import type { IdleReason } from './work/working-nodes.ts'
import type { OwnWork } from './work/work-share.ts'
import { busyPollMs, heartbeatEveryMs, lostMs, quickStartMs, unresponsiveMs } from './timers.ts'
import type { NodeId, Offset, ShardId } from '../../src/core/model/ids.ts'
import { NodeWarnings } from './node-warnings.ts'
import { OwnIncarnation } from './own-incarnation.ts'
import { OwnEntry } from './own-entry.ts'
import { withDemoted, withPartialDropped, withPromoted } from './replica-changes.ts'
import { beforeStorageOpens, type StorageFacts } from './storage-facts.ts'
import { InvariantMonitor } from './invariant-monitor.ts'

/** How long a change of the table is retried while NATS is unavailable. */
const changeDeadlineMs = 30_000
/** How long the start of a new node waits for a heartbeat that admits it, so that its first writes are not refused. */
const admissionWaitMs = 3 * heartbeatEveryMs

export class NodeMembership implements Membership {
  readonly number: NodeId
  readonly wasDrained: boolean
  readonly work: OwnWork
  readonly invariants: InvariantMonitor
  readonly fullNodes: FullNodes
  readonly backloggedNodes: BackloggedNodes
  readonly leavingNodes: LeavingNodes
  readonly clocks: Liveness['clocks']
  readonly minority: Minority
  /** Reaches the nodes of this hive, and not those of another hive with the same name. */
  readonly bus: Bus
  fence: Membership['fence'] = null
  readonly #deps: MembershipDependencies
  readonly #localTable: LocalTable
  readonly #liveness: Liveness
  readonly #absences: Absences
  readonly #ownReplaceAfterMs: number
  readonly #lifeCycle = new LifeCycle(memberMachine)
  /**
   * Revision of the first table that this node saw after it started, or after it was taken back into the hive. A member
   * whose heartbeat reports this revision knows of this node, and can admit it.
   */
  #joinedRevision: number
  readonly #incarnation: OwnIncarnation
  readonly #changeHandlers = new Set<() => void>()
  readonly #cleanups: (() => void)[]
  readonly #warnings: NodeWarnings
  /** What the storage reports. It has defaults until `attachStorage`, because the storage opens later. */
  #storage = beforeStorageOpens((node) => this.isAlive(node))
  readonly #assigner: WorkAssigner
  /** The result of `#describeLiveNodes` when the handlers were last called. */
  #liveNodesDescription = ''
  /** The shards of which this node is the leader. */
  #ledShards: readonly number[] = []
  /** When this node ended its work, by the monotonic clock; null while it works. */
  #workEndedMs: number | null = null
  #timer: Timer | null = null
  /** Keeps this node's entry in the table up to date. */
  readonly #ownEntry: OwnEntry
  /** Reassigns shards and work, while this node is the live member with the lowest number. */
  readonly #planner: Planner
  /** Restores the table if NATS has lost it. */
  readonly #lostTable: LostTable
  /** Remembers the logs that a planned move of NATS has left behind. */
  readonly #retiredLogs: RetiredLogs
  /** Detects dead nodes by HTTP during a NATS outage, when there are no heartbeats. */
  readonly #unreachedNodes: UnreachedNodes
  /** Detects nodes that are alive, but much slower than the rest. */
  readonly #slowNodes: SlowNodes
  readonly #tableFetcher = new TableFetcher(this, () => this.#slowNodes.report().slow !== undefined)
  #isStopped = false

  private constructor(
    { number, localTable, wasDrained }: Joined,
    options: MembershipOptions,
    deps: MembershipDependencies,
    invariants: InvariantMonitor,
  ) {
    this.invariants = invariants
    this.number = number
    this.wasDrained = wasDrained
    this.#deps = deps
    this.#localTable = localTable
    this.#liveness = new Liveness(deps.clock, number)
    this.#absences = new Absences(deps.clock, (node) => this.#liveness.latestOf(node) !== undefined)
    this.#ownReplaceAfterMs = options.replaceAfterMs ?? lostMs
    this.clocks = this.#liveness.clocks
    this.#incarnation = new OwnIncarnation(options.directory, this.#liveness.startMs, deps)
    this.#joinedRevision = this.table.revision
    this.bus = scopedBus(deps.bus, scopeOf(this.table))

    this.#ownEntry = new OwnEntry(options, {
      membership: this,
      localTable,
      incarnation: () => this.#incarnation.current,
    })
    this.#warnings = new NodeWarnings(this, deps.clock, deps.logger)
    this.#unreachedNodes = new UnreachedNodes(deps.clock, deps.logger)
    this.minority = new Minority(options.minority ?? 'work', {
      node: this,
      liveness: this.#liveness,
      clock: deps.clock,
      logger: deps.logger,
      isLockedOut: options.isLockedOut,
      onChange: () => this.#assigner.updateShare(),
    })
    this.backloggedNodes = new BackloggedNodes(this, this.#liveness, deps.clock, deps.logger)
    this.leavingNodes = new LeavingNodes(this, this.#liveness, (node) => this.#storage.holdsDrain(node), deps.clock)
    this.fullNodes = new FullNodes(number, deps.clock, deps.logger)
    this.#slowNodes = new SlowNodes(this, () => this.#storage.syncMs(), deps.clock, deps.logger)

    this.#assigner = new WorkAssigner(this, {
      localTable,
      bus: this.bus,
      clock: deps.clock,
      liveness: this.#liveness,
      unreached: this.#unreachedNodes,
      full: this.fullNodes,
      backlogged: this.backloggedNodes,
      sendHeartbeat: () => this.#sendHeartbeat(),
    })
    this.work = this.#assigner.work

    this.#retiredLogs = new RetiredLogs(this.table)
    this.#lostTable = new LostTable(number, localTable, { ...deps, isNatsMoving: () => isNatsMoving(this) })
    this.#planner = new Planner({
      ...deps,
      membership: this,
      localTable,
      slotHolders: () => this.#assigner.workingNodes.slotHolders,
      weights: () => this.#assigner.weights,
      recentlyMovedSlots: () => this.#assigner.recentlyMovedSlots,
      holdsDrain: (node) => this.leavingNodes.holdsDrain(node),
    })

    this.#cleanups = [
      subscribe(this.bus, subjects.heartbeat, (heartbeat) => this.#onHeartbeat(heartbeat)),
      // Shows a starting node that a hive exists. That node has no table yet, so the bus must be the unscoped one.
      serve(deps.bus, subjects.anyMember, () => null),
      localTable.onChange((table) => this.#retiredLogs.note(table)),
      localTable.onChange(() => this.#applyChanges()),
      () => this.#assigner.stop(),
      () => this.minority.stop(),
    ]
    localTable.watch()
    this.#applyChanges()
    this.#tick()
  }

  /** Throws as `join` does. */
  static async open(options: MembershipOptions, deps: MembershipDependencies): Promise<NodeMembership> {
    const invariants = new InvariantMonitor(deps.clock, deps.logger)
    // `join` already saves tables, before there is a membership that measures the disk
    let membership: NodeMembership | null = null
    const isDiskSlow = (): boolean => membership !== null && membership.#slowNodes.isDiskSlow
    const joined = await join(options, { ...deps, isDiskSlow, invariants })
    membership = new NodeMembership(joined, options, deps, invariants)

    for (let waitedMs = 0; membership.#isJoining && waitedMs < admissionWaitMs; waitedMs += busyPollMs)
      await deps.clock.sleep(busyPollMs)
    if (membership.#isJoining)
      deps.logger.warn(
        {},
        'No other member of the hive responds: this node rejects writes. Start a member, or drain those that will not return',
      )
    return membership
  }

  get #isJoining(): boolean {
    return this.#lifeCycle.state === 'joining'
  }

  get table(): ClusterTable {
    return this.#localTable.table!
  }

  get isPartitioned(): boolean {
    return this.#liveness.isPartitioned || this.#localTable.isMissing || this.fence !== null
  }

  get isIsolated(): boolean {
    return this.#unreachedNodes.isIsolated || this.minority.isWaiting
  }

  isTakenOver(node: NodeId): boolean {
    return !this.#assigner.workingNodes.isUp(node)
  }

  get isAdmitted(): boolean {
    return this.#lifeCycle.hasTag('admitted')
  }

  /** The new incarnation is written to the table as soon as NATS is available. */
  incarnate(epochInReplicas: number, hasEndedCleanly: boolean): number {
    this.#incarnation.begin({ epochInTable: this.#epochInTable(this.number), epochInReplicas, hasEndedCleanly })
    void this.#ownEntry.publish()
    return this.epoch
  }

  get epoch(): number {
    return this.#incarnation.current?.epoch ?? 0
  }

  get previousEpoch(): number {
    return this.#incarnation.previousEpoch
  }

  /** The epoch of a node's newest incarnation; 0 if the table has none. */
  #epochInTable(node: NodeId): number {
    return nodeOf(this.table, node)?.incarnation?.epoch ?? 0
  }

  noteEpoch(epoch: number): void {
    if (this.#incarnation.isOlderThan(epoch)) this.#becomeSuperseded(epoch)
  }

  #becomeSuperseded(epoch: number): void {
    if (this.fence !== null) return
    this.#incarnation.storeSuccessorEpoch(epoch)
    this.#becomeFenced('superseded', this.#incarnation.whySuperseded(nodeOf(this.table, this.number)))
  }

  #becomeFenced(kind: Fence, why: string): void {
    const hasChangedState = this.#lifeCycle.send({ type: kind })
    if (!hasChangedState) return

    this.fence = { kind, why }
    this.#localTable.fence(why)
    this.#deps.logger.error({ node: this.number }, `This process takes no more writes: ${why}`)
    this.#assigner.updateShare()
    for (const handler of this.#changeHandlers) handler()
  }

  /** Advances the life cycle by what the table says about this node. */
  #advanceLifeCycle(): void {
    const { table, number } = this
    const { state, incarnation } = nodeOf(table, number) ?? { state: 'left' }
    if (incarnation !== undefined && this.#incarnation.isSupersededBy(incarnation))
      this.#becomeSuperseded(incarnation.epoch)
    // Refresh the reason: a newer epoch in a shard leader's acknowledgement may have fenced this process while its
    // table was too old to show the cause
    if (this.fence?.kind === 'superseded')
      this.fence = { kind: 'superseded', why: this.#incarnation.whySuperseded(nodeOf(table, number)) }

    const { otherHiveTable } = this.#localTable
    if (otherHiveTable !== null && isOlder(otherHiveTable, table))
      this.#becomeFenced('displaced', 'an older hive of the same name has returned, and this node joins it')

    // A drained node that is taken back returns to `joining`, and must be admitted again
    const hasChangedState = this.#lifeCycle.send({ type: state })
    if (hasChangedState && this.#isJoining) this.#joinedRevision = table.revision
    if (this.#isJoining && needsNoAdmission(table, number, (node) => isLost(this, node)))
      this.#lifeCycle.send({ type: 'admitted' })
  }

  /** Whether this node may lack the samples of other nodes, because it is partitioned or JetStream is unresponsive. */
  get isCutOff(): boolean {
    return this.isPartitioned || this.#storage.isLogUnresponsive()
  }

  get connectedForMs(): number {
    return this.#liveness.connectedForMs
  }

  get steadyMs(): number {
    return smallest(currentNodes(this.table).map(({ number }) => this.#liveness.steadyMs(number)))
  }

  /** While NATS lacks the table: the members that are connected to the same NATS servers. */
  get membersWithoutTable(): readonly number[] | undefined {
    return this.#localTable.isMissing ? this.#lostTable.nodesOnSameServers : undefined
  }

  get retiredLogs(): readonly Offset[] | undefined {
    return this.#retiredLogs.byShard
  }

  learn(table: ClusterTable): void {
    this.#localTable.learn(table)
  }

  isAlive(node: NodeId): boolean {
    return this.sinceHeartbeatMs(node) <= unresponsiveMs
  }

  slowPartOf(node: NodeId): SlowPart | undefined {
    return this.#slowNodes.partOf(node)
  }

  isCatchingUp(node: NodeId): boolean {
    if (node !== this.number) return this.isAlive(node) && this.#liveness.latestOf(node)?.isCatchingUp === true
    const uptimeMs = this.#deps.clock.monotonicMs() - this.#liveness.startMs
    return uptimeMs > quickStartMs && this.#storage.isCatchingUp()
  }

  scrapeTroubleOf(node: NodeId): ScrapeTrouble | undefined {
    if (node === this.number) return this.#assigner.knownWork.scrapeTrouble?.()
    return this.isAlive(node) ? this.#liveness.latestOf(node)?.scrapes : undefined
  }

  /** Whether a node has --cluster.minority=wait. Without a heartbeat, it is assumed to have this node's flags. */
  waitsInMinority(node: NodeId): boolean {
    const heartbeat = node === this.number ? undefined : this.#liveness.latestOf(node)
    return heartbeat === undefined ? this.minority.policy === 'wait' : heartbeat.waitsInMinority === true
  }

  /** The number of targets that no other member knows; undefined while this node takes no work. */
  get soleTargetCount(): number | undefined {
    return this.soleTargets?.length
  }

  get soleTargets(): readonly WorkItem[] | undefined {
    return this.#assigner.soleTargets
  }

  takesWork(node: NodeId): boolean {
    return this.#assigner.workingNodes.candidates.includes(node)
  }

  /** The targets on loopback that this node knows, with their machines. */
  get localTargets(): readonly LocalTargetHome[] {
    return this.#assigner.localTargets
  }

  /** The targets in this node's configuration that nobody scrapes until the operator acts. */
  get unscrapedTargets(): readonly UnscrapedTarget[] {
    return this.#assigner.unscrapedTargets
  }

  /** Why a node's new samples do not reach the hive's rules; undefined if they do, or if that is unknown. */
  idleReasonOf(node: ClusterNode): IdleReason | undefined {
    return this.#assigner.workingNodes.idleReasonOf(node)
  }

  sinceHeartbeatMs(node: NodeId): number {
    return this.#liveness.sinceHeartbeatMs(node)
  }

  absentMs(node: NodeId): number {
    return Math.max(this.sinceHeartbeatMs(node), this.#absences.absentMs(node))
  }

  get replaceAfterMs(): number {
    const planner = plannerOf(this) ?? this.number
    const heartbeat = planner === this.number ? undefined : this.#liveness.latestOf(planner)
    return heartbeat?.replaceAfterMs ?? this.#ownReplaceAfterMs
  }

  isClaimed(shard: ShardId): boolean {
    if (this.isPartitioned) return false
    if (this.#incarnation.mayPredecessorLead) return true

    const { nodes, rows } = this.table
    // A node whose led shards are not known yet may lead any shard of which it has an in-sync replica
    const claims = (node: NodeId): boolean =>
      this.#liveness.ledShardsOf(node)?.includes(shard) ?? rows[shard]!.ready.includes(node)
    return nodes.some(({ number }) => number !== this.number && this.isAlive(number) && claims(number))
  }

  unclaimedMs(shard: ShardId): number {
    return this.#liveness.unclaimedMs(shard)
  }

  onChange(handler: () => void): () => void {
    this.#changeHandlers.add(handler)
    return () => void this.#changeHandlers.delete(handler)
  }

  /**
   * Sets the checksum of the configuration, after it has been applied. This node takes no work before the first call.
   */
  configure(checksum: string): void {
    this.#assigner.configure(checksum)
  }

  offerWork(work: KnownWork): void {
    this.#assigner.knownWork = work
  }

  endWork(): void {
    this.#workEndedMs ??= this.#deps.clock.monotonicMs()
  }

  /** The checksum of a node's configuration; '' if it takes no work, undefined before its first heartbeat. */
  configurationOf(node: NodeId): string | undefined {
    return this.#assigner.workingNodes.configurationOf(node)
  }

  /** Each node's fraction of the hive's work, by the slot weights that this node knows. */
  workShares(): ReadonlyMap<number, number> {
    return workShares(this.table, this.#assigner.weights.targets, this.#assigner.workingNodes.candidates)
  }

  promote(shard: ShardId): Promise<void> {
    return this.changeRow(shard, (row) => withPromoted(row, this.number))
  }

  demote(shard: ShardId): Promise<void> {
    return this.changeRow(shard, (row) => withDemoted(row, this.number))
  }

  dropPartial(shard: ShardId): Promise<void> {
    return this.changeRow(shard, (row) => withPartialDropped(row, this.number))
  }

  addShard(step: (table: ClusterTable) => Partial<ClusterTable> | null): Promise<void> {
    return this.#localTable.change(step, changeDeadlineMs)
  }

  requireDenseFormat(): Promise<void> {
    return this.#localTable.change(withDenseFormat, heartbeatEveryMs)
  }

  /** Records which nodes run the hive's own NATS servers next. @param step returns null if no change is necessary. */
  changeServers(step: (table: ClusterTable) => Pick<ClusterTable, 'nats'> | null): Promise<void> {
    return this.#localTable.change(step, heartbeatEveryMs)
  }

  reshard(shards: number): Promise<void> {
    return this.#localTable.change((table) => withWantedShards(table, shards), changeDeadlineMs)
  }

  revisionOf(node: NodeId): number {
    if (node === this.number) return this.table.revision
    return this.#liveness.latestOf(node)?.revision ?? 0
  }

  attachStorage(facts: Partial<StorageFacts>): void {
    this.#storage = { ...this.#storage, ...facts }
  }

  diskOf(node: NodeId): DiskReport | undefined {
    return node === this.number ? this.#storage.diskReport() : this.#liveness.latestOf(node)?.disk
  }

  unappliedOf(node: NodeId): readonly SpooledId[] {
    if (node === this.number) return this.#storage.unapplied()
    if (!this.isAlive(node) || this.isPartitioned) return []
    return this.#liveness.latestOf(node)?.unapplied ?? []
  }

  noteReceivedWrite(): void {
    this.#ownEntry.noteReceivedWrite()
  }

  stateRetentionRules(rules: StatedRules | undefined): void {
    this.#ownEntry.stateRetentionRules(rules)
  }

  async refresh(): Promise<void> {
    await this.#localTable.refresh()
  }

  /**
   * Marks nodes to leave once others have their shards and work. Throws NOT_FOUND, or BAD_REQUEST if no member would
   * remain.
   */
  async drain(nodes: NodeId | readonly NodeId[]): Promise<void> {
    await this.#localTable.change((table) => withDraining(table, [nodes].flat()), changeDeadlineMs)
  }

  /** Hands this node's shards and work over to others. Resolves when it has left the hive, or is the last member. */
  async leave(): Promise<void> {
    const { clock } = this.#deps
    const isSelfOrLeaving = ({ number, state }: ClusterNode): boolean => number === this.number || state !== 'member'
    const isLastMember = (): boolean => this.table.nodes.every(isSelfOrLeaving)
    const isInHive = (): boolean => this.fence === null && !hasLeft(nodeOf(this.table, this.number))

    while (isInHive() && !isLastMember()) {
      // If NATS is unavailable, the next iteration tries again.
      await this.drain(this.number).catch(() => {})
      await clock.sleep(heartbeatEveryMs)
    }
  }

  /** Makes a draining or drained node a member again. Throws NOT_FOUND, or BAD_REQUEST if the hive is full. */
  async restore(node: NodeId): Promise<void> {
    await this.#localTable.change((table) => withRestored(table, node), changeDeadlineMs)
  }

  /**
   * Gives the targets on loopback with these instances to a node's machine, and returns the result for each target.
   * Throws NOT_FOUND, BAD_REQUEST or UNAVAILABLE.
   */
  async assign(node: NodeId, instances: readonly string[]): Promise<readonly AssignedTarget[]> {
    checkAssignment(this.table, node, instances)
    // Asks the members for their targets first, because the callback below cannot wait
    const planRecords = await this.#assigner.prepareAssignment(node, instances)

    let assigned: readonly AssignedTarget[] = []
    await this.#localTable.change((table) => {
      checkAssignment(table, node, instances)
      const { localInstances, targets } = planRecords(table)
      assigned = targets
      return { localInstances }
    }, changeDeadlineMs)

    this.#assigner.updateShare()
    return assigned
  }

  /** Distributes targets and rule groups evenly now, even if the nodes differ only slightly. */
  async rebalance(): Promise<void> {
    await this.#localTable.change((table) => {
      const { workingNodes, weights } = this.#assigner
      // `uneven` is the imbalance that is tolerated
      const work = planWork(table, (node) => workingNodes.slotHolders.includes(node), weights, { uneven: 0 })
      return work === table.work ? null : { work }
    }, changeDeadlineMs)
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
    for (const cleanUp of this.#cleanups) cleanUp()
    this.#localTable.close()
  }

  changeRow(shard: ShardId, step: (row: TableRow) => TableRow | null): Promise<void> {
    return this.#localTable.change((table) => {
      const row = step(table.rows[shard]!)
      if (row === null) return null
      return { rows: table.rows.with(shard, { ...table.rows[shard], ...row }) }
    }, changeDeadlineMs)
  }

  /** Sends a heartbeat, and does all periodic work. Repeats every second until the process stops or is fenced. */
  #tick(): void {
    if (this.#isStopped) return
    const otherMembers = currentNodes(this.table).filter(({ number }) => number !== this.number)
    this.#absences.poll(
      otherMembers.map(({ number }) => number),
      this,
    )
    this.#slowNodes.poll()
    this.leavingNodes.poll()
    this.minority.poll(this.#storage.ping)
    this.#sendHeartbeat()
    this.#checkLiveNodes()
    this.#warnings.checkHeartbeats()
    this.#advanceLifeCycle()
    if (this.fence !== null) return

    this.#assigner.poll()
    const tasks = [
      this.#lostTable.poll(this.#storage.findOthers),
      this.#tableFetcher.poll(this.#storage.findOthers),
      this.#unreachedNodes.poll(this, this.#storage.findOthers),
      this.#ownEntry.publish(),
      this.#planner.poll(),
    ]
    for (const task of tasks) task.catch((thrown: unknown) => this.invariants.report(thrown))

    // Ticks fall on whole seconds of the wall clock, so that nodes wake each other less often
    this.#timer = this.#deps.clock.after(untilMark(this.#deps.clock, heartbeatEveryMs), () => this.#tick())
  }

  #sendHeartbeat(): void {
    if (this.fence !== null) return
    const disk = this.#storage.diskReport()
    const scrapeTrouble = this.scrapeTroubleOf(this.number)
    const unapplied = this.#storage.unapplied()
    if (disk !== undefined) this.fullNodes.checkOwnDisk(disk.freeBytes, this.#storage.isNatsRefusing())

    const heartbeat: Heartbeat = {
      protocol: currentProtocol,
      ...this.clocks.read(),
      ...this.#assigner.report(),
      ...(this.#workEndedMs !== null && { idleMs: this.#deps.clock.monotonicMs() - this.#workEndedMs }),
      ...(this.#incarnation.current !== null && { epoch: this.epoch }),
      ...(disk !== undefined && { disk }),
      ...(scrapeTrouble !== undefined && { scrapes: scrapeTrouble }),
      ...(unapplied.length > 0 && { unapplied }),
      latency: this.#slowNodes.report(),
      replaceAfterMs: this.#ownReplaceAfterMs,
      ...(this.waitsInMinority(this.number) && { waitsInMinority: true }),
      ...this.#absences.report(),
      ...(this.fullNodes.has(this.number) && { isFull: true }),
      ...(this.isCatchingUp(this.number) && { isCatchingUp: true }),
      ...this.leavingNodes.report(),
      // The name on the wire for the shards that this node leads
      firsts: this.#ledShards,
      revision: this.table.revision,
    }
    publish(this.bus, subjects.heartbeat, heartbeat)
  }

  #onHeartbeat(heartbeat: Heartbeat): void {
    // NATS servers without the table may not be the ones that the hive uses, so their heartbeats must not count for
    // liveness.
    if (this.#localTable.isMissing) return this.#lostTable.noteHeartbeat(heartbeat.number)

    const { number, epoch } = heartbeat
    if (number === this.number) this.noteEpoch(epoch ?? 0)
    // Ignore heartbeats of a superseded process: they do not show that the node's current process is alive.
    if (epoch !== undefined && epoch < this.#epochInTable(number)) return

    this.fullNodes.setFull(number, heartbeat.isFull === true)
    // The assigner also passes the heartbeat to `#liveness`
    this.#assigner.noteHeartbeat(heartbeat)
    this.minority.settleConfirmations()
    this.#slowNodes.noteHeartbeat(heartbeat)
    this.#absences.noteHeartbeat(heartbeat)

    // A joining node is admitted, and may take writes, once a node with replicas or work has a table that lists it
    if (this.#isJoining && heartbeat.revision >= this.#joinedRevision && isEstablished(this.table, number))
      this.#lifeCycle.send({ type: 'admitted' })

    // The sender is alive, even if polls by HTTP have failed
    this.#unreachedNodes.forgetFailures(number)
    this.#warnings.checkRelease(heartbeat)
    this.#warnings.checkSkew(number, this.clocks.skewMs(number), this.#slowNodes.roundTripMsTo(number))
  }

  /** Recomputes leadership, and calls the handlers, if anything that `#describeLiveNodes` describes has changed. */
  #checkLiveNodes(): void {
    if (this.#describeLiveNodes() !== this.#liveNodesDescription) this.#applyChanges()
  }

  /** Lists the live nodes, and whether each still does its work, as a string that is easy to compare. */
  #describeLiveNodes(): string {
    return this.table.nodes
      .filter(({ number }) => this.isAlive(number))
      .map(({ number }) => `${number}:${this.#assigner.workingNodes.isUp(number)}`)
      .join()
  }

  /** Brings the life cycle, the led shards and the work in line with the table and the live nodes. */
  #applyChanges(): void {
    this.#liveNodesDescription = this.#describeLiveNodes()
    this.#advanceLifeCycle()
    this.#announceLeadership()
    this.#assigner.updateShare()
    for (const handler of this.#changeHandlers) handler()
  }

  /**
   * Updates `#ledShards`. Sends a heartbeat at once if this node has lost a shard, because the new leader acknowledges
   * no records while this node's heartbeats claim that shard.
   */
  #announceLeadership(): void {
    const previouslyLed = this.#ledShards
    this.#ledShards = [...this.table.rows.keys()].filter((shard) => leaderOf(this, shard) === this.number)
    const hasLostShard = previouslyLed.some((shard) => !this.#ledShards.includes(shard))
    if (hasLostShard && !this.#isStopped) this.#sendHeartbeat()
  }
}
