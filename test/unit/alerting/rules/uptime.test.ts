// The periods in which a server or its hive was scraping, through pauses, steps of the clock and reports of other
// nodes.
import { expect, it } from 'vitest'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { Uptime } from '../../../../src/alerting/rules/uptime.ts'

const dayMs = 86_400_000
const entryOf = (periods, more = {}) => ({
  kind: 'uptime',
  periods,
  repeated: [],
  receivedMs: -Infinity,
  isWorking: true,
  ...more,
})
const periodsOf = (uptime) => uptime.entry(true).periods

/** A server that has read these periods from its file. It has not worked yet. */
function startedAt(nowMs, periods = []) {
  const clock = simulatedClock(nowMs)
  const uptime = new Uptime(clock)
  uptime.load(entryOf(periods))
  return { clock, uptime }
}

it.each([
  { name: 'a pause of 7 s', pauseMs: 7_000, stepMs: 0, periods: [[0, 107_000]], repeated: [] },
  {
    name: 'a longer pause',
    pauseMs: 7_001,
    stepMs: 0,
    periods: [
      [0, 100_000],
      [107_001, 107_001],
    ],
    repeated: [],
  },
  {
    name: 'a step ahead',
    pauseMs: 0,
    stepMs: 7_001,
    periods: [
      [0, 100_000],
      [107_001, 107_001],
    ],
    repeated: [],
  },
  { name: 'a small step back', pauseMs: 0, stepMs: -7_000, periods: [[0, 100_000]], repeated: [] },
  {
    name: 'a larger step back',
    pauseMs: 0,
    stepMs: -7_001,
    periods: [
      [0, 92_998],
      [92_999, 92_999],
    ],
    repeated: [[92_999, 100_000]],
  },
  {
    name: 'a freeze that a step back hides',
    pauseMs: 7_001,
    stepMs: -7_001,
    periods: [
      [0, 99_999],
      [100_000, 100_000],
    ],
    repeated: [],
  },
])('periods and repeated times after $name', async ({ pauseMs, stepMs, periods, repeated }) => {
  const { clock, uptime } = startedAt(100_000)
  uptime.extend()
  uptime.merge(entryOf([[0, 100_000]]))
  await clock.advance(pauseMs)
  clock.jumpWall(stepMs)
  uptime.extend()
  expect(uptime.entry(false)).toEqual(entryOf(periods, { repeated, isWorking: false }))
})

it('the last downtime is open until the server works', () => {
  const { uptime } = startedAt(100, [
    [10, 20],
    [50, 60],
  ])
  const earlier = [
    { startMs: -Infinity, endMs: 10 },
    { startMs: 20, endMs: 50 },
  ]
  expect(uptime.downtimes()).toEqual([...earlier, { startMs: 60, endMs: Infinity }])
  uptime.extend()
  expect(uptime.downtimes()).toEqual([...earlier, { startMs: 60, endMs: 100 }])
  expect([uptime.downMs(10, 20), uptime.downMs(30, 40), uptime.downMs(45, 70), uptime.downMs(0, 200)]).toEqual([
    0, 10, 15, 80,
  ])
})

it.each([
  [93_000, 93_000],
  [92_999, 100_000],
  [107_000, 99_999],
  [107_001, 100_000],
])('work that another node reports until %i is joined to the present if it is recent', (reportedMs, startMs) => {
  const { uptime } = startedAt(100_000)
  uptime.extend(reportedMs)
  expect(periodsOf(uptime)).toEqual([[startMs, 100_000]])
})

it.each([
  ['touching periods', [[20, 30]], [[10, 30]]],
  ['a period within another', [[12, 15]], [[10, 20]]],
  ['an earlier period', [[1, 9]], [[1, 9], [10, 20]]],
  ['nothing of the future', [[90, 110], [120, 130]], [[10, 20], [90, 100]]],
  ['a period that begins now', [[100, 110]], [[10, 20], [100, 100]]],
])('takes from another node %s', (_, periods, want) => {
  const { uptime } = startedAt(100, [[10, 20]])
  uptime.merge(entryOf(periods))
  expect(periodsOf(uptime)).toEqual(want)
}) // prettier-ignore

it('does not take the repeated times of another node', () => {
  const { uptime } = startedAt(100_000)
  uptime.merge(entryOf([], { repeated: [[0, 200_000]] }))
  expect(uptime.repeated).toEqual([])
})

