// Creates the parts of a server that need its open storage, and connects them. server.ts calls these steps in the order
// in which they appear here.
import { hostname } from 'node:os'
import { hasLeft } from '../../../../protocols/http/node-states.ts'
import { nodeClouds } from '../../../core/ports/node/clouds/clouds.ts'
import { nodeKeys } from '../../../core/ports/node/keys.ts'
import { nodeResolver } from '../../../core/ports/node/resolver.ts'
import { nodeWatcher } from '../../../core/ports/node/watcher.ts'
import { decompressors } from '../../storage/decompressors.ts'
import { handleRouteChannels } from '../../alertmanager/route-channels.ts'
import { Admin } from '../admin.ts'
import type { DeletedSeries } from '../deleted-series.ts'
import { Roles } from '../roles.ts'
import { requestEveryone } from '../../../replication/peers/request-everyone.ts'
import type { ServerHistory } from '../../history.ts'
import type { Storage } from '../../storage/storage.ts'
import { tracedHttp } from '../../tracing/traced-http.ts'
import { agentMetrics } from '../../storage/agent-metrics.ts'
import { limitMetrics, limitStatus } from '../../storage/limit-status.ts'
import { storageMetrics } from '../../storage/storage-metrics.ts'
import { nodeOf } from '../../../../protocols/bus/cluster-table.ts'
import { channels } from '../../../../protocols/bus/control.ts'
import { takeOver } from '../../../storage/data-directory/takeover.ts'
import { randomId } from '../../../core/ports/random.ts'
import { noteRunWithoutBucket } from '../../../storage/data-directory/origin.ts'
import { UseRecorder } from '../../../storage/metric-use/use-recorder.ts'
import { usageOperations } from '../../../storage/shards/shared/usage-operations.ts'
import type { ServerDependencies, SharedParts } from './shared-parts.ts'

export type StorageContext = SharedParts & ServerDependencies & Readonly<{ storage: Storage }>

/** Imports the data that a Prometheus has left in the directory. Must end before newer samples are appended. */
export async function importPrometheusData({ settings, storage, outside, logger }: StorageContext): Promise<void> {
  const imported = await takeOver(settings.dataDirectory, {
    appender: storage.appender,
    disk: outside.disk,
    decompress: decompressors,
    logger: logger.child({ component: 'tsdb' }),
    chunkRangeMs: storage.chunkRangeMs,
  })
  storage.filesDamaged += imported?.damages ?? 0
}

export function collectStorageMetrics({ settings, storage, metrics, member }: StorageContext): void {
  const { isAgent } = settings
  metrics.collect(async () => {
    const families = await storageMetrics(storage)
    return isAgent ? [...families, ...agentMetrics(families, storage.appender.exemplarsAppended)] : families
  })
  if (!isAgent) metrics.collect(async () => limitMetrics(await limitStatus(storage, settings.memory)))
  if (member !== null) metrics.collect(() => [...member.hive.metrics(), ...member.storage.metrics()])
}

/** Opens the history in the bucket. Without a bucket, records that the server runs without one, and returns null. */
export async function openHistoryIfConfigured(context: StorageContext): Promise<ServerHistory | null> {
  const { settings, storage, member, loaded, compute, clock, random, metrics, notifications, logger } = context
  const { disk } = context.outside

  if (settings.hasHistory) {
    const { openHistory } = await import('../../history.ts')
    const ports = {
      compute,
      disk,
      clock,
      random,
      metrics,
      notices: notifications,
      logger: logger.child({ component: 'history' }),
    }
    return openHistory(settings, loaded.config.global.externalLabels, storage, ports, member)
  }

  if (!settings.isAgent) {
    // The id for a storage that has none yet. All nodes of a hive use the hive's id
    const id = member?.hive.membership.table.hive ?? randomId(random)
    noteRunWithoutBucket({ disk, dataDirectory: settings.dataDirectory }, id, logger)
  }
  return null
}

