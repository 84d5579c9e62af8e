// A hive pages every real outage across a partition that a plain pair pages, and resolves none earlier. SEED=n
// repeats a run, and EVENTS=1 prints the hive's log.
import { expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { isLong } from '../support/long-tests.ts'
import { drawPlan, notificationsOf, problemsOf } from '../support/paging/partitions.ts'

const { SEED } = process.env
const usualSeeds = isLong ? Array.from({ length: 200 }, (_, i) => i + 1) : [5, 9]
const seeds = SEED === undefined ? usualSeeds : [Number(SEED)]

it.each(seeds)('seed %i', async (seed) => {
  const plan = drawPlan(seededRng(seed), seed)
  const pair = [await notificationsOf(plan, 'first'), await notificationsOf(plan, 'second')]
  const hive = await notificationsOf(plan, 'hive')

  expect(pair[1].filter(({ status }) => status === 'firing')).toHaveLength(plan.outages.length / 2)
  expect(problemsOf(plan, hive, pair), JSON.stringify({ ...plan, outages: undefined })).toEqual([])
})
