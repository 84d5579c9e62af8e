// Opens a node of a hive: its membership, and the storage functions that differ from those of a single node.
// Only loaded for a node of a hive.
//
// Before the node founds or joins a hive, existing-data.ts prepares the samples that it already has.
import { currentNodes } from '../../../protocols/http/node-states.ts'
import type { Deletion } from '../../../protocols/bus/history-messages.ts'
import type { Logger } from '../../core/base/logger.ts'
import { nodeClock } from '../../core/ports/node/clock.ts'
import { nodeDisk } from '../../core/ports/node/disk.ts'
import { nodeHttp } from '../../core/ports/node/http/http.ts'
import { nodeRandom } from '../../core/ports/node/random.ts'
import { WebConfigFile } from '../../web/api/edge/web-security.ts'
import { webFiles } from '../../config/node/web-files.ts'
import { recordDenseDefault } from '../../storage/data-directory/dense-default.ts'
import { startOver } from '../../storage/data-directory/sealed-blocks.ts'
import { setAsideUnsentLog } from '../../storage/data-directory/unsent-log.ts'
import type { Settings } from '../prometheus/settings.ts'
import type { Loaded } from '../prometheus/configuration.ts'
import { firstShardsOf } from '../../../protocols/bus/cluster-table.ts'
import { finishResharding } from '../../storage/data-directory/founder-shards.ts'
import type { Storage } from '../storage/storage.ts'
import { channels } from '../../../protocols/bus/control.ts'
import type { ClusterBackend } from '../../web/api/prometheus/cluster-routes.ts'
import type { BackendDependencies } from '../prometheus/backend.ts'
import { clusterBackend } from './cluster-backend.ts'
import { prepareExistingData } from './existing-data.ts'
import { checkHiveFlags, joinHive, type Hive } from './join.ts'
import type { ManagedNode } from './managed/managed-node.ts'
import { MemberStorage } from './member-storage.ts'
import { readNodePasswords } from './node-passwords.ts'
import { podZone } from './pod-zone.ts'
import { isScaledAway } from './scale-down.ts'
import type { SetupWarnings } from '../../replication/setup/setup-warnings.ts'

export type HiveNode = Readonly<{
  hive: Hive
  storage: MemberStorage
  /** Set if the hive runs its own NATS servers; null with external ones (--cluster.nats). */
  managed: ManagedNode | null
  /** The secrets that sign the cookies of sessions: the first signs, and all are accepted. */
  sessionSecrets: () => string[]
  /** Creates the hive's part of the API. `request` asks all nodes, and `setupWarnings` gives null until they exist. */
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
  const webConfigPath = flags['web.config.file']
  const web = webConfigPath === '' ? null : new WebConfigFile(webConfigPath, webFiles)
  checkHiveFlags(flags)
  const passwords = readNodePasswords(flags['cluster.password-file'], (path) => webFiles.read(path))

  // To bring its samples into another hive, a node writes them all as blocks. If the last run ended just after that,
  // `startOver` resets the data directory to these blocks. Otherwise it does nothing
  startOver(deps.disk, dataDirectory)

  let managed: ManagedNode | null = null
  const runsNatsItself = flags['cluster.nats'] === ''
  if (runsNatsItself) {
    const managedModule = await import('./managed/managed-node.ts')
    managed = await managedModule.ManagedNode.open(settings, deps)
  }

  const existingData = await prepareExistingData({ settings, loaded, openAlone, managed, deps })

  // The empty environment keeps proxy variables away from requests to other nodes and to Kubernetes
  const http = nodeHttp({ environment: {}, userAgent: 'promhive' })
  const statefulSet = flags['cluster.stateful-set']
  const kubeconfig = flags['kubernetes.monitors.kubeconfig-file']
  const kubernetesPorts = { disk: deps.disk, http, environment: process.env, logger }

  const zone = flags['cluster.zone'] || (await podZone(kubeconfig, kubernetesPorts))
  // With external NATS, other nodes connect to this node's web port, and check the fingerprint of its certificate
  const isReachedByWebTls = managed === null && web !== null && Boolean(web.current().tls)
  const hive = await joinHive(
    {
      flags,
      dataDirectory,
      routePrefix,
      managed,
      zone,
      certificate: isReachedByWebTls ? () => web.fingerprint() : null,
      headBytes: settings.memory.headBytes,
      shards: existingData.foundingShards,
      setDataAside: existingData.sealForImport,
    },
    deps,
  )
  setAsideUnsentLog(deps.disk, dataDirectory)
  // If this node has founded the hive with another number of shards than its data had, this completes the change
  finishResharding(deps.disk, dataDirectory, firstShardsOf(hive.membership.table))
  recordDenseDefault({ ...deps, dataDirectory }, hive.membership.table.isDenseByDefault === true, logger)

  const storage = new MemberStorage({
    ...deps,
    ...hive,
    http: managed?.http ?? http,
    dataDirectory,
    passwords,
    autoSplit: flags['cluster.auto-split'],
    forwardsWrites: flags['web.enable-remote-write-receiver'] && flags['cluster.forward-writes'],
    forwardsDeltas: settings.features.has('otlp-deltatocumulative') && flags['cluster.forward-writes'],
  })
  managed?.attach(hive.membership, storage)
  storage.watchAvailability()

  const leave = async (): Promise<void> => {
    if (statefulSet === '') return
    const podName = flags['cluster.name']
    const isPodRemoved = await isScaledAway(statefulSet, podName, kubeconfig, kubernetesPorts)
    if (!isPodRemoved) return

    logger.info(
      { statefulSet },
      'The StatefulSet was scaled down: this node moves its replicas to other nodes, and then exits',
    )
    await hive.membership.leave()
  }

  const backend = apiBackendFactory(flags['cluster.hive'], { hive, storage, managed })
  const { clocks, table } = hive.membership
  const otherNodeCount = currentNodes(table).length - 1
  const clockChecked = clocks.whenCompared(otherNodeCount)
  const sessionSecrets = (): string[] => managed?.sessionSecrets() ?? passwords.sessionSecrets(hive.membership.table)
  return {
    hive,
    storage,
    managed,
    sessionSecrets,
    backend,
    missedDeletions: existingData.missedDeletions(),
    clockChecked,
    leave,
  }
}

function apiBackendFactory(
  hiveName: string,
  { hive, storage, managed }: Pick<HiveNode, 'hive' | 'storage' | 'managed'>,
): HiveNode['backend'] {
  return (request, setupWarnings) => {
    const listReplicas = () => request(channels.shardReplicas, null)
    const baseBackend = clusterBackend(hiveName, hive.membership, listReplicas, {
      recordsSpooled: () => storage.recordsSpooled,
      unsettled: () => storage.unsettled(),
      natsFull: () => hive.natsFull(),
      warnings: () => [...storage.warnings(), ...(setupWarnings()?.list ?? []), ...hive.natsWarnings()],
      missingReceiversOf: (node) => setupWarnings()?.missingReceiversOf(node) ?? [],
      receiverStatusOf: (node) => setupWarnings()?.receiverStatusOf(node) ?? {},
      testReceivers: async () => setupWarnings()?.testReceivers(),
      soleTargetsOf: (node) => setupWarnings()?.soleTargetsOf(node) ?? 0,
      whyNotAvailable: () => storage.whyNotAvailable(),
      nodeReports: () => storage.nodeReports(),
      natsHealth: hive.natsHealth,
      isInPods: process.env['KUBERNETES_SERVICE_HOST'] !== undefined,
    })
    return managed?.extend(baseBackend) ?? baseBackend
  }
}
