// The memory of elections, and their absence while a hive has older nodes. test/sim/ha-pair-model.test.ts tests their results.
import { expect, it } from 'vitest'
import { Elections } from '../../../src/pairs/election/elections.ts'
import { roleOfSample } from '../../../src/pairs/election/terms.ts'
import { origin } from '../../../src/model/senders/sample-origin.ts'
import { simulatedClock } from '../../../src/ports/simulated/clock.ts'
import { Receiving } from '../../../src/server/prometheus/receiving.ts'

function claim(replica: string, times: number[], more = {}) {
  const probe = { rank: 1, times, values: times.map(() => 1) }
  return { tenant: '', site: 0, target: 0, replica, times, sampleMs: times.at(-1), probe, isOverdue: false, ...more }
}

it.each([
  [10, '', 'standby'],
  [30, '', 'undecided'],
  [0, 'other', 'elected'],
])('with room for ten targets and after %i others, a covered sample of tenant "%s" is %s', (others, tenant, role) => {
  const elections = new Elections(10)
  for (let target = 0; target <= others; target++) for (const replica of 'ab') elections.elect([claim(replica, [0, 15_000], { target })], 0)
  expect(roleOfSample(elections.elect([claim('b', [7_000], { tenant })], 0)[0], 'b', 7_000)).toBe(role)
})

it.each([
  [80, 'elected'],
  [200, 'standby'],
])('with %i MiB for series and after 12,000 other targets, a covered sample is %s', async (mebibytes, role) => {
  const { elect } = new Receiving(simulatedClock(), null, mebibytes << 20).pairs
  for (const first of [0, 6_000]) await elect(Array.from({ length: 6_000 }, (_, i) => claim('a', [0, 15_000], { target: first + i })))
  expect(roleOfSample((await elect([claim('b', [7_000])]))[0], 'b', 7_000)).toBe(role)
})

it('a backlog with more gaps than the terms that are kept is elected as a whole', () => {
  const elections = new Elections()
  const times = Array.from({ length: 400 }, (_, i) => (i >> 2) * 600_000 + (i % 4) * 15_000)
  const [timeline, next] = elections.elect([claim('a', times), claim('a', times.slice(-1))], 0)
  expect(new Set(times.map((timeMs) => roleOfSample(timeline, 'a', timeMs)))).toEqual(new Set(['elected']))
  expect([timeline.terms.length, next.terms.length]).toEqual([100, 32])
})

it.each([
  [2, origin.plain],
  [3, origin.tenant],
])('a hive with a node that reads format %i writes the origin %i', async (reads, expected) => {
  const membership = { number: 1, table: { nodes: [3, reads].map((one) => ({ state: 'member', reads: one })) } }
  const receiving = new Receiving(simulatedClock(), { bus: { subscribe: () => {} }, membership })
  receiving.start({ append: async (batch) => batch.origin })
  expect([await receiving.appender.append({ origin: origin.tenant }), receiving.pairs.isElecting()]).toEqual([expected, reads === 3])
})

it.each([
  [200, [200]],
  [201, [200, 1]],
])('%i claims go to the electing node in requests of %j', async (length, expected) => {
  const [elections, sizes] = [new Elections(), []]
  const request = async (_, { body }) => {
    sizes.push(body.length)
    return { body: elections.elect(body, 0) }
  }
  const membership = { number: 2, isAlive: () => true, table: { nodes: [{ number: 1, state: 'member' }] } }
  const { elect } = new Receiving(simulatedClock(), { bus: { subscribe: () => {}, request }, membership }).pairs
  const claims = Array.from({ length }, (_, target) => claim('a', [target], { target }))
  expect((await elect(claims)).map(({ terms }) => terms[0].toMs)).toEqual([...claims.keys()])
  expect(sizes).toEqual(expected)
})
