// This node's replicas of shards: creates those that the hive's table assigns to this node from another node's files, and drops those that it no longer assigns.
import { logOf, type TableRow } from '../../protocols/bus/cluster-table.ts'
import type { ReplicaStatus } from '../../protocols/http/cluster-responses.ts'
import { messageOf, PromhiveError } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { Clock } from '../../src/ports/clock.ts'
import { owes, divergenceOf, withBrought, withReturned } from '../../cluster/placement/later-logs.ts'
import type { SharedLog } from '../../cluster/ports.ts'
import type { Membership } from '../membership/membership.ts'
import { operations } from '../storage-shard/shared/operations.ts'
import type { StorageWorkers } from '../storage-shard/main/workers.ts'
import type { ReplicaFetcher } from './replica-fetcher.ts'
import type { HandedOver } from './hand-over.ts'
import type { HiveLog } from './hive-log.ts'
import { sharedUntil } from './log-changes.ts'
import type { Peers } from './peers.ts'

export type ShardReplicasDependencies = Readonly<{
  workers: StorageWorkers
  membership: Membership
  hiveLog: HiveLog
  log: SharedLog
  fetcher: ReplicaFetcher
  /** Appends the samples that a replica received after an offset to the current log. */
  handOver: (shard: number, offset: number, isWanted: () => boolean) => Promise<HandedOver>
  /** Whether a replica that ends at this offset was read from a snapshot, and lacks later records that its node had applied. */
  isTorn: (shard: number, offset: number) => boolean
  peers: Pick<Peers, 'request'>
  clock: Clock
  logger: Logger
}>

/** What the table of the hive says of this node and a shard. `spare`: this node has a partial replica, while a node with an in-sync one is alive. */
type Role = 'ready' | 'learning' | 'partial' | 'spare' | 'none'
/** The state of this node's replica. `former`: a replica of a log that has been replaced. `outdated`: a replica that must be replaced. */
type Held = 'nothing' | 'outdated' | 'former' | 'current'
/** What this node is doing with its replica. All states but the first are work that ends in `idle`. */
type State = 'idle' | 'making' | 'renewing' | 'demoting' | 'makingPartial' | 'givingWay' | 'dropping'

/** The state that follows `idle`. A replica of a former log waits until log-changes.ts has determined where it continues. */
const nextStates: Readonly<Record<Role, Readonly<Record<Held, State>>>> = {
  learning: { nothing: 'making', outdated: 'renewing', former: 'idle', current: 'making' },
  ready: { nothing: 'demoting', outdated: 'renewing', former: 'idle', current: 'idle' },
  partial: { nothing: 'makingPartial', outdated: 'renewing', former: 'idle', current: 'idle' },
  spare: { nothing: 'makingPartial', outdated: 'renewing', former: 'idle', current: 'givingWay' },
  none: { nothing: 'idle', outdated: 'renewing', former: 'idle', current: 'dropping' },
}

type Replica = {
  state: State
  /** How often this node has begun to make or drop its replica. */
  moves: number
  isOutdated: boolean
  /** This node is reporting that it has no more samples of a lost log. */
  isReporting: boolean
}

const transfersAtOnceMax = 2
const retryMs = 2_000
/** A replica that takes longer to answer is still catching up. */
const inSyncWaitMs = 5_000
const catchUpPollMs = 50

export class ShardReplicas {
  readonly #deps: ShardReplicasDependencies
  readonly #replicas: readonly Replica[]
  readonly #unwatch: () => void
  #stopped = false

  constructor(deps: ShardReplicasDependencies) {
    this.#deps = deps
    this.#replicas = deps.membership.table.rows.map(() => ({ state: 'idle', moves: 0, isOutdated: false, isReporting: false }))
    this.#unwatch = deps.membership.onChange(this.#poll)
    this.#poll()
  }

  /** Status of the shard replicas that this node has or is making. */
  status(): readonly ReplicaStatus[] {
    const { membership, workers, log, fetcher } = this.#deps
    return membership.table.rows.flatMap(({ ready, learning, partial = [] }, shard) => {
      if (![...ready, ...learning, ...partial].includes(membership.number)) return []
      const { fetched: bytesFetched, all: bytesAll } = fetcher.progress.get(shard) ?? { fetched: 0, all: 0 }
      const behind = workers.holds(shard) ? Math.max(0, log.end(shard) - workers.receivedTo(shard)) : 0
      return [{ node: membership.number, shard, behind, bytesFetched, bytesAll }]
    })
  }

  /** Whether this node has a replica of the log that is in use. */
  isInUse(shard: number): boolean {
    const { membership, workers } = this.#deps
    return workers.holds(shard) && workers.positionOf(shard)?.log === logOf(membership.table.rows[shard]!)
  }

  /** Whether a replica is being made or dropped, and cannot answer queries. */
  isMoving(shard: number): boolean {
    const { state } = this.#replicas[shard]!
    return state !== 'idle' && state !== 'givingWay'
  }

  /** How often this node has begun to make or drop its replica of a shard. */
  movesOf(shard: number): number {
    return this.#replicas[shard]!.moves
  }

