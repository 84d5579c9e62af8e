import { expect, it } from 'vitest'
import { labelsFromObject } from '../../../../src/core/model/labels.ts'
import { combinedOutcome } from '../../../../src/analysis/trial/comparing/query-selectors.ts'
import { rulesWithoutPast } from '../../../../src/analysis/trial/comparing/scraping-state.ts'
import { changesByMetric } from '../../../../src/analysis/trial/comparing/series-changes.ts'
import { matchSeries, SeriesCheck, waiting } from '../../../../src/analysis/trial/comparing/series-check.ts'
import { seriesContext } from '../../../../src/analysis/trial/comparing/series-context.ts'

const target = { labels: ['instance', 'host', 'job', 'shop'], scrapeInterval: '5s' }
const receiver = { 'web.enable-remote-write-receiver': 'true' }

/** A side has the series of each of two checks, or a function that gets the number of the check. */
function verdictOf({ ours, theirs, version = '2.42.0', flags = {}, isSettled = true }) {
  const facts = { version, flags, configYaml: '', lookbackMs: 300_000, scrapeIntervalMs: 5_000 }
  const state = { facts, targets: [{ ours: target, theirs: target, isSettled }], skipped: [], groups: [] }
  const check = new SeriesCheck()

  for (const round of [1, 2]) {
    const seriesOf = (side) =>
      (Array.isArray(side) ? side : side(round)).map(
        ({ name = 'a', timeMs = round, isHistogram = false, ...labels }) => ({
          labels: labelsFromObject({ __name__: name, job: 'shop', instance: 'host', ...labels }),
          timeMs,
          isHistogram,
        }),
      )
    const match = matchSeries({ ours: seriesOf(ours), theirs: seriesOf(theirs) })
    const context = seriesContext(state, () => changesByMetric(match))
    check.update(match, context, round)
  }
  return check.outcome.verdict
}

const manyEnded = Array.from({ length: 1_000 }, (_, i) => ({ id: `old${i}`, timeMs: 0 }))

it.each([
  { name: 'other values in the same number', ours: [{ id: '1' }], theirs: [{ id: '2' }], verdict: 'different' },
  { name: 'a series that arrives late', ours: (round) => (round === 1 ? [] : [{}]), theirs: [{}], verdict: 'equal' },
  { name: 'a series that ended without a marker', ours: [{}], theirs: [{}, { id: '1', timeMs: 0 }], verdict: 'equal' },
  {
    name: 'a missing series among many ended ones',
    ours: [{}],
    theirs: [{}, ...manyEnded, { id: '1' }],
    verdict: 'different',
  },
  {
    name: 'new series at each scrape',
    ours: (round) => [{ id: `a${round}` }],
    theirs: (round) => [{ id: `b${round}` }],
    verdict: 'unknown',
  },
  { name: 'a target before its first scrape', ours: [], theirs: [{}], isSettled: false, verdict: 'unknown' },
  { name: 'a pushed series', ours: [], theirs: [{ job: 'far' }], flags: receiver, verdict: 'unknown' },
  { name: 'a scraped series of a receiver', ours: [], theirs: [{}], flags: receiver, verdict: 'different' },
  { name: 'dots', ours: [{ name: 'a.b' }], theirs: [{ name: 'a_b' }], verdict: 'version' },
  {
    name: 'dots in version 3',
    ours: [{ name: 'a.b' }],
    theirs: [{ name: 'a_b' }],
    version: '3.0.0',
    verdict: 'different',
  },
  {
    name: 'dots beside a missing metric',
    ours: [{ name: 'a.b' }],
    theirs: [{ name: 'a_b' }, {}],
    verdict: 'different',
  },
  { name: 'a default port', ours: [{}], theirs: [{ instance: 'host:80' }], verdict: 'version' },
  {
    name: 'a bound beside a new series',
    ours: [{ le: '1.0' }],
    theirs: (round) => [{ le: '1' }, { id: `new${round}` }],
    verdict: 'version',
  },
  {
    name: 'a bound beside a missing one',
    ours: [{ le: '1.0' }],
    theirs: [{ le: '1' }, { le: '2' }],
    verdict: 'different',
  },
  { name: 'another bound', ours: [{ le: '2.0' }], theirs: [{ le: '1' }], verdict: 'different' },
  { name: 'a native histogram', ours: [{ name: 'a_count' }], theirs: [{ isHistogram: true }], verdict: 'version' },
])('$name: $verdict', ({ verdict, ...servers }) => {
  expect(verdictOf(servers)).toBe(verdict)
})

const same = (series) => ({ verdict: 'equal', series })

it.each([
  { name: 'no selector', selectors: [], verdict: 'equal' },
  { name: 'one empty selector of two', selectors: [same(0), same(3)], verdict: 'unknown' },
  { name: 'two selectors with series', selectors: [same(1), same(3)], verdict: 'equal' },
  { name: 'only samples from before the trial', selectors: [same(0)], verdict: 'unknown' },
  { name: 'a selector that waits', selectors: [same(3), waiting], verdict: 'unknown' },
  { name: 'a selector that differs', selectors: [waiting, { verdict: 'different' }], verdict: 'different' },
])('a query on which the engines agree, with $name: $verdict', ({ selectors, verdict }) => {
  expect(combinedOutcome(same(1), selectors).verdict).toBe(verdict)
})

it('blames the trial for a failed rule by what it could not read, whatever the error says', () => {
  const rules = [
    { query: 'a', health: 'err', lastError: 'timeout' },
    { query: 'b', health: 'err', lastError: 'duplicate series {plan="a trial account"}' },
  ]
  expect(rulesWithoutPast({ groups: [{ rules }], queriesWithoutPast: new Set(['a']) })).toEqual([rules[0]])
})
