import { expect, it } from 'vitest'
import { logKeepMs, reasonToNotify } from '../../../../src/alerting/notifying/reason.ts'

const minuteMs = 60_000

it.each([
  ['twice the repeat interval', 240, 7_200, 480],
  ['at most the retention', 240, 300, 300],
  ['at least until two flushes and ten minutes after the repeat', 1, 7_200, 21],
  ['also if the retention causes the repeat', 240, 60, 80],
])('the log keeps an entry for %s', (_, repeat, retention, keep) => {
  expect(logKeepMs({ repeatIntervalMs: repeat * minuteMs, groupIntervalMs: 5 * minuteMs }, retention * minuteMs)).toBe(
    keep * minuteMs,
  )
})

it.each([
  [[1n], [1n], [], 110, 'none'],
  [[1n], [1n], [], 111, 'repeat interval elapsed'],
  [[], [1n], [], 20, 'first notification'],
  [[1n], [], [2n], 111, 'none'],
  [[1n], [1n], [2n, 3n, 4n, 5n, 6n, 7n, 8n, 9n], 20, 'none'],
])('logged at 10: %s, firing: %s, resolved: %s, at %i: %s', (logged, firing, resolved, monotonicMs, reason) => {
  const last = { firing: BigUint64Array.from(logged), resolved: new BigUint64Array(), sentMonotonicMs: 10 }
  expect(reasonToNotify(last, firing, resolved, { sendResolved: true, repeatIntervalMs: 100, monotonicMs })).toBe(
    reason,
  )
})
