// A node's membership in the hive: it founds or joins one, sends a beat every second, and receives those of the others. The living node with the lowest number
// also plans: it assigns shards and work when nodes join, leave or fail. Two planners are harmless, because only one of them can replace a version of the table.
import { messageOf, PromhiveError } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import { untilMark, type Clock, type Timer } from '../../src/ports/clock.ts'
import { makeDurableDirectory, type Disk } from '../../src/ports/disk.ts'
import type { Random } from '../../src/ports/random.ts'
import type { Bus, Table } from '../../cluster/ports.ts'
import { planShards } from '../../cluster/placement/plan-shards.ts'
import { planPartial, withPartial } from '../../cluster/placement/plan-partial.ts'
import { planWork, workShares, workSlots as slotsDefault } from '../../cluster/placement/plan-work.ts'
import { nodeOf, tableFormat, type ClusterNode, type ClusterTable, type TableRow } from '../../protocols/bus/cluster-table.ts'
import { readIdentity, writeIdentity, type Identity } from './identity.ts'
import { LostTable, type FindOthers } from './lost-table.ts'
import { Liveness, lostMs, silentMs, type Beat } from './liveness.ts'
import { firstOf, type Membership } from './membership.ts'
import { TableCopy } from './table-copy.ts'
import { OwnWork } from './work-share.ts'

export type MembershipOptions = Readonly<{
  /** ‹data›/promhive. */
  directory: string
  /** Name of the hive on its NATS servers. */
  hive: string
  name: string
  zone: string
  /** Where others reach this node's HTTP server. */
  address: string
  /** The current address, and SHA-256 of the HTTP server's certificate, '' for none. Default: always `address`, without a certificate. */
  reachedBy?: () => ReachedBy
  /** Moves existing samples in the data directory aside, so that the node can join an existing hive; null if there are none. */
  setDataAside: (() => Promise<void>) | null
  /** Shards, and copies of each, of a hive that this node founds. */
  shards: number
  copies: number
  /** Number of slots for work; default: as many as 64 nodes need. */
  workSlots?: number
}>
type ReachedBy = Required<Pick<ClusterNode, 'address' | 'certificate'>>
export type MembershipParts = Readonly<{ table: Table; bus: Bus; clock: Clock; random: Random; disk: Disk; logger: Logger }>

const beatSubject = 'hive.beat'
/** Every member answers on this subject, whether the servers have the table or not. */
const hereSubject = 'hive.here'
const hereMs = 1_000
const beatEveryMs = 1_000
/** How often the planner calculates the distribution of work while the nodes do not change. */
const levelEveryMs = 30_000
/** A node that fails may lose its samples of this time, because they wait to be written together. */
const unwrittenMs = 3_000
const joinDeadlineMs = 60_000
const changeDeadlineMs = 30_000
/** Clocks that are further apart are reported: samples of different nodes would not fit together. */
const skewMaxMs = 1_000
const nodesMax = 64

export class NodeMembership implements Membership {
  readonly number: number
  readonly work: OwnWork
  readonly #parts: MembershipParts
  readonly #copy: TableCopy
  readonly #liveness: Liveness
  readonly #handlers = new Set<() => void>()
  readonly #endings: (() => void)[]
  readonly #skewed = new Set<number>()
  readonly #silent = new Set<number>()
  #weights: () => readonly number[] = () => []
  #unseen: () => readonly string[] = () => []
  /** The result of `#there` when the work was last shared out. */
  #alive = ''
  /** The shards of which this node is the first one. */
  #firsts: readonly number[] = []
  #configuration = ''
  #timer: Timer | null = null
  readonly #reachedBy: () => ReachedBy
  #telling = false
  #planning = false
  /** The state in which nothing had to be planned: the planner does not examine the same state every second. */
  #settled: Readonly<{ table: ClusterTable; there: string; untilMs: number }> | null = null
  readonly #lost: LostTable
  #stopped = false

