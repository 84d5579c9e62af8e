// An Alertmanager behind a real socket, with its time, its silences and its notification log in memory. Receivers note
// what they are given.
import { alertmanagerSurface } from '../../../src/web/api/alertmanager/alertmanager-api.ts'
import type { ProfilesBackend } from '../../../src/web/api/edge/profiles.ts'
import type { RpcLimits } from '../../../src/web/api/alertmanager/rpc/calls.ts'
import { startEdge, type EdgeOptions } from '../../../src/web/api/edge/server.ts'
import { NotificationMetrics } from '../../../src/alerting/alertmanager/notifying/notification-metrics.ts'
import type { Notification, Receiver, SendResult } from '../../../src/alerting/alertmanager/notification.ts'
import { NotificationStore } from '../../../src/alerting/alertmanager/notification-log.ts'
import { lonePeer, type Peer } from '../../../src/alerting/alertmanager/shared-state.ts'
import { Scheduler } from '../../../src/alerting/alertmanager/schedules/scheduler.ts'
import { SilenceStore } from '../../../src/alerting/alertmanager/silences.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import {
  parseAlertmanagerConfig,
  type AlertmanagerConfig,
} from '../../../src/config/alertmanager/alertmanager-config.ts'
import { isUtf8Name } from '../../../src/core/model/labels.ts'
import { simulatedRandom } from '../../../src/core/ports/simulated/random.ts'
import { Alertmanager, type AlertmanagerOptions } from '../../../actors/alertmanager/alertmanager.ts'
import { alertmanagerBackend } from '../../../src/server/alertmanager/backend.ts'
import { testRuntime } from '../runtime.ts'
import { VirtualClock } from '../virtual-clock.ts'

export type AlertmanagerRig = Readonly<{
  url: string
  clock: VirtualClock
  alertmanager: Alertmanager
  schedules: Scheduler
  told: Notification[]
  /** The results of the next attempts. Further ones succeed. */
  responses: SendResult[]
  ask: (
    method: string,
    path: string,
    body?: unknown,
    headers?: Readonly<Record<string, string>>,
  ) => Promise<{ status: number; body: unknown; headers: Headers }>
  /** @param graceMs how long requests under way may take. */
  close: (graceMs?: number) => Promise<void>
}>

const configOf = (yaml: string): AlertmanagerConfig => {
  const { config, problems } = parseAlertmanagerConfig(yaml, 'am.yml')
  if (config === null) throw new Error(JSON.stringify(problems))
  return config
}

export async function startAlertmanager(
  yaml: string,
  options: Partial<AlertmanagerOptions> = {},
  corsOrigin = '',
  more: Readonly<{ rpc?: Partial<RpcLimits>; webConfig?: EdgeOptions['webConfig']; peer?: Peer }> = {},
): Promise<AlertmanagerRig> {
  const clock = new VirtualClock(Date.parse('2026-01-02T03:04:05Z'))
  const metrics = new MetricsRegistry()
  const random = simulatedRandom(1)
  const state = { clock, logger: silentLogger, metrics, file: null, retentionMs: 432_000_000, maintenanceMs: 900_000 }
  const told: Notification[] = []
  const responses: SendResult[] = []
  const receiver: Receiver = {
    integration: 'webhook',
    index: 0,
    sendResolved: true,
    send: async (notification) => (told.push(notification), responses.shift() ?? { kind: 'sent' }),
    close: async () => {},
  }
  const silences = new SilenceStore({ ...state, random, silencesMax: 0, silenceBytesMax: 0, isLabelName: isUtf8Name })
  const schedules = new Scheduler(silences, { ...state, random })
  const alertmanager = new Alertmanager(
    {
      matcherMode: 'fallback',
      externalUrl: 'http://am',
      peerTimeoutMs: 15_000,
      startDelayMs: 0,
      sweepIntervalMs: 1_800_000,
      alertsPerNameMax: 0,
      groupKeysInMetrics: false,
      alertNamesInMetrics: false,
      ...options,
    },
    {
      clock,
      random,
      logger: silentLogger,
      metrics,
      events: null,
      notificationMetrics: new NotificationMetrics(metrics, { receiverNames: false }),
      runtime: testRuntime(clock),
      silences,
      log: new NotificationStore(state),
      peer: more.peer ?? lonePeer,
      openReceivers: (_, used) => ({
        receivers: new Map(Array.from(used, (name) => [name, [receiver]])),
        routeLabels: ({ route }) => Object.entries(route.labels).flat(),
      }),
    },
  )
  alertmanager.apply(configOf(yaml))
  await schedules.useRoutes(() => alertmanager.routes())
  const edgeClock = {
    nowMs: () => clock.nowMs(),
    monotonicMs: () => performance.now(),
    after: (delayMs: number, task: () => void) => {
      const timer = setTimeout(task, delayMs)
      return { cancel: () => clearTimeout(timer) }
    },
  }
  const tools = { clock: edgeClock, logger: silentLogger }
  const versionInfo = { version: '1', revision: '', branch: '', buildUser: '', buildDate: '', goVersion: '' }
  const backend = alertmanagerBackend({ alertmanager, schedules }, clock, async () => {})
  const api = await startEdge(
    {
      listenAddresses: ['127.0.0.1:0'],
      webConfig: more.webConfig ?? null,
      readTimeoutMs: 10_000,
      connectionsMax: 0,
      responseBytesMax: 0,
      http2WithoutTls: true,
    },
    (closing) =>
      alertmanagerSurface(
        {
          externalUrl: 'http://am',
          routePrefix: '/',
          corsOrigin,
          getRequestsMax: 8,
          requestTimeoutMs: 0,
          rpc: {
            unaryMax: 8,
            streamsMax: 8,
            timeoutMs: 0,
            streamIdleMs: 0,
            streamLifetimeMs: 0,
            readBytesMax: 100,
            sendBytesMax: 0,
            bodyBytesMax: 0,
            ...more.rpc,
          },
          versionInfo,
          application: null,
          profiles: { commandLine: () => ['promhive', 'alertmanager'] } as unknown as ProfilesBackend,
        },
        backend,
        {
          ...tools,
          metrics,
          gather: () => metrics.gather(),
        },
        closing,
      ),
    tools,
  )
  const url = `http://${api.addresses[0]}`
  return {
    url,
    clock,
    alertmanager,
    schedules,
    told,
    responses,
    async ask(method, path, body, headers = {}) {
      const text =
        body === undefined ? null : typeof body === 'string' || body instanceof Buffer ? body : JSON.stringify(body)
      const answer = await fetch(url + path, {
        method,
        body: text,
        headers: { ...(text !== null && { 'content-type': 'application/json' }), ...headers },
      })
      const got = await answer.text()
      let json: unknown = got
      try {
        json = JSON.parse(got)
      } catch {
        // text as it came
      }
      return { status: answer.status, body: json, headers: answer.headers }
    },
    async close(graceMs = 0) {
      await api.close(graceMs)
      await alertmanager.stop()
      await schedules.close()
    },
  }
}
