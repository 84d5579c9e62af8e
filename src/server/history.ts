// Connects a server to its history: the samples in an object storage bucket. Loaded only with --objstore.config-file or
// --objstore.config.
//
// A separate thread accesses the bucket, and `HistoryClient` calls that thread. See docs/internals/bucket.md. Terms:
//
//   claim             the object in the bucket that says which storage uses a set of external labels
//   ledger            the list of the deletions that the local storage has applied
//   origin            describes the storage from whose backup this one was restored
//   shipping          the upload of local blocks
//   missed deletion   a deletion that the bucket has and the ledger lacks, as after a restore from an older backup
import { currentNodes } from '../../protocols/http/node-states.ts'
import { messageOf, PromhiveError } from '../core/base/errors.ts'
import type { Logger } from '../core/base/logger.ts'
import { cacheBytes } from '../core/base/memory/memory-budget.ts'
import { decodeText } from '../core/base/text-file.ts'
import { renewEveryMsUsual } from '../storage/bucket/identity/claims.ts'
import { knownLosses } from '../storage/bucket/coverage.ts'
import type { HistorySetup } from '../storage/bucket/service/protocol.ts'
import type { HistoryOptions } from '../storage/bucket/history.ts'
import type { HistoryStatus } from '../storage/bucket/status.ts'
import type { HistoryRetention } from '../storage/bucket/downsampling/resolutions.ts'
import { pageCacheBytesDefault } from '../storage/bucket/open-blocks.ts'
import type { HistoryIdentity, SourceExtent } from '../storage/bucket/sources.ts'
import { objstoreConfigOf } from '../storage/bucket/clients/open.ts'
import { printLabels, type Labels } from '../core/model/labels.ts'
import { within, type Clock } from '../core/ports/clock.ts'
import { freeBytesOf } from '../core/ports/disk-reserve.ts'
import type { Compute, WorkerEntry } from '../core/ports/compute.ts'
import { makeDurableDirectory, replaceFile, type Disk } from '../core/ports/disk.ts'
import type { MetricsRegistry } from '../core/base/metrics.ts'
import { hourMs } from '../core/base/time/units.ts'
import type { HistoryOverview, HistoryWork } from '../../protocols/http/history-responses.ts'
import { nodeOf } from '../../protocols/bus/cluster-table.ts'
import { taskItem } from '../../cluster/placement/work-item.ts'
import { freeBytesForWindow } from '../replication/bucket/window-collector.ts'
import { printSpan } from '../storage/shards/shared/losses.ts'
import { BlockChecks } from '../storage/bucket/service/block-checks.ts'
import { HistoryClient } from '../storage/bucket/service/client.ts'
import { HiveShipping, type HiveShippingDependencies } from '../replication/bucket/hive-shipping.ts'
import { Deleting, type DeletingDependencies } from '../storage/bucket/service/deleting.ts'
import { Shipping } from '../storage/bucket/service/shipping.ts'
import { HistoryState } from '../storage/bucket/service/state.ts'
import { StateExchange } from '../replication/bucket/state-exchange.ts'
import type { Bus } from '../../cluster/ports.ts'
import { randomId, type Random } from '../core/ports/random.ts'
import { HistoryQueries } from '../storage/bucket/service/querying.ts'
import type { Membership } from '../../actors/membership/membership.ts'
import { buildInfo } from './prometheus/build-info.ts'
import type { Settings } from './prometheus/settings.ts'
import type { Storage } from './storage/storage.ts'
import { historyMetrics } from '../storage/bucket/service/metrics.ts'
import { historyWorker } from './history-worker.ts'
import { startUploadLoop } from '../storage/bucket/service/upload-loop.ts'
import { downtimeOf, hasForeignBlocks, newestSampleMs, readScopes } from '../storage/bucket/service/read-scope.ts'
import { awaitDeletions } from '../storage/shards/main/pending-deletions.ts'
import { connectStorage, type HiveWindows } from './storage/shipped-storage.ts'
import { BucketRepair } from '../replication/repair/bucket-repair.ts'
import type { MaintenanceOptions } from '../storage/bucket/maintenance.ts'
import { readLedgers, requestsOf } from '../storage/shards/shared/ledger.ts'
import { readOrigin } from '../storage/shards/shared/origin-file.ts'
import { KeptSamples, matchingSamples, type KeptSamplesDependencies } from '../storage/bucket/service/kept-samples.ts'
import { mergedRestoredKeys, restoredKeys } from '../storage/data-directory/restored-blocks.ts'
import { repairOperations } from '../storage/shards/shared/repair-operations.ts'
import type { Deletion } from '../../protocols/bus/history-messages.ts'
import { unknownOriginOf, usedBuckets } from '../storage/data-directory/origin.ts'
import { hasHead } from '../storage/tsdb/wal-import/import-head.ts'
import { isRefusal } from '../storage/bucket/clients/bucket.ts'

