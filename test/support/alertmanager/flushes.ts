// A pipeline whose groups the test flushes itself. All its parts are real, except for the receiver and the list of
// peers.
import { AlertIdentity } from '../../../src/alerting/alertmanager/alerts/alert.ts'
import { Inhibitor } from '../../../src/alerting/alertmanager/muting/inhibition.ts'
import { TimeIntervals } from '../../../src/alerting/alertmanager/muting/time-intervals.ts'
import { Decisions } from '../../../src/alerting/alertmanager/notifying/decisions.ts'
import { DeliveryLog } from '../../../src/alerting/alertmanager/notifying/delivery-log.ts'
import { NotificationMetrics } from '../../../src/alerting/alertmanager/notifying/notification-metrics.ts'
import { Pipeline } from '../../../src/alerting/alertmanager/notifying/pipeline.ts'
import { RunningSends } from '../../../src/alerting/alertmanager/notifying/running-sends.ts'
import { UndeliveredAlerts } from '../../../src/alerting/alertmanager/notifying/undelivered.ts'
import { AlertGroup } from '../../../src/alerting/alertmanager/routing/alert-group.ts'
import { Route } from '../../../src/alerting/alertmanager/routing/route.ts'
import { lonePeer, standingOf } from '../../../src/alerting/alertmanager/shared-state.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { equals } from '../../../src/core/model/matcher.ts'
import { momentOf } from '../../../src/core/model/moment.ts'
import { promisesOnly, simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { holdWrites } from '../failures/held-writes.ts'
import { route } from './paging.ts'
import { draft, openNotifications, openSilences } from './shared-state.ts'

/** Midnight in UTC. */
export const startMs = 20_000 * 86_400_000
export const busy = { kind: 'failed', retry: true, reason: 'serverError', message: 'busy' }
export const refused = { kind: 'failed', retry: false, reason: 'clientError', message: 'refused' }

/** The sum of the samples of a metric that have this suffix and, if one is given, this label value. */
export function metricOf(registry: MetricsRegistry, name: string, { suffix = '', label = '' } = {}): number {
  const { samples } = registry.families().find((family) => family.name === name)
  return samples.reduce(
    (sum, one) => sum + (one.suffix === suffix && ['', ...one.labels].includes(label) ? one.value : 0),
    0,
  )
}

/** Takes its responses from the front of `rig.responses`, each after `afterMs`, and then accepts everything at once. */
function receiverOf(rig, integration, index, sendResolved) {
  function send(notification, cancel) {
    const { afterMs = 0, ...response } = rig.responses.shift() ?? {}
    const alerts = notification.alerts.map(({ status, labels }) => (status === 'firing' ? '+' : '-') + labels[1])
    rig.sent.push(`${rig.clock.monotonicMs() - rig.originMs} ${alerts.join('')}`)
    rig.notifications.push(notification)
    return new Promise((resolve) => {
      if (afterMs === 0) resolve({ kind: 'sent', ...response })
      else rig.clock.after(afterMs, () => resolve({ kind: 'sent', ...response }))
      cancel.addEventListener('abort', () => (rig.aborted++, resolve({ ...busy, message: 'aborted' })))
    })
  }
  return { integration, index, sendResolved, send }
}

export function flushRig({
  clock = simulatedClock(startMs, promisesOnly()),
  position = 0,
  sendResolved = true,
  integration = 'webhook',
  ...more
} = {}) {
  const { intervals = new Map(), inhibitRules = [], receivers = 1, routeOptions = {}, deps = {}, options = {} } = more
  const disk = simulatedDisk(seededRng(1))
  const rig = {
    clock,
    writes: holdWrites(disk, false),
    log: openNotifications(clock, disk),
    silences: openSilences(clock, { disk }),
    inhibitor: new Inhibitor(inhibitRules),
    sends: new RunningSends(clock, () => `peer ${position}`),
    peer: {
      position: () => position,
      settled: Promise.resolve(),
      members: () => ['a', 'b', 'c'],
      standing: () => ({ ...rig.standing }),
    },
    standing: { ...standingOf(lonePeer) },
    decisions: new Decisions(),
    registry: new MetricsRegistry(),
    responses: [],
    /** `500 +a-b`: at 500 ms, a request said that a is firing and b is resolved. */
    sent: [],
    /** The time from which `sent` and the ends of flushes are counted. */
    originMs: 0,
    notifications: [],
    aborted: 0,
    events: [],
    logged: [],
  }
  const { log, silences, inhibitor, sends, peer, decisions } = rig
  const logger = { ...silentLogger, warn: () => rig.logged.push('warn'), error: () => rig.logged.push('error') }
  const events = { record: (event) => rig.events.push(event), idOf: () => 'id' }
  const metrics = new NotificationMetrics(rig.registry, { receiverNames: false })
  const integrations = Array.from({ length: receivers }, (_, index) => ({
    ...receiverOf(rig, integration, index, sendResolved),
    destination: more.destination,
  }))
  const pipeline = new Pipeline(
    {
      clock,
      random: { next: () => 0.3 },
      logger,
      metrics,
      log,
      peer,
      peerTimeoutMs: 15_000,
      sends,
      decisions,
      deliveries: new DeliveryLog(clock),
      undelivered: new UndeliveredAlerts(deps.retryForMs ?? 0, logger),
      events,
      ...deps,
    },
    {
      inhibitor,
      intervals: new TimeIntervals(intervals),
      silences,
      receivers: new Map([['team', integrations]]),
      routeLabels: () => [],
      ...options,
    },
  )
  const [child] = new Route(route({ receiver: 'team', routes: [{ ...route(), ...routeOptions }] })).routes
  const group = new AlertGroup(child, [])

  /** Adds or updates alerts: `+a` fires for a day, `-a` has just ended, and `?a` is held. */
  function put(alerts: string, into = group) {
    for (const [, state, name] of alerts.matchAll(/(.)(.)/g)) {
      const identity =
        [...into.alerts()].find((one) => one.identity.name === name)?.identity ?? new AlertIdentity(['alertname', name])
      const endsAt = momentOf(clock.nowMs() + (state === '-' ? 0 : 86_400_000))
      const alert = {
        identity,
        annotations: [],
        startsAt: momentOf(startMs),
        endsAt,
        updatedAtMs: clock.nowMs(),
        generatorUrl: '',
      }
      into.add({ ...alert, ...(state === '?' && { confirmedUntilMs: 0 }) })
      inhibitor.add(alert)
    }
  }

  /**
   * Puts these alerts, begins a flush, and lets this much time pass. The result gets the time at which the flush has
   * ended.
   */
  async function flush(alerts = '', forMs = 0, of = group) {
    put(alerts, of)
    const result = { endedMs: null }
    void pipeline.flush(of).then(() => (result.endedMs = clock.monotonicMs() - rig.originMs))
    await clock.advance(forMs)
    return result
  }

  return Object.assign(rig, {
    pipeline,
    group,
    put,
    flush,
    /** Flushes a new group with one firing alert. */
    flushOther: (name, forMs = 0) => flush(`+${name}`, forMs, new AlertGroup(child, ['alertname', name])),
    silence: (name) => silences.set(draft(clock, { matcherSets: [[equals('alertname', name)]] })),
    entry: (key = group.key) => log.lookUp(key, { groupName: 'team', integration: 'webhook', index: 0 }),
    decided: () =>
      decisions.ofGroup(group.key).map(({ kind, alerts }) => `${kind} ${alerts.map(({ name }) => name).join('')}`),
    metric: (name, filter) => metricOf(rig.registry, `alertmanager_${name}`, filter),
  })
}

/** Two peers that share their notification logs and announce their requests. */
export function twoPeers(options = {}) {
  const first = flushRig(options)
  const second = flushRig({ ...options, clock: first.clock, position: 1 })
  for (const state of ['log', 'sends']) first[state].broadcast = (data) => second[state].merge(data, false)
  return [first, second]
}
