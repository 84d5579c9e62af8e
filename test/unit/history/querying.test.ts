import { expect, it } from 'vitest'
import { Cancel } from '../../../src/base/cancel.ts'
import { HistoryQueries } from '../../../actors/history/querying.ts'
import type { HistoryClient } from '../../../actors/history/client.ts'
import type { HistoryRequest } from '../../../src/history/reader.ts'
import { nodeClock } from '../../../src/ports/node/clock.ts'
import { parseExpr } from '../../../src/promql/parse/parse.ts'
import { plan, sampledLeaves } from '../../../src/promql/engine.ts'
import { promqlFeatures } from '../../../src/promql/features.ts'
import { wholeFromMs } from '../../../src/server/history/local-start.ts'

const minute = 60_000
const options = {
  startMs: 100 * minute,
  endMs: 200 * minute,
  stepMs: 10 * minute,
  lookbackMs: 5 * minute,
  defaultSubqueryStepMs: minute,
  features: { delayedNameRemoval: false, useStartTimestamps: false, typeAndUnitLabels: false },
}

/** Which steps are hidden, in minutes, where the history lacks samples from minute 120 to 130. */
async function hiddenBy(
  query: string,
  localStartMs: number,
): Promise<{ asked: HistoryRequest | null; hidden: readonly [number, number][] }> {
  const planned = plan(parseExpr(query, promqlFeatures(new Set())).expr!, options)
  let asked: HistoryRequest | null = null
  const client = {
    status: { othersEndMs: -Infinity },
    call: async (_: string, question: HistoryRequest) => {
      asked = question
      const missing = question.selectors.map(() => [{ startMs: 120 * minute, endMs: 130 * minute, why: 'the bucket is away' }])
      return { series: question.selectors.map(() => []), missing, coarseUntilMs: [] }
    },
  } as unknown as HistoryClient
  const queries = new HistoryQueries({
    client,
    clock: nodeClock(),
    localStartMs: async () => localStartMs,
    samplesMax: 1e6,
    downsampling: true,
  })
  const found = await queries.read(sampledLeaves(planned), { ...options, query, timeoutMs: 1e5 }, new Cancel())
  if (found !== null)
    expect(found.lacks).toEqual([
      'partial response: samples from 1970-01-01T02:00:00.000Z to 1970-01-01T02:10:00.000Z are missing: the bucket is away',
    ])
  return { asked, hidden: (found?.hidden ?? []).map(({ startMs, endMs }) => [startMs / minute, Math.ceil(endMs / minute)]) }
}

it.each([
  ['up', [[120, 131]]],
  ['sum(rate(up[20m]))', [[120, 150]]],
  ['up offset 10m', [[130, 141]]],
  ['max_over_time(sum(up)[30m:1m])', [[120, 160]]],
  ['up @ 7500', [[-Infinity, Infinity]]],
])('steps that need what is missing are left out: %s', async (query, hidden) => {
  expect((await hiddenBy(query, 1_000 * minute)).hidden).toEqual(hidden)
})

it('the history is asked only for what is older than the local samples', async () => {
  expect((await hiddenBy('up', 95 * minute)).asked).toBeNull()
  expect((await hiddenBy('up', 96 * minute)).asked).toMatchObject({ ownUntilMs: 96 * minute })
})

it.each([
  ['nothing but a head', [], 7],
  [
    'all shards alike',
    [
      [0, 10, 20],
      [1, 10, 20],
    ],
    10,
  ],
  [
    'one has lost a block of a shorter window',
    [
      [0, 10, 40],
      [1, 20, 30],
      [1, 30, 40],
    ],
    20,
  ],
  [
    'one had its first series later',
    [
      [0, 10, 20],
      [0, 20, 30],
      [1, 30, 40],
    ],
    10,
  ],
])('local samples are whole from there on: %s', (_, blocks, fromMs) => {
  const metas = blocks.map(([shard, minTime, maxTime]) => ({ minTime, maxTime, promhive: { shard } }))
  expect(wholeFromMs(metas, blocks.length === 0 ? 7 : 50)).toBe(fromMs)
})