export type HistoryPorts = Readonly<{
  compute: Compute
  disk: Disk
  clock: Clock
  random: Random
  logger: Logger
  metrics: MetricsRegistry
  notices?: KeptSamplesDependencies['notices']
  /** How often the bucket is listed. Default: every five minutes. */
  listEveryMs?: number
  /** How often new blocks are looked for. Default: twice a minute. */
  uploadEveryMs?: number
  /** Replaces the entry point of the bucket's thread, so that it can run on other adapters than Node's. */
  entry?: WorkerEntry
}>

/** What the history needs of a hive: one of its nodes uploads and compacts for all. */
export type HistoryOfHive = Readonly<{
  hive: Readonly<{
    bus: Bus
    membership: Pick<Membership, 'number' | 'table' | 'work' | 'clocks' | 'diskOf' | 'isAlive'>
  }>
  storage: HiveWindows
  /** The deletions that match samples with which this node has just joined. */
  missedDeletions?: readonly Deletion[]
}>

export type ServerHistory = Readonly<{
  queries: HistoryQueries
  deleting: Deleting
  /**
   * Repairs damaged blocks from the bucket now, as far as that is possible. Returns what the bucket itself has lost.
   */
  repair: () => Promise<readonly string[]>
  /** The data for the history page. @param nodeReports the result of `work` on each node; empty outside a hive. */
  overview(nodeReports: readonly HistoryWork[]): Promise<HistoryOverview>
  /** This node's pending uploads and problems, as a list of one; empty outside a hive. */
  work(): Promise<readonly HistoryWork[]>
  /** Sets the external labels after a reload. */
  identify(externalLabels: Labels): Promise<void>
  close(): Promise<void>
}>

/** The shortest retention of raw samples, and of points of 5 minutes. Less would remove them before downsampling. */
const rawRetentionMsMin = 40 * hourMs
const fiveMinutesRetentionMsMin = 240 * hourMs
const listEveryMsUsual = 5 * 60_000
/** How long a start waits for the bucket's listing. The first start waits longer, to report a wrong configuration. */
const startListMs = { first: 10_000, later: 2_000 }

/** Checks the settings without a request to the bucket. @throws PromhiveError CONFIG_INVALID */
export function checkHistory(settings: Settings, disk: Pick<Disk, 'read'>): void {
  const { flags } = settings
  const file = flags['objstore.config-file']
  if (file !== '' && flags['objstore.config'] !== '')
    throw new PromhiveError('CONFIG_INVALID', 'cannot use both --objstore.config-file and --objstore.config')
  const configText = file === '' ? flags['objstore.config'] : decodeText(disk.read(file))
  // Throws if the configuration is invalid
  objstoreConfigOf(configText, file || '--objstore.config')

  // The bucket's retention for each resolution, in milliseconds; 0 keeps the samples for ever
  const { raw, fiveMinutes, hour } = retentionOf(settings)
  const hasRetention = raw + fiveMinutes + hour > 0
  if (flags['history.compact'] === 'off' && hasRetention)
    throw new PromhiveError(
      'CONFIG_INVALID',
      'cannot use --retention.resolution-raw, -5m or -1h with --history.compact=off: compaction removes old blocks',
    )
  if (flags['history.delete-other-servers'] && flags['history.compact'] !== 'on')
    throw new PromhiveError('CONFIG_INVALID', 'cannot use --history.delete-other-servers without --history.compact=on')

  if (raw > 0 && raw < rawRetentionMsMin)
    throw new PromhiveError(
      'CONFIG_INVALID',
      'cannot keep samples for less than 40h (--retention.resolution-raw): they are downsampled after two days',
    )
  if (fiveMinutes > 0 && fiveMinutes < fiveMinutesRetentionMsMin)
    throw new PromhiveError(
      'CONFIG_INVALID',
      'cannot keep points of 5 minutes for less than 10d (--retention.resolution-5m): they are downsampled after two weeks',
    )
}

