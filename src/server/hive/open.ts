// Opens a node of a hive: its membership, and the storage functions that differ from those of a single node.
// Only loaded for a node of a hive.
//
// A node that brings samples into an existing hive first seals them: it writes them all as blocks that the hive can
// import. `startOver` then resets the data directory to these blocks, and does nothing if it is not sealed.
// A node that founds a hive keeps its shards. Only with --cluster.init can --cluster.shards change their number
// (src/data-directory/founder-shards.ts).
import { currentNodes } from '../../../protocols/http/node-states.ts'
import type { Deletion } from '../../../protocols/bus/history-messages.ts'
import type { StorageOrigin } from '../../../protocols/bus/peer-message.ts'
import { matchingSamples } from '../../history/service/kept-samples.ts'
import type { Logger } from '../../base/logger.ts'
import { nodeClock } from '../../ports/node/clock.ts'
import { nodeDisk } from '../../ports/node/disk.ts'
import { nodeHttp } from '../../ports/node/http/http.ts'
import { nodeRandom } from '../../ports/node/random.ts'
import { WebConfigFile } from '../../api/edge/web-security.ts'
import { webFiles } from '../../config/node/web-files.ts'
import { seal, startOver } from '../../replication/replicas/sealed-blocks.ts'
import { operations } from '../../storage/shared/operations.ts'
import type { Settings } from '../prometheus/settings.ts'
import type { Loaded } from '../prometheus/configuration.ts'
import { blockNames } from '../../tsdb/block/directory.ts'
import { firstShardsOf } from '../../../protocols/bus/cluster-table.ts'
import { finishResharding, prepareResharding } from '../../data-directory/founder-shards.ts'
import { shardsOf } from '../../data-directory/layout.ts'
import type { Storage } from '../storage/storage.ts'
import { channels } from '../../../protocols/bus/control.ts'
import type { ClusterBackend } from '../../api/prometheus/cluster-routes.ts'
import type { BackendDependencies } from '../prometheus/backend.ts'
import { clusterBackend } from './cluster-backend.ts'
import { checkHiveFlags, joinHive, type Hive, type JoinDependencies } from './join.ts'
import type { ManagedNode } from './managed/managed-node.ts'
import { MemberStorage } from './member-storage.ts'
import { podZone } from './pod-zone.ts'
import { isScaledAway } from './scale-down.ts'
import { sendRest } from './send-rest.ts'
import type { SetupWarnings } from '../../replication/setup/setup-warnings.ts'
import { originOf } from '../../data-directory/origin.ts'
import { readOrigin } from '../../storage/shared/origin-file.ts'
import { originFile } from '../../../protocols/http/backup-responses.ts'

export type HiveNode = Readonly<{
  hive: Hive
  storage: MemberStorage
  /** The parts with which a hive runs NATS itself; null with --cluster.nats. */
  managed: ManagedNode | null
  /** The hive's part of the API. @param request asks all nodes. */
  backend: (request: BackendDependencies['request'], setupWarnings: () => SetupWarnings | null) => ClusterBackend
  /** The deletions in the bucket that match samples with which this node has just joined. */
  missedDeletions: readonly Deletion[]
  /** Resolves when this node knows whether its clock is wrong, or has no other node to compare it with. */
  clockChecked: Promise<void>
  /** If this node's pod was removed by scaling down: resolves when other nodes have all its samples. */
  leave: () => Promise<void>
}>

