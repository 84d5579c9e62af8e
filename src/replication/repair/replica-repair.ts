// Keeps this node's in-sync replicas complete (docs/internals/repair.md). For each replica, the steps that are due run
// in this order:
//
//   scrub ─▶ fetch the samples of each loss from another node ─▶ compare with the other replicas
//         ─▶ list the replica as verified in the table
//
// `moveCount` counts how often a replica was replaced, so a change shows that earlier findings no longer apply.
//
// Before the planner (the node that assigns replicas) removes a replica, it asks the other replicas for a verification,
// by an empty list `verified` in the shard's row. Each node adds itself once its replica has passed these steps.
import { nodeOf, type TableRow } from '../../../protocols/bus/cluster-table.ts'
import type { ForeignBlock, Loss, TimeSpan } from '../../../protocols/bus/repair-messages.ts'
import { messageOf } from '../../core/base/errors.ts'
import { largest, smallest } from '../../core/base/extremes.ts'
import { Serial } from '../../core/base/serial.ts'
import type { NodeId, ShardId } from '../../core/model/ids.ts'
import { every } from '../../core/ports/clock.ts'
import { lacksRoom } from '../../core/ports/disk-reserve.ts'
import { makeDurableDirectory } from '../../core/ports/disk.ts'
import { blockNames } from '../../storage/tsdb/block/directory.ts'
import type { ShardReplicas } from '../replicas/shard-replicas.ts'
import { pollEveryMs } from '../../../actors/membership/timers.ts'
import { isGap, overlaps, printSpan } from '../../storage/shards/shared/losses.ts'
import { repairOperations } from '../../storage/shards/shared/repair-operations.ts'
import type { BlockImports, BlockImportsDependencies } from './block-imports.ts'
import { ReplicaComparison, type ReplicaComparisonDependencies } from './replica-comparison.ts'
import { doubledWaitMs } from '../../core/base/back-off.ts'
import { RepairDownloads, type RepairDownloadsDependencies } from './repair-downloads.ts'

export type ReplicaRepairDependencies = BlockImportsDependencies &
  ReplicaComparisonDependencies &
  RepairDownloadsDependencies &
  Readonly<{
    imports: BlockImports
    replicas: Pick<ShardReplicas, 'matchesTable' | 'isMoving' | 'moveCount'>
  }>

/** A node that may have the samples of a loss: in a foreign block, or else in its replica. */
type Source = Readonly<{ node: NodeId; block: ForeignBlock | null }>

/** The state of verifying and repairing one replica. */
class Progress {
  readonly serial = new Serial()
  /** Whether an attempt that `#poll` has started is running. */
  isBusy = false
  /** The replica's `moveCount` at its last scrub. A new replica may have copied damage from its source. */
  movesAtLastScrub = 0
  /** Whether the replica was scrubbed since the planner requested a verification. */
  isScrubbedForPlanner = false
  /** The number of attempts in a row that have failed or left losses. */
  attempts = 0
  /** The time of the next attempt on the monotonic clock. */
  dueMs = -Infinity
  /** What the last attempt depended on; null before the first. If that changes, the next attempt need not wait. */
  inputs: string | null = null
  /** By loss: the sources from which all available samples were fetched, each with its state at that time. */
  readonly triedSources = new Map<string, Set<string>>()
}

/** For temporary files. It is emptied at each start. */
export const repairDirectory = (dataDirectory: string): string => `${dataDirectory}/promhive/incoming/repair`

export const compareEveryMs = 5 * 60_000
const retryBackOff = { firstMs: pollEveryMs / 4, maxMs: 30_000 }
/** The first attempts often fail only because a replica is starting or moving. */
const attemptsBeforeWarning = 4

export class ReplicaRepair {
  readonly imports: BlockImports
  readonly #deps: ReplicaRepairDependencies
  readonly #comparison: ReplicaComparison
  readonly #progress: Progress[] = []
  readonly #stops: readonly (() => void)[]
  readonly #downloads: RepairDownloads
  #isPollingImports = false
  #isStopped = false

