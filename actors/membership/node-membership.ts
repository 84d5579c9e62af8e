// Implements a node's membership in the hive. Every second, the node publishes a heartbeat, and works out from the table and the others'
// heartbeats which shards it leads and which work it owns. The live member with the lowest number is also the planner: it reassigns shards
// and work when nodes join, leave or fail. Two planners at once are harmless, because the table changes by compare-and-set.
import { PromhiveError } from '../../src/base/errors.ts'
import { smallest } from '../../src/base/extremes.ts'
import { untilMark, type Timer } from '../../src/ports/clock.ts'
import { planShards } from '../../cluster/placement/plan-shards.ts'
import { planPartial, withoutPartial } from '../../cluster/placement/plan-partial.ts'
import { planWork, workShares } from '../../cluster/placement/plan-work.ts'
import { nodeOf, recordFormats, type ClusterNode, type ClusterTable, type TableRow } from '../../protocols/bus/cluster-table.ts'
import { Admission } from './admission.ts'
import { hereSubject, join, reachedBy, type MembershipOptions, type MembershipDependencies, type ReachedBy } from './joining.ts'
import { LostTable, type FindOthers } from './lost-table.ts'
import { Liveness, lostMs, unresponsiveMs, type Heartbeat } from './liveness.ts'
import { leaderOf, type Membership } from './membership.ts'
import type { LocalTable } from './local-table.ts'
import { UnreachedNodes } from './unreached-nodes.ts'
import { OwnWork } from './work-share.ts'

const heartbeatSubject = 'hive.beat'
const heartbeatEveryMs = 1_000
/** How often the planner checks the balance of work while neither the table nor the set of live nodes changes. */
const levelEveryMs = 30_000
/** A node that crashes may lose the samples of its last moments, because writes are batched. */
const unwrittenMs = 3_000
const changeDeadlineMs = 30_000
/** After a NATS outage, the planner waits this long for heartbeats before it judges other nodes. */
const listenMs = 2 * heartbeatEveryMs
/** How long the start of a new node waits for a heartbeat that admits it, so that its first writes are not refused. */
const admissionWaitMs = 3_000
const admissionPollMs = 20
/** A larger clock skew is logged, because the timestamps of different nodes would not line up. */
const skewMaxMs = 1_000

export class NodeMembership implements Membership {
  readonly number: number
  readonly work: OwnWork
  readonly #deps: MembershipDependencies
  readonly #localTable: LocalTable
  readonly #liveness: Liveness
  readonly #admission: Admission
  readonly #handlers = new Set<() => void>()
  readonly #endings: (() => void)[]
  readonly #skewed = new Set<number>()
  readonly #unresponsive = new Set<number>()
  #weights: () => readonly number[] = () => []
  #unseen: () => readonly string[] = () => []
  /** The result of `#there` when this node last recomputed its share of the work. */
  #alive = ''
  /** The shards of which this node is the leader. */
  #ledShards: readonly number[] = []
  #configuration = ''
  /** When this node ended its work, by the monotonic clock; null while it works. */
  #endedMs: number | null = null
  #timer: Timer | null = null
  readonly #reachedBy: () => ReachedBy
  #isPublishingAddress = false
  #planning = false
  /** The last state that needed no change, remembered so that the planner does not recompute it every second. */
  #settled: Readonly<{ table: ClusterTable; there: string; untilMs: number }> | null = null
  readonly #lost: LostTable
  readonly #unreached: UnreachedNodes
  #stopped = false

