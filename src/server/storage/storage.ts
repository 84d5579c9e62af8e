// The storage of a node: lock, layout, log, storage workers and appender. They are opened in this order and closed in
// reverse order.
//
//   ‹data›/promhive/layout.json   number of shards, and version of the format
//   ‹data›/promhive/log/          the write-ahead log
//   ‹data›/promhive/shards/       snapshots and chunks of the heads
//   ‹data›/promhive/ended/        heads without new samples (ended-heads.ts)
//   ‹data›/‹ULID›/                blocks, in Prometheus' format or in Promhive's own, smaller ("dense") one
//
// A start loads each shard's snapshot, and replays the log after it. A single server has its own (embedded) log. In a
// hive, the log is on NATS, and `hive` supplies all that differs. The option `forgetsChunks` means agent mode.
import type { CollectGarbage } from '../../core/base/query-memory/account.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { cacheBytes, memoryBudget } from '../../core/base/memory/memory-budget.ts'
import { causeText, noSeriesLimits, type Accounting, type ShardLimits } from '../../core/model/series-limits.ts'
import { limits } from '../../core/base/limits.ts'
import { olderBacklogMs } from '../../../protocols/bus/older-origins.ts'
import { modulusOf } from '../../../protocols/bus/shard-numbers.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Compute, WorkerPort } from '../../core/ports/compute.ts'
import { makeDurableDirectory, type Disk, type DiskLock } from '../../core/ports/disk.ts'
import { reportSidecar } from './sidecar.ts'
import { randomId, type Random } from '../../core/ports/random.ts'
import { sweepBlockFiles, sweepUnfinished } from '../../storage/tsdb/block/directory.ts'
import { segmentName } from '../../../cluster/embedded/log-format.ts'
import { openEmbeddedLog, type EmbeddedLog, type LogFiles } from '../../../cluster/embedded/log.ts'
import { LogAppender, type RecordLog } from '../../storage/shards/main/appender.ts'
import { publisherEpochs } from '../../storage/shards/shared/publishers.ts'
import { setAsideNames } from '../../storage/shards/shared/shard-files.ts'
import type { HivePart } from './hive-part.ts'
import { OversizedHeads } from '../../storage/data-directory/oversized-heads.ts'
import { DirectoryWatch } from './directory-watch.ts'
import type { StorageProblems } from './storage-notices.ts'
import { RetainedLog } from './retained-log.ts'
import {
  hasLayout,
  hasLayoutStub,
  openLayout,
  reshardingDirectory,
  writeLayout,
  type Layout,
} from '../../storage/data-directory/layout.ts'
import { DenseConversion, type ConversionStatus } from '../../storage/retention/dense-conversion.ts'
import { LogMetrics } from './log-metrics.ts'
import { warnOfEarlierDeletions } from '../../storage/data-directory/older-deletions.ts'
import { StoredSeries } from '../../storage/retention/usage/stored-series.ts'
import { Maintenance, type Shipping } from '../../storage/retention/maintenance.ts'
import { RewriteDriver } from '../../storage/retention/rewrite-driver.ts'
import { delayRecordPath } from '../../storage/retention/rules/delay.ts'
import type { WorkerSetup } from '../../storage/shards/shared/worker-protocol.ts'
import {
  RuleRetention,
  withRuleTimes,
  type RuleRetentionDependencies,
} from '../../storage/retention/rules/rule-retention.ts'
import { neededVersion, refuseNewerFormats } from '../../storage/data-directory/newer-formats.ts'
import type { SeriesHolders } from '../../storage/shards/shared/operations.ts'
import { recoverSnapshots } from '../../storage/data-directory/older-snapshots.ts'
import type { StorageOptions, StorageSettings } from './storage-options.ts'
import { storageWorker } from './storage-worker.ts'
import type { ReplayProgress, WorkersOptions } from '../../storage/shards/main/workers-options.ts'
import { StorageWorkers, type ReadableLog } from '../../storage/shards/main/workers.ts'
import { takeOrigin } from '../../storage/shards/shared/origin-file.ts'
import type { RemovalCounts } from '../../storage/bucket/blocks/remove.ts'
import type { Visibility } from '../../storage/shards/shared/isolation.ts'
import { CarriedCounters } from '../../storage/shards/main/carried-counters.ts'
import { initialWorkerCount, startScaling } from './scaling.ts'
import { inheritDeletions, noteStart } from '../../storage/data-directory/origin.ts'

