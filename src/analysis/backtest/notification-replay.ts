// Posts the alerts of a backtest (a replay of alerting rules over the past) to a real Alertmanager in virtual time. Its
// receivers only count, and nothing is opened or sent.
import { ActorRuntime } from '../../../actors/runtime/runtime.ts'
import type { BacktestNotification, NotificationBacktest } from '../../../protocols/http/backtest.ts'
import { NotificationStore } from '../../alerting/alertmanager/notification-log.ts'
import type { Notification, Receiver } from '../../alerting/alertmanager/notification.ts'
import { NotificationMetrics } from '../../alerting/alertmanager/notifying/notification-metrics.ts'
import { integrationsOf, type ReceiverOutline } from '../../alerting/alertmanager/routing/outline.ts'
import { lonePeer } from '../../alerting/alertmanager/shared-state.ts'
import {
  effectiveRouting,
  noTenancy,
  type ConfigOwner,
  type Tenancy,
} from '../../alerting/alertmanager/routing/tenancy.ts'
import { SilenceStore } from '../../alerting/alertmanager/silences.ts'
import { silentLogger as logger } from '../../core/base/logger.ts'
import { MetricsRegistry } from '../../core/base/metrics.ts'
import { hourMs } from '../../core/base/time/units.ts'
import type { AlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import { compareText, labelsKey, labelsToObject, labelValue, type Labels } from '../../core/model/labels.ts'
import { momentOf } from '../../core/model/moment.ts'
import type { Relabel } from '../../alerting/notifier/options.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { afterPromises } from '../../core/ports/node/turn.ts'
import { simulatedClock } from '../../core/ports/simulated/clock.ts'
import { simulatedRandom } from '../../core/ports/simulated/random.ts'
import { Alertmanager } from '../../../actors/alertmanager/alertmanager.ts'
import type { BacktestBudget } from './allowance.ts'
import type { Posting } from './rule-replay.ts'

/** How alerts get from rules to receivers. */
export type Routing = Readonly<{
  config: AlertmanagerConfig
  /** If given, these replace the receivers of `config`. */
  receivers?: readonly ReceiverOutline[]
  /** The configurations that were saved by the API, by their owners: a tenant, or '' for none. */
  saved?: ReadonlyMap<string, AlertmanagerConfig>
  /** The label that names the tenant of an alert, and with it the saved configuration that applies. */
  tenancy?: Tenancy
  /** Where the configuration is from, for users. */
  origin: string
  /** Adds the external labels to an alert, and applies alert_relabel_configs. */
  relabel: Relabel
}>

export type NotificationReplay = Readonly<{
  startMs: number
  endMs: number
  routing: Routing
  /** The alerts that the backtested rules and other rules have sent, each with its time, and after relabelling. */
  postings: readonly Posting[]
  /** The alerts of the backtest. Notifications without any of them do not count. */
  backtestedAlerts: readonly Labels[]
}>

/** The result lists this many of the earliest notifications. Later ones are only counted. */
const listedMax = 1_000
/** The default of the Alertmanager's --data.retention, which limits `repeat_interval`. */
const defaultRetentionMs = 120 * hourMs
const maintenanceMs = hourMs
/** The owner of the configuration file, and the owner of a configuration that was saved without a tenant. */
const fileOwner = null
const noTenant = ''

/** The configurations that apply to any of these alerts, each with its `tree` of routes and its inhibit rules. */
export function configsFor(
  alerts: readonly Labels[],
  { config: file, saved = new Map(), tenancy = noTenancy }: Routing,
) {
  const tenants = alerts.map((labels) => labelValue(labels, tenancy.label))
  const owners = new Set<ConfigOwner>([fileOwner, noTenant, ...tenants])
  return [...owners].flatMap((owner) => {
    const config = owner === fileOwner ? file : saved.get(owner)
    return config === undefined ? [] : [{ owner, config, ...effectiveRouting(config, owner, tenancy) }]
  })
}

export async function replayNotifications(
  replay: NotificationReplay,
  allowance: BacktestBudget,
): Promise<NotificationBacktest> {
  const { startMs, endMs, routing, backtestedAlerts } = replay
  // As the clock advances, it lets pending promises settle, and `pace` lets the server's other work run
  const clock = simulatedClock(startMs, async () => {
    await afterPromises()
    await allowance.pace()
  })

  const backtestedKeys = new Set(backtestedAlerts.map(labelsKey))
  const firstNotifications: BacktestNotification[] = []
  const configs = configsFor(backtestedAlerts, routing).map((entry) => {
    const replacements = entry.owner === fileOwner ? routing.receivers : undefined
    const outlines = replacements ?? entry.config.receivers
    const receivers = new Map(
      outlines.map((options) => [options.name, countingReceivers(options, clock, backtestedKeys, firstNotifications)]),
    )
    return { ...entry, receivers }
  })
  const receiversOf = (config: AlertmanagerConfig) => configs.find((entry) => entry.config === config)!.receivers
  const alertmanager = openAlertmanager(routing, receiversOf, clock)
  for (const { config, owner } of configs) alertmanager.apply(config, owner)

  // Post in the order of time. Each request has the alerts that one rule has sent at one time.
  const postings = replay.postings.filter(({ atMs }) => atMs <= endMs).sort((a, b) => a.atMs - b.atMs)
  for (let from = 0, to = 0; from < postings.length; from = to) {
    const { atMs, rule } = postings[from]!
    while (postings[to]?.atMs === atMs && postings[to]!.rule === rule) to++
    // A flush that is due at this time comes first, because a real evaluation takes a moment
    if (atMs > clock.nowMs()) await clock.advance(atMs - clock.nowMs())
    alertmanager.post(
      postings.slice(from, to).map(({ labels, startsAtMs, endsAtMs }) => {
        return { labels, annotations: [], startsAt: momentOf(startsAtMs), endsAt: momentOf(endsAtMs), generatorUrl: '' }
      }),
    )
  }
  await clock.advance(endMs - clock.nowMs())

  // The receivers to which the backtest's alerts are routed, also those that got no notification
  const reached = configs.flatMap(({ tree, receivers }) => {
    const routes = backtestedAlerts.flatMap((labels) => tree.match(labels))
    const names = new Set(routes.map(({ receiver }) => receiver))
    return Array.from(names, (name) => ({ name, integrations: receivers.get(name)!.map(({ counts }) => counts) }))
  })
  return {
    origin: routing.origin,
    receivers: reached.sort((a, b) => compareText(a.name, b.name)),
    first: firstNotifications,
  }
}

type CountingReceiver = Receiver &
  Readonly<{ counts: { readonly integration: string; notifications: number; resolved: number } }>

/** Stand-ins for the integrations of a receiver. They count the notifications, and append the first ones to a list. */
function countingReceivers(
  options: ReceiverOutline,
  clock: Clock,
  backtestedKeys: ReadonlySet<string>,
  firstNotifications: BacktestNotification[],
): CountingReceiver[] {
  return integrationsOf(options).flatMap(([integration, entries]) =>
    entries.map(({ send_resolved }, index): CountingReceiver => {
      const counts = { integration: `${integration}[${index}]`, notifications: 0, resolved: 0 }
      const count = ({ alerts, nowMs: atMs, receiver, reason, groupLabels }: Notification): void => {
        const firing = alerts.filter(({ status }) => status === 'firing').length
        counts.notifications++
        if (firing === 0) counts.resolved++
        if (firstNotifications.length >= listedMax) return
        const resolved = alerts.length - firing
        firstNotifications.push({
          atMs,
          receiver,
          integration: counts.integration,
          reason,
          groupLabels: labelsToObject(groupLabels),
          firing,
          resolved,
        })
      }
      return {
        integration,
        index,
        sendResolved: send_resolved,
        counts,
        async send(notification) {
          if (notification.alerts.some(({ labels }) => backtestedKeys.has(labelsKey(labels)))) count(notification)
          // Take 1 ms, as a real notification ends after its flush. That decides at which flush `repeat_interval` ends.
          await clock.sleep(1)
          return { kind: 'sent' }
        },
        close: () => Promise.resolve(),
      }
    }),
  )
}

/** An Alertmanager without files, peers and silences. Its timers are virtual, so it needs no closing. */
function openAlertmanager(
  routing: Routing,
  receiversOf: (config: AlertmanagerConfig) => ReadonlyMap<string, readonly Receiver[]>,
  clock: Clock,
): Alertmanager {
  const metrics = new MetricsRegistry()
  const seed = 1
  const random = simulatedRandom(seed)
  const storeOptions = {
    clock,
    logger,
    metrics,
    file: null,
    retentionMs: defaultRetentionMs,
    maintenanceMs,
  }
  return new Alertmanager(
    {
      matcherMode: 'fallback',
      externalUrl: '',
      peerTimeoutMs: 0,
      startDelayMs: 0,
      sweepIntervalMs: maintenanceMs,
      alertsPerNameMax: 0,
      groupKeysInMetrics: false,
      alertNamesInMetrics: false,
    },
    {
      clock,
      random,
      logger,
      metrics,
      notificationMetrics: new NotificationMetrics(metrics, { receiverNames: false }),
      runtime: new ActorRuntime({ clock, random, logger, metrics }),
      silences: new SilenceStore({
        ...storeOptions,
        random,
        silencesMax: 0,
        silenceBytesMax: 0,
        isLabelName: () => true,
      }),
      log: new NotificationStore(storeOptions),
      peer: lonePeer,
      events: null,
      tenancy: () => routing.tenancy ?? noTenancy,
      openReceivers: (config) => ({ receivers: receiversOf(config), routeLabels: () => [] }),
    },
  )
}
