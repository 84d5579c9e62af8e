// The measurement of groups of series is compared with storages that have only one group.
import { expect, it } from 'vitest'
import { equals } from '../../src/core/model/matcher.ts'
import { measureStoredGroups, partOf } from '../../src/storage/tsdb/sampling/stored-groups.ts'
import { growingStorage, hourMs, seriesOf } from '../support/storage/growing-storage.ts'

const dev = seriesOf('noise', 6, { job: 'dev' })
const all = [...seriesOf('constant', 30), ...seriesOf('noise', 4), ...dev]

async function grown(series, hours, options = {}) {
  const growing = await growingStorage({ workers: 2, ...options })
  growing.expose(series)
  await growing.grow(hours * hourMs)
  return { ...growing, measure: (query) => growing.world.run(growing.storage.storedSeries.measure(query)) }
}
const inBlocks = ({ blocks }, key) => blocks.reduce((sum, block) => sum + (partOf(block, key)?.bytes ?? 0), 0)
const expectNear = (actual, expected) => expect(Math.abs(actual / expected - 1)).toBeLessThan(0.15)

it.each([
  ['plain', {}],
  ['dense', { denseAfterMs: 1, blocks: { maxBlockMs: 2 * hourMs } }],
])('%s blocks and heads are divided by the first match, and by metric', async (kind, options) => {
  const { measure, blockBytes } = await grown(all, 8, options)
  const selectors = [[equals('job', 'dev')], [equals('__name__', 'noise')], [equals('job', 'none')]]
  const byRule = await measure({ grouping: { kind: 'firstMatch', selectors } })
  const byMetric = await measure({ grouping: { kind: 'metric' } })
  expect(byRule.blocks.some(({ isDense }) => isDense)).toBe(kind === 'dense')

  const counts = ({ totals }) => Object.fromEntries(totals.entries().map(([key, { series }]) => [key, series]))
  expect(counts(byRule)).toEqual({ 0: 6, 1: 4, 3: 30 })
  expect(counts(byMetric)).toEqual({ constant: 30, noise: 10 })
  expect(byRule.totals.get(0)).toMatchObject({ headSeries: 6, oldestMs: 1_700_006_460_000 })
  expect(byRule.isComplete).toBe(true)

  expectNear(inBlocks(byRule, 0) + inBlocks(byRule, 1) + inBlocks(byRule, 3), blockBytes())
  expectNear(inBlocks(byMetric, 'noise'), (await grown(all.slice(30), 8, options)).blockBytes())
  expect(byRule.totals.get(0).bytes).toBeGreaterThan(inBlocks(byRule, 0))

  const scoped = await measure({ grouping: { kind: 'metric' }, scope: [equals('job', 'dev')] })
  expect(counts(scoped)).toEqual({ noise: 6 })
})

it('reads a bounded number of blocks, and projects the others', async () => {
  const blocks = Array.from({ length: 2_000 }, (_, i) => ({
    ulid: `${i}`,
    shard: i % 2,
    startMs: i * hourMs,
    endMs: (i + 1) * hourMs,
    bytes: 1000,
  }))
  let reads = 0
  const { totals, isComplete } = await measureStoredGroups({ blocks, head: new Map() }, 32, async ({ shard }) => {
    reads++
    const part = { series: 5, samples: 1, bytes: 1000, repeatedBytes: 0, denseBytes: null, oldestMs: 0 }
    return { sizeBytes: 1000, parts: new Map([[`of_shard_${shard}`, part]]) }
  })
  expect([reads, isComplete]).toEqual([32, false])
  expect(totals.get('of_shard_1')).toMatchObject({ series: 5, bytes: 1_000_000 })
})