export type StorageDependencies = Readonly<{
  disk: Disk
  clock: Clock
  random: Random
  compute: Compute
  logger: Logger
  /** The progress of replaying the log, updated from the beginning. */
  replay?: ReplayProgress
  /**
   * Called when the log is open and the storage workers have begun to recover: from then on, this thread has little to
   * do.
   */
  onRecovering?: () => void
  /** Runs a full garbage collection in the main thread. */
  collectGarbage?: CollectGarbage
  /** Returns the allocator's free memory to the system, for all threads. */
  trimAllocator?: () => void
  /** Measures how far the process is below its memory limit; negative above it. */
  freeBytes?: () => number
  /** Reads a file of retention rules as it is now. */
  readRules?: RuleRetentionDependencies['readRules']
  /** Set if this node is in a hive. */
  hive?: HivePart
  /** Replaces the storage workers' program: a simulation runs it in the same thread, with its own disk and clock. */
  workerProgram?: (port: WorkerPort, setup: unknown) => void
}>

export interface Storage {
  /** The uploads to a bucket, for which retention must wait. Null if blocks are not uploaded. */
  shipping: Shipping | null
  /** The files of this node's own log. */
  readonly logFiles: LogFiles
  readonly logMetrics: LogMetrics
  /** The log for readers other than the shards; null in a hive. */
  readonly log: RetainedLog | null
  /** Null outside a hive. */
  readonly hive: HivePart | null
  readonly workers: StorageWorkers
  /** Continues the workers' counters when the workers are replaced. */
  readonly carriedCounters: CarriedCounters
  /** Access to all series: outside a hive, the workers themselves. */
  readonly holders: SeriesHolders
  readonly appender: LogAppender
  readonly shards: number
  /** The length of the time windows of new blocks. */
  readonly chunkRangeMs: number
  /** How long opening the storage took. */
  readonly openedMs: number
  /** Whether the last run ended cleanly. */
  readonly cleanStart: boolean
  /** False if a flag has turned off the lock of the data directory. */
  readonly hasLockFile: boolean
  /** The current settings. */
  readonly settings: StorageSettings
  /** The number of damaged files without a metric of their own: the layout, and the head of a Prometheus. */
  filesDamaged: number
  /** How often stale series were written to separate blocks. */
  readonly staleSeriesCompactions: number
  /** Why a merge of blocks waited for disk space at the last `maintain`; null if none did. */
  readonly diskWait: string | null
  /** Why retention by time waited after a restore at the last `maintain`; null if it did not. */
  restoreWait(): string | null
  /** The progress of the conversion to dense blocks. It knows no blocks before the first `maintain`. */
  readonly conversion: ConversionStatus
  /** Measures what groups of series take on this node's disk. */
  readonly storedSeries: StoredSeries
  readonly retentionRules: Pick<RuleRetention, 'status' | 'sets'>
  /** The local blocks that retention has removed. */
  readonly removals: Readonly<RemovalCounts>
  configure(settings: StorageSettings): Promise<void>
  /**
   * From now on, the number of workers follows the load, unless it is fixed.
   * @param isolation tells which records queries may see.
   */
  startScaling(isolation: () => Promise<Visibility>): void
  /** Samples before this time may soon be removed, on this or another node, because the bucket contains them. */
  leavingUntilMs(): number
  /**
   * Applies retention over all workers, compacts blocks, and finds blocks that other programs added or removed.
   * Must be called about once a minute.
   */
  maintain(): Promise<void>
  problems(): StorageProblems
  close(): Promise<void>
}

