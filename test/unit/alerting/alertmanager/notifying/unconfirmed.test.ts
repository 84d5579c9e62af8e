// Which stored alerts wait for their rule.
// By default, one was seen at 10 and silenced until 20, its server resumed at 25, and it is 30 now.
import { expect, it } from 'vitest'
import { awaitedAlerts } from '../../../../../src/alerting/alertmanager/notifying/unconfirmed.ts'

const posted = { identity: { labels: [] }, endsAt: { ms: 99 } }

it.each([
  { name: 'waits for an alert that was silenced', given: {}, waits: true },
  { name: 'does not wait for a confirmed alert', given: { resumedMs: 10 }, waits: false },
  { name: 'does not wait if the silence had already ended', given: { endsAtMs: 10 }, waits: false },
  { name: 'waits if the silence ends now', given: { endsAtMs: 30 }, waits: true },
  { name: 'does not wait for a silence that lasts', given: { endsAtMs: 31 }, waits: false },
  {
    name: 'waits for an alert that a time interval muted',
    given: { endsAtMs: 0, muteTimeIntervals: ['night'] },
    waits: true,
  },
  { name: 'does not delay another alert', given: { others: [posted] }, waits: false },
  {
    name: 'waits beside resolved and notified alerts',
    given: {
      others: [
        { ...posted, endsAt: { ms: 30 } },
        { ...posted, isNotified: true },
      ],
    },
    waits: true,
  },
])('a group $name', ({ given: { resumedMs = 25, endsAtMs = 20, muteTimeIntervals = [], others = [] }, waits }) => {
  const alert = { ...posted, origin: { seenAtMs: 10 } }
  const group = {
    route: { activeTimeIntervals: [], muteTimeIntervals },
    resumedMs,
    isNotified: (one) => one.isNotified,
  }
  const muting = {
    silences: { matching: (_, options) => (options?.withExpired ? [{ endsAtMs }] : []) },
    intervals: { containing: (names, atMs) => (atMs === 10 ? names : []) },
  }
  expect(awaitedAlerts({ notifiable: [alert, ...others], atMs: 30 }, group, muting)).toEqual(waits ? [alert] : [])
})
