// Which results a downtime leaves unknown. Targets are scraped and rules evaluated every 15 s.
import { expect, it } from 'vitest'
import { allFeatures } from '../../../src/promql/parse/parse.ts'
import { GapEffects } from '../../../src/rules/gap-effects.ts'
import { Uptime } from '../../../src/rules/uptime.ts'

const startMs = 36_000_000
const scheduled = (options, seconds = 15) => ({ options, owner: [], labels: [], intervalMs: seconds * 1000, phaseMs: 0, queryOffsetMs: 0 })

function effectsOf(downSeconds, receivedMs = -Infinity, jobs = [['quick', 15_000]], earlier = []) {
  const effects = new GapEffects({
    uptime: { downtimes: () => [...earlier, { startMs: startMs - downSeconds * 1000, endMs: startMs }], repeated: [], receivedMs },
    scrapeIntervals: () => new Map(jobs),
    takeoverMs: 0,
    lookbackMs: 300_000,
    toleranceMs: 3_600_000,
    features: allFeatures,
  })
  const recorded = { quick: ['rate(x[5m])', 15], slow: ['x', 240], hourly: ['x', 3_600], loop: ['loop + x', 15] }
  effects.configure(Object.entries(recorded).map(([name, [expr, seconds]]) => scheduled({ name, expr }, seconds)))
  return effects
}

/** The ranges of seconds after the start in which a missing alert is unknown, in steps of five. */
function unknownSeconds(effects, expr) {
  const ranges = []
  const rule = scheduled({ expr })
  for (let at = 5; at < 7_200; at += 5) {
    if (effects.unknownUnlessSeenAfterMs(rule, startMs + at * 1000) === -Infinity) continue
    if (ranges.at(-1)?.[1] === at - 5) ranges.at(-1)[1] = at
    else ranges.push([at, at])
  }
  return ranges.map((range) => range.join('-')).join()
}

it.each([
  ['vector(1)', 600, ''],
  ['up == 0', 10, ''],
  ['up == 0', 600, '5-20'],
  ['time() - last > 60', 10, '5-20'],
  ['absent_over_time(x[20s])', 10, '5-20'],
  ['max_over_time(x[1h]) > 1', 600, ''],
  ['irate(x[5m]) > 1', 600, '5-35'],
  ['rate(x[1m]) > 1', 10, '5-35'],
  ['rate(x[5m]) > 1', 60, '5-35,245-295'],
  ['rate(x[5m]) > 1', 600, '5-295'],
  ['rate(x[1m] offset 10m) > 1', 10, '595-635'],
  ['sum_over_time(x[5m]) > 1', 60, '5-295'],
  ['sum_over_time(x[1h]) > 1', 60, '5-35'],
  ['sum_over_time(x[1d]) > 1', 86_400, '5-3600'],
  ['count_over_time((x > 1)[5m:]) > 1', 60, '5-295'],
  ['quick > 1', 10, '5-45'],
  ['slow > 1', 10, '5-240'],
  // At 3600, the result of the next slot may not have been written yet
  ['hourly > 1', 10, '5-300,3600-3600'],
  ['loop > 1', 10, '5-30'],
])('%s after a downtime of %d s: %s', (expr, downSeconds, wanted) => {
  expect(unknownSeconds(effectsOf(downSeconds), expr)).toBe(wanted)
})

it('waits for senders of remote write only if samples have come', () => {
  const seconds = [startMs - 700_000, startMs - 3_600_000].map((receivedMs) => unknownSeconds(effectsOf(600, receivedMs), 'up == 0'))
  expect(seconds).toEqual(['5-110', '5-20'])
})

it.each([
  ['up == 0', false],
  ['free / size < 0.1', false],
  ['rate(errors[5m]) > 1 or up == 0', false],
  ['sum(rate(errors[5m])) / sum(rate(all[5m])) > 0.1', false],
  ['histogram_quantile(0.9, sum by (le) (rate(x[5m]))) < 1', false],
  ['quick > 1', false],
  ['rate(x[5m]) > 1 or absent(max_over_time(y[1h]))', false],
  ['rate(x[5m]) > 1 unless max_over_time(y[1h])', false],
  ['absent(up)', true],
  ['up == 0 and on () absent_over_time(x[1m])', true],
  ['wanted unless up', true],
  ['(up or vector(0)) == 0', true],
  ['count(up) < 3', true],
  ['increase(x[5m]) == 0', true],
  ['100 - avg(rate(idle[5m])) * 100 > 80', true],
  ['time() - last > 60', true],
  ['quick < 1', true],
])('a gap can cause %s: %s', (expr, wanted) => {
  expect(effectsOf(600).mayCauseAlerts(scheduled({ expr }), startMs + 5_000)).toBe(wanted)
})

it('a slow job holds the alerts that name it, and keeps no others from beginning after a short downtime', () => {
  const effects = effectsOf(10, -Infinity, Object.entries({ quick: 15_000, slow: 240_000 }))
  expect(unknownSeconds(effects, 'up{job="slow"} == 0')).toBe('50-245')
  expect(effects.mayCauseAlerts(scheduled({ expr: 'time() - last > 60' }), startMs + 30_000)).toBe(false)
})

it('two downtimes without a scrape in between are one', () => {
  const first = { startMs: startMs - 402_000, endMs: startMs - 202_000 }
  expect([[], [first]].map((earlier) => unknownSeconds(effectsOf(200, -Infinity, undefined, earlier), 'up == 0'))).toEqual(['', '5-20'])
})

it.each([
  [{}, '5-240'],
  [{ owner: ['team', 'other'] }, ''],
  [{ labels: ['slo', 'other'] }, ''],
])('follows only the rules that may record an input: %j', (more, wanted) => {
  const effects = effectsOf(10)
  effects.configure([{ ...scheduled({ name: 'r', expr: 'x' }, 240), ...more }])
  expect(unknownSeconds(effects, 'r{slo="own"} > 1')).toBe(wanted)
})

/** A node whose clocks the test sets, in seconds. */
function node() {
  const time = { wall: 0, monotonic: 0 }
  const uptime = new Uptime({ nowMs: () => time.wall * 1000, monotonicMs: () => time.monotonic * 1000 })
  const work = (from, to) => {
    for (time.wall = from; time.wall <= to; time.wall++, time.monotonic++) uptime.extend()
    time.wall = to
  }
  return { uptime, time, work, downtimes: () => uptime.downtimes().map(({ startMs: from, endMs }) => `${from / 1000}..${endMs / 1000}`) }
}

it('a downtime of one node is none if another one has worked meanwhile', () => {
  const [a, b] = [node(), node()]
  a.work(10, 20)
  a.work(60, 70)
  expect([a.downtimes(), a.uptime.downMs(30_000, 65_000)]).toEqual([['-Infinity..10', '20..60'], 30_000])
  b.work(15, 65)
  a.uptime.merge(b.uptime.entry(true))
  expect(a.downtimes()).toEqual(['-Infinity..10'])
})

it('a start after the clock was set back still follows a downtime', () => {
  const [before, after] = [node(), node()]
  before.work(10, 700)
  after.time.wall = 100
  after.uptime.load(before.uptime.entry(false))
  after.work(100, 110)
  expect(after.downtimes()).toEqual(['-Infinity..10', '99.999..100'])
  expect(after.uptime.repeated).toEqual([[100_000, 700_000]])
})
