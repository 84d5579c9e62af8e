// What a receiver is notified of next: rows of what the notification log says, the alerts at the first look, and the
// alerts now.
import { expect, it } from 'vitest'
import { decide } from '../../../../src/alerting/alertmanager/notifying/decide.ts'

const atMs = 1_000_000
/** Alerts by number: positive ones fire, negative ones have ended. */
const snapshot = (alerts, ms = atMs) => ({
  atMs: ms,
  monotonicMs: ms,
  notifiable: alerts.map((alert) => ({
    identity: { hash: BigInt(Math.abs(alert)) },
    endsAt: { ms: alert > 0 ? ms + 1 : ms - 1 },
  })),
})
const log = (alerts, sentMonotonicMs = 0) => ({
  firing: BigUint64Array.from(alerts.filter((alert) => alert > 0).map(BigInt)),
  resolved: BigUint64Array.from(alerts.filter((alert) => alert < 0).map((alert) => BigInt(-alert))),
  sentMonotonicMs,
})
const unsure = (firing, resolved) => ({
  firing: new Set(firing.map(BigInt)),
  resolved: new Set(resolved.map(BigInt)),
  monotonicMs: 10,
})
const later = atMs + 5

it.each([
  { name: 'sends the first alert', entry: null, alerts: [1], differences: {}, expected: 'send: first notification' },
  {
    name: 'does not resolve an alert that was never sent',
    entry: null,
    alerts: [-1],
    differences: {},
    expected: 'settled',
  },
  { name: 'does not repeat an alert', entry: [1], alerts: [1], differences: {}, expected: 'settled' },
  { name: 'sends a new alert', entry: [1], alerts: [1, 2], differences: {}, expected: 'send: new alerts added' },
  // eight alerts or more are compared through a set
  {
    name: 'does not repeat many alerts',
    entry: [1, 2, 3, 4, 5, 6, 7, 8],
    alerts: [1, 2, 3, 4, 5, 6, 7, 8],
    differences: {},
    expected: 'settled',
  },
  {
    name: 'finds a new alert among many',
    entry: [1, 2, 3, 4, 5, 6, 7, 8],
    alerts: [1, 2, 3, 4, 5, 6, 7, 9],
    differences: {},
    expected: 'send: new alerts added',
  },
  {
    name: 'finds a resolved alert among many',
    entry: [1, 9],
    alerts: [-1, -2, -3, -4, -5, -6, -7, -8, 9],
    differences: {},
    expected: 'send: some alerts resolved',
  },
  {
    name: 'sends a partial resolution',
    entry: [1, 2],
    alerts: [1, -2],
    differences: {},
    expected: 'send: some alerts resolved',
  },
  {
    name: 'skips it without send_resolved',
    entry: [1, 2],
    alerts: [1, -2],
    differences: { sendResolved: false },
    expected: 'settled',
  },
  { name: 'sends a full resolution', entry: [1], alerts: [-1], differences: {}, expected: 'send: all alerts resolved' },
  {
    name: 'only records it without send_resolved',
    entry: [1],
    alerts: [-1],
    differences: { sendResolved: false },
    expected: 'record: all alerts resolved',
  },
  {
    name: 'repeats after the interval',
    entry: [1],
    alerts: [1],
    differences: { repeatIntervalMs: 10 },
    expected: 'send: repeat interval elapsed',
  },
  // the answer to a notification of alert 2 was lost
  {
    name: 'resolves an alert that may have been sent',
    entry: [1],
    alerts: [1, -2],
    differences: { unsure: unsure([2], []) },
    expected: 'send: some alerts resolved',
  },
  {
    name: 'also does so without a log entry',
    entry: null,
    alerts: [-2],
    differences: { unsure: unsure([2], []) },
    expected: 'send: all alerts resolved',
  },
  {
    name: 'resolves no other alert',
    entry: null,
    alerts: [-3],
    differences: { unsure: unsure([2], []) },
    expected: 'settled',
  },
  // the answer to the resolution of alert 2 was lost
  {
    name: 'sends an alert that may have been resolved',
    entry: [1, 2],
    alerts: [1, 2],
    differences: { unsure: unsure([1], [2]) },
    expected: 'send: new alerts added',
  },
  {
    name: 'does not repeat the other alerts',
    entry: [1, 2],
    alerts: [1],
    differences: { unsure: unsure([1], [2]) },
    expected: 'settled',
  },
])('$name', ({ entry, alerts, differences, expected }) => {
  const now = snapshot(alerts)
  const view = {
    first: now,
    snapshot: now,
    entry: entry && log(entry),
    attempts: 0,
    sendResolved: true,
    repeatIntervalMs: 10 * atMs,
  }
  expect(textOf(decide({ ...view, ...differences }))).toBe(expected)
})

it.each([
  {
    name: 'the same alerts are settled',
    entry: [1],
    first: [1],
    now: [1],
    attempts: 0,
    expected: 'settled by another peer',
  },
  {
    name: 'an alert that came later waits',
    entry: [1],
    first: [1],
    now: [1, 2],
    attempts: 0,
    expected: 'earlier by another peer',
  },
  {
    name: 'an alert that it lacked is sent',
    entry: [1],
    first: [1, 2],
    now: [1, 2],
    attempts: 0,
    expected: 'send: new alerts added',
  },
  {
    name: 'a failed attempt is not repeated',
    entry: [1],
    first: [1, 2],
    now: [1, 2],
    attempts: 1,
    expected: 'failed by another peer',
  },
  {
    name: 'an earlier resolution is not sent',
    entry: [1],
    first: [-1],
    now: [-1],
    attempts: 0,
    expected: 'failed by another peer',
  },
])("after another peer's notification, $name", ({ entry, first, now, attempts, expected }) => {
  const view = {
    first: snapshot(first),
    snapshot: snapshot(now, later),
    entry: log(entry, atMs + 1),
    attempts,
    sendResolved: true,
  }
  expect(textOf(decide({ ...view, repeatIntervalMs: 10 * atMs }))).toBe(expected)
})

function textOf(decision) {
  return decision.kind === 'end'
    ? `${decision.outcome}${decision.byOther ? ' by another peer' : ''}`
    : `${decision.kind}: ${decision.reason}`
}
