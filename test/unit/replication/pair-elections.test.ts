// One node of a hive elects for all, and a node that cannot reach it elects on its own.
import { expect, it } from 'vitest'
import { embeddedBus } from '../../../cluster/embedded/bus.ts'
import { afterPromises } from '../../../src/core/ports/node/turn.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { pairElections } from '../../../src/replication/writing/pair-elections.ts'

const claimOf = (target) => ({
  tenant: '',
  site: 1,
  target,
  replica: `server ${target}`,
  times: [1_000],
  sampleMs: 1_000,
  probe: null,
  isOverdue: false,
  known: null,
})
const winners = (timelines) => timelines.map(({ terms }) => terms[0].replica)

/** Node 3 of four gets claims. `requests` has the nodes to which it sends them, with their numbers. */
function hive({ left = 0, down = 0, frozen = 0, isPartitioned = false }) {
  const clock = simulatedClock(1.7e12, afterPromises)
  const bus = embeddedBus(clock)
  const requests = []
  bus.subscribe('pairs.*', () => {})
  const nodes = [1, 2, 3, 4].map((number) => ({ number, state: number === left ? 'left' : 'member' }))
  const [, , elect] = nodes.map(({ number }) => {
    bus.subscribe(`pairs.${number}`, ({ body }) => requests.push(`${body.length} to ${number}`))
    const membership = { number, table: { nodes }, isAlive: (node) => node !== down, isPartitioned }
    return number === frozen ? null : pairElections(clock, { bus, membership })
  })
  const run = async (count, waitMs = 0) => {
    const claims = Array.from({ length: count }, (_, i) => claimOf(i))
    const [timelines] = await Promise.all([elect(claims), clock.advance(waitMs)])
    expect(winners(timelines)).toEqual(claims.map(({ replica }) => replica))
    return requests.splice(0)
  }
  return { clock, run }
}

it('elects on a lone node', async () => {
  expect(winners(await pairElections(simulatedClock(), null)([claimOf(7)]))).toEqual(['server 7'])
})

it.each([
  [{}, ['1 to 1']],
  [{ left: 1 }, ['1 to 2']],
  [{ down: 1 }, ['1 to 2']],
  [{ left: 1, down: 2 }, []],
  [{ isPartitioned: true }, []],
])('sends claims to the lowest live node, if that is another one: %j', async (state, expected) => {
  expect(await hive(state).run(1)).toEqual(expected)
})

it('skips a node for three seconds after it has not responded', async () => {
  const { clock, run } = hive({ frozen: 1 })
  expect(await run(1, 2_000)).toEqual(['1 to 1', '1 to 2'])
  await clock.advance(2_999)
  expect(await run(1, 1)).toEqual(['1 to 2'])
  expect(await run(1, 2_000)).toEqual(['1 to 1', '1 to 2'])
})

it('sends at most 200 claims in a request', async () => {
  expect(await hive({}).run(400)).toEqual(['200 to 1', '200 to 1'])
})
