// The firing alerts are stored on the servers, for nodes that return.
import { expect, it } from 'vitest'
import { FiringAlerts } from '../../../actors/rule-group/firing-alerts.ts'
import { StoredAlerts } from '../../../actors/rule-group/stored-alerts.ts'
import { PromhiveError } from '../../../src/base/errors.ts'
import { simulatedClock } from '../../../src/ports/simulated/clock.ts'

const alert = (name, state = 'firing', annotations = []) => ({ state, labels: ['i', name], annotations, value: NaN, validUntilMs: 2e12 })
const namesOf = (alerts) => alerts.map(({ labels }) => labels[1])

/** Node 1 runs. No node hears the news of another. */
function hive() {
  const clock = simulatedClock(1.7e12)
  const world = { away: new Set(), stored: null, writes: 0, isFull: false }
  const value = {
    read: async () => world.stored,
    async write(bytes, expected) {
      if (world.isFull) throw new PromhiveError('UNAVAILABLE', 'no room')
      if (expected !== (world.stored?.version ?? 0)) return null
      world.stored = { value: bytes.slice(), version: ++world.writes }
      return world.writes
    },
  }
  const table = { nodes: [1, 2].map((number) => ({ number, state: 'member' })) }
  const start = async (number) => {
    const startMs = clock.monotonicMs()
    const firing = new FiringAlerts({ subscribe: () => () => {}, publish: () => {} }, clock)
    const membership = {
      number,
      table,
      isPartitioned: false,
      isAlive: (node) => !world.away.has(node),
      get connectedForMs() {
        return clock.monotonicMs() - startMs
      },
    }
    new StoredAlerts({ firing, value, membership, clock })
    await clock.advance(10)
    return firing
  }
  return { clock, world, start }
}

it('writes nothing while no alert fires', async () => {
  const { clock, world, start } = hive()
  ;(await start(1)).publish('r', [alert('a', 'inactive')])
  await clock.advance(60_000)
  expect(world.writes).toBe(0)
})

it('a node that returns learns which alerts fire, also if the servers had no room at first', async () => {
  const { clock, world, start } = hive()
  const first = await start(1)
  first.publish('r', [alert('a'), alert('b')])
  await clock.advance(2_000)
  world.isFull = true
  first.publish('r', [alert('a', 'inactive'), alert('c')])
  await clock.advance(2_000)
  world.isFull = false
  await clock.advance(60_000)
  expect(world.writes).toBe(2)
  expect(namesOf((await start(2)).of('r'))).toEqual(['b', 'c'])
})

it('the next node writes when the first one is down, and removes an alert that has ended', async () => {
  const { clock, world, start } = hive()
  ;(await start(1)).publish('r', [alert('a')])
  await clock.advance(2_000)
  ;(await start(2)).publish('r', [alert('a', 'inactive')])
  await clock.advance(2_000)
  expect(world.writes).toBe(1)
  world.away.add(1)
  await clock.advance(2_000)
  expect((await start(3)).of('r')).toEqual([])
})

it('stores no more than NATS accepts, does so less often, and prefers rules with few alerts', async () => {
  const { clock, world, start } = hive()
  const first = await start(1)
  first.publish(
    'flood',
    Array.from({ length: 1_000 }, (_, i) => alert(`${i}`, 'firing', ['summary', '€'.repeat(2_000)])),
  )
  first.publish('r', [alert('a')])
  await clock.advance(2_000)
  expect(world.stored.value.length).toBeLessThan(1e6)
  const second = await start(2)
  expect(namesOf(second.of('r'))).toEqual(['a'])
  expect(second.of('flood').length).toBeGreaterThan(100)
  first.publish('r', [alert('b')])
  await clock.advance(5_000)
  expect(world.writes).toBe(1)
  await clock.advance(5_000)
  expect(world.writes).toBe(2)
})
