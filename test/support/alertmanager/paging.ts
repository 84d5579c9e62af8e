// Peers that notify, in virtual time: their dispatcher and pipeline are real, the notification log is one for all,
// receivers note what they hear.
import { Dispatcher } from '../../../actors/route/dispatcher.ts'
import { AlertStore } from '../../../src/alerting/alertmanager/alerts/alert-store.ts'
import { completeAlert } from '../../../src/alerting/alertmanager/alerts/posted-alert.ts'
import { readMatchers } from '../../../src/alerting/alertmanager/matching/matchers.ts'
import type { EventRecorder } from '../../../src/alerting/alertmanager/events/recorder.ts'
import { Inhibitor } from '../../../src/alerting/alertmanager/muting/inhibition.ts'
import { TimeIntervals } from '../../../src/alerting/alertmanager/muting/time-intervals.ts'
import { Decisions } from '../../../src/alerting/alertmanager/notifying/decisions.ts'
import { DeliveryLog } from '../../../src/alerting/alertmanager/notifying/delivery-log.ts'
import { NotificationMetrics } from '../../../src/alerting/alertmanager/notifying/notification-metrics.ts'
import { UndeliveredAlerts } from '../../../src/alerting/alertmanager/notifying/undelivered.ts'
import { Pipeline } from '../../../src/alerting/alertmanager/notifying/pipeline.ts'
import type { Notification, Receiver, SendResult } from '../../../src/alerting/alertmanager/notification.ts'
import { Route, type RouteOptions } from '../../../src/alerting/alertmanager/routing/route.ts'
import type { NotificationLog, Silence } from '../../../src/alerting/alertmanager/shared-state.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { labelsFromObject, labelsToObject, labelValue, type Labels } from '../../../src/core/model/labels.ts'
import { momentOf } from '../../../src/core/model/moment.ts'
import { testRuntime } from '../runtime.ts'
import { VirtualClock } from '../virtual-clock.ts'

export function memoryLog(clock: VirtualClock): NotificationLog {
  const entries = new Map<string, ReturnType<NotificationLog['lookUp']>>()
  const nameOf = (groupKey: string, receiver: object): string => groupKey + JSON.stringify(receiver)
  const write = async (
    notification: Parameters<NotificationLog['record']>[0],
    keepMs: number,
    sentAtMs = clock.nowMs(),
  ) => {
    const times = { sentAtMs, sentMonotonicMs: sentAtMs, expiresAtMs: clock.nowMs() + keepMs }
    entries.set(nameOf(notification.groupKey, notification.receiver), { ...notification, ...times })
  }
  return {
    retentionMs: 432_000_000,
    lookUp: (groupKey, receiver) => entries.get(nameOf(groupKey, receiver)) ?? null,
    record: write,
    amend: (notification, keepMs) =>
      write(notification, keepMs, entries.get(nameOf(notification.groupKey, notification.receiver))?.sentAtMs),
  }
}

export function route(options: Partial<Omit<RouteOptions, 'matchers'>> & { matchers?: string } = {}): RouteOptions {
  const read = readMatchers(options.matchers ?? '', 'fallback')
  if (read.matchers === null) throw new Error(read.problem)
  return {
    receiver: null,
    continue: false,
    groupBy: null,
    groupWaitMs: null,
    groupIntervalMs: null,
    repeatIntervalMs: null,
    muteTimeIntervals: [],
    activeTimeIntervals: [],
    labels: {},
    routes: [],
    ...options,
    matchers: read.matchers,
  }
}

/** `12s firing Down{host=a} (first notification)`: what was told, by seconds since the start. */
export type World = Readonly<{
  clock: VirtualClock
  log: NotificationLog
  told: string[]
  /** What receivers answer; taken from the front, then everything is sent. */
  answers: SendResult[]
}>

export function paging(): World {
  const clock = new VirtualClock(1_000_000_000)
  return { clock, log: memoryLog(clock), told: [], answers: [] }
}

