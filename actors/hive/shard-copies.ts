// This node's copies of shards: creates those that the hive's table assigns to this node from another node's files, and drops those that it no longer assigns.
import { logOf, type TableRow } from '../../protocols/bus/cluster-table.ts'
import type { ShardCopyStatus } from '../../protocols/http/cluster-answers.ts'
import { messageOf, PromhiveError } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { Clock } from '../../src/ports/clock.ts'
import { owes, strayOf, withBrought, withReturned } from '../../cluster/placement/later-logs.ts'
import type { SharedLog } from '../../cluster/ports.ts'
import type { Membership } from '../membership/membership.ts'
import { operations } from '../storage-shard/shared/operations.ts'
import type { StorageWorkers } from '../storage-shard/main/workers.ts'
import type { CopyMaker } from './copy-maker.ts'
import type { HandedOver } from './hand-over.ts'
import type { HiveLog } from './hive-log.ts'
import { sharedUntil } from './log-changes.ts'
import type { Peers } from './peers.ts'

export type ShardCopiesDependencies = Readonly<{
  workers: StorageWorkers
  membership: Membership
  hiveLog: HiveLog
  log: SharedLog
  maker: CopyMaker
  /** Appends the samples that a copy received after an offset to the current log. */
  handOver: (shard: number, offset: number, isWanted: () => boolean) => Promise<HandedOver>
  /** Whether a copy that ends at this offset was read from a snapshot, and lacks later records that its node had applied. */
  isTorn: (shard: number, offset: number) => boolean
  peers: Pick<Peers, 'ask'>
  clock: Clock
  logger: Logger
}>

/** What the table of the hive says of this node and a shard. `spare`: this node has a partial copy, while a node with a whole one is alive. */
type Role = 'ready' | 'learning' | 'partial' | 'spare' | 'none'
/** The state of this node's copy. `former`: a copy of a log that has been replaced. `outdated`: a copy that must be replaced. */
type Held = 'nothing' | 'outdated' | 'former' | 'current'
/** What this node is doing with its copy. All states but the first are work that ends in `idle`. */
type State = 'idle' | 'making' | 'renewing' | 'demoting' | 'makingPartial' | 'givingWay' | 'dropping'

/** The state that follows `idle`. A copy of a former log waits until log-changes.ts has determined where it continues. */
const nextStates: Readonly<Record<Role, Readonly<Record<Held, State>>>> = {
  learning: { nothing: 'making', outdated: 'renewing', former: 'idle', current: 'making' },
  ready: { nothing: 'demoting', outdated: 'renewing', former: 'idle', current: 'idle' },
  partial: { nothing: 'makingPartial', outdated: 'renewing', former: 'idle', current: 'idle' },
  spare: { nothing: 'makingPartial', outdated: 'renewing', former: 'idle', current: 'givingWay' },
  none: { nothing: 'idle', outdated: 'renewing', former: 'idle', current: 'dropping' },
}

type Copy = {
  state: State
  /** How often this node has begun to make or drop its copy. */
  moves: number
  isOutdated: boolean
  /** This node is reporting that it has no more samples of a lost log. */
  isReporting: boolean
}

const copiesAtOnceMax = 2
const retryMs = 2_000
/** A copy that takes longer to answer is still catching up. */
const wholeWaitMs = 5_000
const catchUpLookMs = 50

export class ShardCopies {
  readonly #deps: ShardCopiesDependencies
  readonly #copies: readonly Copy[]
  readonly #unwatch: () => void
  #stopped = false

  constructor(deps: ShardCopiesDependencies) {
    this.#deps = deps
    this.#copies = deps.membership.table.rows.map(() => ({ state: 'idle', moves: 0, isOutdated: false, isReporting: false }))
    this.#unwatch = deps.membership.onChange(this.#look)
    this.#look()
  }

