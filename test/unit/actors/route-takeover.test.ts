// Reloads while a notification is being sent.
import { expect, it } from 'vitest'
import type { SendResult } from '../../../src/alerting/alertmanager/notification.ts'
import { paging, peer, route } from '../../support/alertmanager/paging.ts'

const tree = (...matchers: string[]) =>
  route({ receiver: 'team', groupBy: ['alertname'], routes: matchers.map((one) => route({ matchers: one })) })
const own = 'alertname="Down"'
const other = 'alertname="Other"'

it.each([
  ['the routes stay', [tree(own)]],
  ['a route is inserted above', [tree(other, own)]],
  ['a second reload follows', [tree(own), tree(own)]],
])('a notification is sent once if %s', async (_, reloads) => {
  const world = paging()
  const answer = Promise.withResolvers<SendResult>()
  world.answers.push(answer.promise as never)
  let current = peer(world, { route: tree(own) })
  current.post('Down')
  await world.clock.advance(31_000)
  for (const next of reloads) {
    const before = current
    current = peer(world, { before, route: next })
    void before.dispatcher.stop(60_000)
    await world.clock.advance(1_000)
  }
  answer.resolve({ kind: 'sent' })
  await world.clock.advance(10_000)
  current.post('Down', { host: 'b' })
  await world.clock.advance(600_000)
  expect(world.told).toEqual([
    '30s firing Down (first notification)',
    '330s firing Down, firing Down{host=b} (new alerts added)',
  ])
})