export type PeerOptions = Readonly<{
  route?: RouteOptions
  position?: number
  sendResolved?: boolean
  silences?: (labels: Labels) => readonly Silence[]
  inhibitor?: Inhibitor
  intervals?: TimeIntervals
  events?: EventRecorder
  mutedInLog?: boolean
  /** What it takes over, as after a reload. */
  before?: TestPeer
}>

export type TestPeer = Readonly<{
  post: (
    name: string,
    labels?: Readonly<Record<string, string>>,
    times?: Readonly<{ startsIn?: number; endsIn?: number }>,
  ) => void
  dispatcher: Dispatcher
  pipeline: Pipeline
  store: AlertStore
  decisions: Decisions
}>

export function peer(world: World, options: PeerOptions = {}): TestPeer {
  const { clock, log, told, answers } = world
  const startMs = 1_000_000_000
  const receiver: Receiver = {
    integration: 'webhook',
    index: 0,
    sendResolved: options.sendResolved ?? true,
    async send(notification) {
      const answer = answers.shift() ?? { kind: 'sent' }
      told.push(
        `${(clock.nowMs() - startMs) / 1000}s ${answer.kind === 'failed' ? 'tried ' : ''}${describe(notification)}`,
      )
      return answer
    },
    close: async () => {},
  }
  const events = options.events ?? null
  const decisions = options.before?.decisions ?? new Decisions()
  const store = options.before?.store ?? new AlertStore({ perNameMax: 0 })
  const inhibitor = options.inhibitor ?? new Inhibitor([])
  const position = options.position ?? 0
  const silencesOf = (labels: Labels): readonly Silence[] => options.silences?.(labels) ?? []
  const pipeline = new Pipeline(
    {
      clock,
      random: seededRng(1),
      logger: silentLogger,
      metrics: new NotificationMetrics(new MetricsRegistry(), { receiverNames: false }),
      log,
      peer: { position: () => position, settled: Promise.resolve(), members: () => [] },
      peerTimeoutMs: 15_000,
      decisions,
      deliveries: new DeliveryLog(clock),
      undelivered: new UndeliveredAlerts(0, silentLogger),
      events,
      externalUrl: 'http://am',
      mutedInLog: options.mutedInLog ?? false,
    },
    {
      inhibitor,
      intervals: options.intervals ?? new TimeIntervals(new Map()),
      silences: { matching: silencesOf, get: (id) => silencesOf([]).find((silence) => silence.id === id) ?? null },
      receivers: new Map([['team', [receiver]]]),
      routeLabels: () => [],
    },
    options.before?.pipeline,
  )
  options.before?.pipeline.leave()
  const tree = new Route(options.route ?? route({ receiver: 'team', groupBy: ['alertname'] }))
  const parts = { runtime: testRuntime(clock), clock, pipeline, decisions, events, startMs: 0 }
  const dispatcher = new Dispatcher(tree, parts, options.before?.dispatcher ?? null)
  dispatcher.add(store.all())
  dispatcher.forgetPrevious()
  return {
    dispatcher,
    pipeline,
    store,
    decisions,
    post(name, labels = {}, { startsIn, endsIn } = {}) {
      const nowMs = clock.nowMs()
      const posted = {
        labels: labelsFromObject({ alertname: name, ...labels }),
        annotations: [],
        startsAt: startsIn === undefined ? null : momentOf(nowMs + startsIn * 1000),
        endsAt: endsIn === undefined ? null : momentOf(nowMs + endsIn * 1000),
        generatorUrl: '',
      }
      const alert = completeAlert(posted, {
        nowMs,
        resolveTimeoutMs: 3_600_000,
        identityOf: (set) => store.identityOf(set),
      })
      const stored = store.put(alert, nowMs)!
      inhibitor.add(stored)
      dispatcher.add([stored])
    },
  }
}

function describe({ alerts, reason }: Notification): string {
  const each = alerts.map(({ status, labels }) => {
    const rest = Object.entries(labelsToObject(labels)).filter(([name]) => name !== 'alertname')
    const more = rest.length === 0 ? '' : `{${rest.map(([name, value]) => `${name}=${value}`).join()}}`
    return `${status} ${labelValue(labels, 'alertname')}${more}`
  })
  return `${each.join(', ')} (${reason})`
}