export function createRoles(context: StorageContext, history: ServerHistory | null): Roles {
  const { settings, storage, loaded, member, alertmanager, outside, tracing, clock, random, metrics, logger } = context
  return new Roles(settings, storage, loaded, {
    clock,
    random,
    ...outside,
    withPast: context.trial?.withPast,
    tracedHttp: tracedHttp(outside.http, tracing),
    tracer: tracing,
    resolver: nodeResolver(),
    keys: nodeKeys(),
    clouds: nodeClouds(),
    watcher: nodeWatcher(),
    environment: process.env,
    scopeLabel: context.scopeLabel,
    maintenance: context.maintenance,
    sharedStates: [
      context.maintenance.records,
      ...Object.values(context.statusPage),
      context.keptAvailability.records,
      ...(context.access === null ? [] : [context.access.signOuts.records]),
    ],
    hostname: hostname(),
    metrics,
    logger,
    hive: member && { ...member.hive, gossip: member.storage.ruleGossip },
    ...(history !== null && { history: history.queries }),
    incidents: context.incidents,
    ownAlertmanager: alertmanager?.own() ?? null,
  })
}

export function createAdmin(context: StorageContext, history: ServerHistory | null, deleted: DeletedSeries): Admin {
  const { settings, storage, member, outside, clock, random } = context
  return new Admin({
    history,
    workers: storage.workers,
    holders: storage.holders,
    appender: storage.appender,
    disk: outside.disk,
    clock,
    random,
    dataDirectory: settings.dataDirectory,
    alertmanagerDirectory: settings.flags['alertmanager.storage.path'],
    pushedGroups: context.pushedGroups,
    hiveTable: member === null ? undefined : () => member.hive.membership.table,
    isDrained: () => member !== null && hasLeft(nodeOf(member.hive.membership.table, member.hive.membership.number)),
    catchUp: member?.storage.catchUp.bind(member.storage),
    orderOthers: member?.storage.order.bind(member.storage) ?? null,
    repair: member?.storage.repair,
    onDeleted: () => deleted.notifyAll(),
  })
}

/**
 * Lets the other nodes send requests to these parts. Returns the client for requests to all nodes; null outside a hive.
 */
export function connectToHive(
  { member, alertmanager, writtenMetadata, clock, logger }: StorageContext,
  { roles, admin, history }: Readonly<{ roles: Roles; admin: Admin; history: ServerHistory | null }>,
): ReturnType<typeof requestEveryone> | null {
  if (member === null) return null

  const { control } = roles
  // `obey` does this node's part of a deletion, snapshot or backup that another node has ordered
  member.storage.serve({ obey: (order) => admin.obey(order) })
  control.handle(channels.writtenMetadata, (metric) => writtenMetadata.list(metric))
  control.handle(channels.queryCosts, (request) => roles.queries.costs.list(request))
  control.handle(channels.shardReplicas, () => member.storage.replicas())
  control.handle(channels.historyWork, async () => (await history?.work()) ?? [])
  handleRouteChannels(control, alertmanager?.running() ?? null, member.hive.name, clock)

  const everyone = requestEveryone({
    ...member.hive,
    request: (channel, request) => control.request(channel, request),
    logger,
  })
  roles.requestEveryone = everyone.request
  return everyone
}

/** Creates the record of which metrics are read, and lets other nodes request it. */
export function createUseRecorder(
  { settings, storage, outside, clock, logger }: StorageContext,
  { control }: Roles,
  everyone: ReturnType<typeof requestEveryone> | null,
): UseRecorder {
  const recorder = new UseRecorder({
    disk: outside.disk,
    clock,
    logger: logger.child({ component: 'tsdb' }),
    dataDirectory: settings.dataDirectory,
    recentUse: (fromMs) => storage.workers.requestAll(usageOperations.recentUse, { fromMs }),
    hive: everyone && {
      rows: (onMissing) => everyone.request(channels.metricUse, null, onMissing),
    },
  })
  if (everyone !== null) control.handle(channels.metricUse, () => recorder.rows())
  return recorder
}
