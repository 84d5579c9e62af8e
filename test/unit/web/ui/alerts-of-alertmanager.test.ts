// What the pages conclude from an Alertmanager's groups and history.
import { expect, it } from 'vitest'
import {
  alertsOf,
  deadReceivers,
  finderOf,
  lostMessages,
  notificationTimes,
} from '../../../../src/web/ui/alerts/alerts-of-alertmanager.ts'

it('an alert is muted where all its groups are', () => {
  const group = (fingerprint, ...mutedBy) => ({ alerts: [{ fingerprint, status: { mutedBy } }] })
  const alerts = alertsOf([group('a', 'night'), group('a'), group('b', 'night'), group('b', 'night')])
  expect(alerts.map(({ fingerprint, status }) => [fingerprint, ...status.mutedBy])).toEqual([['a'], ['b', 'night']])
})

it('a message is lost until a later one arrives at the same place', () => {
  const one = (decision, receiver, ...names) => ({
    decision,
    receiver,
    group: '{}',
    alerts: names.map((fingerprint) => ({ fingerprint })),
  })
  const lost = lostMessages(
    {
      decisions: [one('failed', 'chat', 'a'), one('sent', 'pager', 'a', 'b'), one('failed', 'pager', 'b')],
    },
    [],
  )
  expect([...lost].map(([name, { receiver }]) => [name, receiver])).toEqual([['a', 'chat']])
})

it('a receiver that fails again and again is dead since its first failure, until it takes a message', () => {
  const one = (decision, receiver, minute, fingerprint, times = 1) => ({
    decision,
    receiver: `team/${receiver}`,
    group: fingerprint,
    at: `2026-01-02T03:0${minute}:00Z`,
    why: 'refused',
    times,
    alerts: [{ fingerprint }],
  })
  const decisions = [
    one('failed', 'chat', 5, 'a'),
    one('failed', 'chat', 3, 'b', 4),
    one('sent', 'pager', 3, 'a'),
    one('sent', 'chat', 2, 'b'),
    one('failed', 'chat', 1, 'c'),
    one('failed', 'pager', 1, 'b', 9),
    one('failed', 'mail', 1, 'b'),
  ]
  const failing = (integration, minute) => ({
    receiver: 'team',
    integration,
    failure: { since: `2026-01-02T03:0${minute}:00Z` },
  })
  const dead = deadReceivers({ decisions }, [failing('chat', 3), failing('mail', 1)])
  expect(dead).toEqual([
    { receiver: 'team/chat', why: 'refused', since: '2026-01-02T03:03:00Z', alerts: 2, isMore: false },
  ])
  expect([...lostMessages({ decisions }, dead).values()].map(({ receiver }) => receiver)).not.toContain('team/chat')

  // A test is not in the history. It ends the failure, and the attempts before it no longer count
  expect(deadReceivers({ decisions }, [{ ...failing('chat', 3), failure: null }])).toEqual([])
  expect(deadReceivers({ decisions }, [failing('chat', 5)])).toEqual([])
})

it('does not mistake an alert for one with an additional label', () => {
  const sent = [
    { labels: { alertname: 'A', region: 'north' } },
    { labels: { alertname: 'A', region: 'north', disk: 'a' } },
  ]
  for (const all of [sent, sent.toReversed()]) expect(finderOf(all)({ alertname: 'A' })).toBe(sent[0])
})

it('finds the last delivered notification of each alert', () => {
  const at = (ms) => new Date(ms).toISOString()
  const decisions = [
    { decision: 'failed', at: at(9), alerts: [{ fingerprint: 'a' }, { fingerprint: 'c' }] },
    { decision: 'sent', at: at(3), lastAt: at(7), alerts: [{ fingerprint: 'a' }] },
    { decision: 'sent', at: at(1), alerts: [{ fingerprint: 'a' }, { fingerprint: 'b' }] },
  ]
  expect(Object.fromEntries(notificationTimes({ decisions, decisionsLeftOut: 0 }))).toEqual({ a: 7, b: 1 })
})
