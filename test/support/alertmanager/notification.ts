import type { Notification, NotifiedAlert } from '../../../src/alerting/alertmanager/notification.ts'
import { labelsFromObject } from '../../../src/core/model/labels.ts'
import { parseMoment, zeroMoment } from '../../../src/core/model/moment.ts'

type Written = {
  status?: 'firing' | 'resolved'
  labels?: Record<string, string>
  annotations?: Record<string, string>
  startsAt?: string
  endsAt?: string
}

/** An alert as the pipeline hands it over. */
export function notifiedAlert({
  status = 'firing',
  labels = {},
  annotations = {},
  startsAt = '2026-01-02T03:04:05.81Z',
  endsAt,
}: Written = {}): NotifiedAlert {
  return {
    status,
    labels: labelsFromObject({ alertname: 'Down', ...labels }),
    annotations: labelsFromObject(annotations),
    fingerprint: '0123456789abcdef',
    generatorUrl: 'http://prom/graph?g0.expr=up',
    startsAt: parseMoment(startsAt)!,
    endsAt: endsAt === undefined ? zeroMoment : parseMoment(endsAt)!,
  }
}

export function notification(more: Partial<Notification> = {}): Notification {
  return {
    groupKey: '{}:{alertname="Down"}',
    receiver: 'team.a',
    groupLabels: ['alertname', 'Down'],
    routeLabels: [],
    alerts: [
      notifiedAlert({ labels: { instance: 'a' }, annotations: { summary: 'a < b' } }),
      notifiedAlert({ labels: { instance: 'b' } }),
    ],
    reason: 'first notification',
    externalUrl: 'http://am',
    data: {},
    previousAtMs: null,
    repeatIntervalMs: 4 * 3_600_000,
    nowMs: Date.parse('2026-01-02T04:00:00Z'),
    ...more,
  }
}