function maintenanceOptionsOf(settings: Settings): MaintenanceOptions {
  const { flags } = settings
  return {
    compacts: flags['history.compact'] as 'auto' | 'on' | 'off',
    retention: retentionOf(settings),
    mergesOverlapping: flags['compact.enable-vertical-compaction'],
    deletesOthers: flags['history.delete-other-servers'],
    deleteDelayMs: flags['delete-delay'],
  }
}

function retentionOf({ flags }: Settings): HistoryRetention {
  return {
    raw: flags['retention.resolution-raw'],
    fiveMinutes: flags['retention.resolution-5m'],
    hour: flags['retention.resolution-1h'],
  }
}

function threadSetupOf(
  settings: Settings,
  storage: Storage,
  options: Omit<HistoryOptions, 'cacheBytes'>,
): Omit<HistorySetup, 'claim'> {
  const { flags } = settings
  return {
    options: {
      ...options,
      cacheBytes: flags['history.cache-size'],
      pageCacheBytes: cacheBytes(settings.memory, 'history', pageCacheBytesDefault),
      maintenance: maintenanceOptionsOf(settings),
    },
    config: flags['objstore.config'],
    configFile: flags['objstore.config-file'],
    queryPool: storage.workers.queryMemory.pool.setup,
    userAgent: `Promhive/${buildInfo.version}`,
  }
}

/**
 * The first start with a bucket fails if the bucket does not exist or refuses the credentials. An outage of the bucket
 * never prevents a start.
 * @param member null unless the server is a node of a hive.
 */
export async function openHistory(
  settings: Settings,
  externalLabels: Labels,
  storage: Storage,
  ports: HistoryPorts,
  member: HistoryOfHive | null,
): Promise<ServerHistory> {
  const { disk, clock, logger, listEveryMs = listEveryMsUsual } = ports
  const { flags, dataDirectory } = settings
  // The interval for renewing the claim scales with that for listing
  const renewEveryMs = (listEveryMs * renewEveryMsUsual) / listEveryMsUsual
  const membership = member?.hive.membership ?? null

  // The downtime is the time since the newest local sample. If this disk is an old copy, only the bucket has the
  // samples of that time. A node of a hive has no downtime (Infinity), because other nodes may have samples of any time
  const newestMs = member === null ? await newestSampleMs(storage) : Infinity
  const downtime = downtimeOf(newestMs, storage.chunkRangeMs, clock.nowMs())

  const directory = `${dataDirectory}/promhive/history`
  makeDurableDirectory(disk, directory)
  const origin = readOrigin(disk, dataDirectory, logger)
  // The name of the bucket that this data directory has used last
  const lastBucket = usedBuckets({ disk, dataDirectory }).last
  const options = {
    directory,
    listEveryMs,
    identity: identityOf(flags, externalLabels),
    ...(membership && { node: String(membership.number) }),
  }
  // Identifies this process in the claim
  const writer = { seed: randomId(ports.random), hive: membership?.table.hive ?? '', node: membership?.number ?? 0 }
  const claim = { ...writer, renewEveryMs, origin }

  // The bucket's earlier deletions must not be applied to samples of unknown origin, such as those of a Prometheus
  const isAlone = membership === null || membership.table.nodes.length === 1
  const hasPrometheusHeadToImport = hasHead(disk, dataDirectory)
  const hasSamples = hasPrometheusHeadToImport || (await hasSamplesOfItsOwn(storage, { isAlone }))
  const unknownOrigin = unknownOriginOf({ disk, dataDirectory }, { hasSamples, isInHive: member !== null, isAlone })

  const ledger = await readLedgers(storage.workers)
  // The first check of the claim must know which deletions are the storage's own. `owner` has the external labels under
  // which a deletion was made, and an inherited deletion came with a backup or a joining node
  const deletions = requestsOf(ledger).map((deletion) => ({
    ...deletion,
    owner: deletion.owner ?? externalLabels,
    isInherited: deletion.isInherited === true,
  }))

  const client = new HistoryClient({
    entry: historyWorker,
    ...ports,
    setup: { ...threadSetupOf(settings, storage, options), claim, deletions },
  })
  try {
    await listAtStart(client, directory, ports)
    const opened = { client, directory, listEveryMs, renewEveryMs, downtime, ledger, origin, unknownOrigin, lastBucket }
    return await startParts(settings, storage, ports, member, opened)
  } catch (thrown) {
    // This gives up the claim. Otherwise the next start would wait for minutes, to rule out that this server is still
    // running
    await client.close()
    throw thrown
  }
}