/** @param openAlone opens the storage as that of a single node. */
export async function openHiveNode(
  settings: Settings,
  loaded: Loaded,
  openAlone: () => Promise<Storage>,
  logger: Logger,
): Promise<HiveNode> {
  const { flags, dataDirectory, routePrefix } = settings
  const deps = { clock: nodeClock(), random: nodeRandom(), disk: nodeDisk(), logger }
  const webConfig = flags['web.config.file']
  const web = webConfig === '' ? null : new WebConfigFile(webConfig, webFiles)
  checkHiveFlags(flags)
  // The last run may have ended after sealing
  startOver(deps.disk, dataDirectory)

  const managed =
    flags['cluster.nats'] === ''
      ? await (await import('./managed/managed-node.ts')).ManagedNode.open(settings, deps)
      : null

  // Null unless a storage has run in this directory
  const shards = shardsOf(deps.disk, dataDirectory)
  const isNewMember = !deps.disk.exists(`${dataDirectory}/promhive/member.json`)
  // A failed --cluster.init or --cluster.join may have left this file, which marks a hive that runs NATS itself
  if (isNewMember && managed === null) deps.disk.remove(`${dataDirectory}/cluster/roster.json`)

  // A former single server has a log of its own. Opening its storage applies that log to the shards, and `sendRest`
  // sends the backlog of remote write
  if (isNewMember && shards !== null) {
    const singleStorage = await openAlone()
    await sendRest(settings, loaded, singleStorage, logger)
    await singleStorage.close()
  }

  const isRestored =
    blockNames(deps.disk, dataDirectory).length > 0 || deps.disk.exists(`${dataDirectory}/${originFile}`)
  const hasData = isNewMember && (shards !== null || isRestored)

  const { externalLabels } = loaded.config.global
  // A backup may have samples that were deleted after it was taken. The bucket knows these deletions, which are applied
  // before the restored blocks reach the hive
  const bucketDeletions = hasData && settings.hasHistory ? await import('./missed-deletions.ts') : null
  await bucketDeletions?.deleteInRestoredBlocks(externalLabels, settings, deps)

  // The number of shards that the hive gets if this node founds it
  let foundingShards = shards
  const wantsOtherShards = settings.given.has('cluster.shards') && shards !== null && shards !== flags['cluster.shards']
  if (managed?.mayFound === true && wantsOtherShards) {
    const singleStorage = await openAlone()
    try {
      if (await prepareResharding(singleStorage.workers, { ...deps, dataDirectory }))
        foundingShards = flags['cluster.shards']
    } finally {
      await singleStorage.close()
    }
  }

  // `joinHive` calls `setDataAside` if the hive exists already, to seal this node's samples. Deletions in the bucket
  // that still match some of these samples are not applied, but noted, so that the operator can be warned
  let missedDeletions: readonly Deletion[] = []
  const setDataAside = async (): Promise<void> => {
    const singleStorage = await openAlone()
    const writeBlocks = async (directory: string): Promise<void> => {
      await singleStorage.workers.requestAll(operations.snapshotTo, { directory, skipHead: false })
    }
    // The origin identifies the storage, and lists the deletions that it has applied
    const origin = (): ReturnType<typeof originOf> => originOf({ ...deps, dataDirectory }, singleStorage.workers)

    try {
      const storageOrigin = await origin()
      if (bucketDeletions !== null && storageOrigin !== null && isIdentified(storageOrigin, dataDirectory, deps)) {
        const unapplied = await bucketDeletions.missedDeletions(storageOrigin, externalLabels, settings, deps)
        missedDeletions = await matchingSamples(singleStorage.workers, unapplied)
      }
      await seal({ ...deps, dataDirectory, origin }, writeBlocks)
    } finally {
      await singleStorage.close()
    }
    startOver(deps.disk, dataDirectory)
  }

  const http = nodeHttp({ environment: {}, userAgent: 'promhive' })
  const statefulSet = flags['cluster.stateful-set']
  const kubeconfig = flags['kubernetes.monitors.kubeconfig-file']
  const ports = { disk: deps.disk, http, environment: process.env, logger }
  const hive = await joinHive(
    {
      flags,
      dataDirectory,
      routePrefix,
      managed,
      zone: flags['cluster.zone'] || (await podZone(kubeconfig, ports)),
      certificate: managed === null && web?.current().tls ? () => web.fingerprint() : null,
      headBytes: settings.memory.headBytes,
      shards: foundingShards,
      setDataAside: hasData ? setDataAside : null,
    },
    deps,
  )
  finishResharding(deps.disk, dataDirectory, firstShardsOf(hive.membership.table))

  const storage = new MemberStorage({
    ...deps,
    ...hive,
    http: managed?.http ?? http,
    dataDirectory,
    autoSplit: flags['cluster.auto-split'],
  })
  managed?.attach(hive.membership, storage)
  storage.watchAvailability()

  const leave = async (): Promise<void> => {
    if (statefulSet === '' || !(await isScaledAway(statefulSet, flags['cluster.name'], kubeconfig, ports))) return
    logger.info(
      { statefulSet },
      'The StatefulSet was scaled down: this node moves its replicas to other nodes, and then exits',
    )
    await hive.membership.leave()
  }

  const backend: HiveNode['backend'] = (request, setupWarnings) => {
    const common = clusterBackend(flags['cluster.hive'], hive.membership, () => request(channels.shardReplicas, null), {
      recordsSpooled: () => storage.recordsSpooled,
      unsettled: () => storage.unsettled(),
      natsFull: () => hive.natsFull(),
      warnings: () => [...storage.warnings(), ...(setupWarnings()?.list ?? [])],
      missingReceiversOf: (node) => setupWarnings()?.missingReceiversOf(node) ?? [],
      whyNotAvailable: () => storage.whyNotAvailable(),
      nodeReports: () => storage.nodeReports(),
      natsHealth: hive.natsHealth,
      isInPods: process.env['KUBERNETES_SERVICE_HOST'] !== undefined,
    })
    return managed?.extend(common) ?? common
  }

  const { clocks, table } = hive.membership
  const otherNodeCount = currentNodes(table).length - 1
  const clockChecked = clocks.whenCompared(otherNodeCount)
  return { hive, storage, managed, backend, missedDeletions, clockChecked, leave }
}

/** A data directory of release 0.3 has neither an id nor an origin file, so its missed deletions are unknown. */
function isIdentified(origin: StorageOrigin, dataDirectory: string, { disk, logger }: JoinDependencies): boolean {
  return Boolean(origin.id) || readOrigin(disk, dataDirectory, logger) !== null
}