  private constructor(number: number, copy: TableCopy, options: MembershipOptions, parts: MembershipParts) {
    this.number = number
    this.#reachedBy = () => reachedBy(options)
    this.#parts = parts
    this.#copy = copy
    this.#liveness = new Liveness(parts.clock, number)
    this.work = new OwnWork(number, parts.clock)
    this.#lost = new LostTable(number, copy, parts)
    this.#endings = [
      parts.bus.subscribe(beatSubject, ({ body }) => this.#hear(body as Beat)),
      parts.bus.subscribe(hereSubject, (_, reply) => reply.send({ body: null })),
      copy.onChange(() => this.#changed()),
    ]
    copy.watch()
    this.#changed()
    this.#beat()
  }

  /** Founds a hive if the servers have none, joins an existing one, or returns to it as the same node. Throws with a reason if that is impossible. */
  static async open(options: MembershipOptions, parts: MembershipParts): Promise<NodeMembership> {
    const { directory } = options
    makeDurableDirectory(parts.disk, directory)
    const known = readIdentity(parts.disk, directory)
    const copy = new TableCopy({ ...parts, path: `${directory}/table.json` }, known !== null)
    if (known !== null && known.called !== options.hive)
      throw new PromhiveError('CONFIG_INVALID', `cannot join hive ${options.hive}: ${directory} belongs to hive ${known.called}`)
    let found: ClusterTable | null
    try {
      found = await untilAvailable(parts, () => copy.refresh(), known !== null && copy.table !== null ? 0 : joinDeadlineMs)
    } catch (thrown) {
      // a member continues with its stored table
      if (known === null || copy.table === null || !(thrown instanceof PromhiveError) || thrown.code !== 'UNAVAILABLE') throw thrown
      parts.logger.warn({ err: messageOf(thrown) }, 'The servers of the hive are away: this node starts with the table it has kept')
      return new NodeMembership(known.number, copy, options, parts)
    }
    if (known !== null && found !== null && found.hive !== known.hive)
      throw new PromhiveError(
        'CONFIG_INVALID',
        `cannot join hive ${options.hive}: ${directory} belongs to another one of this name: use the servers it was on, or another data directory`,
      )
    // a member continues as if the servers were unavailable, until it is known that the hive does not use other servers
    if (found === null && known !== null && copy.table !== null) return new NodeMembership(known.number, copy, options, parts)
    if (found === null && (await isAnybodyHere(parts))) {
      parts.logger.warn({}, 'The servers have lost the table of the hive: this node waits until a member gives it back')
      found = await untilAvailable(
        parts,
        async () => (await copy.refresh()) ?? fail('they have lost the table of the hive'),
        joinDeadlineMs,
      )
    }
    if (found === null) {
      const first = firstTable(options, parts.random)
      await untilAvailable(parts, () => copy.found(first), joinDeadlineMs)
      await untilAvailable(parts, () => copy.refresh(), joinDeadlineMs)
    }
    let number = await enter(copy, options, known)
    if (number === null) {
      parts.logger.info({ hive: options.hive }, 'This node has existing samples, which it adds to the hive')
      await options.setDataAside!()
      makeDurableDirectory(parts.disk, directory)
      number = (await enter(copy, { ...options, setDataAside: null }, known))!
    }
    copy.keep()
    writeIdentity(parts.disk, directory, { hive: copy.table!.hive, called: options.hive, number })
    const name = nodeOf(copy.table!, number)?.name ?? options.name
    if (name !== options.name) parts.logger.warn({ node: name, wanted: options.name }, 'Another node of the hive has this name')
    return new NodeMembership(number, copy, options, parts)
  }

  get table(): ClusterTable {
    return this.#copy.table!
  }

  get version(): number {
    return this.table.revision
  }

  get isCutOff(): boolean {
    return this.#liveness.isCutOff || this.#copy.isMissing
  }

  /** Whether the servers do not answer about logs. A server that has lost the others does not, but still passes on messages of the nodes connected to it. */
  isLogSilent: () => boolean = () => false

  /** Whether this node may lack samples that other nodes write. */
  get isApart(): boolean {
    return this.isCutOff || this.isLogSilent()
  }

  get hearingMs(): number {
    return this.#liveness.hearingMs
  }

  get steadyMs(): number {
    return Math.min(...this.table.nodes.map(({ number, state }) => (state === 'left' ? Infinity : this.#liveness.steadyMs(number))))
  }

  get here(): readonly number[] | undefined {
    return this.#copy.isMissing ? this.#lost.here : undefined
  }

  findOthersBy(others: FindOthers): void {
    this.#lost.others = others
  }

  learn(table: ClusterTable): void {
    this.#copy.learn(table)
  }

  isAlive(node: number): boolean {
    return this.silenceMs(node) <= silentMs
  }

  silenceMs(node: number): number {
    return this.#liveness.silenceMs(node)
  }

  unheardMs(node: number): number {
    return this.#liveness.unheardMs(node)
  }

  isClaimed(shard: number): boolean {
    if (this.isCutOff) return false
    const { nodes, rows } = this.table
    const claims = (node: number): boolean => this.#liveness.firstsOf(node)?.includes(shard) ?? rows[shard]!.ready.includes(node)
    return nodes.some(({ number }) => number !== this.number && this.isAlive(number) && claims(number))
  }

  unclaimedMs(shard: number): number {
    return this.#liveness.unclaimedMs(shard)
  }

  onChange(handler: () => void): () => void {
    this.#handlers.add(handler)
    return () => void this.#handlers.delete(handler)
  }

  /** The configuration in use, as a hash. Nodes share work with those that have the same. */
  configure(hash: string): void {
    if (hash === this.#configuration) return
    if (this.#configuration === '') this.work.begin()
    this.#configuration = hash
    this.#tell()
    this.#lookAround()
  }

  weighBy(weights: () => readonly number[]): void {
    this.#weights = weights
  }

  unseenBy(jobs: () => readonly string[]): void {
    this.#unseen = jobs
  }

  /** Hash of the configuration under which a node shares work; '' if it does not, undefined if no beat has arrived yet. */
  configurationOf(node: number): string | undefined {
    return node === this.number ? this.#shared : this.#liveness.configurationOf(node)
  }

  /** By node: its part of the hive's targets and rule groups, as far as this node knows their sizes. */
  workShares(): ReadonlyMap<number, number> {
    return workShares(this.table, this.#weights())
  }

  promote(shard: number): Promise<void> {
    const { number } = this
    return this.#changeRow(shard, ({ ready, learning, ...row }) =>
      learning.includes(number) ? { ...row, ready: [...ready, number], learning: learning.filter((node) => node !== number) } : null,
    )
  }

  demote(shard: number): Promise<void> {
    const { number } = this
    return this.#changeRow(shard, ({ ready, learning, ...row }) =>
      ready.includes(number) ? { ...row, ready: ready.filter((node) => node !== number), learning: [...learning, number] } : null,
    )
  }

  giveWay(shard: number): Promise<void> {
    const { number } = this
    return this.#changeRow(shard, (row) =>
      row.partial?.includes(number) === true
        ? withPartial(
            row,
            row.partial.filter((node) => node !== number),
          )
        : null,
    )
  }

  changeLogs(shard: number, step: (row: TableRow) => TableRow | null): Promise<void> {
    return this.#changeRow(shard, step)
  }

  /** Takes a node out of service: it leaves the hive when others have its shards and work. Throws NOT_FOUND, or BAD_REQUEST for the last node. */
  async drain(node: number): Promise<void> {
    await this.#setState(node, 'draining')
  }

  /** Gives this node's shards and work to others. Resolves when it has left the hive, or is the last node there. */
  async leave(): Promise<void> {
    const { clock } = this.#parts
    const isLast = ({ number, state }: ClusterNode): boolean => number === this.number || state !== 'member'
    while (nodeOf(this.table, this.number)?.state !== 'left' && !this.table.nodes.every(isLast)) {
      // servers that are away are asked again
      await this.drain(this.number).catch(() => {})
      await clock.sleep(beatEveryMs)
    }
  }

  /** Takes a drained node back. */
  async restore(node: number): Promise<void> {
    await this.#setState(node, 'member')
  }

  /** Distributes targets and rule groups evenly now, even if the nodes differ only slightly. */
  async rebalance(): Promise<void> {
    await this.#copy.change((table) => {
      const work = planWork(table, (node) => this.isAlive(node), this.#weights(), 0)
      return work === table.work ? null : { work }
    }, changeDeadlineMs)
  }

  stop(): void {
    this.#stopped = true
    this.#timer?.cancel()
    for (const end of this.#endings) end()
    this.#copy.close()
  }

  async #setState(node: number, state: 'draining' | 'member'): Promise<void> {
    await this.#copy.change((table) => {
      const one = nodeOf(table, node)
      if (one === undefined) throw new PromhiveError('NOT_FOUND', `the hive has no node ${node}`, { node })
      if (one.state === state || (state === 'draining' && one.state === 'left')) return null
      if (state === 'draining' && !table.nodes.some((other) => other.number !== node && other.state === 'member'))
        throw new PromhiveError('BAD_REQUEST', `cannot drain ${one.name}: it is the last node of the hive`, { node })
      return { nodes: table.nodes.map((other) => (other === one ? { ...one, state } : other)) }
    }, changeDeadlineMs)
  }

  #changeRow(shard: number, step: (row: ClusterTable['rows'][number]) => ClusterTable['rows'][number] | null): Promise<void> {
    return this.#copy.change((table) => {
      const row = step(table.rows[shard]!)
      return row === null ? null : { rows: table.rows.with(shard, { ...table.rows[shard], ...row }) }
    }, changeDeadlineMs)
  }

  #beat(): void {
    if (this.#stopped) return
    this.#tell()
    this.#lookAround()
    void this.#lost.look()
    void this.#tellAddress()
    void this.#plan()
    this.#timer = this.#parts.clock.after(untilMark(this.#parts.clock, beatEveryMs), () => this.#beat())
  }

  #tell(): void {
    const unseen = this.#unseen()
    const beat: Beat = {
      number: this.number,
      configuration: this.#shared,
      ...(unseen.length > 0 && { unseen }),
      firsts: this.#firsts,
      wallMs: this.#parts.clock.nowMs(),
    }
    this.#parts.bus.publish(beatSubject, { body: beat })
  }

  /**
   * Hash of the configuration by which this node shares work; '' while its clock is wrong: its samples and alerts would have wrong times, so others take over
   * its work.
   */
  get #shared(): string {
    return this.#liveness.isClockOff ? '' : this.#configuration
  }

  #hear(beat: Beat): void {
    // these servers have no table of the hive, so beats received here say nothing about members on other servers
    if (this.#copy.isMissing) return this.#lost.hear(beat.number)
    this.#liveness.hear(beat)
    const skewMs = this.#liveness.skewMs(beat.number)
    const isSkewed = beat.number !== this.number && Math.abs(skewMs) > skewMaxMs
    if (isSkewed === this.#skewed.has(beat.number)) return
    if (!isSkewed) this.#skewed.delete(beat.number)
    else {
      this.#skewed.add(beat.number)
      const name = nodeOf(this.table, beat.number)?.name ?? beat.number
      this.#parts.logger.warn({ node: name, skew_ms: Math.round(skewMs) }, 'The clocks of two nodes are more than a second apart')
    }
  }

  /** Calls the handlers when nodes were added or removed, or use another configuration. */
  #lookAround(): void {
    if (this.#there() !== this.#alive) this.#changed()
  }

  /** All living nodes with their configurations and undiscovered jobs, as a text to compare. */
  #there(): string {
    return this.table.nodes
      .filter(({ number }) => this.isAlive(number))
      .map(({ number }) => `${number}:${this.configurationOf(number)}:${this.#unseenOf(number).join('\xff')}`)
      .join()
  }

  #changed(): void {
    const { table } = this
    this.#alive = this.#there()
    this.#tellSilent()
    this.#tellFirsts()
    const shared = this.#shared
    const isOff = shared !== this.#configuration
    const sharing = table.nodes.filter(
      ({ number, state }) =>
        state !== 'left' &&
        (number === this.number ? !isOff : this.isAlive(number) && this.#liveness.configurationOf(number) === this.#configuration),
    )
    this.work.update(
      table.work,
      sharing.map(({ number }) => number),
      (node) => {
        const silenceMs = node === 0 ? 0 : this.silenceMs(node)
        if (silenceMs <= 2 * beatEveryMs || silenceMs >= lostMs) return Infinity
        const nowMs = this.#parts.clock.nowMs()
        // the silent node may have ended while this one was suspended and received nothing
        const lastSignMs = this.#liveness.lastSignMs(node)
        return Math.min(nowMs - silenceMs, nowMs - lastSignMs < lostMs ? lastSignMs : Infinity) - unwrittenMs
      },
    )
    this.#tellUnseen(sharing.map(({ number }) => number))
    for (const handler of this.#handlers) handler()
  }

  /** A shard's new first node acknowledges nothing until this one has given up the place, so it is told before the next beat is due. */
  #tellFirsts(): void {
    const before = this.#firsts
    this.#firsts = [...this.table.rows.keys()].filter((shard) => firstOf(this, shard) === this.number)
    if (!this.#stopped && before.some((shard) => !this.#firsts.includes(shard))) this.#tell()
  }

  #unseenOf(node: number): readonly string[] {
    return node === this.number ? this.#unseen() : this.#liveness.unseenBy(node)
  }

  /** Targets of a job that a node cannot discover are scraped by those that can. */
  #tellUnseen(sharing: readonly number[]): void {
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

  /** Logs which nodes have stopped or resumed sending beats. A node without contact can't know this. */
  #tellSilent(): void {
    if (this.isCutOff) return
    for (const { number, name, state } of this.table.nodes) {
      const isSilent = state !== 'left' && !this.isAlive(number)
      if (isSilent === this.#silent.has(number)) continue
      if (isSilent) {
        this.#silent.add(number)
        this.#parts.logger.warn({ node: name }, 'A node of the hive is silent: others do its work')
      } else {
        this.#silent.delete(number)
        if (state !== 'left') this.#parts.logger.info({ node: name }, 'A node of the hive has contact again')
      }
    }
  }

  /** Tells the others of a new address or certificate: until then they cannot ask this node. */
  async #tellAddress(): Promise<void> {
    if (this.#telling) return
    const { address, certificate } = this.#reachedBy()
    const change = ({ nodes }: ClusterTable): Partial<ClusterTable> | null =>
      nodes.some((node) => node.number === this.number && (node.address !== address || node.certificate !== certificate))
        ? { nodes: nodes.map((node) => (node.number === this.number ? { ...node, address, certificate } : node)) }
        : null
    if (change(this.table) === null) return
    this.#telling = true
    // servers that are away are asked again with the next beat
    await this.#copy.change(change, beatEveryMs).catch(() => {})
    this.#telling = false
  }

  async #plan(): Promise<void> {
    const { table } = this
    const first = table.nodes.find(({ number, state }) => state === 'member' && this.isAlive(number))
    if (this.#planning || this.isCutOff || first?.number !== this.number) return
    const nowMs = this.#parts.clock.monotonicMs()
    const there = table.nodes.map(({ number }) => (this.isAlive(number) ? 2 : this.silenceMs(number) <= lostMs ? 1 : 0)).join('')
    if (this.#settled?.table === table && this.#settled.there === there && nowMs < this.#settled.untilMs) return
    if (this.#next(table) === null) {
      this.#settled = { table, there, untilMs: nowMs + levelEveryMs }
      return
    }
    this.#planning = true
    try {
      await this.#copy.change((newest) => this.#next(newest), beatEveryMs)
    } catch (thrown) {
      const isAway = thrown instanceof PromhiveError && thrown.code === 'UNAVAILABLE'
      if (!isAway) this.#parts.logger.error({ err: thrown instanceof Error ? thrown.stack : String(thrown) }, 'BUG: planning failed')
    } finally {
      this.#planning = false
    }
  }

  /** The next change of the table that improves the distribution of shards and work; null if none is needed. */
  #next(table: ClusterTable): Partial<ClusterTable> | null {
    const isThere = (node: number): boolean => this.#liveness.silenceMs(node) <= lostMs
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

function firstTable({ shards, copies, workSlots = slotsDefault }: MembershipOptions, random: Random): ClusterTable {
  const hex = (count: number): string => Array.from(random.bytes(count), (byte) => byte.toString(16).padStart(2, '0')).join('')
  return {
    format: tableFormat,
    revision: 1,
    hive: hex(8),
    secret: hex(32),
    copies,
    nodes: [],
    rows: Array.from({ length: shards }, () => ({ ready: [], learning: [] })),
    work: Array.from({ length: workSlots }, () => 0),
  }
}

function reachedBy({ address, reachedBy: now }: MembershipOptions): ReachedBy {
  return now?.() ?? { address, certificate: '' }
}

/**
 * Adds this node to the table, or updates its entry. The first node has a copy of every shard from the start.
 * @returns the node's number; null if the hive already has other nodes, and this one must first move its data aside.
 */
async function enter(copy: TableCopy, options: MembershipOptions, known: Identity | null): Promise<number | null> {
  const { name, zone } = options
  const { address, certificate } = reachedBy(options)
  let number = known?.number ?? 0
  let isTooLate = false
  await copy.change((table) => {
    // the node may already have an entry, if it missed the answer or lost its disk: with a second number, the first one's shards would have no node
    const before =
      known === null
        ? table.nodes.find((one) => one.name === name && one.address === address && one.state !== 'left')
        : nodeOf(table, number)
    isTooLate = known === null && options.setDataAside !== null && before === undefined && table.nodes.length > 0
    if (isTooLate) return null
    if (before !== undefined) number = before.number
    if (before === undefined && table.nodes.length >= nodesMax)
      throw new PromhiveError('CONFIG_INVALID', `cannot join hive ${table.hive}: it has ${nodesMax} nodes, the most there may be`)
    if (before === undefined) number = Math.max(known?.number ?? 0, 1 + Math.max(0, ...table.nodes.map((node) => node.number)))
    const isTaken = table.nodes.some((node) => node.name === name && node.number !== number && node.state !== 'left')
    const state = before?.state === 'draining' ? 'draining' : 'member'
    const node: ClusterNode = { number, name: isTaken ? `${name}-${number}` : name, zone, address, certificate, state }
    if (before !== undefined && JSON.stringify(before) === JSON.stringify(node)) return null
    const isFirst = table.nodes.length === 0
    return {
      nodes: [...table.nodes.filter((other) => other.number !== number), node].sort((a, b) => a.number - b.number),
      ...(isFirst && { rows: table.rows.map(() => ({ ready: [number], learning: [] })), work: table.work.map(() => number) }),
    }
  }, joinDeadlineMs)
  return isTooLate ? null : number
}

/** Whether members of the hive are connected to these servers, which may have no table. If there are none, the servers answer immediately. */
async function isAnybodyHere({ bus }: MembershipParts): Promise<boolean> {
  try {
    await bus.request(hereSubject, { body: null }, hereMs)
    return true
  } catch (thrown) {
    // UNAVAILABLE: no member listens; another error: one listens but does not answer
    if (thrown instanceof PromhiveError) return thrown.code !== 'UNAVAILABLE'
    throw thrown
  }
}

function fail(why: string): never {
  throw new PromhiveError('UNAVAILABLE', why)
}

async function untilAvailable<T>(
  { clock, logger }: Pick<MembershipParts, 'clock' | 'logger'>,
  work: () => Promise<T>,
  deadlineMs: number,
): Promise<T> {
  const endMs = clock.monotonicMs() + deadlineMs
  for (let told = ''; ;) {
    try {
      return await work()
    } catch (thrown) {
      if (!(thrown instanceof PromhiveError) || thrown.code !== 'UNAVAILABLE' || clock.monotonicMs() >= endMs) throw thrown
      if (thrown.message !== told) logger.warn({ why: thrown.message }, 'The servers of the hive are not ready for this node, which waits')
      told = thrown.message
      await clock.sleep(beatEveryMs)
    }
  }
}
