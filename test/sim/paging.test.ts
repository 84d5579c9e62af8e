// Disturbs lone servers and hives with ordinary events, and compares what the pager gets with a model of the
// undisturbed rules. SEED=n repeats a run and prints its timeline; SHRINK=1 first removes the events that do not
// matter, and EVENTS=1 adds the servers' logs.
import { expect, it } from 'vitest'
import { isLong } from '../support/long-tests.ts'
import { judge } from '../support/paging/judge.ts'
import { planOf } from '../support/paging/plan.ts'
import { recordProblems } from '../support/paging/record.ts'
import { run, shrink, timeline } from '../support/paging/run.ts'

const { SEED, SHRINK, EVENTS } = process.env
const seeds = SEED === undefined ? Array.from({ length: isLong ? 200 : 6 }, (_, i) => i + 1) : [Number(SEED)]

it.each(seeds)('the pager gets what undisturbed rules give, seed %i', async (seed) => {
  let result = await run(planOf(seed))
  if (SHRINK === '1' && result.problems.length > 0) result = await shrink(result)
  const text = timeline(result, EVENTS === '1')
  if (SEED !== undefined) console.log(text)
  expect(result.problems, SEED === undefined ? text : undefined).toEqual([])
})

it.skipIf(SEED !== undefined)(
  'the judge accepts an undisturbed run, and notices each kind of wrong notification in it',
  async () => {
    const plan = { ...planOf(4), events: [], endMs: 700_000 }
    const { observed, records, readMs, problems, demanded } = await run(plan)
    expect(problems).toEqual([])
    expect(demanded).toBeGreaterThan(10)
    expect(observed.results.filter(({ alerts }) => alerts.length > 0).length).toBeGreaterThan(100)
    const [page, resolution] = observed.pages.filter(({ alert }) => alert === 'LongDown h1')
    const problemsWith = (changes) =>
      judge(plan, { ...observed, ...changes }).problems.map(({ text }) => text.split(/[:,]/)[0])
    const replacing = (old, ...pages) =>
      problemsWith({ pages: observed.pages.flatMap((one) => (one === old ? pages : [one])) })
    const moved = (one, byMs) => ({ ...one, atMs: one.atMs + byMs })
    const roundMs = 2 * plan.intervalMs + plan.groupIntervalMs + 3_000
    expect(replacing(page)).toContain('lost page')
    expect(replacing(page, moved(page, roundMs))).toContain('late page')
    expect(replacing(page, moved(page, -roundMs))).toContain('early page')
    expect(replacing(page, page, moved(page, 1_000))).toContain('duplicate')
    expect(replacing(resolution)).toContain('lost resolution')
    expect(replacing(resolution, moved(resolution, roundMs))).toContain('late resolution')
    expect(replacing(resolution, moved(resolution, -roundMs))).toContain('false resolution')
    expect(replacing(page, { ...page, atMs: 0 }, { ...resolution, atMs: 1 }, page)).toContain('false page')
    expect(problemsWith({ heartbeatsMs: observed.heartbeatsMs.toSpliced(5, 1) })).toContain('missing heartbeat')

    const recordAgainst = (changes) =>
      recordProblems(plan, { ...observed, ...changes }, records, readMs).map(({ text }) => text)
    const withPage = (...pages) =>
      recordAgainst({ pages: observed.pages.flatMap((one) => (one === page ? pages : [one])) })
    expect(withPage()[0]).toContain('which the pager lacks')
    expect(withPage(page, moved(page, 1_000))[0]).toContain('lacks the notification')
    expect(withPage({ ...page, startsAtMs: page.startsAtMs + 1 })[0]).toContain('fired at another time')
    expect(recordAgainst({ listed: [] })[0]).toContain('unlike ALERTS')
  },
)