const snapshotEveryMs = 5 * 60_000
/** A shard writes a snapshot early if replaying its log would take longer than this, in µs. */
const snapshotTailUs = 10_000
/**
 * In a hive, snapshots are less urgent, because other nodes answer queries during a replay; and after each snapshot,
 * the log must be trimmed on all its servers.
 */
const hiveSnapshotTailUs = 30_000
/**
 * A shard without records for this long is idle, and may get an early snapshot. It must exceed the time for which
 * records are batched, which is ten seconds for a hive's followers.
 */
const snapshotQuietMs = 1_000
const hiveSnapshotQuietMs = 15_000
/**
 * Scraped samples need not be available immediately: batches wait for others,
 * so that the log is synced only a few times per second for them.
 */
const lingerMs = 500
/** How long an append waits for the shard's ack once its record is durable. */
const appliedWaitMs = 5_000
/** In a hive, a record is more expensive, and each node writes fewer samples to a shard, so batches wait longer. */
const hiveLingerMs = 2_000
/**
 * A split holds up the acks of all shards in its worker for seconds, and a write has samples for most shards. So writes
 * wait only briefly then, and are kept on this node's disk instead.
 */
const splittingAppliedWaitMs = 600
/** How long a durable record counts as outstanding if no replica acks it. */
const hiveForgetMs = 10_000
/** Appends are rejected while more than this waits for the shards. */
const outstandingBytesMax = 256 << 20
/** How long a storage worker may work on blocks before it handles records and requests again. */
const sliceMs = 8
/** Full chunks of the head that stay in memory. Reading the others from files costs little more. */
const residentBytesMax = 24 << 20
/** The newest version of the method for counting the memory of series. */
const newestAccounting: Accounting = 2

const allShardIds = (shards: number): number[] => Array.from({ length: shards }, (_, shard) => shard)