  /** Status of the shard copies that this node has or is making. */
  status(): readonly ShardCopyStatus[] {
    const { membership, workers, log, maker } = this.#deps
    return membership.table.rows.flatMap(({ ready, learning, partial = [] }, shard) => {
      if (![...ready, ...learning, ...partial].includes(membership.number)) return []
      const { fetched: bytesFetched, all: bytesAll } = maker.progress.get(shard) ?? { fetched: 0, all: 0 }
      const behind = workers.holds(shard) ? Math.max(0, log.end(shard) - workers.receivedTo(shard)) : 0
      return [{ node: membership.number, shard, behind, bytesFetched, bytesAll }]
    })
  }

  /** Whether this node has a copy of the log that is in use. */
  isInUse(shard: number): boolean {
    const { membership, workers } = this.#deps
    return workers.holds(shard) && workers.placeOf(shard)?.log === logOf(membership.table.rows[shard]!)
  }

  /** Whether a copy is being made or dropped, and cannot answer queries. */
  isMoving(shard: number): boolean {
    const { state } = this.#copies[shard]!
    return state !== 'idle' && state !== 'givingWay'
  }

  /** How often this node has begun to make or drop its copy of a shard. */
  movesOf(shard: number): number {
    return this.#copies[shard]!.moves
  }

