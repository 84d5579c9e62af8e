// Regular work of a storage, about once a minute: shortens the log, removes blocks according to the retention, writes
// copies of whole windows, starts retention rules and conversions to dense blocks, and writes stale series to blocks.
//
// A copy of a whole window has the series of all shards, for other programs.
import type { Logger } from '../../core/base/logger.ts'
import { largest } from '../../core/base/extremes.ts'
import { minuteMs } from '../../core/base/time/units.ts'
import { printDuration } from '../../core/model/duration.ts'
import { blockRetentionMs } from '../../core/model/retention/extension.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { planRetention, retentionBytes, type RetentionLimits } from '../tsdb/compact/plan.ts'
import { retentionTimeMs } from '../tsdb/compact/retention-time.ts'
import { planWholeBlocks, wholeBlockNames, type WholeBlockPlan } from '../tsdb/compact/whole-blocks.ts'
import type { LogAppender } from '../shards/main/appender.ts'
import { operations } from '../shards/shared/operations.ts'
import type { BlockOptions, MaintainResponse } from '../shards/shared/worker-protocol.ts'
import type { StorageWorkers } from '../shards/main/workers.ts'
import { ClockJump, trustAfterMs } from '../shards/main/clock-jump.ts'
import type { DenseConversion } from './dense-conversion.ts'
import { EndedHeads } from './ended-heads.ts'
import { recordExpiry } from './expiry-record.ts'
import type { ShardId } from '../../core/model/ids.ts'
import { LeavingBlocks, noticeMsMin } from './leaving-blocks.ts'
import { agentRoom, LogRetention, type LogRoom, type OwnLog } from './log-retention.ts'
import { RestoredRetention } from './restored-retention.ts'
import type { RuleRetention } from './rules/rule-retention.ts'
import { uploadRoomBytes } from './upload-room.ts'
import { repairOperations } from '../shards/shared/repair-operations.ts'
import type { BlockMeta } from '../tsdb/block/meta.ts'
import type { Loss } from '../../../protocols/bus/repair-messages.ts'
import { affecting } from '../shards/shared/losses.ts'
import { importKey, isForeign } from '../shards/worker/block-owners.ts'
import { noRemovals, removeBlocks, type BucketCopy, type LocalRemoval } from '../bucket/blocks/remove.ts'
import type { LocalBlock } from '../bucket/coverage.ts'

/** Uploads of blocks to a bucket, which retention must wait for. */
export interface Shipping {
  /**
   * Called with the time up to which all shards have cut their windows. Null in a hive, where no node sees all shards.
   */
  readonly onCut: ((untilMs: number) => void) | null
  isDown(): boolean
  /** Updates the list of the bucket's blocks. */
  list(): Promise<unknown>
  /** The disk space that uploads can use. */
  freeBytes(): number
  /** Filters the storage's blocks for those whose samples are all in the bucket, according to its last list. */
  uploaded<Block extends LocalBlock & Pick<BlockMeta, 'shard'>>(blocks: readonly Block[]): Block[]
  /**
   * The blocks in the bucket that have the time range of an uploaded block, if they have recently been verified.
   * Otherwise this returns null, and begins to verify them.
   */
  copiesOf(block: BlockMeta): readonly BucketCopy[] | null
  /**
   * The end of the uploaded samples; Infinity if this node can't determine what the hive's other nodes have uploaded.
   */
  inBucketUntilMs(): number
  /**
   * How long before their removal blocks are announced. After this time, every node knows that the bucket contains
   * them.
   */
  readonly noticeMs: number
}

/** What retention needs to know on a node of a hive. */
export interface RetentionInHive {
  /**
   * Whether this node's clock disagrees with the hive, so that nothing may be deleted or count as complete by this
   * clock.
   */
  readonly isClockDoubted: boolean
  /**
   * Nodes with the same size limit keep the same history. Each publishes the oldest time that it has room for, and
   * `fromMs` returns the start of the history that all of them have room for.
   */
  readonly horizon: Readonly<{ fromMs(limit: string): number; publish(limit: string, fromMs: number): void }>
  /** Whether this node is the leader of a shard, which triggers work that must be done once. */
  isLeader(shard: ShardId): boolean
  /** Whether the table lists this node with an in-sync or partial replica of a shard. */
  serves(shard: ShardId): boolean
}

