// Which stored alerts wait for their rule.
// By default, one was seen at 10 and silenced until 20, its server resumed at 25, and it is 30 now.
import { expect, it } from 'vitest'
import { awaitedAlerts } from '../../../../src/alerting/notifying/unconfirmed.ts'

const posted = { identity: { labels: [] }, endsAt: { ms: 99 } }

it.each([
  [{}, true],
  [{ resumedMs: 10 }, false],
  [{ endsAtMs: 10 }, false],
  [{ endsAtMs: 30 }, true],
  [{ endsAtMs: 31 }, false],
  [{ endsAtMs: 0, muteTimeIntervals: ['night'] }, true],
  [{ others: [posted] }, false],
  [
    {
      others: [
        { ...posted, endsAt: { ms: 30 } },
        { ...posted, isNotified: true },
      ],
    },
    true,
  ],
])('with %j, the group waits: %s', ({ resumedMs = 25, endsAtMs = 20, muteTimeIntervals = [], others = [] }, waits) => {
  const alert = { ...posted, origin: { seenAtMs: 10 } }
  const group = {
    route: { activeTimeIntervals: [], muteTimeIntervals },
    resumedMs,
    isNotified: (one) => one.isNotified,
  }
  const muting = {
    silences: { matching: (_, withExpired) => (withExpired ? [{ endsAtMs }] : []) },
    intervals: { holding: (names, atMs) => (atMs === 10 ? names : []) },
  }
  expect(awaitedAlerts({ notifiable: [alert, ...others], atMs: 30 }, group, muting)).toEqual(waits ? [alert] : [])
})