  #roleIn({ ready, learning, partial = [] }: TableRow, held: Held): Role {
    const { membership } = this.#deps
    const { number } = membership
    if (ready.includes(number)) return 'ready'
    // A node that is to have both kinds begins with the partial copy, because a whole one needs a source. But it keeps an old copy, which may be the best one left
    if (learning.includes(number) && (!partial.includes(number) || held === 'outdated' || held === 'former')) return 'learning'
    if (!partial.includes(number)) return 'none'
    return ready.some((node) => membership.isAlive(node)) ? 'spare' : 'partial'
  }

  #held(shard: number): Held {
    if (!this.#deps.workers.holds(shard)) return 'nothing'
    if (this.#copies[shard]!.isOutdated) return 'outdated'
    return this.isInUse(shard) ? 'current' : 'former'
  }

  /** Begins the changes that the table requires. */
  readonly #look = (): void => {
    const { membership } = this.#deps
    if (this.#stopped) return
    membership.table.rows.forEach((row, shard) => {
      // such a copy follows the current log, but has older samples that the others lack. Of two such copies, one is replaced first
      const isStray = strayOf(row, membership.number) !== null && this.isInUse(shard)
      const isSource = (node: number): boolean => node < membership.number || (node > membership.number && strayOf(row, node) === null)
      if (isStray && row.ready.some(isSource)) this.#copies[shard]!.isOutdated = true
      const held = this.#held(shard)
      if (owes(row, membership.number) && !isStray && (held === 'nothing' || this.isInUse(shard))) this.#report(shard)
      if (this.isMoving(shard)) return
      const next = nextStates[this.#roleIn(row, held)][held]
      const isCopying = next === 'making' || next === 'renewing'
      if (isCopying && this.#copies.filter((_, one) => this.isMoving(one)).length >= copiesAtOnceMax) return
      if (next !== 'idle' && next !== this.#copies[shard]!.state) this.#enter(shard, next)
    })
  }

  /** Begins the work of a state. After a failure, the node waits before it looks at the table again. */
  #enter(shard: number, state: Exclude<State, 'idle'>): void {
    const { workers, clock, logger } = this.#deps
    const copy = this.#copies[shard]!
    copy.state = state
    if (this.isMoving(shard)) copy.moves++
    this.#work(shard, state)
      .catch(async (thrown: unknown) => {
        if (this.#stopped) return
        if (state !== 'givingWay')
          logger.warn({ shard, err: messageOf(thrown) }, 'Cannot make or drop a copy of a shard now: this is tried again')
        await clock.sleep(retryMs)
      })
      .finally(() => {
        // a copy that is being dropped may have begun to move in the meantime
        if (copy.state !== state) return
        if (!workers.holds(shard)) copy.isOutdated = false
        copy.state = 'idle'
        this.#look()
      })
  }

  #work(shard: number, state: Exclude<State, 'idle'>): Promise<void> {
    switch (state) {
      case 'making':
        return this.#make(shard)
      case 'renewing':
        return this.#renew(shard)
      case 'demoting':
        return this.#deps.membership.demote(shard)
      case 'makingPartial':
        return this.#makePartial(shard)
      case 'givingWay':
        return this.#giveWay(shard)
      case 'dropping':
        return this.#dropSpare(shard)
    }
  }

  /** Creates a partial copy from the records that the log still contains, because no node with a whole copy is alive. */
  async #makePartial(shard: number): Promise<void> {
    const { membership, workers, maker, hiveLog, logger } = this.#deps
    await hiveLog.refresh(shard)
    if (this.#stopped || membership.table.rows[shard]!.partial?.includes(membership.number) !== true) return
    maker.clear(shard)
    await workers.hold(shard, logOf(membership.table.rows[shard]!))
    logger.warn({ shard }, 'All nodes with a whole copy of a shard are unavailable: this node has created a partial copy from the log')
  }

  /** Gives the partial copy up as soon as a whole one answers. */
  async #giveWay(shard: number): Promise<void> {
    const { membership, clock, logger } = this.#deps
    if (!(await this.#isWholeElsewhere(shard))) return clock.sleep(retryMs)
    logger.info({ shard }, 'A node with a whole copy of a shard answers again')
    await membership.giveWay(shard)
  }

  /** Reports in the table that this node has no more samples of a lost log, which others wait for. */
  #report(shard: number): void {
    const copy = this.#copies[shard]!
    if (copy.isReporting) return
    copy.isReporting = true
    const { membership, clock } = this.#deps
    membership.changeLogs!(shard, (row) => withBrought(row, membership.number))
      .catch(() => clock.sleep(retryMs))
      .finally(() => {
        copy.isReporting = false
        this.#look()
      })
  }

  async #isWholeElsewhere(shard: number): Promise<boolean> {
    const { membership, peers, hiveLog, workers } = this.#deps
    const { end } = await hiveLog.refresh(shard)
    // for a lost log, the servers answer that it is empty
    const offset = Math.max(end, workers.placeOf(shard)?.offset ?? 0)
    const about = { shards: [shard], offsets: [offset], isLookedUp: false, isPatient: false }
    for (const node of membership.table.rows[shard]!.ready.filter((one) => membership.isAlive(one))) {
      const question = { kind: 'ask', operation: operations.status.name, question: null, ...about } as const
      const answer = await peers.ask(node, question, wholeWaitMs).catch(() => null)
      if (answer !== null) return true
    }
    return false
  }

  async #make(shard: number): Promise<void> {
    const { membership, workers, maker, log, clock, logger } = this.#deps
    // a node that is cut off could not follow the log
    while (membership.isCutOff && !this.#stopped) await clock.sleep(retryMs)
    if (this.#stopped || !membership.table.rows[shard]!.learning.includes(membership.number)) return
    const startMs = clock.monotonicMs()
    const copy = this.#copies[shard]!
    const { isOutdated } = copy
    const isPartial = workers.holds(shard) && (await workers.askAbout([shard], operations.lacking, null)).flat().length > 0
    let until = 0
    if (!workers.holds(shard) || isOutdated || isPartial) {
      const from = membership.table.rows[shard]!.ready.find((node) => node !== membership.number && membership.isAlive(node))
      if (from === undefined) throw new PromhiveError('UNAVAILABLE', `no node that has shard ${shard} is alive`, { shard })
      const clear = async (): Promise<void> => {
        if (isOutdated) await this.#drop(shard, !isPartial)
        else if (isPartial) await this.#dropSpare(shard)
        copy.isOutdated = false
      }
      const made = await maker.make(shard, from, clear, !isPartial)
      // updates the end of the log
      await log.refresh(shard)
      await workers.hold(shard)
      await made.release()
      until = made.until
    } else await this.#catchUp(shard)
    // the copy may now belong to an old log, and must be replaced
    if (!this.isInUse(shard) || copy.isOutdated) return
    // the servers may have lost records that the other node has only in memory: a copy without them must never replace that node's
    if (workers.receivedTo(shard) < until) {
      await this.#drop(shard, true)
      throw new PromhiveError('UNAVAILABLE', `the log lacks records of shard ${shard} that another node has`, { shard })
    }
    await membership.promote(shard)
    logger.info({ shard, seconds: (clock.monotonicMs() - startMs) / 1000 }, 'This node has a copy of a shard')
  }

  /** Waits until a copy that this node had already has the whole log, or turns out to be too old for it. Other copies may be dropped once this one counts. */
  async #catchUp(shard: number): Promise<void> {
    const { workers, hiveLog, clock } = this.#deps
    const { end } = await hiveLog.refresh(shard)
    for (let waitedMs = 0; workers.receivedTo(shard) < end; waitedMs += catchUpLookMs) {
      if (this.#held(shard) !== 'current') return
      if (waitedMs > wholeWaitMs) throw new PromhiveError('UNAVAILABLE', `the copy of shard ${shard} is still catching up`, { shard })
      await clock.sleep(catchUpLookMs)
    }
  }

  /** Replaces the copy of a shard, because its log has continued without it or was replaced. */
  renew(shard: number): void {
    this.#copies[shard]!.isOutdated = true
    this.#look()
  }

  async #renew(shard: number): Promise<void> {
    const { membership, workers, handOver, logger } = this.#deps
    while (membership.isCutOff && !this.#stopped) await this.#deps.clock.sleep(retryMs)
    await membership.demote(shard)
    const place = workers.placeOf(shard)
    if (place === null) throw new PromhiveError('UNAVAILABLE', `the copy of shard ${shard} is not open yet`, { shard })
    const stray = strayOf(membership.table.rows[shard]!, membership.number)
    const offset = Math.min(sharedUntil(membership.table.rows[shard]!, place), stray?.from ?? Infinity)
    if (offset < place.offset) {
      const { samples, fromMs, toMs: newestMs } = await handOver(shard, offset, () => !this.#stopped && workers.holds(shard))
      if (this.#stopped) return
      const had = { offset: place.offset, newestMs, isTorn: this.#deps.isTorn(shard, place.offset) }
      await membership.changeLogs!(shard, (row) => withReturned(row, place.log, had))
      if (stray !== null) await membership.changeLogs!(shard, (row) => withReturned(row, stray.log, { ...had, offset: stray.to }))
      const from = new Date(Math.max(0, Math.min(fromMs, 8.64e15))).toISOString()
      logger.info({ shard, samples, from }, 'Samples that only this copy of a shard had are in the log of the hive now')
    }
    await membership.changeLogs!(shard, (row) => withBrought(row, membership.number))
    const { ready, learning } = membership.table.rows[shard]!
    if ([...ready, ...learning].includes(membership.number)) return this.#make(shard)
    await this.#drop(shard, false)
  }

  /** Drops a partial copy, or one that the table does not name. The log must have all its records: if the servers have lost some, this copy may be the only one with them. */
  async #dropSpare(shard: number): Promise<void> {
    const { workers, hiveLog } = this.#deps
    const { end } = await hiveLog.refresh(shard)
    if (end < workers.receivedTo(shard) || !this.isInUse(shard))
      throw new PromhiveError('UNAVAILABLE', `the log lacks records of shard ${shard} that this node has`, { shard })
    await this.#drop(shard, false)
  }

  async #drop(shard: number, keepsBlocks: boolean): Promise<void> {
    const { workers, hiveLog, logger } = this.#deps
    await workers.drop(shard, keepsBlocks)
    hiveLog.forget(shard)
    logger.info({ shard }, keepsBlocks ? 'The copy of a shard is replaced by a new one' : 'The copy of a shard is dropped: other nodes have it') // prettier-ignore
  }

  /** The number of this node's copies that must be replaced. */
  get outdated(): number {
    return this.#copies.filter(({ isOutdated }) => isOutdated).length
  }

  /** A copy now follows the current log: begins changes that waited for this. */
  joined(): void {
    this.#look()
  }

  stop(): void {
    this.#stopped = true
    this.#unwatch()
  }
}