export async function openStorage(options: StorageOptions, deps: StorageDependencies): Promise<Storage> {
  const { disk, clock, hive } = deps
  const { dataDirectory } = options
  const startedMs = clock.monotonicMs()
  const lock = lockDirectory(options, deps)

  // The workers that must be ended if the opening fails
  let startedWorkers = null as StorageWorkers | null
  try {
    const { layout, damaged } = beginLayout(options, deps)
    const cleanStart = layout.clean
    const logMetrics = new LogMetrics(options.walCompression ?? 'none')
    const ownLog = hive === undefined ? openOwnLog(options, deps, logMetrics) : null
    ownLog?.catch(() => {}) // awaited below

    // Waits until the lock also excludes other programs, such as Prometheus. The changes so far are only in promhive/,
    // which they do not use
    await lock?.settled
    sweepBeforeWorkersStart(disk, dataDirectory)

    await recoverSetAside(options, deps, layout, ownLog)

    // Heads that exceed the memory limit are shrunk by writing series to blocks: at once if their snapshots show it, or
    // else when the replay finds them too large, after which the workers start again
    const oversized = oversizedHeads(options, deps, layout)
    const hasShrunk = oversized.areInSnapshots()
    if (hasShrunk) await oversized.shrink(await ownLog)

    // The appender is created after the replay, which applies records that need no ack
    let appenderForAcks: LogAppender | null = null
    const openingLog = Promise.withResolvers<ReadableLog>()
    const tooLarge = Promise.withResolvers<'too large'>()
    const startWorkers = (): Readonly<{ workers: StorageWorkers; recovered: Promise<void> }> => {
      startedWorkers = newWorkers(options, deps, layout, {
        onTrimmed: (durationMs, failed) => logMetrics.truncated(durationMs, failed),
        onApplied: (shard, offset, refusals, publisher, modulus) =>
          hive === undefined
            ? appenderForAcks?.applied(shard, offset, refusals)
            : hive.applied(shard, offset, refusals, publisher, modulus),
        onHeadBytes: (bytes) => {
          const canShrink = hive === undefined && !hasShrunk
          if (bytes > oversized.bytesMax && canShrink) tooLarge.resolve('too large')
        },
      })
      // The workers load their snapshots while the log is being opened
      const recovered = startedWorkers.start(openingLog.promise)
      recovered.catch(() => {}) // prevents an unhandled rejection if opening the log fails; otherwise awaited below
      return { workers: startedWorkers, recovered }
    }
    let attempt = startWorkers()

    const embeddedLog = await ownLog
    const log = embeddedLog ?? (await hive!.openLog())
    // The wrapper keeps records until remote write has read them too
    const retainedLog = embeddedLog && new RetainedLog(embeddedLog, layout.shards, options.holdLog ?? false)
    openingLog.resolve(retainedLog ?? log)
    deps.onRecovering?.()

    const replayOutcome = await Promise.race([tooLarge.promise, attempt.recovered])
    if (replayOutcome === 'too large') {
      await attempt.workers.giveUp()
      sweepUnfinished(disk, dataDirectory)
      await oversized.shrink(log)
      Object.assign(attempt.workers.replay, { total: 0, done: 0 })
      attempt = startWorkers()
    }
    await attempt.recovered
    const { workers } = attempt

    // The publisher id marks this run's records, and consists of the node's number (0 outside a hive) and an epoch.
    // Every start takes a higher epoch, so that shards forget the series numbers (refs) of earlier runs
    const publisher = hive?.publisher(workers.publisher, cleanStart) ?? (workers.publisher + 1) % publisherEpochs
    const directoryWatch = new DirectoryWatch(dataDirectory, deps)
    let settings: StorageSettings = options
    const refusal = (): string | null => maintenance.refusal()
    const appenderParts = { refusal, retentionMs: () => settings.blocks.retentionMs, directoryWatch, workers }
    const appender: LogAppender = newAppender(options, deps, log, publisher, layout.shards, appenderParts)
    appenderForAcks = appender

    const logFiles: LogFiles = embeddedLog ?? noFiles
    appender.limits.current = (shard) => shardLimits(options, settings, shard, appender.shards, hive)
    // Shrinking has removed stale series from this node's heads, so the other replicas must remove them too
    if (hasShrunk && hive !== undefined) appender.cutStaleSeries().catch(() => {})
    const openedMs = clock.monotonicMs() - startedMs

    const storedSeries = new StoredSeries({ workers, clock, hive })
    // The driver runs the rewrites of blocks, both for the conversion to dense blocks and for retention rules
    const driver = new RewriteDriver({ clock, logger: deps.logger, workers })
    const maintenanceDeps = { options, disk, clock, logger: deps.logger, workers, hive, driver }
    const conversion = new DenseConversion(maintenanceDeps)
    const rules = new RuleRetention({ ...maintenanceDeps, readRules: deps.readRules }, options)
    const parts = { appender, logFiles, log: retainedLog ?? undefined, conversion, rules }
    const maintenance = new Maintenance({ ...maintenanceDeps, ...parts })
    const holders = hive?.opened(workers, appender, cleanStart, () => maintenance.historyBytesMax(settings)) ?? workers

    // A restored storage adopts the deletions of its backup, because a bucket may still have the deleted samples
    const deletionsInherited = inheritDeletions({ disk, dataDirectory }, appender, deps.logger)
    // A node of a hive does not wait for this, because its shards may be unavailable
    if (hive === undefined) await deletionsInherited

    let stopScaling = (): void => {}
    return {
      logFiles,
      logMetrics,
      log: retainedLog,
      hive: hive ?? null,
      workers,
      carriedCounters: new CarriedCounters(),
      holders,
      appender,
      get shards() {
        return appender.shards
      },
      chunkRangeMs: options.chunkRangeMs,
      openedMs,
      cleanStart,
      hasLockFile: options.lockFile,
      filesDamaged: damaged ? 1 : 0,
      get settings() {
        return settings
      },
      get staleSeriesCompactions() {
        return maintenance.staleSeriesCompactions
      },
      get diskWait() {
        return maintenance.diskWait
      },
      restoreWait: () => maintenance.restoreWait,
      get conversion() {
        return conversion.status()
      },
      storedSeries,
      retentionRules: rules,
      removals: maintenance.removals,
      get shipping() {
        return maintenance.shipping
      },
      set shipping(shipping) {
        maintenance.shipping = shipping
      },
      async configure(next) {
        settings = next
        appender.outOfOrderWindowMs = next.outOfOrderTimeWindowMs
        await rules.configure(next)
      },
      startScaling(isolation) {
        stopScaling = startScaling(options, deps, { workers, isolation, appender })
      },
      leavingUntilMs: () => maintenance.leavingUntilMs(settings),
      async maintain() {
        // Returns the memory of finished queries in the main thread
        const hasBurstEnded = workers.queryMemory.trim()
        // Nothing is maintained while the directory is gone. A new file of the log would land below the mount point,
        // and be hidden when the volume returns
        if (hive !== undefined || !directoryWatch.isGone()) await maintenance.run(settings)
        // By now, the workers have freed their memory too
        if (hasBurstEnded) deps.trimAllocator?.()
      },
      problems: () => ({
        directoryGone: directoryWatch.isGone(),
        retentionShortened: maintenance.isShortened,
        backlogDropped: retainedLog?.backlog?.hasDroppedRecently ?? false,
      }),
      async close() {
        stopScaling()
        driver.stop()
        await appender.drain()
        hive?.stop()
        await workers.stop()
        await log.close()
        writeLayout(disk, `${dataDirectory}/promhive`, { ...layout, clean: true })
        lock?.release()
      },
    }
  } catch (thrown) {
    await startedWorkers?.giveUp()
    lock?.release()
    throw thrown
  }
}

