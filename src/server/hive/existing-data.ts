// Prepares the samples that a node has before it founds or joins a hive: those of a former single server, or of a
// restored backup.
//
// A node that brings samples into an existing hive first seals them: it writes them all as blocks that the hive can
// import. `startOver` then resets the data directory to these blocks.
//
// A node that founds a hive keeps its shards. Only with --cluster.init can --cluster.shards change their number
// (src/storage/data-directory/founder-shards.ts).
import type { Deletion } from '../../../protocols/bus/history-messages.ts'
import type { StorageOrigin } from '../../../protocols/bus/peer-message.ts'
import { matchingSamples } from '../../storage/bucket/service/kept-samples.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { smallest } from '../../core/base/extremes.ts'
import { printDuration } from '../../core/model/duration.ts'
import { readableMetas } from '../../storage/offline/export/block-sources.ts'
import { exceedsDefaultRetention } from '../../storage/retention/restored-retention.ts'
import { removalWarnings, retentionOf } from '../../storage/retention/stated-retention.ts'
import { broughtDirectory, seal, startOver } from '../../storage/data-directory/sealed-blocks.ts'
import { markUnsentLog, unmarkUnsentLog } from '../../storage/data-directory/unsent-log.ts'
import { operations } from '../../storage/shards/shared/operations.ts'
import type { Settings } from '../prometheus/settings.ts'
import type { Loaded } from '../prometheus/configuration.ts'
import { blockNames } from '../../storage/tsdb/block/directory.ts'
import { prepareResharding } from '../../storage/data-directory/founder-shards.ts'
import { shardsOf } from '../../storage/data-directory/layout.ts'
import type { Storage } from '../storage/storage.ts'
import type { JoinDependencies } from './join.ts'
import type { ManagedNode } from './managed/managed-node.ts'
import { sendRemoteWriteBacklog } from './send-rest.ts'
import { originOf } from '../../storage/data-directory/origin.ts'
import { readOrigin } from '../../storage/shards/shared/origin-file.ts'
import { originFile } from '../../../protocols/http/backup-responses.ts'
import { memberFileOf } from '../../storage/data-directory/member-file.ts'
import type * as missedDeletionsModule from './missed-deletions.ts'

type StartingNode = Readonly<{
  settings: Settings
  loaded: Loaded
  /** Opens the storage as that of a single node. */
  openAlone: () => Promise<Storage>
  /** Null unless the hive runs NATS itself. */
  managed: Pick<ManagedNode, 'mayFound'> | null
  deps: JoinDependencies
}>

type ExistingData = Readonly<{
  /** The number of shards that the hive gets if this node founds it; null unless a storage has run in the directory. */
  foundingShards: number | null
  /** Seals the samples. To be called if the hive exists already. Null if the node brings no samples. */
  sealForImport: (() => Promise<void>) | null
  /** The deletions in the bucket that match samples which `sealForImport` has sealed. */
  missedDeletions: () => readonly Deletion[]
}>

/** Only loaded if the node has a bucket. */
type BucketDeletions = typeof missedDeletionsModule

export async function prepareExistingData(node: StartingNode): Promise<ExistingData> {
  const { settings, loaded, managed, deps } = node
  const { dataDirectory } = settings
  const { disk } = deps
  const storedShards = shardsOf(disk, dataDirectory)
  const hasStorageRun = storedShards !== null
  // A node writes this file when it has founded or joined a hive
  const isNewMember = !disk.exists(memberFileOf(dataDirectory))

  // A failed --cluster.init or --cluster.join may have left this file, which marks a hive that runs NATS itself
  if (isNewMember && managed === null) disk.remove(`${dataDirectory}/cluster/roster.json`)
  if (isNewMember && hasStorageRun) await finishSingleServerLog(node, storedShards)

  // A restored backup has blocks at the top of the directory, or a file that names the storage it was taken from
  const hasTopLevelBlocks = blockNames(disk, dataDirectory).length > 0
  const isRestored = hasTopLevelBlocks || disk.exists(`${dataDirectory}/${originFile}`)
  const bringsSamples = isNewMember && (hasStorageRun || isRestored)

  // A backup may have samples that were deleted after it was taken. The bucket knows these deletions, which are applied
  // before the restored blocks reach the hive
  const bucketDeletions = bringsSamples && settings.hasHistory ? await import('./missed-deletions.ts') : null
  await bucketDeletions?.deleteInRestoredBlocks(loaded.config.global.externalLabels, settings, deps)

  const foundingShards = hasStorageRun ? await prepareFoundingShards(node, storedShards) : null

  let missedDeletions: readonly Deletion[] = []
  const sealForImport = async (): Promise<void> => {
    refuseDefaultRetention(node)
    await sealSamples(node, bucketDeletions, (deletions) => {
      missedDeletions = deletions
    })
    startOver(disk, dataDirectory)
    warnOfRetention(node)
  }

  return { foundingShards, sealForImport: bringsSamples ? sealForImport : null, missedDeletions: () => missedDeletions }
}

