// Whole hives by seed: nodes join, crash, are partitioned and come back while hosts are scraped, rules evaluated and
// people told. `promhive sim` runs them too. RUNS=… runs as many seeds as it says, from SEED=… on; LONG=1 a thousand,
// and it looks for every planted mistake.
import { expect, it } from 'vitest'
import { liveHive } from '../../src/simulation/hive-life.ts'
import { mistakes, type MistakeName } from '../../src/simulation/mistakes.ts'
import { planOf, planOfLength, withDenseBlocks } from '../../src/simulation/plan.ts'
import { isLong } from '../support/long-tests.ts'

const seeds = Number(process.env['RUNS'] ?? (isLong ? 1_000 : 1))
const first = Number(process.env['SEED'] ?? 1)
const timeout = 600_000 + seeds * 10_000

it('keeps its promises whatever goes wrong', { timeout }, async () => {
  const failed: string[] = []
  let written = 0
  for (let seed = first; seed < first + seeds; seed++) {
    const life = await liveHive(planOf(seed))
    written += life.written
    if (life.violations.length > 0)
      failed.push(
        `promhive sim --seed ${seed}\n  ${life.violations.map(({ description }) => description).join('\n  ')}`,
      )
  }
  expect(failed.join('\n')).toBe('')
  expect(written).toBeGreaterThan(seeds * 60)
})

it('keeps them while each node has all shards', { timeout }, async () => {
  for (let seed = first; seed < first + seeds; seed++) {
    const { violations } = await liveHive({ ...planOf(seed), replicas: 3 })
    expect(violations.map(({ description }) => `${seed}: ${description}`)).toEqual([])
  }
})

it('keeps them while the nodes know different targets', { timeout }, async () => {
  expect((await liveHive({ ...planOfLength(2), targetsSeed: 1, endMs: 140_000 })).violations).toEqual([])
})

it.each([
  ['replicas import the blocks of a second hive', 157_234_215],
  ['a machine dies just after the other has returned', 12_970_335],
])('keeps them while %s', { timeout }, async (_, seed) => {
  expect((await liveHive(planOf(seed))).violations).toEqual([])
})

it('keeps them while blocks become dense', { timeout }, async () => {
  let conversions = 0
  for (let seed = first; seed < first + seeds; seed++) {
    const { violations, events } = await liveHive(withDenseBlocks(planOf(seed)))
    expect(violations.map(({ description }) => `${seed}: ${description}`)).toEqual([])
    conversions += events.filter((line) => line.includes('converted to a dense one')).length
  }
  expect(conversions).toBeGreaterThan(seeds)
})

it('sends all that it stores', { timeout }, async () => {
  const count = isLong || process.env['RUNS'] !== undefined ? seeds : 1
  for (let seed = first; seed < first + count; seed++) {
    const { violations } = await liveHive({ ...planOf(seed), isSending: true })
    expect(violations.map(({ description }) => `${seed}: ${description}`)).toEqual([])
  }
})

it('keeps them while the number of storage workers changes', { timeout }, async () => {
  for (let seed = first; seed < first + seeds; seed++) {
    const storage = { workers: 4, scaling: { cycleMs: 3_100 } }
    const { violations } = await liveHive({ ...planOf(seed), storage, isSending: seed % 2 === 1 })
    expect(violations.map(({ description }) => `${seed}: ${description}`)).toEqual([])
  }
})

it('selects and sums thousands of series and native histograms, also after restarts', { timeout }, async () => {
  const { violations, bulkReads } = await liveHive({
    ...planOfLength(2),
    sizes: { series: 1_200, histograms: 20, buckets: 5 },
  })
  expect(violations).toEqual([])
  expect(bulkReads).toBeGreaterThan(50)
})

it('does the same for the same seed', { timeout }, async () => {
  const plan = planOf(isLong ? 3 : 4)
  const { events } = await liveHive(plan)
  expect((await liveHive(plan)).events).toEqual(events)
})

const quick: readonly MistakeName[] = [
  'a record is acknowledged and not stored',
  'every node does all the work',
  'queries read both copies',
]
it.each(isLong ? (Object.keys(mistakes) as MistakeName[]) : quick)(
  'finds the mistake that %s',
  { timeout: 3_600_000 },
  async (name) => {
    for (let seed = 1; seed <= 200; seed++)
      if ((await liveHive(planOf(seed), mistakes[name])).violations.length > 0) return
    throw new Error('no seed finds it')
  },
)