/** The options of the storage that a new configuration may change. */
type Settings = Readonly<{ blocks: BlockOptions; staleSeriesCompactionThreshold: number; owner?: string }>

export type MaintenanceDependencies = Readonly<{
  options: Readonly<{
    dataDirectory: string
    chunkRangeMs: number
    wholeBlocksDirectory?: string
    forgetsChunks?: boolean
  }>
  disk: Disk
  clock: Clock
  logger: Logger
  workers: StorageWorkers
  appender: LogAppender
  logFiles: Readonly<{ size(): Readonly<{ bytes: number }> }>
  /** Undefined in a hive. */
  log: OwnLog | undefined
  hive: RetentionInHive | undefined
  conversion: DenseConversion
  rules: Pick<RuleRetention, 'run'>
}>

/** -Infinity if there are no blocks. */
const newestEndMs = (blocks: MaintainResponse['blocks']): number => largest(blocks.map(({ meta }) => meta.maxTime))

export class Maintenance {
  readonly #deps: MaintenanceDependencies
  readonly #leavingBlocks: LeavingBlocks
  readonly #endedHeads: EndedHeads
  readonly #clockJumps: Readonly<Record<keyof typeof trustAfterMs, ClockJump>>
  readonly #logRetention: LogRetention | undefined
  readonly #restoredRetention: RestoredRetention
  /** The end of the last samples that the size limit has removed before their time, and that limit. */
  #lastEarlyRemoval: Readonly<{ untilMs: number; maxBytes: number }> | null = null
  #isRetentionPaused = false
  #hasReportedUnknownSize = false
  /** The limit for the blocks' size, in the form in which nodes of a hive compare it. */
  #sizeLimitKey = ''
  #blocks: MaintainResponse['blocks'] = []
  /** Whether retention would remove a block that is not in the bucket. */
  #waitsForUploads = false
  /** Null if blocks are not uploaded. */
  shipping: Shipping | null = null
  /** How often stale series were written to separate blocks. */
  staleSeriesCompactions = 0
  /** Why a merge of blocks waits for disk space; null if none does. */
  diskWait: string | null = null
  readonly removals = noRemovals()