  #roleIn({ ready, learning, partial = [] }: TableRow, held: Held): Role {
    const { membership } = this.#deps
    const { number } = membership
    if (ready.includes(number)) return 'ready'
    // A node that is to have both kinds begins with the partial replica, because an in-sync one needs a source. But it keeps an old replica, which may be the best one left
    if (learning.includes(number) && (!partial.includes(number) || held === 'outdated' || held === 'former')) return 'learning'
    if (!partial.includes(number)) return 'none'
    return ready.some((node) => membership.isAlive(node)) ? 'spare' : 'partial'
  }

  #held(shard: number): Held {
    if (!this.#deps.workers.holds(shard)) return 'nothing'
    if (this.#replicas[shard]!.isOutdated) return 'outdated'
    return this.isInUse(shard) ? 'current' : 'former'
  }

  /** Begins the changes that the table requires. */
  readonly #poll = (): void => {
    const { membership } = this.#deps
    if (this.#stopped) return
    membership.table.rows.forEach((row, shard) => {
      // such a replica follows the current log, but has older samples that the others lack. Of two such replicas, one is replaced first
      const isDiverged = divergenceOf(row, membership.number) !== null && this.isInUse(shard)
      const isSource = (node: number): boolean => node < membership.number || (node > membership.number && divergenceOf(row, node) === null)
      if (isDiverged && row.ready.some(isSource)) this.#replicas[shard]!.isOutdated = true
      const held = this.#held(shard)
      if (owes(row, membership.number) && !isDiverged && (held === 'nothing' || this.isInUse(shard))) this.#report(shard)
      if (this.isMoving(shard)) return
      const next = nextStates[this.#roleIn(row, held)][held]
      const isCopying = next === 'making' || next === 'renewing'
      if (isCopying && this.#replicas.filter((_, one) => this.isMoving(one)).length >= transfersAtOnceMax) return
      if (next !== 'idle' && next !== this.#replicas[shard]!.state) this.#enter(shard, next)
    })
  }

  /** Begins the work of a state. After a failure, the node waits before it looks at the table again. */
  #enter(shard: number, state: Exclude<State, 'idle'>): void {
    const { workers, clock, logger } = this.#deps
    const replica = this.#replicas[shard]!
    replica.state = state
    if (this.isMoving(shard)) replica.moves++
    this.#work(shard, state)
      .catch(async (thrown: unknown) => {
        if (this.#stopped) return
        if (state !== 'givingWay')
          logger.warn({ shard, err: messageOf(thrown) }, 'Cannot create or drop a replica of a shard now: retrying')
        await clock.sleep(retryMs)
      })
      .finally(() => {
        // a replica that is being dropped may have begun to move in the meantime
        if (replica.state !== state) return
        if (!workers.holds(shard)) replica.isOutdated = false
        replica.state = 'idle'
        this.#poll()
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
        return this.#dropPartial(shard)
      case 'dropping':
        return this.#dropSpare(shard)
    }
  }

  /** Creates a partial replica from the records that the log still contains, because no node with an in-sync replica is alive. */
  async #makePartial(shard: number): Promise<void> {
    const { membership, workers, fetcher, hiveLog, logger } = this.#deps
    await hiveLog.refresh(shard)
    if (this.#stopped || membership.table.rows[shard]!.partial?.includes(membership.number) !== true) return
    fetcher.clear(shard)
    await workers.hold(shard, logOf(membership.table.rows[shard]!))
    logger.warn(
      { shard },
      'All nodes with an in-sync replica of a shard are unavailable: this node has created a partial replica from the log',
    )
  }

  /** Gives the partial replica up as soon as an in-sync one answers. */
  async #dropPartial(shard: number): Promise<void> {
    const { membership, clock, logger } = this.#deps
    if (!(await this.#isInSyncElsewhere(shard))) return clock.sleep(retryMs)
    logger.info({ shard }, 'A node with an in-sync replica of a shard responds again')
    await membership.dropPartial(shard)
  }

  /** Reports in the table that this node has no more samples of a lost log, which others wait for. */
  #report(shard: number): void {
    const replica = this.#replicas[shard]!
    if (replica.isReporting) return
    replica.isReporting = true
    const { membership, clock } = this.#deps
    membership.changeLogs!(shard, (row) => withBrought(row, membership.number))
      .catch(() => clock.sleep(retryMs))
      .finally(() => {
        replica.isReporting = false
        this.#poll()
      })
  }

  async #isInSyncElsewhere(shard: number): Promise<boolean> {
    const { membership, peers, hiveLog, workers } = this.#deps
    const { end } = await hiveLog.refresh(shard)
    // for a lost log, the servers answer that it is empty
    const offset = Math.max(end, workers.positionOf(shard)?.offset ?? 0)
    const about = { shards: [shard], offsets: [offset], isLookedUp: false, isPatient: false }
    for (const node of membership.table.rows[shard]!.ready.filter((one) => membership.isAlive(one))) {
      const request = { kind: 'ask', operation: operations.status.name, question: null, ...about } as const
      const response = await peers.request(node, request, inSyncWaitMs).catch(() => null)
      if (response !== null) return true
    }
    return false
  }

  async #make(shard: number): Promise<void> {
    const { membership, workers, fetcher, log, clock, logger } = this.#deps
    // a node that is partitioned could not follow the log
    while (membership.isPartitioned && !this.#stopped) await clock.sleep(retryMs)
    if (this.#stopped || !membership.table.rows[shard]!.learning.includes(membership.number)) return
    const startMs = clock.monotonicMs()
    const replica = this.#replicas[shard]!
    const { isOutdated } = replica
    const isPartial = workers.holds(shard) && (await workers.requestAbout([shard], operations.lacking, null)).flat().length > 0
    let until = 0
    if (!workers.holds(shard) || isOutdated || isPartial) {
      const from = membership.table.rows[shard]!.ready.find((node) => node !== membership.number && membership.isAlive(node))
      if (from === undefined) throw new PromhiveError('UNAVAILABLE', `no node that has shard ${shard} is alive`, { shard })
      const clear = async (): Promise<void> => {
        if (isOutdated) await this.#drop(shard, !isPartial)
        else if (isPartial) await this.#dropSpare(shard)
        replica.isOutdated = false
      }
      const made = await fetcher.make(shard, from, clear, !isPartial)
      // updates the end of the log
      await log.refresh(shard)
      await workers.hold(shard)
      await made.release()
      until = made.until
    } else await this.#catchUp(shard)
    // the replica may now belong to an old log, and must be replaced
    if (!this.isInUse(shard) || replica.isOutdated) return
    // the servers may have lost records that the other node has only in memory: a replica without them must never replace that node's
    if (workers.receivedTo(shard) < until) {
      await this.#drop(shard, true)
      throw new PromhiveError('UNAVAILABLE', `the log lacks records of shard ${shard} that another node has`, { shard })
    }
    await membership.promote(shard)
    logger.info({ shard, seconds: (clock.monotonicMs() - startMs) / 1000 }, 'This node has a replica of a shard')
  }

  /** Waits until a replica that this node had already has the whole log, or turns out to be too old for it. Other replicas may be dropped once this one counts. */
  async #catchUp(shard: number): Promise<void> {
    const { workers, hiveLog, clock } = this.#deps
    const { end } = await hiveLog.refresh(shard)
    for (let waitedMs = 0; workers.receivedTo(shard) < end; waitedMs += catchUpPollMs) {
      if (this.#held(shard) !== 'current') return
      if (waitedMs > inSyncWaitMs) throw new PromhiveError('UNAVAILABLE', `the replica of shard ${shard} is still catching up`, { shard })
      await clock.sleep(catchUpPollMs)
    }
  }

  /** Replaces the replica of a shard, because its log has continued without it or was replaced. */
  renew(shard: number): void {
    this.#replicas[shard]!.isOutdated = true
    this.#poll()
  }

  async #renew(shard: number): Promise<void> {
    const { membership, workers, handOver, logger } = this.#deps
    while (membership.isPartitioned && !this.#stopped) await this.#deps.clock.sleep(retryMs)
    await membership.demote(shard)
    const position = workers.positionOf(shard)
    if (position === null) throw new PromhiveError('UNAVAILABLE', `the replica of shard ${shard} is not open yet`, { shard })
    const diverged = divergenceOf(membership.table.rows[shard]!, membership.number)
    const offset = Math.min(sharedUntil(membership.table.rows[shard]!, position), diverged?.from ?? Infinity)
    if (offset < position.offset) {
      const { samples, fromMs, toMs: newestMs } = await handOver(shard, offset, () => !this.#stopped && workers.holds(shard))
      if (this.#stopped) return
      const had = { offset: position.offset, newestMs, isTorn: this.#deps.isTorn(shard, position.offset) }
      await membership.changeLogs!(shard, (row) => withReturned(row, position.log, had))
      if (diverged !== null) await membership.changeLogs!(shard, (row) => withReturned(row, diverged.log, { ...had, offset: diverged.to }))
      const from = new Date(Math.max(0, Math.min(fromMs, 8.64e15))).toISOString()
      logger.info({ shard, samples, from }, 'Samples that only this replica of a shard had are in the log of the hive now')
    }
    await membership.changeLogs!(shard, (row) => withBrought(row, membership.number))
    const { ready, learning } = membership.table.rows[shard]!
    if ([...ready, ...learning].includes(membership.number)) return this.#make(shard)
    await this.#drop(shard, false)
  }

  /** Drops a partial replica, or one that the table does not name. The log must have all its records: if the servers have lost some, this replica may be the only one with them. */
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
    logger.info({ shard }, keepsBlocks ? 'The replica of a shard is replaced by a new one' : 'The replica of a shard is dropped: other nodes have it') // prettier-ignore
  }

  /** The number of this node's replicas that must be replaced. */
  get outdated(): number {
    return this.#replicas.filter(({ isOutdated }) => isOutdated).length
  }

  /** A replica now follows the current log: begins changes that waited for this. */
  joined(): void {
    this.#poll()
  }

  stop(): void {
    this.#stopped = true
    this.#unwatch()
  }
}
