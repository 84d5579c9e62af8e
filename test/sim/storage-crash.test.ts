// The whole storage of a machine that stops at any operation of its disk: what was acknowledged is there again, nothing
// else is.
import { expect, it } from 'vitest'
import { crashEverywhere, crashPointsMin, livesAndCrashes } from '../support/storage/lives.ts'

const seeds = Array.from({ length: process.env['LONG'] === '1' ? 100 : 3 }, (_, i) => i * 2 + 1)

livesAndCrashes('keeps what was acknowledged and invents nothing', seeds, {
  'crash points': crashPointsMin,
  deletions: 6,
  'log segments trimmed': 20,
  'head snapshots': 33,
  'head snapshots removed': 20,
  'head chunks': 16,
  'head chunks removed': 5,
  'blocks made': 26,
  'tombstones of blocks': 1,
  'blocks removed': 8,
  windows: 15,
  'cuts of stale series': 4,
})

// found by the hundred seeds: a replay cuts at once what the life before had not cut yet when the deletion came
const regressions =
  process.env['LONG'] === '1'
    ? [
        [103, 2],
        [99, 18],
      ]
    : [[103, 2]]
it.each(regressions)('a deletion meets the cut of series that have ended, seed %i', { timeout: 600_000 }, async (seed, rounds) => {
  const done = await crashEverywhere(seed, { rounds, shards: 2 })
  expect(done['cuts of stale series']).toBeGreaterThan(0)
  expect(done.deletions).toBeGreaterThan(0)
}) // prettier-ignore

it.each(process.env['LONG'] === '1' ? [1, 2, 3, 4, 5, 6] : [2])(
  'the number of workers changes, seed %i',
  { timeout: 600_000 },
  async (seed) => {
    const done = await crashEverywhere(seed, {
      shards: 4,
      workers: 4,
      rounds: 14,
      stride: process.env['LONG'] === '1' ? 3 : 41,
    })
    expect(done['crash points']).toBeGreaterThan(20)
    expect(done.windows).toBeGreaterThan(0)
  },
)

it.each(process.env['LONG'] === '1' ? [1, 2, 3, 4, 5, 6, 7, 8] : [2])(
  'blocks become dense, seed %i',
  { timeout: 600_000 },
  async (seed) => {
    const done = await crashEverywhere(seed, { denseAfterMs: 1, stride: process.env['LONG'] === '1' ? 3 : 41 })
    expect(done.conversions).toBeGreaterThan(0)
  },
)