  private constructor(number: number, localTable: LocalTable, options: MembershipOptions, deps: MembershipDependencies) {
    this.number = number
    this.#reachedBy = () => reachedBy(options)
    this.#deps = deps
    this.#localTable = localTable
    this.#liveness = new Liveness(deps.clock, number)
    this.#admission = new Admission(number, this.table)
    this.work = new OwnWork(number, deps.clock)
    this.#lost = new LostTable(number, localTable, deps)
    this.#unreached = new UnreachedNodes(deps.clock, deps.logger)
    this.#endings = [
      deps.bus.subscribe(heartbeatSubject, ({ body }) => this.#hear(body as Heartbeat)),
      deps.bus.subscribe(hereSubject, (_, reply) => reply.send({ body: null })),
      localTable.onChange(() => this.#changed()),
    ]
    localTable.watch()
    this.#changed()
    this.#heartbeat()
  }

  /** Throws as `join` does. */
  static async open(options: MembershipOptions, deps: MembershipDependencies): Promise<NodeMembership> {
    const { number, localTable } = await join(options, deps)
    const membership = new NodeMembership(number, localTable, options, deps)
    for (let waitedMs = 0; !membership.isAdmitted && waitedMs < admissionWaitMs; waitedMs += admissionPollMs)
      await deps.clock.sleep(admissionPollMs)
    if (!membership.isAdmitted)
      deps.logger.warn({}, 'No member of the hive has contact: this node takes no writes until one has, or all are drained')
    return membership
  }

  get table(): ClusterTable {
    return this.#localTable.table!
  }

  get version(): number {
    return this.table.revision
  }

  get isPartitioned(): boolean {
    return this.#liveness.isPartitioned || this.#localTable.isMissing
  }

  get isAdmitted(): boolean {
    return this.#admission.isAdmitted
  }

  /** Whether JetStream is not responding. A NATS server without quorum still relays core messages, such as heartbeats. */
  isLogUnresponsive: () => boolean = () => false

  /** Whether this node may lack samples that other nodes write. */
  get isApart(): boolean {
    return this.isPartitioned || this.isLogUnresponsive()
  }

  get connectedForMs(): number {
    return this.#liveness.connectedForMs
  }

  get steadyMs(): number {
    return smallest(this.table.nodes.map(({ number, state }) => (state === 'left' ? Infinity : this.#liveness.steadyMs(number))))
  }

  get here(): readonly number[] | undefined {
    return this.#localTable.isMissing ? this.#lost.here : undefined
  }

  findOthersBy(others: FindOthers): void {
    this.#lost.others = this.#unreached.others = others
  }

  learn(table: ClusterTable): void {
    this.#localTable.learn(table)
  }

  isAlive(node: number): boolean {
    return this.sinceHeartbeatMs(node) <= unresponsiveMs
  }

  sinceHeartbeatMs(node: number): number {
    return this.#liveness.sinceHeartbeatMs(node)
  }

  isClaimed(shard: number): boolean {
    if (this.isPartitioned) return false
    const { nodes, rows } = this.table
    const claims = (node: number): boolean => this.#liveness.ledShardsOf(node)?.includes(shard) ?? rows[shard]!.ready.includes(node)
    return nodes.some(({ number }) => number !== this.number && this.isAlive(number) && claims(number))
  }

  unclaimedMs(shard: number): number {
    return this.#liveness.unclaimedMs(shard)
  }

  onChange(handler: () => void): () => void {
    this.#handlers.add(handler)
    return () => void this.#handlers.delete(handler)
  }

  /** Sets the hash of the configuration in use. Only nodes with the same hash share work. */
  configure(hash: string): void {
    if (hash === this.#configuration) return
    if (this.#configuration === '') this.work.begin()
    this.#configuration = hash
    this.#sendHeartbeat()
    this.#checkForChanges()
  }

  weighBy(weights: () => readonly number[]): void {
    this.#weights = weights
  }

  unseenBy(jobs: () => readonly string[]): void {
    this.#unseen = jobs
  }

  endWork(): void {
    this.#endedMs ??= this.#deps.clock.monotonicMs()
  }

  /** The configuration hash under which a node shares work; '' if it does not share any, undefined before its first heartbeat. */
  configurationOf(node: number): string | undefined {
    return node === this.number ? this.#shared : this.#liveness.configurationOf(node)
  }

  /** Each node's fraction of the hive's work, by the slot weights that this node knows. */
  workShares(): ReadonlyMap<number, number> {
    return workShares(this.table, this.#weights())
  }

  promote(shard: number): Promise<void> {
    const { number } = this
    return this.#changeRow(shard, ({ ready, learning, ...row }) =>
      learning.includes(number)
        ? withoutPartial({ ...row, ready: [...ready, number], learning: learning.filter((node) => node !== number) }, number)
        : null,
    )
  }

  demote(shard: number): Promise<void> {
    const { number } = this
    return this.#changeRow(shard, ({ ready, learning, ...row }) =>
      ready.includes(number) ? { ...row, ready: ready.filter((node) => node !== number), learning: [...learning, number] } : null,
    )
  }

  dropPartial(shard: number): Promise<void> {
    const { number } = this
    return this.#changeRow(shard, (row) => (row.partial?.includes(number) === true ? withoutPartial(row, number) : null))
  }

  changeLogs(shard: number, step: (row: TableRow) => TableRow | null): Promise<void> {
    return this.#changeRow(shard, step)
  }

  /** Marks a node to leave once others have its shards and work. Throws NOT_FOUND, or BAD_REQUEST for the last member. */
  async drain(node: number): Promise<void> {
    await this.#setState(node, 'draining')
  }

  /** Hands this node's shards and work over to others. Resolves when it has left the hive, or is the last member. */
  async leave(): Promise<void> {
    const { clock } = this.#deps
    const isLast = ({ number, state }: ClusterNode): boolean => number === this.number || state !== 'member'
    while (nodeOf(this.table, this.number)?.state !== 'left' && !this.table.nodes.every(isLast)) {
      // If NATS is unavailable, the next iteration tries again.
      await this.drain(this.number).catch(() => {})
      await clock.sleep(heartbeatEveryMs)
    }
  }

  /** Makes a draining or drained node a member again. */
  async restore(node: number): Promise<void> {
    await this.#setState(node, 'member')
  }

  /** Distributes targets and rule groups evenly now, even if the nodes differ only slightly. */
  async rebalance(): Promise<void> {
    await this.#localTable.change((table) => {
      const work = planWork(table, (node) => this.isAlive(node), this.#weights(), 0)
      return work === table.work ? null : { work }
    }, changeDeadlineMs)
  }

  stop(): void {
    this.#stopped = true
    this.#timer?.cancel()
    for (const end of this.#endings) end()
    this.#localTable.close()
  }

  async #setState(node: number, state: 'draining' | 'member'): Promise<void> {
    await this.#localTable.change((table) => {
      const one = nodeOf(table, node)
      if (one === undefined) throw new PromhiveError('NOT_FOUND', `the hive has no node ${node}`, { node })
      if (one.state === state || (state === 'draining' && one.state === 'left')) return null
      if (state === 'draining' && !table.nodes.some((other) => other.number !== node && other.state === 'member'))
        throw new PromhiveError('BAD_REQUEST', `cannot drain ${one.name}: it is the last node of the hive`, { node })
      return { nodes: table.nodes.map((other) => (other === one ? { ...one, state } : other)) }
    }, changeDeadlineMs)
  }

  #changeRow(shard: number, step: (row: ClusterTable['rows'][number]) => ClusterTable['rows'][number] | null): Promise<void> {
    return this.#localTable.change((table) => {
      const row = step(table.rows[shard]!)
      return row === null ? null : { rows: table.rows.with(shard, { ...table.rows[shard], ...row }) }
    }, changeDeadlineMs)
  }

  #heartbeat(): void {
    if (this.#stopped) return
    this.#sendHeartbeat()
    this.#checkForChanges()
    this.#admission.poll(this.table, (node) => this.sinceHeartbeatMs(node))
    void this.#lost.poll()
    void this.#unreached.poll(this)
    void this.#publishAddress()
    void this.#plan()
    this.#timer = this.#deps.clock.after(untilMark(this.#deps.clock, heartbeatEveryMs), () => this.#heartbeat())
  }

  #sendHeartbeat(): void {
    const unseen = this.#unseen()
    const heartbeat: Heartbeat = {
      number: this.number,
      configuration: this.#shared,
      ...(unseen.length > 0 && { unseen }),
      ...(this.#endedMs !== null && { idleMs: this.#deps.clock.monotonicMs() - this.#endedMs }),
      firsts: this.#ledShards,
      revision: this.table.revision,
      wallMs: this.#deps.clock.nowMs(),
    }
    this.#deps.bus.publish(heartbeatSubject, { body: heartbeat })
  }

  /**
   * The configuration hash under which this node shares work. It is '' while the node's clock is wrong, so that others take over: its
   * samples and alerts would have wrong timestamps.
   */
  get #shared(): string {
    return this.#liveness.isClockOff ? '' : this.#configuration
  }

  #hear(heartbeat: Heartbeat): void {
    // NATS servers without the table may not be the ones that the hive uses, so their heartbeats must not count for liveness.
    if (this.#localTable.isMissing) return this.#lost.hear(heartbeat.number)
    this.#liveness.hear(heartbeat)
    this.#admission.hear(heartbeat, this.table)
    this.#unreached.hear(heartbeat.number)
    const skewMs = this.#liveness.skewMs(heartbeat.number)
    const isSkewed = heartbeat.number !== this.number && Math.abs(skewMs) > skewMaxMs
    if (isSkewed === this.#skewed.has(heartbeat.number)) return
    if (!isSkewed) this.#skewed.delete(heartbeat.number)
    else {
      this.#skewed.add(heartbeat.number)
      const name = nodeOf(this.table, heartbeat.number)?.name ?? heartbeat.number
      this.#deps.logger.warn({ node: name, skew_ms: Math.round(skewMs) }, 'The clocks of two nodes are more than a second apart')
    }
  }

  /** Recomputes leadership and work, and calls the handlers, if anything that `#there` describes has changed. */
  #checkForChanges(): void {
    if (this.#there() !== this.#alive) this.#changed()
  }

  /** Describes the live nodes as a string that is easy to compare: whether each works, its configuration and its failing jobs. */
  #there(): string {
    return this.table.nodes
      .filter(({ number }) => this.isAlive(number))
      .map(({ number }) => `${number}:${this.#works(number)}:${this.configurationOf(number)}:${this.#unseenOf(number).join('\xff')}`)
      .join()
  }

  #works(node: number): boolean {
    return !this.#unreached.has(node) && this.#liveness.idleMs(node) <= unresponsiveMs
  }

  #changed(): void {
    const { table } = this
    this.#alive = this.#there()
    this.#admission.poll(table, (node) => this.sinceHeartbeatMs(node))
    this.#logUnresponsive()
    this.#announceLeadership()
    const shared = this.#shared
    const isOff = shared !== this.#configuration
    const sharing = table.nodes.filter(
      ({ number, state }) =>
        state !== 'left' &&
        this.#works(number) &&
        (number === this.number ? !isOff : this.#liveness.configurationOf(number) === this.#configuration),
    )
    this.work.update(
      table.work,
      sharing.map(({ number }) => number),
      (node) => {
        const idleMs = node === 0 ? 0 : this.#liveness.idleMs(node)
        if (idleMs <= 2 * heartbeatEveryMs || idleMs >= lostMs) return Infinity
        const nowMs = this.#deps.clock.nowMs()
        // If this process was suspended, heartbeats arrived late, and the other node stopped earlier than their arrival suggests.
        const lastSignMs = this.#liveness.lastSignMs(node)
        return Math.min(nowMs - idleMs, nowMs - lastSignMs < lostMs ? lastSignMs : Infinity) - unwrittenMs
      },
    )
    this.#updateUnseen(sharing.map(({ number }) => number))
    for (const handler of this.#handlers) handler()
  }

  /** Sends a heartbeat at once when this node loses leadership of a shard, because the new leader acknowledges nothing until then. */
  #announceLeadership(): void {
    const before = this.#ledShards
    this.#ledShards = [...this.table.rows.keys()].filter((shard) => leaderOf(this, shard) === this.number)
    if (!this.#stopped && before.some((shard) => !this.#ledShards.includes(shard))) this.#sendHeartbeat()
  }

  #unseenOf(node: number): readonly string[] {
    return node === this.number ? this.#unseen() : this.#liveness.unseenBy(node)
  }

  /** Targets of a job that a node cannot discover are scraped by those that can. */
  #updateUnseen(sharing: readonly number[]): void {
    const unseen = new Map<string, Set<number>>()
    for (const node of sharing) {
      for (const job of this.#unseenOf(node)) {
        const nodes = unseen.get(job)
        if (nodes === undefined) unseen.set(job, new Set([node]))
        else nodes.add(node)
      }
    }
    this.work.discovered(unseen)
  }

  /** Logs which nodes have stopped or resumed sending heartbeats. A partitioned node cannot know this. */
  #logUnresponsive(): void {
    if (this.isPartitioned) return
    for (const { number, name, state } of this.table.nodes) {
      const isUnresponsive = state !== 'left' && !this.isAlive(number)
      if (isUnresponsive === this.#unresponsive.has(number)) continue
      if (isUnresponsive) {
        this.#unresponsive.add(number)
        this.#deps.logger.warn({ node: name }, 'A node of the hive is unresponsive: others do its work')
      } else {
        this.#unresponsive.delete(number)
        if (state !== 'left') this.#deps.logger.info({ node: name }, 'A node of the hive has contact again')
      }
    }
  }

  /** Writes a changed address or certificate to the table. Until then, other nodes cannot reach this one by HTTP. */
  async #publishAddress(): Promise<void> {
    if (this.#isPublishingAddress) return
    const { address, certificate } = this.#reachedBy()
    // An older release drops this field whenever it changes the table.
    const reads = recordFormats.newest
    const change = ({ nodes }: ClusterTable): Partial<ClusterTable> | null =>
      nodes.some(
        (node) => node.number === this.number && (node.address !== address || node.certificate !== certificate || node.reads !== reads),
      )
        ? { nodes: nodes.map((node) => (node.number === this.number ? { ...node, address, certificate, reads } : node)) }
        : null
    if (change(this.table) === null) return
    this.#isPublishingAddress = true
    // If NATS is unavailable, the next heartbeat tries again.
    await this.#localTable.change(change, heartbeatEveryMs).catch(() => {})
    this.#isPublishingAddress = false
  }

  /**
   * Planning pauses after a NATS outage: a node that was isolated together with its NATS server kept receiving its own heartbeats, and
   * considers all others lost until theirs arrive again.
   */
  get #mayPlan(): boolean {
    return !this.isPartitioned && this.isAdmitted && this.#localTable.answeringMs >= listenMs
  }

  async #plan(): Promise<void> {
    const { table } = this
    const planner = table.nodes.find(({ number, state }) => state === 'member' && this.isAlive(number))
    if (this.#planning || !this.#mayPlan || planner?.number !== this.number) return
    const nowMs = this.#deps.clock.monotonicMs()
    const there = table.nodes.map(({ number }) => (this.isAlive(number) ? 2 : this.sinceHeartbeatMs(number) <= lostMs ? 1 : 0)).join('')
    if (this.#settled?.table === table && this.#settled.there === there && nowMs < this.#settled.untilMs) return
    if (this.#next(table) === null) {
      this.#settled = { table, there, untilMs: nowMs + levelEveryMs }
      return
    }
    this.#planning = true
    try {
      await this.#localTable.change((newest) => (this.#mayPlan ? this.#next(newest) : null), heartbeatEveryMs)
    } catch (thrown) {
      const isUnavailable = thrown instanceof PromhiveError && thrown.code === 'UNAVAILABLE'
      if (!isUnavailable) this.#deps.logger.error({ err: thrown instanceof Error ? thrown.stack : String(thrown) }, 'BUG: planning failed')
    } finally {
      this.#planning = false
    }
  }

  /** The next change of the table that improves the distribution of shards and work; null if none is needed. */
  #next(table: ClusterTable): Partial<ClusterTable> | null {
    const isThere = (node: number): boolean => this.#liveness.sinceHeartbeatMs(node) <= lostMs
    const rows = planPartial(table, planShards(table, isThere), (node) => this.isAlive(node), isThere)
    const work = planWork(table, (node) => this.isAlive(node), this.#weights())
    const holds = (node: number): boolean =>
      rows.some(({ ready, learning, partial }) => ready.includes(node) || learning.includes(node) || partial?.includes(node) === true)
    const isEmpty = ({ number, state }: ClusterNode): boolean => state === 'draining' && !holds(number) && !work.includes(number)
    const nodes = table.nodes.some(isEmpty)
      ? table.nodes.map((node): ClusterNode => (isEmpty(node) ? { ...node, state: 'left' } : node))
      : table.nodes
    return rows === table.rows && work === table.work && nodes === table.nodes ? null : { rows, work, nodes }
  }
}