  constructor(deps: MaintenanceDependencies) {
    this.#deps = deps
    this.#leavingBlocks = new LeavingBlocks(deps.clock)
    this.#endedHeads = new EndedHeads(deps)
    this.#logRetention = deps.log && new LogRetention({ ...deps, log: deps.log })
    this.#restoredRetention = new RestoredRetention({ ...deps, dataDirectory: deps.options.dataDirectory })
    this.#clockJumps = {
      retention: new ClockJump(deps.clock, trustAfterMs.retention),
      uploads: new ClockJump(deps.clock, trustAfterMs.uploads),
    }
  }

  /** Samples before this time may soon be removed, on this or another node, because the bucket contains them. */
  leavingUntilMs({ blocks: { retentionMs } }: Settings): number {
    const { clock, hive } = this.#deps
    // The margin is for other nodes, which may have shorter blocks that are removed earlier
    const byTimeMs = retentionMs > 0 ? clock.nowMs() - retentionMs + 2 * noticeMsMin : -Infinity
    const bySizeMs = hive?.horizon.fromMs(this.#sizeLimitKey) ?? -Infinity
    const wantedMs = Math.max(this.#leavingBlocks.untilMs, byTimeMs, bySizeMs)
    return Math.min(wantedMs, this.shipping?.inBucketUntilMs() ?? -Infinity)
  }

  /** The size above which retention deletes history; 0 if there is no limit, or if a bucket keeps what is deleted. */
  historyBytesMax(settings: Settings): number {
    return this.shipping === null ? this.#bytesMax(settings) : 0
  }

  /** Why appends are refused, so that uploads have room; null if they are not. */
  refusal(): string | null {
    const { shipping } = this
    if (shipping === null) return null
    const areUploadsLate = this.#waitsForUploads || shipping.isDown()
    if (!areUploadsLate) return null

    const { disk, options, appender } = this.#deps
    const diskBytes = disk.space(options.dataDirectory)?.totalBytes ?? Infinity
    const roomBytes = uploadRoomBytes(this.#blocks, {
      shards: appender.shards,
      rangeMs: options.chunkRangeMs,
      diskBytes,
    })
    return shipping.freeBytes() < roomBytes
      ? `blocks wait for the bucket, and their upload needs the last ${roomBytes} bytes of the disk`
      : null
  }

  /** Whether the present size limit has removed samples that the retention time would still keep. */
  get isShortened(): boolean {
    return this.#lastEarlyRemoval !== null
  }

  /** Why retention by time waits after a restore; null if it does not. */
  get restoreWait(): string | null {
    return this.#restoredRetention.notice
  }

  get #isClockDoubted(): boolean {
    return this.#deps.hive?.isClockDoubted ?? false
  }

  #bytesMax({ blocks: { retentionBytes: bytes, retentionPercentage } }: Settings): number {
    if (retentionPercentage <= 0) return bytes
    const { disk, options, logger } = this.#deps
    const space = disk.space(options.dataDirectory)
    if (space !== null) return retentionBytes(bytes, retentionPercentage, space.totalBytes)

    if (!this.#hasReportedUnknownSize)
      logger.warn({}, 'the file system reports no size, so the retention cannot use a percentage: set a size instead')
    this.#hasReportedUnknownSize = true
    return bytes
  }

  async run(settings: Settings): Promise<void> {
    const { workers, options, conversion, rules } = this.#deps
    const responses = await workers.requestAll(operations.maintain, null)
    this.diskWait = responses.find(({ diskWait }) => diskWait !== undefined)?.diskWait ?? null
    conversion.observe(responses.flatMap(({ blocks }) => blocks))
    const removed = await this.#applyRetention(settings, responses)
    conversion.forget(removed)

    // after a jump ahead, the current window has been cut; it gets more samples if the clock is set back
    const hasJumped = this.#clockJumps.uploads.check()
    const mayCopy = !hasJumped && !this.#isClockDoubted
    const needsWindows = Boolean(this.shipping?.onCut || options.wholeBlocksDirectory)
    const uncopied = new Set(
      mayCopy && needsWindows ? await this.#copyCompleteWindows(settings, responses, removed) : [],
    )

    await rules.run({
      newestMs: Math.min(this.#retentionTimeMs(responses), newestEndMs(this.#blocks)),
      isClockDoubted: this.#isRetentionPaused || this.#isClockDoubted,
      waitsAfterRestore: this.restoreWait !== null,
      uncopied,
      hasArrivals: responses.some(({ hasArrivals }) => hasArrivals),
    })
    conversion.start()
    await this.#cutStaleSeries(settings, responses)
  }

  /**
   * Finds the complete windows, for the bucket, and begins to write their missing copies for other programs. Returns
   * the blocks that these copies need.
   */
  async #copyCompleteWindows(
    { owner = '' }: Settings,
    responses: readonly MaintainResponse[],
    removed: ReadonlySet<string>,
  ): Promise<string[]> {
    const { workers, disk, options } = this.#deps
    const heads = responses.flatMap((response) => response.heads)
    const written = await this.#endedHeads.write(heads)
    // A shard may have cut samples into a block just before its head was written, so the blocks are listed again
    const listed = written.ended === 0 ? responses : await workers.requestAll(operations.maintain, null)
    const blocks = [...written.blocks, ...listed.flatMap((response) => response.blocks.map(({ meta }) => meta))]

    // A window takes samples until half a window after its end.
    // The heads do not show that after a restore or a takeover, when they begin empty.
    const newestMs = Math.max(
      largest(blocks.map(({ maxTime }) => maxTime)),
      largest(heads.map((head) => head.newestMs)),
    )
    const headFromMs = Math.min(written.headFromMs, newestMs - options.chunkRangeMs / 2)
    const windows = { rangeMs: options.chunkRangeMs, headFromMs, owner }
    this.shipping?.onCut?.(headFromMs)

    const { wholeBlocksDirectory = '' } = options
    if (wholeBlocksDirectory === '') return []

    const present = wholeBlockNames(disk, wholeBlocksDirectory)
    const remaining = blocks.filter(({ ulid }) => !removed.has(ulid))
    const plan = planWholeBlocks(remaining, { ...windows, present })
    // A copy is written only once, so it waits until damaged blocks of its window are repaired
    const blockLosses = workers.losses.all.filter(({ block }) => block !== undefined)
    const missing = plan.missing.filter(({ startMs, endMs }) => {
      const inclusiveSpan = { startMs, endMs: endMs - 1 }
      return affecting(blockLosses, [inclusiveSpan]).length === 0
    })
    await this.#writeCopies(wholeBlocksDirectory, { ...plan, missing })
    return plan.missing.flatMap(({ parts }) => parts)
  }

  #retentionTimeMs(responses: readonly MaintainResponse[]): number {
    const { clock, options } = this.#deps
    const blocks = responses.flatMap((response) => response.blocks.map(({ meta }) => meta))
    // Until its next cut, a head may have samples from both sides of a gap
    const heads = responses
      .flatMap((response) => response.heads)
      .filter(({ fromMs }) => fromMs < Infinity)
      .flatMap(({ fromMs, newestMs }) => [
        { minTime: fromMs, maxTime: Math.min(newestMs, fromMs + options.chunkRangeMs) },
        { minTime: Math.max(fromMs, newestMs - options.chunkRangeMs), maxTime: newestMs },
      ])
    return retentionTimeMs([...blocks, ...heads], clock.nowMs())
  }

  /** Removes blocks according to the retention. @returns their names. */
  async #applyRetention(settings: Settings, responses: readonly MaintainResponse[]): Promise<ReadonlySet<string>> {
    const { logger, workers, logFiles, hive, disk, options } = this.#deps
    const { retentionMs, retentionBytes: bytes, retentionPercentage } = settings.blocks
    const maxBytes = this.#bytesMax(settings)
    const { blocks, headBytes } = this.#countedSizes(responses)
    this.#sizeLimitKey = retentionPercentage > 0 ? `${retentionPercentage}%` : `${bytes}`
    const roomFromMs = hive?.horizon.fromMs(this.#sizeLimitKey) ?? -Infinity

    const nowMs = this.#retentionTimeMs(responses)
    const hasJumped = this.#clockJumps.retention.check()
    if (hasJumped && !this.#isRetentionPaused)
      logger.warn({}, 'the clock has jumped ahead: retention by time pauses until the clock is set back, or for a day')
    this.#isRetentionPaused = hasJumped
    // With a bucket, the retention removes only blocks that have been uploaded
    const waitsAfterRestore = this.#restoredRetention.check(this.shipping === null ? retentionMs : 0)
    const expiresByTime = retentionMs > 0 && !hasJumped && !this.#isClockDoubted && !waitsAfterRestore
    const blocksKeptMs = blockRetentionMs(settings.blocks)
    const limits = {
      // 0 means no limit
      retentionMs: expiresByTime ? blocksKeptMs : 0,
      nowMs,
      maxBytes,
      headBytes,
      roomFromMs,
    }

    if (this.#logRetention !== undefined) {
      const newestMs = largest(responses.flatMap(({ heads }) => heads.map((head) => head.newestMs)))
      // The blocks of an extension must not take the room of the log
      const generalLimits = { ...limits, retentionMs: expiresByTime ? retentionMs : 0 }
      await this.#logRetention.run(newestMs, this.#logRoom(blocks, generalLimits))
    }

    // With a bucket, only a part of the blocks beyond the limits may be removed now
    const fullPlan = planRetention(blocks, { ...limits, headBytes: headBytes + logFiles.size().bytes })
    const { shipping } = this
    const isFirstRun = this.#blocks.length === 0
    this.#blocks = blocks
    const beyondLimits = new Set([...fullPlan.beyondTime, ...fullPlan.beyondSize])
    const uploaded = shipping === null ? [] : await this.#confirmUploads(shipping, beyondLimits)
    // Begins the checks of the bucket's blocks, which run between the announcement of a removal and the removal
    const copies = new Map(uploaded.map((meta) => [meta.ulid, shipping!.copiesOf(meta)]))
    const plan = shipping === null ? fullPlan : this.#leavingBlocks.announce(fullPlan, uploaded, shipping.noticeMs)
    hive?.horizon.publish(this.#sizeLimitKey, plan.roomFromMs)

    const beyondTime = new Set(plan.beyondTime)
    const expiring = [...new Set([...plan.beyondTime, ...plan.beyondSize])]
      .map((ulid): LocalRemoval => ({
        ulid,
        reason: 'local',
        limit: beyondTime.has(ulid) ? 'time' : 'size',
        copies: copies.get(ulid) ?? null,
      }))
      .filter((block) => shipping === null || block.copies !== null)
    const removed = new Set(expiring.map(({ ulid }) => ulid))
    const removedBlocks = blocks.filter(({ meta }) => removed.has(meta.ulid))

    const byTimeMs = expiresByTime ? Math.min(nowMs, newestEndMs(blocks)) - blocksKeptMs : -Infinity
    const expiredBeforeMs = Math.max(byTimeMs, plan.roomFromMs, newestEndMs(removedBlocks))
    // Recorded losses end when their time has expired. With a bucket, samples beyond the retention are still needed, so
    // only the losses of removed blocks end
    const endedLosses =
      shipping === null
        ? workers.losses.all.filter(({ endMs }) => endMs < expiredBeforeMs)
        : this.#lossesOfRemoved(uploaded, removed)

    await removeBlocks({ logger, removals: this.removals, drop: (removals) => this.#dropBlocks(removals) }, expiring)
    // The first run also records what has expired before, in case nothing has recorded it
    if (removed.size > 0 || isFirstRun) recordExpiry(disk, options.dataDirectory, expiredBeforeMs, logger)
    if (endedLosses.length > 0) await workers.requestAll(repairOperations.endLosses, endedLosses)

    // With a bucket, no samples are lost
    if (shipping === null) {
      const removedBySize = removedBlocks.filter(({ meta }) => !beyondTime.has(meta.ulid))
      this.#reportShortening(newestEndMs(removedBySize), { ...limits, retentionMs })
    }
    return removed
  }

  /**
   * The sizes of blocks and heads that count for the size limit. A replica that is being copied or dropped must not
   * displace the history of the others. So its blocks and its share of a worker's head count as 0 bytes, and so do
   * foreign blocks that a hive imports.
   */
  #countedSizes(responses: readonly MaintainResponse[]): Pick<MaintainResponse, 'blocks' | 'headBytes'> {
    const { hive } = this.#deps
    const isServed = ({ shard }: Readonly<{ shard: number }>): boolean => hive?.serves(shard) ?? true
    // A hive divides foreign blocks into shards, and then removes them
    const isCounted = ({ shard }: BlockMeta): boolean => (shard === null ? hive === undefined : isServed(shard))
    const servedHeadBytes = ({ heads, headBytes }: MaintainResponse): number =>
      (headBytes * heads.filter(isServed).length) / Math.max(1, heads.length)

    const headBytes = responses.reduce((sum, response) => sum + servedHeadBytes(response), 0)
    const blocks = responses
      .flatMap((response) => response.blocks)
      .map(({ meta, sizeBytes }) => ({ meta, sizeBytes: isCounted(meta) ? sizeBytes : 0 }))
    return { blocks, headBytes }
  }

  /** The room that the log can take without costing history. A bucket keeps that history. */
  #logRoom(blocks: MaintainResponse['blocks'], limits: RetentionLimits): LogRoom | null {
    const { disk, options, logFiles } = this.#deps
    if (options.forgetsChunks === true) return agentRoom(disk, options.dataDirectory, logFiles.size().bytes)
    if (this.shipping !== null) return null
    const { maxBytes, headBytes } = limits
    return {
      limitBytes: maxBytes > 0 ? maxBytes : Infinity,
      headBytes,
      keptBlockBytes(logBytes) {
        const { beyondTime, beyondSize } = planRetention(blocks, { ...limits, headBytes: headBytes + logBytes })
        const removed = new Set([...beyondTime, ...beyondSize])
        return blocks.reduce((sum, { meta, sizeBytes }) => sum + (removed.has(meta.ulid) ? 0 : sizeBytes), 0)
      },
    }
  }

  /**
   * Warns if the size limit has removed samples before their time. With a size limit, the retention time has no
   * default, so the operator has explicitly asked for that time.
   * @param untilMs the end of the samples that the limit has just removed; -Infinity if there were none.
   */
  #reportShortening(untilMs: number, { retentionMs, maxBytes, nowMs }: RetentionLimits): void {
    const isEarly = (endMs: number): boolean => retentionMs > 0 && nowMs - endMs < retentionMs
    if (isEarly(untilMs)) {
      this.#lastEarlyRemoval = { untilMs, maxBytes }
      const keptMs = Math.max(0, Math.round((nowMs - untilMs) / minuteMs) * minuteMs)
      this.#deps.logger.warn(
        { kept: printDuration(keptMs), retention_time: printDuration(retentionMs), limit_bytes: maxBytes },
        'the size limit has removed samples before their retention time ended',
      )
      return
    }

    const previous = this.#lastEarlyRemoval
    const stillApplies = previous?.maxBytes === maxBytes && isEarly(previous.untilMs)
    if (!stillApplies) this.#lastEarlyRemoval = null
  }

  #dropBlocks(blocks: readonly LocalRemoval[]): Promise<unknown> {
    const ulidsBeyond = (limit: LocalRemoval['limit']): string[] =>
      blocks.filter((block) => block.limit === limit).map(({ ulid }) => ulid)
    return this.#deps.workers.requestAll(operations.dropBlocks, {
      beyondTime: ulidsBeyond('time'),
      beyondSize: ulidsBeyond('size'),
    })
  }

  /** Lists the bucket again, and returns the expired blocks whose samples it has. */
  async #confirmUploads(shipping: Shipping, expired: ReadonlySet<string>): Promise<BlockMeta[]> {
    const findUploaded = (): BlockMeta[] =>
      shipping.uploaded(this.#blocks.map(({ meta }) => meta)).filter(({ ulid }) => expired.has(ulid))
    const uploadedCount = findUploaded().length
    this.#waitsForUploads = uploadedCount < expired.size
    if (uploadedCount === 0 || shipping.isDown()) return []

    // If the bucket cannot be listed, no block counts as uploaded
    return shipping.list().then(findUploaded, () => [])
  }

  /** The losses and pending imports of the uploaded blocks that retention removes. */
  #lossesOfRemoved(uploaded: readonly BlockMeta[], removed: ReadonlySet<string>): Loss[] {
    const importKeys = new Set(uploaded.filter((meta) => isForeign(meta) && removed.has(meta.ulid)).map(importKey))
    return this.#deps.workers.losses.all.filter(
      ({ id, block }) => importKeys.has(id) || (block !== undefined && removed.has(block)),
    )
  }

  async #writeCopies(directory: string, plan: WholeBlockPlan): Promise<void> {
    if (plan.missing.length === 0 && plan.obsolete.length === 0) return
    const firstWorker = 0
    await this.#deps.workers.request(firstWorker, operations.writeWholeBlocks, { directory, plan })
  }

  async #cutStaleSeries(
    { staleSeriesCompactionThreshold: threshold }: Settings,
    responses: readonly MaintainResponse[],
  ): Promise<void> {
    const { appender, hive } = this.#deps
    const staleSeries = responses.reduce((sum, response) => sum + response.staleSeries, 0)
    const series = responses.reduce((sum, response) => sum + response.series, 0)
    const isDisabled = threshold === 0
    if (isDisabled || staleSeries === 0 || staleSeries < threshold * series) return
    // if a window is about to be written to blocks, its stale series are included
    if (responses.some(({ cutIsNear }) => cutIsNear)) return

    this.staleSeriesCompactions++
    await appender.cutStaleSeries((shard) => hive?.isLeader(shard) ?? true)
  }
}
