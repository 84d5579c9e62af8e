// Decisions about held alerts, about lost responses, and at the edges of another peer's notification.
import { expect, it } from 'vitest'
import { decide, notifiedHashes } from '../../../../../src/alerting/alertmanager/notifying/decide.ts'

/** `+1` fires, `-1` has ended, and `?1` is held. */
function snapshotOf(alerts, ms) {
  const notifiable = Array.from(alerts.matchAll(/(.)(.)/g), ([, state, hash]) => ({
    identity: { hash: BigInt(hash) },
    endsAt: { ms: state === '-' ? 0 : 1e9 },
    confirmedUntilMs: state === '?' ? 0 : 1e9,
  }))
  return { atMs: ms, monotonicMs: ms, notifiable }
}
const lost = (monotonicMs) => ({ unsure: { firing: new Set([2n]), resolved: new Set(), monotonicMs } })
const due = { repeatIntervalMs: 10 }

// The log says that alert 1 fires. This peer has waited from 100 to 200.
it.each([
  ['held alerts are not repeated', 50, '?1-2', '?1-2', due, { kind: 'hold' }],
  ['one confirmed alert repeats them', 50, '+1', '+1', due, { kind: 'send', reason: 'repeat interval elapsed' }],
  ['a new alert is sent even if it is held', 50, '?1?2', '?1?2', due, { kind: 'send', reason: 'new alerts added' }],
  [
    'a confirmation during the wait is left to the first peer',
    50,
    '?1',
    '+1',
    due,
    { outcome: 'earlier', byOther: false },
  ],
  ['a notification in the millisecond of the first snapshot is not new', 100, '-1', '-1', {}, { kind: 'send' }],
  ['one after it is', 101, '-1', '-1', {}, { outcome: 'failed', byOther: true }],
  [
    'a backup leaves changes to the peer that has notified',
    101,
    '+1+2',
    '+1+2',
    { isBackup: true },
    { outcome: 'failed' },
  ],
  ['a lost response counts after the last notification', 50, '+1-2', '+1-2', lost(51), { kind: 'send' }],
  [
    'but not before it',
    50,
    '+1-2',
    '+1-2',
    lost(50),
    { outcome: 'settled', why: 'nothing new since the last notification' },
  ],
])('%s', (_, sentMonotonicMs, first, second, differences, want) => {
  const entry = { firing: BigUint64Array.of(1n), resolved: new BigUint64Array(), sentMonotonicMs }
  const view = {
    first: snapshotOf(first, 100),
    snapshot: snapshotOf(second, 200),
    entry,
    attempts: 0,
    sendResolved: true,
  }
  expect(decide({ ...view, repeatIntervalMs: 1_000, ...differences })).toMatchObject(want)
})

it.each([
  [51, [1n, 2n]],
  [50, [1n]],
])('after a notification at 50 and a lost response at %i, a receiver may believe that %s fire', (lostMs, hashes) => {
  expect([...notifiedHashes({ firing: BigUint64Array.of(1n), sentMonotonicMs: 50 }, lost(lostMs).unsure)]).toEqual(
    hashes,
  )
})
