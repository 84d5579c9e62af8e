// The memory of elections. test/sim/ha-pair-model.test.ts tests their results.
import { expect, it } from 'vitest'
import { Elections } from '../../../../src/ingest/ha-pairs/election/elections.ts'
import { TargetElection } from '../../../../src/ingest/ha-pairs/election/target-election.ts'
import { roleOfSample } from '../../../../src/ingest/ha-pairs/election/terms.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { pairsBackend } from '../../../../src/server/prometheus/receiving/pairs-backend.ts'

function claim(replica: string, times: number[], more = {}) {
  const probe = { rank: 1, times, values: times.map(() => 1) }
  return { tenant: '', site: 0, target: 0, replica, times, sampleMs: times.at(-1), probe, isOverdue: false, ...more }
}

it.each([
  { name: 'on standby while its target is known', others: 10, tenant: '', role: 'standby' },
  { name: 'undecided once its target is forgotten', others: 30, tenant: '', role: 'undecided' },
  { name: 'elected for another tenant', others: 0, tenant: 'other', role: 'elected' },
])('with room for ten targets, a covered sample is $name', ({ others, tenant, role }) => {
  const elections = new Elections(10)
  for (let target = 0; target <= others; target++)
    for (const replica of 'ab') elections.elect([claim(replica, [0, 15_000], { target })], 0)
  expect(roleOfSample(elections.elect([claim('b', [7_000], { tenant })], 0)[0], 'b', 7_000)).toBe(role)
})

it.each([
  [80, 'elected'],
  [200, 'standby'],
])('with %i MiB for series and after 12,000 other targets, a covered sample is %s', async (mebibytes, role) => {
  const { elect } = pairsBackend(simulatedClock(), null, mebibytes << 20)
  for (const first of [0, 6_000])
    await elect(Array.from({ length: 6_000 }, (_, i) => claim('a', [0, 15_000], { target: first + i })))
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
  [200, [200]],
  [201, [200, 1]],
])('%i claims go to the electing node in requests of %j', async (length, expected) => {
  const elections = new Elections()
  const sizes = []
  const request = async (_, { body }) => {
    sizes.push(body.length)
    return { body: elections.elect(body, 0) }
  }
  const membership = { number: 2, isAlive: () => true, table: { nodes: [{ number: 1, state: 'member' }] } }
  const { elect } = pairsBackend(simulatedClock(), { bus: { subscribe: () => {}, request }, membership })
  const claims = Array.from({ length }, (_, target) => claim('a', [target], { target }))
  expect((await elect(claims)).map(({ terms }) => terms[0].toMs)).toEqual([...claims.keys()])
  expect(sizes).toEqual(expected)
})

const scrapes = (fromMs: number, length: number) => Array.from({ length }, (_, i) => fromMs + i * 15_000)
const knownTerm = (replica: string, toMs: number) => ({
  terms: [{ replica, fromMs: toMs, toMs }],
  failures: [],
  stepMs: 15_000,
  hasEnded: false,
})

/** The result of the last claim. */
function electInTurn(...claims) {
  const elections = new Elections()
  return claims.map((one) => elections.elect([one], 0)[0]).at(-1)
}

it('the leader that another node has elected meanwhile stays', () => {
  const timeline = electInTurn(claim('a', scrapes(0, 3)), claim('b', [115_000], { known: knownTerm('b', 100_000) }))
  expect(roleOfSample(timeline, 'b', 115_000)).toBe('elected')
})

it.each([
  [23, 2],
  [25, 1],
])('a restart after a clock was %i hours ahead leaves %i terms', (hours, length) => {
  expect(electInTurn(claim('a', [0], { known: knownTerm('a', hours * 3_600_000) })).terms).toHaveLength(length)
})

it('a backlog that arrives in reverse order is one term, and displaces no others', () => {
  const claims = scrapes(0, 40).map((timeMs) => claim('a', [timeMs]))
  expect(electInTurn(...claims.toReversed()).terms).toEqual([{ replica: 'a', fromMs: 0, toMs: 585_000 }])
})

it('a partner is recognized after the first series of a target has ended', () => {
  const later = (replica: string, timeMs: number) =>
    claim(replica, [timeMs], { probe: { rank: 2, times: [timeMs], values: [1] } })
  expect(
    roleOfSample(electInTurn(claim('a', scrapes(0, 3)), later('a', 120_000), later('b', 130_000)), 'b', 130_000),
  ).toBe('undecided')
})

it.each([
  [[0, 1_800], 60],
  [[0, 15, 30, 1_800], 15],
  [[0, 15, 30, 1_800, 3_600], 30],
])('pauses hardly delay a failover: scrapes at %j give an interval of %i s', (times, seconds) => {
  const timesMs = times.map((time) => time * 1000)
  expect(electInTurn(claim('a', timesMs)).stepMs).toBe(seconds * 1000)
})

it('servers that get a new name with every start are forgotten after six hours', () => {
  const election = new TargetElection('0')
  for (let hour = 0; hour < 10; hour++)
    election.claim(claim(`${hour}`, [hour * 3_600_000]), { fail: () => {}, prefers: () => false })
  expect([...election.candidates.keys()].join('')).toBe('3456789')
})
