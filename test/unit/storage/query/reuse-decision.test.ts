// Steps are a minute apart, and all times are minutes. Minutes 0 to 60 are kept, and 1 to 61 are requested.
import { expect, it } from 'vitest'
import { forecast, guess, needsSeriesCount, review } from '../../../../src/storage/query/reuse/decision.ts'

const at = (minutes: number): number => minutes * 60_000
const gridFrom = (minutes: number) => ({ startMs: at(minutes), stepMs: at(1), steps: 61 })
const unchanged = { versions: [{ source: 'a', version: 1 }], changedFromMs: Infinity, untrackedFromMs: Infinity }
const keptCost = { peakSamples: 600, series: 60, samplesRead: 6_000 }

const refreshOf = ({ from = 1, limits = {}, kept = {} } = {}) => ({
  grid: gridFrom(from),
  limits: { samplesMax: 1e6, seriesMax: 0, samplesReadMax: 0, ...limits },
  kept: {
    grid: gridFrom(0),
    metadata: { ...unchanged, annotations: '[]', cost: keptCost, discardReason: null, ...kept },
  },
})
const attemptOf = ({ report = {}, ...more } = {}) => ({
  number: 1,
  reusedSteps: 56,
  annotations: '[]',
  cost: { peakSamples: 50, series: 60, samplesRead: 500 },
  report: { ...unchanged, series: null, ...report },
  ...more,
})
const short = (decision) => decision.reason ?? decision.steps ?? decision.kind

it.each([
  [{}, 56],
  [{ kept: { changedFromMs: at(30) } }, 28],
  [{ kept: { changedFromMs: at(10) } }, 'lateSamples'],
  [{ kept: { untrackedFromMs: -Infinity } }, 'unfinishedWrites'],
  [{ from: -1 }, 'otherRange'],
  [{ from: 43 }, 'otherRange'],
  [{ from: 50 }, 'otherRange'],
  [{ limits: { samplesReadMax: 6_500 } }, 56],
  [{ limits: { samplesReadMax: 6_400 } }, 'nearLimit'],
  [{ limits: { samplesMax: 1_200 } }, 'nearLimit'],
])('the guess for %j is %s', (given, expected) => expect(short(guess(refreshOf(given)))).toBe(expected))

it.each([
  [{}, {}, 'accept'],
  [{}, { report: { changedFromMs: at(58) } }, 'accept'],
  [{}, { report: { changedFromMs: at(57) } }, 55],
  [{}, { report: { changedFromMs: at(57) }, number: 2 }, 'changedSamples'],
  [{}, { report: { changedFromMs: -Infinity } }, 'changedSamples'],
  [{}, { report: { untrackedFromMs: at(5) } }, 'unfinishedWrites'],
  [{}, { report: { versions: [{ source: 'b', version: 1 }] } }, 'changedSources'],
  [{}, { annotations: '["an info"]' }, 'changedAnnotations'],
  [{ samplesReadMax: 6_499 }, {}, 'nearLimit'],
  [{ samplesMax: 1_299 }, {}, 'nearLimit'],
  [{ seriesMax: 100 }, { report: { series: 100 } }, 'accept'],
  [{ seriesMax: 100 }, { report: { series: 101 } }, 'nearLimit'],
  [{ seriesMax: 100 }, {}, 'nearLimit'],
])('with the limits %j, the review of %j is %s', (limits, attempt, expected) =>
  expect(short(review(refreshOf({ limits }), attemptOf(attempt)))).toBe(expected),
)

it('keeps the counted series as the cost of the whole range', () =>
  expect(review(refreshOf(), attemptOf({ report: { series: 61 } }))).toEqual({
    kind: 'accept',
    cost: { peakSamples: 650, series: 61, samplesRead: 6_500 },
  }))

it('has series counted only near their limit', () =>
  expect([0, 120, 119].map((seriesMax) => needsSeriesCount(refreshOf({ limits: { seriesMax } })))).toEqual([
    false,
    false,
    true,
  ]))

it.each([
  [{}, 59],
  [{ discardReason: 'changedSources' }, 59],
  [{ discardReason: 'changedAnnotations' }, 'changedAnnotations'],
  [{ changedFromMs: at(10) }, 'lateSamples'],
])('the forecast after a result with %j is %s', (kept, expected) =>
  expect(short(forecast(refreshOf({ kept }), attemptOf().report))).toBe(expected),
)
