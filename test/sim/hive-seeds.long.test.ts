// Simulated hives with seeds that nobody has chosen, each as a test of its own: RUNS seeds from SEED on.
import { expect, it } from 'vitest'
import { liveHive } from '../../src/simulation/hive-life.ts'
import { planOf } from '../../src/simulation/plan.ts'

const first = Number(process.env['SEED'] ?? Math.floor(Date.now() / 1000) % 2 ** 28)
const seeds = Array.from({ length: Number(process.env['RUNS'] ?? 20) }, (_, i) => first + i)

it.each(seeds)('promhive sim --seed %d', { timeout: 600_000 }, async (seed) => {
  const { violations, written } = await liveHive(planOf(seed))

  expect(violations.map(({ description }) => description)).toEqual([])
  expect(written).toBeGreaterThan(0)
})