/** With other nodes, the shards have the hive's samples, so only blocks from elsewhere count as this node's own. */
async function hasSamplesOfItsOwn(storage: Storage, { isAlone }: Readonly<{ isAlone: boolean }>): Promise<boolean> {
  if (!isAlone) return hasForeignBlocks(storage)
  const newestMs = await newestSampleMs(storage)
  return newestMs > -Infinity
}

/** What `openHistory` has prepared for `startParts`. */
type Opened = Readonly<{
  client: HistoryClient
  directory: string
  listEveryMs: number
  renewEveryMs: number
  downtime: ReturnType<typeof downtimeOf>
  ledger: Awaited<ReturnType<typeof readLedgers>>
  origin: ReturnType<typeof readOrigin>
  unknownOrigin: DeletingDependencies['unknownOrigin']
  lastBucket: string
}>

/** Starts the parts of the main thread that upload, delete, repair and query. */
async function startParts(
  { flags, dataDirectory, externalUrl }: Settings,
  storage: Storage,
  ports: HistoryPorts,
  member: HistoryOfHive | null,
  { client, directory, listEveryMs, renewEveryMs, downtime, ledger, origin, unknownOrigin, lastBucket }: Opened,
): Promise<ServerHistory> {
  const { disk, clock, logger } = ports
  const membership = member?.hive.membership ?? null
  // The latest status that the bucket's thread has reported. `listAtStart` has set it
  const status = (): HistoryStatus => client.status!

  // Local samples that match a missed deletion are kept and reported, because they may have been written after it
  const undeletedLocally = new KeptSamples('storage', { ...ports, externalUrl })
  undeletedLocally.report(member?.missedDeletions ?? [])
  // The same report for matching samples in the bucket
  const undeletedInBucket = new KeptSamples('bucket', { ...ports, externalUrl })

  // The stored comparison of storage and bucket, and the known deletions, which reads of the bucket must apply
  const state = new HistoryState({
    ...ports,
    directory,
    hive: membership?.table.hive ?? '',
    target: () => uploadTargetOf(status()),
    onDeletions(deletions) {
      undeletedLocally.update(deletions)
      undeletedInBucket.update(deletions)
      return client.hide(deletions)
    },
  })
  const commonDeps = { ...ports, state, status, list: () => client.call('list', null) }

  // Uploads, and the checks of uploaded blocks that precede the expiry of local ones
  const freeBytes = (): number =>
    membership === null ? freeBytesOf(disk, dataDirectory) : freeBytesForWindow(membership)
  const checks = new BlockChecks({ ...commonDeps, check: (request) => client.call('check', request) })
  const shipping = new Shipping({
    ...commonDeps,
    checks,
    rangeMs: storage.chunkRangeMs,
    directory: `${directory}/collected`,
    storage: connectStorage({ ...commonDeps, checks, storage, hive: member?.storage ?? null, listEveryMs, freeBytes }),
    discard: (ulid) => client.call('discard', ulid),
    ship: (window) => client.call('ship', window),
  })

  // In a hive, `turns` decides which node uploads, and `exchange` shares what the nodes know about the bucket
  const hive = member && {
    membership: member.hive.membership,
    turns: new HiveShipping({
      ...uploaderRoleOf(member.hive.membership),
      clock,
      shipping,
      uploadedUntilMs: () => status().uploadedUntilMs,
    }),
    exchange: new StateExchange({ bus: member.hive.bus, membership: member.hive.membership, state }),
  }

  // Deletions. Missed ones are repeated in blocks that came from a backup; a node of a hive did that before it joined
  const restoredBlockKeys = member === null ? restoredKeys(disk, `${dataDirectory}/promhive`, logger) : []
  const currentKeys = (): string[] => [...restoredBlockKeys, ...mergedRestoredKeys(disk, dataDirectory, logger)]
  const deleting = new Deleting({
    ...commonDeps,
    ...localDeletions(storage, restoredBlockKeys.length === 0 ? null : currentKeys, clock),
    renewEveryMs,
    unknownOrigin,
    kept: undeletedLocally,
    lastBucket,
    reportEarlier: async () => undeletedInBucket.report(await client.call('earlierDeletions', null)),
    ofAllServers: flags['history.delete-other-servers'],
    announce: async () => hive?.exchange.announce(),
    upload: () => client.call('uploadDeletions', null),
  })
  await deleting.load(ledger, origin?.deletions)

  // Catches up on what has happened while this server was down
  try {
    if (hive !== null) {
      await hive.exchange.pull()
    } else if (status().listedMs !== null) {
      // The bucket has been listed, so a single server can compare its blocks with it
      await shipping.observe().then(() => deleting.repeatMissed())
    }
  } catch (thrown) {
    logger.warn({ err: messageOf(thrown) }, 'The storage cannot be compared with the bucket now: it is tried again')
  }

  // Repair of damaged local blocks from the bucket
  const repair = new BucketRepair({
    ...commonDeps,
    client,
    workers: storage.workers,
    selectUploaded: (blocks) => storage.shipping!.uploaded(blocks),
    pullDeletions: hive && (() => hive.exchange.pull()),
    firstShards: storage.hive?.firstShards ?? storage.shards,
    directory: `${dataDirectory}/promhive/incoming/bucket`,
  })

  // The loop that drives these parts. Its `troubles` have the current error of each task, or null
  const uploads = startUploadLoop({ ...ports, client, shipping, deleting, repair, hive })
  const withUploadErrors = (problems: readonly string[]): string[] => {
    const distinct = new Set([...Object.values(uploads.troubles), ...problems])
    return [...distinct].filter((problem): problem is string => problem !== null && problem !== '')
  }

  ports.metrics.collect(async () => {
    // If the bucket's thread fails to answer, its last reported status is used
    const currentStatus = await client.call('status', null).catch(status)
    const waitingWindows = shipping.waiting().length
    const expiredBlocks = storage.removals.local
    return historyMetrics(currentStatus, waitingWindows, expiredBlocks, {
      upload: uploads.troubles.upload !== null,
      deletion: uploads.troubles.deletion !== null,
      check: checks.isFailing,
    })
  })

  return {
    deleting,
    async repair() {
      await repair.run({ isUrgent: true })
      await commonDeps.list().catch(() => {})

      // Verifying downloads the blocks, so one node does it for the whole hive
      const shouldVerify = membership === null || uploaderRoleOf(membership).isOwn()
      const verifyProblems = shouldVerify ? await checks.verify() : []
      return [...verifyProblems, ...bucketLosses(status(), state)]
    },
    queries: new HistoryQueries({
      client,
      clock,
      scope: readScopes({ ...commonDeps, storage, downtime }),
      lacksDeletions: () => deleting.lacksDeletions(),
      // A refused claim means that another server uses the same external labels
      sharesLabels: () => status().standing.state === 'refused',
      ofOtherNodes: () => (hive === null ? [] : blocksOfOtherNodes(status(), hive.exchange)),
      rulesReadOthers: flags['history.rules-read-other-servers'],
      rawSamplesMax: flags['query.raw-samples-max'],
      timeoutMs: flags['query.timeout'],
      downsampling: flags['query.auto-downsampling'],
    }),
    async overview(nodeReports) {
      const overview = await client.call('overview', null)
      if (nodeReports.length > 0) return withNodeReports(overview, nodeReports)
      return { ...overview, waiting: shipping.waiting(), problems: withUploadErrors(overview.problems) }
    },
    async work() {
      if (membership === null) return []
      const node = nodeOf(membership.table, membership.number)?.name ?? ''
      const { problems } = await client.call('overview', null)
      return [{ node, waiting: shipping.waiting(), problems: withUploadErrors(problems) }]
    },
    identify: (labels) => client.identify(identityOf(flags, labels)),
    close() {
      uploads.stop()
      hive?.exchange.close()
      return client.close()
    },
  }
}

