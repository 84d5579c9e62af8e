import { expect, it } from 'vitest'
import { simulatedNats } from '../../cluster/simulated/nats.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { simulatedClock, type SimulatedClock } from '../../src/core/ports/simulated/clock.ts'
import { tableConformance, type TableWorld } from './table.ts'

/** Time passes while something is waited for. */
const onClock = (clock: SimulatedClock): Pick<TableWorld, 'settle' | 'run' | 'close'> => ({
  settle: () => clock.advance(10),
  async run(promise) {
    let pending = true
    const done = promise.finally(() => (pending = false))
    done.catch(() => {})
    await clock.settle()
    while (pending) await clock.advance(10)
    return done
  },
  close: async () => {},
})

for (const [name, delayMs] of [
  ['at once', [0, 0]],
  ['with delays', [1, 9]],
] as const)
  tableConformance(`simulated servers, ${name}`, async () => {
    const clock = simulatedClock()
    const nats = simulatedNats(clock, seededRng(1))
    nats.faults.delayMs = delayMs
    return { a: nats.connect('a').table, b: nats.connect('b').table, ...onClock(clock) }
  })

it('simulated servers: a value that they lose is followed by the one before, and its version by another value', async () => {
  const clock = simulatedClock()
  const { run, settle } = onClock(clock)
  const nats = simulatedNats(clock, seededRng(1))
  const { table } = nats.connect('a')
  const seen: string[] = []
  table.watch(({ value, version }) => seen.push(`${version}: ${value[0]}`))
  for (let i = 1; i <= 3; i++) {
    await run(table.write(Uint8Array.of(i), i - 1))
    await settle()
  }
  nats.loseEnd(null, 1)
  await settle()
  expect(await run(table.write(Uint8Array.of(9), 3))).toBeNull()
  expect(await run(table.write(Uint8Array.of(9), 2))).toBe(3)
  await settle()
  expect(seen).toEqual(['1: 1', '2: 2', '3: 3', '2: 2', '3: 9'])
})

it('simulated servers: an unheard write has happened or not, and the reader can tell which', async () => {
  const clock = simulatedClock()
  const { run } = onClock(clock)
  const nats = simulatedNats(clock, seededRng(2))
  const { table } = nats.connect('a')
  nats.faults.lostReply = 0.3
  nats.faults.lostRequest = 0.3
  let version = 0
  const unheard = { stored: 0, lost: 0 }
  for (let i = 1; i <= 100; i++) {
    const before = version
    const outcome = await run(table.write(Uint8Array.of(i), version).catch(() => 'unheard' as const))
    for (;;) {
      const now = await run(table.read().catch(() => 'unheard' as const))
      if (now === 'unheard') continue
      version = now?.version ?? 0
      if (outcome !== 'unheard') expect(version).toBe(outcome)
      else unheard[now?.value[0] === i ? 'stored' : 'lost']++
      break
    }
    expect(version).toBeGreaterThanOrEqual(before)
  }
  expect(unheard.stored).toBeGreaterThan(10)
  expect(unheard.lost).toBeGreaterThan(10)
})