/**
 * A former single server has a log of its own, which the hive does not read. Opening the storage applies that log to
 * the shards. Remote write must also send what it has not sent of that log, now or as a node.
 */
async function finishSingleServerLog(
  { settings, loaded, openAlone, deps }: StartingNode,
  shards: number,
): Promise<void> {
  const storage = await openAlone()
  unmarkUnsentLog(deps.disk, settings.dataDirectory)
  const isAllSent = await sendRemoteWriteBacklog(settings, loaded, storage, deps.logger)
  await storage.close()
  if (isAllSent) return

  markUnsentLog(deps.disk, settings.dataDirectory, shards)
  deps.logger.warn({}, 'Remote write has a backlog, which this server will send as a node of the hive')
}

/** Prepares a founder's data for --cluster.shards, if that differs. Returns the number of shards for a new hive. */
async function prepareFoundingShards(node: StartingNode, storedShards: number): Promise<number> {
  const { flags, given: givenFlags, dataDirectory } = node.settings
  const wantsOtherShards = givenFlags.has('cluster.shards') && storedShards !== flags['cluster.shards']
  if (node.managed?.mayFound !== true || !wantsOtherShards) return storedShards

  const storage = await node.openAlone()
  try {
    const isPrepared = await prepareResharding(storage.workers, { ...node.deps, dataDirectory })
    return isPrepared ? flags['cluster.shards'] : storedShards
  } finally {
    await storage.close()
  }
}

/**
 * Writes all samples of the node as blocks.
 * @param onMissed gets the deletions in the bucket that still match some of these samples. They are not applied, but
 * the operator is warned.
 */
async function sealSamples(
  { settings, loaded, openAlone, deps }: StartingNode,
  bucketDeletions: BucketDeletions | null,
  onMissed: (deletions: readonly Deletion[]) => void,
): Promise<void> {
  const { dataDirectory } = settings
  const { externalLabels } = loaded.config.global
  const storage = await openAlone()
  const writeBlocks = async (directory: string): Promise<void> => {
    await storage.workers.requestAll(operations.snapshotTo, { directory, skipHead: false })
  }
  // The origin identifies the storage, and lists the deletions that it has applied
  const currentOrigin = (): ReturnType<typeof originOf> => originOf({ ...deps, dataDirectory }, storage.workers)

  try {
    const origin = await currentOrigin()
    const canFindMissedDeletions =
      bucketDeletions !== null && origin !== null && isIdentified(origin, dataDirectory, deps)
    if (canFindMissedDeletions) {
      const unapplied = await bucketDeletions.missedDeletions(origin, externalLabels, settings, deps)
      onMissed(await matchingSamples(storage.workers, unapplied))
    }
    await seal({ ...deps, dataDirectory, origin: currentOrigin }, writeBlocks)
  } finally {
    await storage.close()
  }
}

/** A single server delays a default retention that is too short, but the other nodes of a hive would not. */
function refuseDefaultRetention({ settings, loaded, deps }: StartingNode): void {
  const { isRetentionDefault, retentionTimeMs } = loaded.config.storage
  if (!isRetentionDefault || settings.hasHistory) return
  const blocks = readableMetas(deps.disk, settings.dataDirectory)
  if (!exceedsDefaultRetention(deps.disk, settings.dataDirectory, retentionTimeMs, blocks)) return

  const time = printDuration(retentionTimeMs)
  throw new PromhiveError(
    'CONFIG_INVALID',
    `cannot join the hive: the default retention of ${time} would remove older samples of ${settings.dataDirectory}. ` +
      `Raise --storage.tsdb.retention.time on all nodes, or give these samples up by setting it to ${time}`,
  )
}

/** Logs what the retention will remove of the sealed samples. Only this node's settings are known here. */
function warnOfRetention({ settings, loaded, deps }: StartingNode): void {
  // With a bucket, the retention removes only local blocks that have been uploaded
  if (settings.hasHistory) return

  const sealedBlocksDirectory = `${broughtDirectory(settings.dataDirectory)}/blocks`
  const metas = readableMetas(deps.disk, sealedBlocksDirectory)
  if (metas.length === 0) return

  const addedSamples = { oldestMs: smallest(metas.map(({ minTime }) => minTime)), nowMs: deps.clock.nowMs() }
  const keepsAvailability = settings.flags['storage.keep-availability']
  const retention = { ...retentionOf(loaded.config.storage, loaded.retention), keepsAvailability }
  for (const warning of removalWarnings(retention, addedSamples))
    deps.logger.warn({}, `This node brings samples of its own into the hive. ${warning}`)
}

/** Without an id or an origin file, it is unknown which deletions a data directory has missed. */
function isIdentified(origin: StorageOrigin, dataDirectory: string, { disk, logger }: JoinDependencies): boolean {
  return Boolean(origin.id) || readOrigin(disk, dataDirectory, logger) !== null
}
