import { expect, it } from 'vitest'
import { logKeepMs, reasonToNotify } from '../../../../../src/alerting/alertmanager/notifying/reason.ts'

const minuteMs = 60_000

it.each([
  { name: 'twice the repeat interval', repeat: 240, retention: 7_200, keep: 480 },
  { name: 'at most the retention', repeat: 240, retention: 300, keep: 300 },
  { name: 'at least until two flushes and ten minutes after the repeat', repeat: 1, retention: 7_200, keep: 21 },
  { name: 'also if the retention causes the repeat', repeat: 240, retention: 60, keep: 80 },
])('the log keeps an entry for $name', ({ repeat, retention, keep }) => {
  expect(logKeepMs({ repeatIntervalMs: repeat * minuteMs, groupIntervalMs: 5 * minuteMs }, retention * minuteMs)).toBe(
    keep * minuteMs,
  )
})

it.each([
  {
    name: 'nothing repeats within the interval',
    logged: [1n],
    firing: [1n],
    resolved: [],
    monotonicMs: 110,
    reason: 'none',
  },
  {
    name: 'it repeats after the interval',
    logged: [1n],
    firing: [1n],
    resolved: [],
    monotonicMs: 111,
    reason: 'repeat interval elapsed',
  },
  {
    name: 'an alert after a resolution is a first one',
    logged: [],
    firing: [1n],
    resolved: [],
    monotonicMs: 20,
    reason: 'first notification',
  },
  {
    name: "another alert's end is no reason",
    logged: [1n],
    firing: [],
    resolved: [2n],
    monotonicMs: 111,
    reason: 'none',
  },
  {
    name: 'the ends of many others are no reason',
    logged: [1n],
    firing: [1n],
    resolved: [2n, 3n, 4n, 5n, 6n, 7n, 8n, 9n],
    monotonicMs: 20,
    reason: 'none',
  },
])('after a notification at 10, $name', ({ logged, firing, resolved, monotonicMs, reason }) => {
  const last = { firing: BigUint64Array.from(logged), resolved: new BigUint64Array(), sentMonotonicMs: 10 }
  expect(reasonToNotify(last, firing, resolved, { sendResolved: true, repeatIntervalMs: 100, monotonicMs })).toBe(
    reason,
  )
})
