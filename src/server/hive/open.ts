// Opens a node of a hive: its membership, and the storage functions that differ from those of a single node.
// Only loaded if --cluster.nats is set.
import { currentNodes } from '../../../protocols/http/node-states.ts'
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
import { shardsOf } from '../../data-directory/layout.ts'
import type { Storage } from '../storage/storage.ts'
import { joinHive, type Hive } from './join.ts'
import { MemberStorage } from './member-storage.ts'
import { podZone } from './pod-zone.ts'
import { isScaledAway } from './scale-down.ts'
import { sendRest } from './send-rest.ts'
import { originOf } from '../../data-directory/origin.ts'
import { readOrigin } from '../../storage/shared/origin-file.ts'
import { originFile } from '../../../protocols/http/backup-responses.ts'

export type HiveNode = Readonly<{
  hive: Hive
  storage: MemberStorage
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
  startOver(deps.disk, dataDirectory)
  const shards = shardsOf(deps.disk, dataDirectory)
  const isNew = !deps.disk.exists(`${dataDirectory}/promhive/member.json`)
  // until now, the node had its own log, whose records must be added to the shards
  if (isNew && shards !== null) {
    const alone = await openAlone()
    await sendRest(settings, loaded, alone, logger)
    await alone.close()
  }
  const isRestored = blockNames(deps.disk, dataDirectory).length > 0 || deps.disk.exists(`${dataDirectory}/${originFile}`)
  const hasData = isNew && (shards !== null || isRestored)
  const setDataAside = async (): Promise<void> => {
    const alone = await openAlone()
    const write = async (directory: string): Promise<void> =>
      void (await alone.workers.requestAll(operations.snapshotTo, { directory, skipHead: false }))
    const origin = (): ReturnType<typeof originOf> => originOf({ ...deps, dataDirectory }, alone.workers)
    try {
      const found = flags['objstore.config-file'] + flags['objstore.config'] === '' ? null : await origin()
      // A data directory of release 0.3 has no record of the deletions that it has applied
      if (found !== null && (found.id || readOrigin(deps.disk, dataDirectory, logger) !== null)) {
        const { repeatMissedDeletions } = await import('./missed-deletions.ts')
        await repeatMissedDeletions({ ...loaded.config.global, origin: found, appender: alone.appender }, settings, deps)
      }
      await seal({ ...deps, dataDirectory, origin }, write)
    } finally {
      await alone.close()
    }
    startOver(deps.disk, dataDirectory)
  }
  const http = nodeHttp({ environment: {}, userAgent: 'promhive' })
  const [statefulSet, kubeconfig] = [flags['cluster.stateful-set'], flags['kubernetes.monitors.kubeconfig-file']]
  const ports = { disk: deps.disk, http, environment: process.env, logger }
  const hive = await joinHive(
    {
      flags,
      dataDirectory,
      routePrefix,
      zone: flags['cluster.zone'] || (await podZone(kubeconfig, ports)),
      certificate: web?.current().tls ? () => web.fingerprint() : null,
      headBytes: settings.memory.headBytes,
      shards,
      setDataAside: hasData ? setDataAside : null,
    },
    deps,
  )
  const storage = new MemberStorage({ ...deps, ...hive, http, dataDirectory, autoSplit: flags['cluster.auto-split'] })
  hive.membership.isLogUnresponsive = () => storage.isLogUnresponsive
  const leave = async (): Promise<void> => {
    if (statefulSet === '' || !(await isScaledAway(statefulSet, flags['cluster.name'], kubeconfig, ports))) return
    logger.info({ statefulSet }, 'The StatefulSet was scaled down: this node gives its samples to others, and ends then')
    await hive.membership.leave()
  }
  const { clocks, table } = hive.membership
  const clockChecked = clocks.whenCompared(currentNodes(table).length - 1)
  return { hive, storage, clockChecked, leave }
}
