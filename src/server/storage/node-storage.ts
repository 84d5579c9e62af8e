// Opens the storage with the settings from flags and configuration, on Node's ports.
import { globSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { readText } from '../../config/config-files.ts'
import { parseRetentionRules } from '../../config/retention/rules-file.ts'
import type { Logger } from '../../core/base/logger.ts'
import { dayMs } from '../../core/base/time/units.ts'
import type { Compute } from '../../core/ports/compute.ts'
import { printLabels } from '../../core/model/labels.ts'
import type { RetentionRules } from '../../core/model/retention-rules.ts'
import { blockRetentionMs, type RetentionExtension } from '../../core/model/retention/extension.ts'
import { nodeClock } from '../../core/ports/node/clock.ts'
import { nodeDisk } from '../../core/ports/node/disk.ts'
import { nodeRandom } from '../../core/ports/node/random.ts'
import type { ConfigProblem } from '../../core/schema/problem.ts'
import { nodeConfigFiles } from '../prometheus/config-files.ts'
import type { Loaded } from '../prometheus/configuration.ts'
import type { Settings } from '../prometheus/settings.ts'
import type { LogCompression } from '../../../cluster/embedded/log-packing.ts'
import type { HivePart } from './hive-part.ts'
import { signOfSidecar, warnOfDenseBlocks } from './sidecar.ts'
import { openStorage, type Storage } from './storage.ts'
import type { StorageOptions, StorageSettings } from './storage-options.ts'
import { collectGarbage } from '../../core/ports/node/garbage/collect-garbage.ts'
import { trimAllocator } from '../../core/ports/node/garbage/trim-allocator.ts'
import { residentBytes } from '../../core/ports/node/resident-memory.ts'
import { isDenseByDefault, isNewDirectory, recordDenseDefault } from '../../storage/data-directory/dense-default.ts'
import type { ReplayProgress } from '../../storage/shards/main/workers-options.ts'

/** The block duration of agents, which never write blocks. */
const agentRangeMs = 365 * dayMs
const defaultBlockSegmentBytes = 512 << 20
const defaultWalSegmentBytes = 128 << 20
/** The name of a block is a ULID, which has 26 characters. */
const blockNameGlob = '[0-9A-Z]'.repeat(26)

export type Workers = Readonly<{ compute: Compute } & Pick<StorageOptions, 'workers' | 'scaling'>>

/** A storage that is being opened. */
export type OpeningStorage = Readonly<{
  /** Resolves when all acknowledged samples are available. */
  storage: Promise<Storage>
  /** Resolves when the workers are recovering, so that the main thread has little to do, or when opening has failed. */
  recovering: Promise<void>
  replay: Readonly<ReplayProgress>
}>

/** To be called before the node joins a hive or opens its storage, after which its directory is no longer new. */
export function noteNewInstallation({ flags, dataDirectory }: Settings, logger: Logger): void {
  const files = { disk: nodeDisk(), dataDirectory }
  if (flags['storage.dense-if-new'] && isNewDirectory(files)) recordDenseDefault(files, true, logger)
}

/** The age from which blocks become dense; 0 for never. */
function chooseDenseAfterMs(settings: Settings, sidecarSign: string | undefined, logger: Logger): number {
  const { flags, given, dataDirectory } = settings
  if (given.has('storage.dense-after') || !flags['storage.dense-if-new']) return flags['storage.dense-after']
  if (sidecarSign !== undefined) return 0

  if (!isDenseByDefault({ disk: nodeDisk(), dataDirectory })) {
    logger.info({}, "This installation is not new, so its blocks keep Prometheus' format: see --storage.dense-after")
    return 0
  }
  logger.info({}, 'Blocks become dense after a day. Prometheus reads them only after promhive tool tsdb export')
  return dayMs
}

/** @param hive set if this node belongs to a hive. */
export function openNodeStorage(
  settings: Settings,
  loaded: Loaded,
  { compute, workers, scaling }: Workers,
  logger: Logger,
  hive?: Readonly<{ part: HivePart; shards: number }>,
): OpeningStorage {
  const { flags, dataDirectory, features } = settings
  const isAgent = flags.agent
  const replay: ReplayProgress = { total: 0, done: 0 }
  const recovering = Promise.withResolvers<void>()

  if (hive !== undefined && logCompression(settings) !== 'none')
    logger.info(
      { flag: 'storage.tsdb.wal-compression', why: 'the log of a hive lies on its NATS servers' },
      'This flag has no effect here',
    )
  if (!isAgent) warnOfDataBelow(dataDirectory, logger)

  // Names the evidence that a Thanos sidecar uploads from this directory; undefined if there is none
  const sidecarSign = signOfSidecar(settings, nodeDisk())
  // Dense blocks have Promhive's own format, which Thanos cannot read
  if (sidecarSign !== undefined) warnOfDenseBlocks(sidecarSign, nodeDisk(), dataDirectory, logger)

  // A sidecar cannot use the overlapping blocks of several shards, so it changes their default number
  const prefersOneShard = sidecarSign !== undefined && !settings.given.has('storage.shards')
  const shardsIfAlone = isAgent || prefersOneShard ? 1 : flags['storage.shards']
  // An agent keeps exemplars only to recognize repeated ones, which it must not send again
  const keepsExemplars = isAgent || features.has('exemplar-storage')

  const storage = openStorage(
    {
      dataDirectory,
      shards: hive?.shards ?? shardsIfAlone,
      sidecarSign,
      workers: isAgent ? 1 : workers,
      scaling,
      samplesPerChunk: flags['storage.tsdb.samples-per-chunk'],
      chunkRangeMs: isAgent ? agentRangeMs : flags['storage.tsdb.min-block-duration'],
      forgetsChunks: isAgent,
      exemplarsMax: keepsExemplars ? Math.max(0, loaded.config.storage.exemplarsMax) : 0,
      wholeBlocksDirectory: flags['storage.whole-blocks.path'],
      denseAfterMs: chooseDenseAfterMs(settings, sidecarSign, logger),
      // Remote write reads the log, so records must stay until they are sent
      holdLog: loaded.config.remoteWrite.length > 0,
      lockFile: !flags[isAgent ? 'storage.agent.no-lockfile' : 'storage.tsdb.no-lockfile'],
      // For both sizes, a flag of 0 selects the default
      blockSegmentBytesMax: flags['storage.tsdb.max-block-chunk-segment-size'] || defaultBlockSegmentBytes,
      walSegmentBytes:
        flags[isAgent ? 'storage.agent.wal-segment-size' : 'storage.tsdb.wal-segment-size'] || defaultWalSegmentBytes,
      walCompression: logCompression(settings),
      memory: settings.memory,
      startTimes: features.has('st-storage'),
      // With this flag, the receiver tags samples with the server of an HA pair that has sent them
      ...storageSettings(settings, loaded),
    },
    {
      disk: nodeDisk(),
      clock: nodeClock(),
      random: nodeRandom(),
      compute,
      logger,
      replay,
      collectGarbage,
      trimAllocator,
      readRules,
      freeBytes: () => settings.memory.limitBytes - residentBytes(),
      onRecovering: recovering.resolve,
      ...(hive !== undefined && { hive: hive.part }),
    },
  )

  storage.catch(() => recovering.resolve()) // the start of the server handles the error
  return { storage, recovering: recovering.promise, replay }
}

/** Reads a file of retention rules. Null if it is missing or invalid. */
function readRules(path: string): RetentionRules | null {
  const ignoredProblems: ConfigProblem[] = []
  const source = readText(path, nodeConfigFiles, ignoredProblems)
  return source === null ? null : parseRetentionRules(source, { path }).rules
}

/** The settings of the storage that a reload may change. */
export function storageSettings(
  { flags, features }: Settings,
  { config, seriesLimits, retention }: Loaded,
  extension?: RetentionExtension,
): StorageSettings {
  const {
    retentionTimeMs,
    retentionSizeBytes,
    retentionPercentage,
    outOfOrderTimeWindowMs,
    staleSeriesCompactionThreshold,
    floatChunkEncoding,
  } = config.storage
  const defaultFloatEncoding = features.has('xor2-encoding') || features.has('st-storage') ? 'xor2' : 'xor'
  const general = { retentionMs: retentionTimeMs, retentionBytes: retentionSizeBytes, retentionPercentage, extension }
  return {
    blocks: {
      ...general,
      maxBlockMs: maxBlockMs(flags, blockRetentionMs(general)),
      mergeOverlapping: flags['storage.tsdb.allow-overlapping-compaction'],
      // The file in which a sidecar lists its uploads, for which compaction waits; '' for none. With
      // --storage.whole-blocks.path, the sidecar uploads copies of the blocks, so compaction need not wait
      uploadsFile: flags['storage.whole-blocks.path'] === '' ? flags['storage.tsdb.delay-compact-file.path'] : '',
      floatEncoding: floatChunkEncoding || defaultFloatEncoding,
      histogramStarts: features.has('histograms-st-encoding') || features.has('st-storage'),
    },
    outOfOrderTimeWindowMs,
    staleSeriesCompactionThreshold,
    seriesLimits,
    retentionRules: retention,
    // Makes the names of uploaded blocks differ from those of other servers' blocks in the bucket
    owner: config.global.externalLabels.length === 0 ? '' : printLabels(config.global.externalLabels),
  }
}

/**
 * Compression is off by default. The flag `wal-compression` switches it on, and so does `wal-compression-type` alone:
 * in Prometheus it is on by default, so existing command lines may give only the type.
 */
export function logCompression({ flags, given }: Pick<Settings, 'flags' | 'given'>): LogCompression {
  const name = flags.agent ? 'storage.agent.wal-compression' : 'storage.tsdb.wal-compression'
  const isOn = given.has(name) ? flags[name] : given.has(`${name}-type`)
  return isOn ? (flags[`${name}-type`] as 'snappy' | 'zstd') : 'none'
}

/** The length of the largest block: by default a tenth of the retention, at most 31 days. */
export function maxBlockMs(flags: Settings['flags'], retentionTimeMs: number): number {
  const monthMs = 31 * dayMs
  const defaultMs = retentionTimeMs > 0 ? Math.min(monthMs, Math.floor(retentionTimeMs / 10)) : monthMs
  return Math.max(flags['storage.tsdb.min-block-duration'], flags['storage.tsdb.max-block-duration'] || defaultMs)
}

/**
 * Warns if the data directory has no Prometheus data, but a subdirectory does. Debian's Prometheus has its data in
 * /var/lib/prometheus/metrics2, where most others have it in /var/lib/prometheus.
 */
function warnOfDataBelow(directory: string, logger: Logger): void {
  // Finds write-ahead logs and blocks
  const findData = (globPrefix = ''): string[] =>
    globSync([`${globPrefix}wal`, `${globPrefix}${blockNameGlob}`], { cwd: directory })
  if (findData().length > 0) return

  const anySubdirectoryButOurs = '!(promhive)/'
  const subdirectories = findData(anySubdirectoryButOurs).map((path) => join(directory, dirname(path)))
  for (const below of new Set(subdirectories))
    logger.warn(
      {},
      `${directory} has no blocks, but ${below} has the data of a Prometheus. To use it, set --storage.tsdb.path=${below}`,
    )
}