function identityOf(flags: Settings['flags'], externalLabels: Labels): HistoryIdentity {
  return { externalLabels, replicaLabels: flags['query.replica-label'] }
}

/** A text that identifies where a node uploads to, its upload target: the bucket and the external labels. */
function uploadTargetOf({ bucket, identity }: HistoryStatus, labels = identity.externalLabels): string {
  return `${bucket} ${printLabels(labels)}`
}

/** The blocks that nodes of this hive have uploaded under other external labels, as during a change of the labels. */
function blocksOfOtherNodes(status: HistoryStatus, exchange: StateExchange): SourceExtent[] {
  const { last: latestTargetByNode, all: targetsSinceStart } = exchange.targets
  const localTarget = uploadTargetOf(status)
  const otherTargets = new Set(latestTargetByNode.values().filter((target) => target !== localTarget))

  const uploadedTo = (targets: ReadonlySet<string>, sources: readonly SourceExtent[]): SourceExtent[] =>
    targets.size === 0 ? [] : sources.filter(({ labels }) => targets.has(uploadTargetOf(status, labels)))
  // When all nodes have the new labels, the status still lists the blocks with the old ones as another server's
  // (`duplicates`), until the bucket is listed again
  return [...uploadedTo(otherTargets, status.sources), ...uploadedTo(targetsSinceStart, status.duplicates)]
}