  constructor(deps: ReplicaRepairDependencies) {
    this.#deps = deps
    this.imports = deps.imports
    this.#comparison = new ReplicaComparison(deps)
    this.#downloads = new RepairDownloads(deps)
    deps.disk.remove(this.#root)
    this.#stops = [
      every(deps.clock, pollEveryMs, this.#poll),
      deps.membership.onChange(this.#poll),
      deps.workers.losses.onNew(this.#poll),
    ]
    this.#poll()
  }

  /** Compares and repairs all replicas now. Throws if a live node does not respond. */
  async runNow(): Promise<void> {
    for (const shard of this.#deps.membership.table.rows.keys())
      if (this.#isInSync(shard)) await this.#progressOf(shard).serial.run(() => this.#runSteps(shard))
  }

  /**
   * Whether `promhive cluster verify --accept-losses` must leave a loss in place, because the hive still has its
   * samples. An import from an intact block only waits for its turn. A replica that is not in sync will be replaced,
   * and until then rules depend on its gap being known (partial-reads.ts).
   */
  isTemporary(loss: Loss): boolean {
    if (isGap(loss)) return !this.#isInSync(loss.shard)
    const [bestHolder] = this.imports.holders(loss.id)
    return bestHolder?.block.isDamaged === false
  }

  stop(): void {
    this.#isStopped = true
    for (const stop of this.#stops) stop()
  }

  get #root(): string {
    return repairDirectory(this.#deps.dataDirectory)
  }

  #progressOf(shard: ShardId): Progress {
    this.#progress[shard] ??= new Progress()
    return this.#progress[shard]
  }

  #lossesOf(shard: ShardId): Loss[] {
    return this.#deps.workers.losses.all.filter((loss) => loss.shard === shard)
  }

  #isInSync(shard: ShardId): boolean {
    const { membership, replicas } = this.#deps
    // `ready` lists the in-sync replicas. `matchesTable`: the replica follows the shard's current log.
    const isListed = membership.table.rows[shard]?.ready.includes(membership.number) === true
    return !this.#isStopped && isListed && replicas.matchesTable(shard) && !replicas.isMoving(shard)
  }

  /** The other live nodes with an in-sync replica that can serve a repair. */
  #otherReplicasOf(shard: ShardId): NodeId[] {
    const { membership } = this.#deps
    const { table, number } = membership
    return table.rows[shard]!.ready.filter((node) => node !== number && membership.isAlive(node))
  }

  /** Starts an attempt for each replica whose next one is due, or whose inputs have changed. */
  readonly #poll = (): void => {
    const { membership, clock } = this.#deps
    // `fence` is set once this process may no longer act as a member
    if (membership.fence !== null) return
    void this.#pollImports()
    if (membership.isPartitioned) return

    membership.table.rows.forEach(({ verified }, shard) => {
      const progress = this.#progressOf(shard)
      if (verified === undefined) progress.isScrubbedForPlanner = false
      if (progress.isBusy || !this.#isInSync(shard)) return

      const inputs = this.#inputsOf(shard, verified)
      if (inputs === progress.inputs && clock.monotonicMs() < progress.dueMs) return

      if (inputs !== progress.inputs) progress.attempts = 0
      progress.inputs = inputs
      void this.#attempt(shard, progress)
    })
  }

  /** Describes all that could change the outcome of an attempt, as a string that is easy to compare. */
  #inputsOf(shard: ShardId, verified: TableRow['verified']): string {
    const { membership, replicas } = this.#deps
    const { imports } = this
    const losses = this.#lossesOf(shard).map(({ id }) => [id, imports.holders(id).length, imports.seemsGone(id)])
    const awaitsThisNode = verified?.includes(membership.number) === false
    return JSON.stringify([
      losses,
      awaitsThisNode,
      // Any change of the table may offer a new source for a loss
      losses.length > 0 && membership.table.revision,
      replicas.moveCount(shard),
      this.#otherReplicasOf(shard).sort((a, b) => a - b),
    ])
  }

  async #pollImports(): Promise<void> {
    if (this.#isPollingImports) return
    this.#isPollingImports = true
    await this.imports
      .poll()
      .catch((thrown: unknown) => this.#deps.logger.debug({ err: messageOf(thrown) }, 'Cannot check imports now'))
    this.#isPollingImports = false
  }

  /** Runs the steps once, and sets the time of the next attempt. */
  async #attempt(shard: ShardId, progress: Progress): Promise<void> {
    const { membership, clock, logger } = this.#deps
    progress.isBusy = true
    let isDone = false
    try {
      await progress.serial.run(() => this.#runSteps(shard))
      isDone = this.#lossesOf(shard).length === 0 && membership.table.rows[shard]!.verified === undefined
    } catch (thrown) {
      const level = progress.attempts < attemptsBeforeWarning ? 'debug' : 'warn'
      logger[level]({ shard, err: messageOf(thrown) }, 'Cannot verify or repair a replica now: retrying')
    }

    progress.attempts = isDone ? 0 : progress.attempts + 1
    const backOffMs = doubledWaitMs(retryBackOff, progress.attempts)
    progress.dueMs = clock.monotonicMs() + (isDone ? compareEveryMs : backOffMs)
    progress.isBusy = false
  }

  /** The steps at the head of this file. */
  async #runSteps(shard: ShardId): Promise<void> {
    const { membership, workers, replicas } = this.#deps
    const progress = this.#progressOf(shard)
    const moveCountBefore = replicas.moveCount(shard)
    const isVerificationRequested = membership.table.rows[shard]!.verified !== undefined
    const isNewReplica = progress.movesAtLastScrub !== moveCountBefore
    if (isNewReplica || (isVerificationRequested && !progress.isScrubbedForPlanner)) {
      await workers.requestOwner(shard, repairOperations.scrub, { shard })
      if (isNewReplica) progress.triedSources.clear()
      progress.movesAtLastScrub = moveCountBefore
      progress.isScrubbedForPlanner = isVerificationRequested
    }

    // Withdraw an earlier verification first, because the repair may take long or fail
    if (!(await this.#mayBeVerified(shard))) await this.#markVerified(shard, { isVerified: false })
    await this.#repairLosses(shard)
    for (const node of this.#otherReplicasOf(shard)) await this.#compareAndRepair(shard, node)

    const mayBeVerified = await this.#mayBeVerified(shard)
    const isSameReplica = replicas.moveCount(shard) === moveCountBefore
    const isVerified = mayBeVerified && progress.isScrubbedForPlanner && isSameReplica
    await this.#markVerified(shard, { isVerified })
  }

  /**
   * Whether no loss prevents the verification. A gap does not, because its samples may be gone for good. Nor does an
   * import that waits for room: its samples are safe in the foreign block, and moving shards may make that room.
   */
  async #mayBeVerified(shard: ShardId): Promise<boolean> {
    const { imports } = this
    const awaitsRoom = (await imports.awaitsRoom()) || imports.diskWaits.has(shard)
    return this.#lossesOf(shard).every((loss) => isGap(loss) || (awaitsRoom && imports.holders(loss.id).length > 0))
  }

  /** Repairs one range after the other, so that the disk holds the duplicate samples of only one range at a time. */
  async #compareAndRepair(shard: ShardId, node: NodeId): Promise<void> {
    const { membership, workers, replicas, logger } = this.#deps
    const moveCountBefore = replicas.moveCount(shard)
    for await (const { span, localSamples, otherSamples } of this.#comparison.findShortfalls(shard, node)) {
      if (replicas.moveCount(shard) !== moveCountBefore) return

      const cause = `it has ${localSamples} samples where ${nodeOf(membership.table, node)!.name} has ${otherSamples}`
      logger.error({ shard, range: printSpan(span), cause }, 'A replica lacks samples that another one has')
      await workers.requestOwner(shard, repairOperations.addLoss, { shard, span, cause })
      await this.#repairLosses(shard)
    }
  }

  /**
   * Records in the table whether the replica is verified, if the planner is waiting to remove another replica of the
   * shard.
   */
  async #markVerified(shard: ShardId, { isVerified }: Readonly<{ isVerified: boolean }>): Promise<void> {
    const { membership } = this.#deps
    const { number } = membership
    // Returns null if the row needs no change
    const updateRow = ({ verified, ...row }: TableRow): TableRow | null => {
      if (verified === undefined || verified.includes(number) === isVerified) return null
      return { ...row, verified: isVerified ? [...verified, number] : verified.filter((node) => node !== number) }
    }
    if (!this.#isStopped && updateRow(membership.table.rows[shard]!) !== null)
      await membership.changeRow(shard, updateRow)
  }

  /** Tries all sources for all losses, and then throws the last error. A lack of disk space is only reported. */
  async #repairLosses(shard: ShardId): Promise<void> {
    const { triedSources } = this.#progressOf(shard)
    let failure: unknown = null
    let diskWait: string | null = null

    for (const { id, isImport = false } of this.#lossesOf(shard)) {
      const tried = triedSources.getOrInsertComputed(id, () => new Set())
      // If no node has the foreign block any more, the replicas that have imported it are the sources
      const isFromBlock = isImport && !this.imports.isGone(id) && !this.imports.seemsGone(id)
      if (isFromBlock && (await this.imports.awaitsRoom())) continue

      // While a member that is down may have the block, a replica that has not imported it must not end the loss
      const isSource = (node: NodeId): boolean =>
        !isImport || this.imports.isGone(id) || this.imports.hasImported(node, shard, id)
      const replicas = this.#otherReplicasOf(shard).filter(isSource)
      const sources: readonly Source[] = isFromBlock
        ? this.imports.holders(id)
        : replicas.map((node) => ({ node, block: null }))
      for (const source of sources) {
        const loss = this.#lossesOf(shard).find((candidate) => candidate.id === id)
        if (loss === undefined || !this.#isInSync(shard)) break
        try {
          await this.#trySource(loss, source, tried)
        } catch (thrown) {
          if (lacksRoom(thrown)) diskWait = thrown.message
          else failure = thrown
        }
      }
    }

    this.#forgetEndedLosses(shard)
    this.#noteDiskWait(shard, diskWait)
    if (failure !== null) throw failure
  }

  #forgetEndedLosses(shard: ShardId): void {
    const { triedSources } = this.#progressOf(shard)
    const remainingIds = new Set(this.#lossesOf(shard).map(({ id }) => id))
    for (const id of triedSources.keys()) if (!remainingIds.has(id)) triedSources.delete(id)
    this.#downloads.forgetEndedLosses(shard, remainingIds)
  }

  /** A source that is incomplete itself is used only once, until its state changes. `tried` records such uses. */
  async #trySource(loss: Loss, { node, block }: Source, tried: Set<string>): Promise<void> {
    const allLosses = block === null ? (await this.#comparison.summary(loss.shard, node)).losses : []
    const sourceLosses = allLosses.filter((other) => overlaps(other, loss))
    const isIntact = sourceLosses.length === 0 && block?.isDamaged !== true

    const state = JSON.stringify([node, block ?? sourceLosses])
    if (isIntact || !tried.has(state)) await this.#fillFrom(loss, node, block?.key)
    tried.add(state)
  }

  #noteDiskWait(shard: ShardId, why: string | null): void {
    const { diskWaits } = this.imports
    if (why === null) {
      diskWaits.delete(shard)
      return
    }
    if (!diskWaits.has(shard)) this.#deps.logger.warn({ shard, why }, 'An import or a repair waits for disk space')
    diskWaits.set(shard, why)
  }

  /** Adds the samples that a node has for a loss, in its replica or in the foreign block with this key. */
  async #fillFrom({ shard, id, startMs, endMs, isImport }: Loss, node: NodeId, key: string | undefined): Promise<void> {
    const { membership, workers, replicas, disk, logger } = this.#deps
    const moveCountBefore = replicas.moveCount(shard)
    const span = { startMs, endMs }
    const directory = `${this.#root}/${shard}`

    // Before an import, catch up with the log, which is a side effect of `summary`. Otherwise older deletions in the
    // log would apply to a block that arrived after them.
    if (isImport === true) await this.#comparison.summary(shard, membership.number)
    const position = { shard, total: membership.table.rows.length, offset: workers.appliedTo(shard) }
    makeDurableDirectory(disk, this.#root)
    try {
      const { lacking } = await this.#downloads.download(
        id,
        node,
        { kind: 'extract', ...position, span, ...(key !== undefined && { key }) },
        directory,
      )
      if (replicas.moveCount(shard) !== moveCountBefore || !this.#isInSync(shard)) return

      // The download is one block, or none if the source has no samples in the range
      const [name] = blockNames(disk, directory)
      // The part of the loss that remains, because the source lacks it too; null if the loss ends
      const remainingSpan = commonPart(span, lacking)
      await workers.requestOwner(shard, repairOperations.install, {
        shard,
        id,
        path: name === undefined ? null : `${directory}/${name}`,
        rest: remainingSpan,
      })

      const fields = { shard, from: nodeOf(membership.table, node)!.name, range: printSpan(remainingSpan ?? span) }
      if (remainingSpan !== null)
        logger.error(fields, 'A replica cannot be repaired completely, because the other copy is incomplete too')
      else if (key === undefined) logger.info(fields, 'A replica is repaired')
    } finally {
      if (!this.#isStopped) disk.remove(directory)
    }
  }
}

/**
 * The smallest range that includes all times of `span` that are also in one of `others`, which all overlap `span`; null
 * if `others` is empty.
 */
function commonPart(span: TimeSpan, others: readonly TimeSpan[]): TimeSpan | null {
  if (others.length === 0) return null
  return {
    startMs: Math.max(span.startMs, smallest(others.map(({ startMs }) => startMs))),
    endMs: Math.min(span.endMs, largest(others.map(({ endMs }) => endMs))),
  }
}