/** Deletes leftover files. A worker cannot do that, because after its restart another may be writing such files. */
function sweepBeforeWorkersStart(disk: StorageDependencies['disk'], dataDirectory: string): void {
  sweepUnfinished(disk, dataDirectory)
  sweepBlockFiles(disk, dataDirectory)
}

/** Creates the data directory if it is missing. Returns its lock, or null if none is wanted. */
function lockDirectory({ dataDirectory, lockFile }: StorageOptions, deps: StorageDependencies): DiskLock | null {
  makeDurableDirectory(deps.disk, `${dataDirectory}/promhive`)
  warnOfNfs(dataDirectory, deps)
  return lockFile ? deps.disk.lock(`${dataDirectory}/lock`) : null
}

function warnOfNfs(dataDirectory: string, { disk, logger }: StorageDependencies): void {
  if (disk.isOnNfs?.(dataDirectory) === true)
    logger.warn(
      { path: dataDirectory, fs_type: 'NFS_SUPER_MAGIC' },
      'This filesystem is not supported and may lead to data corruption and data loss. Prefer a local disk to NFS.',
    )
}

/** Reads layout.json, and sets its `clean` to false to mark the running server. An orderly close sets it again. */
function beginLayout(
  { dataDirectory, shards, sidecarSign }: StorageOptions,
  { disk, clock, random, logger, hive }: StorageDependencies,
): ReturnType<typeof openLayout> {
  const promhiveDirectory = `${dataDirectory}/promhive`
  refuseNewerFormats(disk, promhiveDirectory)
  const isNew = !hasLayout(disk, dataDirectory)
  // A restored backup has a folder origin/ that describes its storage. This moves it into promhive/
  if (isNew) takeOrigin(disk, dataDirectory, dataDirectory)
  // Records the time of this start for the uploads to a bucket, in case this directory is a copy of another one
  noteStart({ disk, dataDirectory }, clock.nowMs(), logger)

  // A snapshot or restored directory with dense blocks has only a stub of a layout, until it is opened
  const hasSnapshotBlocks = hasLayoutStub(disk, dataDirectory)
  const stored = openLayout(disk, promhiveDirectory, shards, logger, hive !== undefined)
  // The salt makes block names unique for a Thanos sidecar. A replay finds its blocks by their names, so only a new
  // directory can get one
  const needsSalt = sidecarSign !== undefined && isNew && !stored.damaged && shards === 1
  const chooseSalt = (): Layout['salt'] => {
    if (hive !== undefined) return undefined
    return needsSalt ? randomId(random) : stored.layout.salt
  }
  const layout = { ...stored.layout, hive: hive?.id, salt: chooseSalt() }
  if (sidecarSign !== undefined) reportSidecar(sidecarSign, layout, logger)

  if (hive !== undefined && layout.shards !== shards)
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot open ${dataDirectory}: it has ${layout.shards} shards, and the hive has ${shards}`,
    )

  warnOfEarlierDeletions(disk, dataDirectory, layout, logger)
  // A snapshot that was copied into the directory has erased the hive's id from the stored layout, so the layout
  // with that id is passed. Otherwise the node would take the snapshot's blocks for those of its own shards, and not
  // import them
  hive?.prepareBlocks(hasSnapshotBlocks ? layout : stored.layout)
  disk.remove(`${promhiveDirectory}/layout.json.tmp`)
  // Left by a failed attempt to found a hive. Its hard links would keep blocks beyond their retention
  disk.remove(reshardingDirectory(dataDirectory))

  // The file is written only if it changes. After a crash, it already says `clean: false`
  const isRecorded = layout.needs !== ''
  const hasChanged = layout.clean || !isRecorded || layout.hive !== stored.layout.hive
  const isOfOlderRelease = layout.needs !== neededVersion
  try {
    if (hasChanged || isOfOlderRelease) writeLayout(disk, promhiveDirectory, { ...layout, clean: false })
  } catch (thrown) {
    // Outside a hive, only a metric depends on `clean`. Neither that nor the version, which the close writes too, is a
    // reason to stop alerting on a full disk
    const isWriteOptional = isRecorded && (hive === undefined || !hasChanged)
    const isDiskFull = thrown instanceof PromhiveError && thrown.code === 'STORAGE_FULL'
    if (!isWriteOptional || !isDiskFull) throw thrown
    logger.error({ err: thrown.message }, 'The disk is full: starting, but samples may not be stored')
  }
  return { ...stored, layout }
}

/** Tries to recover the head snapshots that an earlier start could not read, and has renamed ("set aside"). */
async function recoverSetAside(
  options: StorageOptions,
  { disk, clock, logger, hive }: StorageDependencies,
  layout: Layout,
  ownLog: Promise<EmbeddedLog> | null,
): Promise<void> {
  const shards = allShardIds(layout.shards).filter((id) => setAsideNames(disk, options.dataDirectory, id).length > 0)
  if (shards.length > 0)
    await recoverSnapshots(options, shards, { disk, clock, logger, log: await ownLog, hive: hive?.id })
}

/** Creates the part that shrinks heads. It opens each shard in a temporary worker, without contact with the hive. */
function oversizedHeads(options: StorageOptions, deps: StorageDependencies, layout: Layout): OversizedHeads {
  const { hive, replay: _, ...depsWithoutHive } = deps
  // An agent has no blocks to which it could write series, so its heads never count as oversized
  const memory = options.forgetsChunks === true ? undefined : options.memory
  return new OversizedHeads({
    ...depsWithoutHive,
    dataDirectory: options.dataDirectory,
    memory: memory ?? memoryBudget(Infinity),
    shards: hive?.held ?? allShardIds(layout.shards),
    workerOf: (shard) =>
      newWorkers({ ...options, workers: 1, scaling: undefined }, depsWithoutHive, layout, {
        onTrimmed() {},
        onApplied() {},
        held: [shard],
      }),
  })
}

function newWorkers(
  options: StorageOptions,
  deps: StorageDependencies,
  layout: Layout,
  hooks: Pick<WorkersOptions, 'onTrimmed' | 'onApplied' | 'onHeadBytes' | 'held'>,
): StorageWorkers {
  const { compute, clock, random, logger, hive } = deps
  const { memory = memoryBudget(Infinity) } = options
  const shards = hive?.shards ?? layout.shards
  const workers = initialWorkerCount(options, deps, shards, hive?.held ?? allShardIds(shards))
  return new StorageWorkers({
    compute,
    entry: deps.workerProgram === undefined ? storageWorker : { ...storageWorker, inline: deps.workerProgram },
    clock,
    random,
    logDirectory: `${options.dataDirectory}/promhive/log`,
    logger,
    replay: deps.replay ?? { total: 0, done: 0 },
    workers,
    workersMax: options.scaling === undefined ? workers : options.workers,
    setup: {
      dataDirectory: options.dataDirectory,
      shardsTotal: layout.shards,
      hive: layout.hive,
      salt: layout.salt,
      ruleDelay: ruleDelayAtStart(options, deps.disk),
      samplesPerChunk: options.samplesPerChunk,
      chunkRangeMs: options.chunkRangeMs,
      forgetsChunks: options.forgetsChunks ?? false,
      blockSegmentBytesMax: options.blockSegmentBytesMax,
      residentBytesMax: options.headResidentBytes ?? cacheBytes(memory, 'headChunks', residentBytesMax),
      memory,
      ...(options.headSegmentBytes !== undefined && { headSegmentBytes: options.headSegmentBytes }),
      exemplarsMax: options.exemplarsMax,
      snapshotEveryMs: options.snapshotEveryMs ?? snapshotEveryMs,
      snapshotTailUs: options.snapshotTailUs ?? (hive === undefined ? snapshotTailUs : hiveSnapshotTailUs),
      snapshotQuietMs: hive === undefined ? snapshotQuietMs : hiveSnapshotQuietMs,
      sliceMs: options.sliceMs ?? sliceMs,
      blocks: withRuleTimes(options),
    },
    collectGarbage: deps.collectGarbage,
    freeBytes: deps.freeBytes,
    ...hooks,
    ...(hive !== undefined && { held: hive.held, others: hive.recovery }),
  })
}

/** New retention rules act only after a delay. This tells whether it begins now, or continues from an earlier run. */
function ruleDelayAtStart({ retentionRules, dataDirectory }: StorageOptions, disk: Disk): WorkerSetup['ruleDelay'] {
  if (retentionRules === undefined) return undefined
  return disk.exists(delayRecordPath(dataDirectory)) ? 'continues' : 'begins'
}

type AppenderParts = Readonly<{
  /** Why appends are refused at present, to leave room on the disk. */
  refusal: () => string | null
  /** The general retention time at present; 0 for none. */
  retentionMs: () => number
  directoryWatch: DirectoryWatch
  workers: StorageWorkers
}>

function newAppender(
  options: StorageOptions,
  { clock, logger, hive }: StorageDependencies,
  log: RecordLog,
  publisher: number,
  shards: number,
  { refusal, retentionMs, directoryWatch, workers }: AppenderParts,
): LogAppender {
  const whyNoRoom = (): string | null => {
    const reason = refusal()
    if (reason !== null) appender.health.noteFault('disk-full')
    return reason
  }
  const appender: LogAppender = new LogAppender({
    log,
    clock,
    shards: hive?.shards ?? shards,
    firstShards: shards,
    sequenceFrom: options.sequenceFrom ?? 0,
    publisher,
    lingerMs: hive === undefined ? lingerMs : hiveLingerMs,
    sharesRecords: hive !== undefined,
    appliedWaitMs: () => (hive?.isSplitting() === true ? splittingAppliedWaitMs : appliedWaitMs),
    outstandingBytesMax,
    receivedBytesMax: Math.min(outstandingBytesMax, options.memory?.scrapeBytes ?? Infinity),
    refusal: (isScrape) => hive?.refusal(isScrape) ?? whyNoRoom(),
    // The log of a hive is on NATS
    whyNotDurable: () => (hive === undefined && directoryWatch.isGone() ? 'the data directory is gone' : null),
    storesStartTimes: options.startTimes ?? false,
    backlogMs: () =>
      hive?.acceptsLongBacklogs() === false ? olderBacklogMs : Math.max(limits.backlogMsMin, retentionMs()),
    ...(hive === undefined && { onOverdue: (shard: number, offset: number) => workers.overdue.add(shard, offset) }),
    ...(hive !== undefined && {
      recordBytesMax: hive.recordBytesMax,
      forgetMs: hiveForgetMs,
      // The age up to which no shard rejects a sample. Shards accept samples up to half a window behind their newest
      // one, and an eighth is a margin for nodes whose clocks are ahead
      safeAgeMs: options.chunkRangeMs * (1 / 2 - 1 / 8),
      resendsFrom: (shard: number) => hive.resendsFrom(shard),
      announceAgain: (shard: number) => hive.announceAgain(shard),
      beforeUnacked: (shard: number) => hive.beforeUnacked(shard),
      onReceived: () => hive.noteReceivedWrite(),
      whyOverloaded: () => hive.whyOverloaded(),
    }),
  })
  appender.outOfOrderWindowMs = options.outOfOrderTimeWindowMs
  appender.limits.onRefusing = (cause) => logger.warn({ err: causeText(cause) }, 'A series limit is reached')
  return appender
}

/**
 * The series limits for one shard. They travel in this node's records, so that all replicas reject the same series.
 * Null if there are none, or if a node of the hive could not apply them.
 */
function shardLimits(
  options: StorageOptions,
  settings: StorageSettings,
  shard: number,
  shardCount: number,
  hive: HivePart | undefined,
): ShardLimits | null {
  // The shard has one in this many series, and gets that share of each limit
  const shards = modulusOf(shard, shardCount)
  // An agent forwards the log, whatever its head refuses
  if (options.forgetsChunks === true) return null
  const headBytesMax =
    hive === undefined ? (options.memory?.headBytes ?? Infinity) / shards : hive.shardHeadBytes(shard)
  const { seriesMax, labels } = settings.seriesLimits ?? noSeriesLimits
  const enforced = labels.filter(({ isEnforced }) => isEnforced)
  if (headBytesMax === null) return null

  const hasNoLimit = headBytesMax === Infinity && seriesMax === 0 && enforced.length === 0
  if (hasNoLimit) return null
  return {
    seriesMax,
    labels: enforced,
    shards,
    headBytesMax,
    accounting: newestAccounting,
    completesHistograms: hive?.completesHistograms() ?? true,
  }
}

/** Stands in for the log's files on a node of a hive, whose log is on NATS. */
const noFiles: LogFiles = {
  damage: [],
  tornBytes: 0,
  failedWrites: 0,
  savedBytes: 0,
  size: () => ({ bytes: 0, firstSegment: 0, lastSegment: 0 }),
}

async function openOwnLog(
  { dataDirectory, walSegmentBytes: segmentBytes, walCompression: compression = 'none' }: StorageOptions,
  { disk, clock, logger }: StorageDependencies,
  metrics: LogMetrics,
): Promise<EmbeddedLog> {
  const directory = `${dataDirectory}/promhive/log`
  const nowMs = (): number => clock.monotonicMs()
  const onCommit = (durationMs: number): void => metrics.committed(durationMs)
  // Reading a long log yields to the event loop, so that locking and the start of the workers can proceed meanwhile
  let isOpen = false
  const pause = (): Promise<void> => (isOpen ? Promise.resolve() : clock.sleep(0))
  const log = await openEmbeddedLog({ disk, directory, segmentBytes, compression, nowMs, onCommit, pause })
  isOpen = true
  if (log.tornBytes > 0)
    logger.info(
      { path: `${directory}/${segmentName(log.size().lastSegment)}`, bytes: log.tornBytes },
      'a torn write at the end of the log was cut off',
    )
  for (const damage of log.damage) logger.error({ damage }, 'the log is damaged')
  return log
}
