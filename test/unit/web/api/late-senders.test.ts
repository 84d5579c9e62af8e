// The notice about senders whose samples are refused as late.
import { expect, it } from 'vitest'
import { LateSenders } from '../../../../src/web/api/prometheus/writes/late-senders.ts'
import { Notifications } from '../../../../src/web/api/prometheus/notifications.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'

it('lists a bounded number of senders, each until six hours after its last refusal', async () => {
  const clock = simulatedClock()
  const notifications = new Notifications(() => 0, 1, new MetricsRegistry())
  const senders = new LateSenders(notifications, clock)
  const note = (agent: string) =>
    senders.note({ remoteAddress: '::1', header: () => agent, scope: null }, 'too old sample')
  senders.note({ remoteAddress: '::1', header: () => 'punctual', scope: null }, undefined)
  expect(notifications.list()).toEqual([])
  for (let i = 0; i < 30; i++) note(`agent${i}`)
  expect(notifications.list()[0].details.slice(19)).toEqual(['agent19 at ::1: too old sample', 'and further senders'])
  await clock.advance(120_000)
  note('agent3')
  await clock.advance(6 * 3_600_000 - 60_000)
  expect(notifications.list()[0].details).toEqual(['agent3 at ::1: too old sample'])
  await clock.advance(60_000)
  expect([notifications.list(), clock.pending]).toEqual([[], 0])
})
