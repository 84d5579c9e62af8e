// Builds an Alertmanager from ports: stores, peer and receivers.
// It uses neither sockets nor files nor clocks directly, so a simulation can run whole clusters.
//
// The Alertmanager runs standalone, or embedded in `promhive serve`. Its peer shares silences and the notification log
// (nflog) with other Alertmanagers, and gives each a turn to notify, so that only one does.
import { ActorRuntime } from '../../../actors/runtime/runtime.ts'
import type { GossipHive } from '../../../cluster/shared-state/hive-peer.ts'
import { SendGuard } from '../../../cluster/shared-state/guarded-sends.ts'
import type { GossipOptions } from '../../../cluster/gossip/options.ts'
import { stateBytesMaxFor } from '../../../cluster/gossip/full-state.ts'
import { openPeer } from '../../../cluster/gossip/peer.ts'
import { DurableAlerts, resolvedKeptMs } from '../../alerting/alertmanager/alerts/durable-alerts.ts'
import { started, stopped } from '../../alerting/alertmanager/events/event-data.ts'
import { noEventOutputs } from '../../alerting/alertmanager/events/output.ts'
import { EventRecorder, type RecorderDependencies } from '../../alerting/alertmanager/events/recorder.ts'
import { loggedSilences } from '../../alerting/alertmanager/logged-silences.ts'
import { DecisionsFile } from '../../alerting/alertmanager/notifying/decisions-file.ts'
import { DeliveriesFile } from '../../alerting/alertmanager/notifying/deliveries-file.ts'
import { NotificationMetrics } from '../../alerting/alertmanager/notifying/notification-metrics.ts'
import { RunningSends } from '../../alerting/alertmanager/notifying/running-sends.ts'
import { UndeliveredFile } from '../../alerting/alertmanager/notifying/undelivered-file.ts'
import { sharedDecisions } from '../../alerting/alertmanager/notifying/shared-decisions.ts'
import { isLabelName } from '../../alerting/alertmanager/matching/matchers.ts'
import { NotificationStore } from '../../alerting/alertmanager/notification-log.ts'
import { integrationNames } from '../../alerting/alertmanager/receivers/open.ts'
import { noTenancy, type Tenancy } from '../../alerting/alertmanager/routing/tenancy.ts'
import { Scheduler } from '../../alerting/alertmanager/schedules/scheduler.ts'
import { lonePeer, type Peer } from '../../alerting/alertmanager/shared-state.ts'
import { SilenceStore, type SilenceOptions } from '../../alerting/alertmanager/silences.ts'
import { alertmanagerVersion } from '../../alerting/alertmanager/version.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { MetricsRegistry } from '../../core/base/metrics.ts'
import { clientBytes } from '../../core/base/memory/client-memory.ts'
import type { AlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import type { IncidentRecorder } from '../../analysis/incidents/recorder.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'
import type { Random } from '../../core/ports/random.ts'
import type { Sockets } from '../../core/ports/sockets.ts'
import { buildInfo } from '../prometheus/build-info.ts'
import { Alertmanager } from '../../../actors/alertmanager/alertmanager.ts'
import { EmbeddedPeer } from '../../../actors/alertmanager/embedded-peer.ts'
import { ownAlertmanager, type OwnAlertmanager } from '../../../actors/alertmanager/own-alertmanager.ts'
import { receiverOpener, type ReceiverOpening } from './receivers.ts'
import type { AlertmanagerSettings } from './settings.ts'
import { storageProblems, type Notices, type StateFileName } from '../../alerting/alertmanager/storage-problems.ts'

export type AlertmanagerPorts = Readonly<{
  clock: Clock
  random: Random
  disk: Disk
  sockets: Sockets
  logger: Logger
  metrics: MetricsRegistry
  /** Where problems are shown to users, on the web pages. */
  notices?: Notices
  /** Default: no tenants. */
  tenancy?: () => Tenancy
  /** Further parts that receivers need. */
  receivers: Omit<ReceiverOpening, 'clock' | 'logger' | 'externalUrl'>
  /** Further parts that the event recorder needs. */
  events: Pick<RecorderDependencies, 'openFile' | 'openKafka' | 'print' | 'instance'>
  /** Certificates of the peers; null: connections between peers are not encrypted. */
  clusterTls: GossipOptions['tls']
  /** Given if the Alertmanager is part of a server. `hive` is null if that server is alone. */
  embedded?: Readonly<{ hive: GossipHive | null; incidents?: IncidentRecorder | undefined }> | undefined
}>

export type OpenAlertmanager = Readonly<{
  alertmanager: Alertmanager
  silences: SilenceStore
  schedules: Scheduler
  runtime: ActorRuntime
  /** The interface through which the server's own rules deliver alerts; null unless the Alertmanager is embedded. */
  own: OwnAlertmanager | null
  /** Stops notifying, writes the files, and leaves the cluster. */
  close: () => Promise<void>
}>

/** How long `close` waits for the actors to end. */
const actorStopMsMax = 1_000

/** Throws if the address cannot be used, or if the configuration is invalid. */
export async function openAlertmanager(
  settings: AlertmanagerSettings,
  config: AlertmanagerConfig,
  ports: AlertmanagerPorts,
): Promise<OpenAlertmanager> {
  const { flags, options, dataDirectory } = settings
  const { clock, random, disk, logger, metrics, embedded, tenancy = () => noTenancy } = ports
  const incidents = embedded?.incidents
  const isEmbedded = embedded !== undefined
  const isInHive = Boolean(embedded?.hive)

  const problemReporterFor = storageProblems(metrics, ports.notices)
  const stateOptions = (name: StateFileName) => ({
    clock,
    logger: logger.child({ component: name }),
    metrics,
    file: { disk, path: `${dataDirectory}/${name}`, onProblem: problemReporterFor(name) },
    retentionMs: flags['data.retention'],
    maintenanceMs: flags['data.maintenance-interval'],
  })

  // On a single server, entries in the notification log show that it has run before. In a hive, an empty log file
  // counts too: other nodes may be waiting, and their delayed turns to notify could coincide with this node's
  const hasRunInHive = isInHive && disk.exists(`${dataDirectory}/nflog`)
  // The alerts of an embedded Alertmanager survive restarts, and sending their resolution needs the expired entries
  const loadsExpired = isEmbedded
  const notificationLog = new NotificationStore(stateOptions('nflog'), loadsExpired)
  const hasRunEmbedded = isEmbedded && (hasRunInHive || !notificationLog.isEmpty)
  // If an earlier run has left no file of alerts, notifications wait until the rules have sent their alerts again
  const lacksAlerts = hasRunEmbedded && !disk.exists(`${dataDirectory}/alerts`)

  const silenceOptions: SilenceOptions = {
    ...stateOptions('silences'),
    random,
    silencesMax: Math.max(0, flags['silences.max-silences']),
    silenceBytesMax: Math.max(0, flags['silences.max-silence-size-bytes']),
    memoryBytesMax: clientBytes(settings.limitBytes, 'silences'),
    isLabelName: (name) => isLabelName(name, options.matcherMode),
    tenantLabel: () => tenancy().label,
  }
  const silenceStore = new SilenceStore(silenceOptions)
  const silences = flags['log.silences']
    ? loggedSilences(silenceStore, logger.child({ component: 'silences' }), () => clock.nowMs())
    : silenceStore
  const schedules = new Scheduler(silenceStore, { ...silenceOptions, notices: ports.notices })
  // If the start falls into a window of a scheduled silence, that silence must exist before any notification is sent
  await schedules.update()

  // The peer: Alertmanager's own gossip cluster if one is configured, wrapped for an embedded Alertmanager
  const hasPeers = isClustered(settings) || isInHive
  metrics
    .gauge('alertmanager_cluster_enabled', 'Indicates whether the clustering is enabled or not.')
    .set(hasPeers ? 1 : 0)
  // Tells peers which notifications are still being sent, so that they do not repeat them
  const runningSends = new RunningSends(clock, (): string => peer.name)
  const gossip: Peer = isClustered(settings)
    ? await openPeer(gossipOptions(settings, ports.clusterTls), {
        sockets: ports.sockets,
        clock,
        random,
        logger: logger.child({ component: 'cluster' }),
        metrics,
        states: [notificationLog, silenceStore, runningSends],
        notices: ports.notices,
      })
    : lonePeer
  const embeddedPeer = embedded && new EmbeddedPeer({ ...ports, ...embedded, gossip, lacksAlerts, sends: runningSends })
  const peer = embeddedPeer ?? gossip

  const notificationMetrics = createNotificationMetrics(settings, metrics)
  const events = createEventRecorder(settings, ports, peer)
  if (events === null && config.eventOutputs !== noEventOutputs) {
    logger.warn({}, 'event_recorder of the configuration has no effect without --enable-feature=event-recorder')
  }

  // A node that was cut off from its hive may lack silences. Once the other nodes respond again, the guard makes this
  // node's notifications fail until it has fetched the silences
  const rejoin = embedded?.hive?.rejoin
  const guard = rejoin && new SendGuard(rejoin, clock)
  const runtime = new ActorRuntime({ clock, random, logger, metrics })

  // Alerts that were resolved until this time are removed from memory. None are removed while a node is down, because
  // that node could bring back their older, firing versions
  const sweepUntilMs = (): number => (embeddedPeer!.standing().hasAllNodes ? clock.nowMs() - resolvedKeptMs : -Infinity)
  const alertmanager: Alertmanager = new Alertmanager(options, {
    clock,
    random,
    logger: logger.child({ component: 'dispatcher' }),
    metrics,
    notificationMetrics,
    runtime,
    silences,
    log: notificationLog,
    peer,
    sends: hasPeers ? runningSends : undefined,
    events,
    incidents,
    tenancy,
    ...(embeddedPeer && {
      durability: {
        save: (changed) => durableAlerts!.save(changed),
        sweepUntilMs,
        onSwept: () => void durableAlerts!.compact(),
      },
    }),
    openReceivers: receiverOpener({
      ...ports.receivers,
      ...(guard && { http: guard.http(ports.receivers.http), mail: guard.mail(ports.receivers.mail) }),
      clock,
      logger: logger.child({ component: 'notify' }),
      externalUrl: options.externalUrl,
    }),
  })

  // Decisions explain to users why an alert was or was not notified. Deliveries are the last results of each receiver
  const decisionsFile = new DecisionsFile(
    { disk, path: `${dataDirectory}/decisions.json`, clock, logger, everyMs: flags['data.maintenance-interval'] },
    alertmanager.decisions,
  )
  const { decisions, deliveries, store } = alertmanager
  const deliveriesFile = new DeliveriesFile(
    { disk, path: `${dataDirectory}/deliveries.json`, clock, logger },
    deliveries,
  )

  alertmanager.apply(config)
  void schedules.useRoutes(() => alertmanager.routes())
  incidents?.watch({ alerts: () => alertmanager.store.all(), silences: silenceStore })

  // Only an embedded Alertmanager stores its alerts. The callbacks of `durability` above refer to this object
  const durableAlerts =
    embedded &&
    new DurableAlerts(alertmanager, {
      ...stateOptions('alerts'),
      sweepUntilMs,
      onSave: incidents?.received.bind(incidents),
    })
  const undeliveredFile =
    flags['notify.retry-for'] > 0
      ? new UndeliveredFile(
          { ...stateOptions('undelivered'), storesAlerts: !isEmbedded },
          alertmanager.undelivered,
          (alerts) => alertmanager.replace(alerts),
        )
      : null
  // What the nodes of a hive share in addition to the alerts
  const hiveStates = isInHive
    ? [silenceStore, notificationLog, runningSends, sharedDecisions(decisions, store), deliveries]
    : []
  embeddedPeer?.start(durableAlerts!, hiveStates)
  events?.record(started(alertmanagerVersion, `(promhive ${buildInfo.version})`))

  return {
    alertmanager,
    silences: silenceStore,
    schedules,
    runtime,
    own: embeddedPeer ? ownAlertmanager(alertmanager, embeddedPeer, lacksAlerts, { logger, metrics }) : null,
    async close() {
      await alertmanager.stop()
      const saved = Promise.all([decisionsFile.close(), deliveriesFile.close()])
      events?.record(stopped())
      await events?.close()
      await runtime.stop(actorStopMsMax)
      await schedules.close()
      await Promise.all([saved, silenceStore.close(), notificationLog.close(), undeliveredFile?.close()])
      await peer.close()
    },
  }
}

function createNotificationMetrics({ features }: AlertmanagerSettings, metrics: MetricsRegistry): NotificationMetrics {
  const hasReceiverLabel = features.has('receiver-name-in-metrics')
  const notificationMetrics = new NotificationMetrics(metrics, { receiverNames: hasReceiverLabel })
  if (!hasReceiverLabel) {
    // The series do not depend on the configuration then, so they can all appear with 0 from the start
    const noReceiverName = ''
    for (const integration of integrationNames) notificationMetrics.prepare(integration, noReceiverName)
  }
  return notificationMetrics
}

/** Null without --enable-feature=event-recorder. */
function createEventRecorder(
  { features }: AlertmanagerSettings,
  ports: AlertmanagerPorts,
  peer: Peer,
): EventRecorder | null {
  if (!features.has('event-recorder')) return null

  const { clock, random, metrics, logger } = ports
  return new EventRecorder({
    ...ports.events,
    clock,
    random,
    metrics,
    http: ports.receivers.http,
    logger: logger.child({ component: 'eventrecorder' }),
    position: () => peer.position(),
  })
}

function isClustered({ flags }: AlertmanagerSettings): boolean {
  return flags['cluster.listen-address'] !== ''
}

function gossipOptions({ flags, limitBytes }: AlertmanagerSettings, tls: GossipOptions['tls']): GossipOptions {
  return {
    listenAddress: flags['cluster.listen-address'],
    advertiseAddress: flags['cluster.advertise-address'],
    peers: flags['cluster.peer'],
    peerName: flags['cluster.peer-name'],
    label: flags['cluster.label'],
    peersResolveTimeoutMs: flags['cluster.peers-resolve-timeout'],
    gossipIntervalMs: flags['cluster.gossip-interval'],
    pushPullIntervalMs: flags['cluster.pushpull-interval'],
    tcpTimeoutMs: flags['cluster.tcp-timeout'],
    probeTimeoutMs: flags['cluster.probe-timeout'],
    probeIntervalMs: flags['cluster.probe-interval'],
    settleTimeoutMs: flags['cluster.settle-timeout'],
    reconnectIntervalMs: flags['cluster.reconnect-interval'],
    reconnectTimeoutMs: flags['cluster.reconnect-timeout'],
    stateBytesMax: stateBytesMaxFor(limitBytes),
    allowPublicAdvertiseAddress: flags['cluster.allow-insecure-public-advertise-address-discovery'],
    tls,
  }
}