it('keeps its own repeated times through a restart, also past ones', () => {
  const { uptime } = startedAt(100_000)
  uptime.load(entryOf([], { repeated: [[10, 20]] }))
  expect(uptime.repeated).toEqual([[10, 20]])
})

it('knows the last time at which any node received samples, but none in the future', () => {
  const { uptime } = startedAt(100)
  const after = (receivedMs) => (uptime.merge(entryOf([], { receivedMs })), uptime.receivedMs)
  expect([50, 40, 200].map(after)).toEqual([50, 50, 100])
})

it.each([
  ['7 s of a period', [[0, 8_000]], []],
  ['the rest of a period', [[0, 8_001]], [[1_000, 8_001]]],
  ['a later period', [[50_000, 60_000]], [[1_000, 1_000], [50_000, 60_000]]],
  ['a period within a day', [[dayMs + 999, 2 * dayMs]], [[1_000, 1_000], [dayMs + 999, 2 * dayMs]]],
  ['a period that is a day ahead', [[dayMs + 1_000, 2 * dayMs]], [[1_000, 1_000]]],
])('the times that come again after a start before %s', (_, periods, want) => {
  expect(startedAt(1_000, periods).uptime.repeated).toEqual(want)
}) // prettier-ignore

it('keeps 16 periods, by forgetting the oldest downtimes', () => {
  const periods = Array.from({ length: 18 }, (_, i) => [10_000 * (i + 1), 10_000 * (i + 1) + 5])
  expect(periodsOf(startedAt(dayMs, periods).uptime)).toEqual([[10_000, 30_005], ...periods.slice(3)])
  expect(startedAt(0, periods).uptime.repeated).toEqual(periods.slice(2))
})

it('keeps the end of the last long period through any number of brief ones, as on a full disk', () => {
  const long = [0, 600_000]
  const brief = Array.from({ length: 40 }, (_, i) => [1_000_000 * (i + 1), 1_000_000 * (i + 1) + 15_000])
  expect(periodsOf(startedAt(dayMs, [long, ...brief]).uptime)).toEqual([long, ...brief.slice(-15)])
})

it.each([
  {
    name: 'shortens the first downtime',
    untilMs: 5,
    downtime: { startMs: -Infinity, endMs: 10 },
    periods: [
      [0, 5],
      [10, 20],
    ],
  },
  { name: "changes nothing at a period's start", untilMs: 10, downtime: undefined, periods: [[10, 20]] },
  { name: "changes nothing at a period's end", untilMs: 20, downtime: undefined, periods: [[10, 20]] },
  { name: 'shortens the last downtime', untilMs: 30, downtime: { startMs: 20, endMs: Infinity }, periods: [[10, 30]] },
  { name: 'counts only until now', untilMs: 200, downtime: { startMs: 20, endMs: Infinity }, periods: [[10, 100]] },
])('work of an earlier program $name', ({ untilMs, downtime, periods }) => {
  const { uptime } = startedAt(100, [[10, 20]])
  expect([uptime.noteEarlierWork(untilMs), periodsOf(uptime)]).toEqual([downtime, periods])
})

/** A node whose clocks the test sets, in seconds. */
function node() {
  const time = { wall: 0, monotonic: 0 }
  const uptime = new Uptime({ nowMs: () => time.wall * 1000, monotonicMs: () => time.monotonic * 1000 })
  const work = (from, to) => {
    for (time.wall = from; time.wall <= to; time.wall++, time.monotonic++) uptime.extend()
    time.wall = to
  }
  return {
    uptime,
    time,
    work,
    downtimes: () => uptime.downtimes().map(({ startMs: from, endMs }) => `${from / 1000}..${endMs / 1000}`),
  }
}

it('a downtime of one node is none if another one has worked meanwhile', () => {
  const a = node()
  const b = node()
  a.work(10, 20)
  a.work(60, 70)
  expect([a.downtimes(), a.uptime.downMs(30_000, 65_000)]).toEqual([['-Infinity..10', '20..60'], 30_000])
  b.work(15, 65)
  a.uptime.merge(b.uptime.entry(true))
  expect(a.downtimes()).toEqual(['-Infinity..10'])
})

it('a start after the clock was set back still follows a downtime', () => {
  const before = node()
  const after = node()
  before.work(10, 700)
  after.time.wall = 100
  after.uptime.load(before.uptime.entry(false))
  after.work(100, 110)
  expect(after.downtimes()).toEqual(['-Infinity..10', '99.999..100'])
  expect(after.uptime.repeated).toEqual([[100_000, 700_000]])
})