/** Messages for the operator about this server's damaged or lost blocks in the bucket. */
function bucketLosses({ ownBlocks, trouble }: HistoryStatus, { coverage }: HistoryState): string[] {
  if (trouble !== null) return [`the bucket cannot be checked: ${trouble}`]

  const damaged = ownBlocks
    .filter(({ state }) => state === 'damaged')
    .map(({ ulid }) => `block ${ulid} in the bucket is damaged: restore it, or mark it for deletion`)
  const lost = knownLosses(coverage, ownBlocks).map(
    (range) => `the bucket has lost samples ${printSpan(range)}: the local ones are uploaded again`,
  )
  return [...damaged, ...lost]
}

/**
 * The operations on the local storage that deletions need.
 * @param restoredBlockKeys is null unless the storage was restored.
 */
function localDeletions(
  storage: Storage,
  restoredBlockKeys: (() => readonly string[]) | null,
  clock: Clock,
): Pick<DeletingDependencies, 'ledger' | 'append' | 'deleteInRestored' | 'matchingSamples'> {
  return {
    ledger: () => readLedgers(storage.holders),
    deleteInRestored:
      restoredBlockKeys &&
      ((deletions) =>
        storage.workers.requestAll(repairOperations.deleteInBlocks, { keys: restoredBlockKeys(), deletions })),
    matchingSamples: (deletions) => matchingSamples(storage.holders, deletions),
    async append(deletion) {
      const { pending } = await storage.appender.appendDeletion(deletion)
      if (pending) await awaitDeletions(storage.appender, clock)
    },
  }
}

/** Adds what the nodes of a hive report to this node's overview. */
function withNodeReports(overview: Omit<HistoryOverview, 'waiting'>, reports: readonly HistoryWork[]): HistoryOverview {
  // The shortest list of waiting blocks is the most current one: its node knows of the most uploads
  const waitingLists = reports.map((report) => report.waiting)
  const waiting = waitingLists.reduce((shortest, list) => (list.length < shortest.length ? list : shortest))

  const localProblems = new Set(overview.problems)
  const nodeProblems = reports.flatMap(({ node, problems }) =>
    problems.filter((problem) => !localProblems.has(problem)).map((problem) => `${node}: ${problem}`),
  )
  return { ...overview, waiting, problems: [...nodeProblems, ...overview.problems] }
}

/** Sets `client.status`, and lists the bucket. Throws if the bucket refuses that on its first use by this directory. */
async function listAtStart(
  client: HistoryClient,
  directory: string,
  { disk, clock, logger }: HistoryPorts,
): Promise<void> {
  client.status = await client.call('status', null)
  const usedMarker = `${directory}/used`
  // Either file shows that this directory has used a bucket before
  const isFirstUse = !disk.exists(usedMarker) && !disk.exists(`${directory}/servers.json`)

  const listed = client.call('list', null).then(
    () => {
      if (isFirstUse) replaceFile(disk, usedMarker, new Uint8Array(0))
    },
    (thrown: unknown) => {
      if (isFirstUse && isRefusal(thrown)) throw thrown
      logger.warn({ err: messageOf(thrown) }, 'The history cannot be read now')
    },
  )
  await within(clock, isFirstUse ? startListMs.first : startListMs.later, listed)
}

/**
 * One node does the bucket's work for the whole hive. `isOwn` says whether it is this node, and `rank` staggers the
 * others, so that they do not all take over at once.
 */
function uploaderRoleOf(
  membership: HistoryOfHive['hive']['membership'],
): Pick<HiveShippingDependencies, 'isOwn' | 'rank'> {
  const { number, work } = membership
  return {
    isOwn: () => work.isOwn(taskItem('history')),
    rank: () => currentNodes(membership.table).findIndex((node) => node.number === number),
  }
}
