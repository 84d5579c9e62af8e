// What a receiver is notified of next: rows of what the notification log says, the alerts at the first look, and the
// alerts now.
import { expect, it } from 'vitest'
import { decide } from '../../../src/alerting/notifying/decide.ts'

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
  // the log, the alerts now, what differs; the decision
  [null, [1], {}, 'send: first notification'],
  [null, [-1], {}, 'settled'],
  [[1], [1], {}, 'settled'],
  [[1], [1, 2], {}, 'send: new alerts added'],
  // eight alerts or more are compared through a set
  [[1, 2, 3, 4, 5, 6, 7, 8], [1, 2, 3, 4, 5, 6, 7, 8], {}, 'settled'],
  [[1, 2, 3, 4, 5, 6, 7, 8], [1, 2, 3, 4, 5, 6, 7, 9], {}, 'send: new alerts added'],
  [[1, 9], [-1, -2, -3, -4, -5, -6, -7, -8, 9], {}, 'send: some alerts resolved'],
  [[1, 2], [1, -2], {}, 'send: some alerts resolved'],
  [[1, 2], [1, -2], { sendResolved: false }, 'settled'],
  [[1], [-1], {}, 'send: all alerts resolved'],
  [[1], [-1], { sendResolved: false }, 'record: all alerts resolved'],
  [[1], [1], { repeatIntervalMs: 10 }, 'send: repeat interval elapsed'],
  // the answer to a notification of alert 2 was lost
  [[1], [1, -2], { unsure: unsure([2], []) }, 'send: some alerts resolved'],
  [null, [-2], { unsure: unsure([2], []) }, 'send: all alerts resolved'],
  [null, [-3], { unsure: unsure([2], []) }, 'settled'],
  // the answer to the resolution of alert 2 was lost
  [[1, 2], [1, 2], { unsure: unsure([1], [2]) }, 'send: new alerts added'],
  [[1, 2], [1], { unsure: unsure([1], [2]) }, 'settled'],
])('log %j, alerts %j, %o: %s', (entry, alerts, differences, expected) => {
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
  // another peer has notified since the first look: what it told, the alerts at the first look and now, attempts; the
  // decision
  [[1], [1], [1], 0, 'settled by another peer'],
  [[1], [1], [1, 2], 0, 'earlier by another peer'],
  [[1], [1, 2], [1, 2], 0, 'send: new alerts added'],
  [[1], [1, 2], [1, 2], 1, 'failed by another peer'],
  [[1], [-1], [-1], 0, 'failed by another peer'],
])('another peer told %j, first %j, now %j, %i attempts: %s', (entry, first, now, attempts, expected) => {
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
