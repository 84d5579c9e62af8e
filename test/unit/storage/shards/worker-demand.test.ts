import { expect, it } from 'vitest'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import {
  coldBacklogsMax,
  idleMs,
  usefulWorkers,
  WorkerDemand,
  workersForSeries,
} from '../../../../src/storage/shards/main/worker-demand.ts'
import { loadWindowMs, WorkerLoad } from '../../../../src/storage/shards/main/worker-load.ts'

const eightCores = { workersMax: 8, shards: 8, cores: 8 }
const heavyQuery = { busy: 1, cores: 1.1, applying: 0, queries: 1, slowestMs: { query: 1_500, records: 0 } }
const backlog = { ...heavyQuery, applying: 1, slowestMs: { query: 0, records: 250 } }

function warmDemand() {
  const demand = new WorkerDemand(1, 0)
  for (let i = 0; i < coldBacklogsMax; i++) demand.noteLoad(backlog, 1, eightCores, 0)
  return demand
}

/** Notes a load that lasts long enough to add workers on eight cores. */
function noteLasting(demand, window, workers, nowMs) {
  const windows = window.slowestMs.query > window.slowestMs.records ? 3 : 1
  for (let i = 0; i < windows; i++) demand.noteLoad(window, workers, eightCores, nowMs)
}

it('the first scrapes add no workers', () => expect(warmDemand().wanted).toBe(1))

it.each([
  { workersMax: 8, shards: 8, workers: 8 },
  { workersMax: 7, shards: 8, workers: 4 },
  { workersMax: 3, shards: 8, workers: 3 },
  { workersMax: 64, shards: 8, workers: 8 },
  { workersMax: 6, shards: 16, workers: 6 },
  { workersMax: 7, shards: 16, workers: 6 },
])('with room for $workersMax workers, $shards shards get $workers', ({ workersMax, shards, workers }) => {
  expect(usefulWorkers(Infinity, { workersMax, shards, cores: 64 })).toBe(workers)
})

it.each([
  { name: 'few series get one worker', series: 500_000, limits: eightCores, workers: 1 },
  { name: 'more series get all of eight cores', series: 500_001, limits: eightCores, workers: 8 },
  {
    name: 'more cores are not used at once',
    series: 500_001,
    limits: { workersMax: 64, shards: 64, cores: 64 },
    workers: 8,
  },
  {
    name: 'workers grow with the series',
    series: 4_000_000,
    limits: { workersMax: 64, shards: 64, cores: 64 },
    workers: 32,
  },
  { name: 'the limit of workers holds', series: 4_000_000, limits: { ...eightCores, workersMax: 2 }, workers: 2 },
  {
    name: 'one core gets one worker',
    series: 4_000_000,
    limits: { ...eightCores, workersMax: 1, cores: 1 },
    workers: 1,
  },
])('$name', ({ series, limits, workers }) => {
  expect(workersForSeries(series, limits)).toBe(workers)
})

it.each([
  ['a heavy query', heavyQuery, 8],
  ['a worker with time to spare', { ...heavyQuery, busy: 0.7 }, 1],
  ['short queries of many clients', { ...heavyQuery, slowestMs: { query: 900, records: 50 } }, 1],
  ['a backlog of records', backlog, 8],
  ['a stalled disk, or a frozen process', { ...heavyQuery, cores: 0.2 }, 1],
  ['a process that uses all cores already', { ...heavyQuery, cores: 7.7 }, 1],
])('%s', (_, window, expected) => {
  const demand = warmDemand()
  noteLasting(demand, window, 1, 0)
  expect(demand.wanted).toBe(expected)
})

/** The seconds of this load after which workers are added; Infinity if none are within an hour. */
function secondsUntilAdded(window, { cores, workers = 1, everyMs = loadWindowMs }) {
  const demand = warmDemand()
  for (let nowMs = everyMs; nowMs <= 3_600_000; nowMs += everyMs) {
    demand.noteLoad(window, workers, { workersMax: cores, shards: 8, cores }, nowMs)
    if (demand.wanted > 1) return nowMs / 1_000
  }
  return Infinity
}

const usualQueries = { ...heavyQuery, cores: 1.2 }
const queuedQueries = { ...usualQueries, queries: 8 }
it.each([
  ['queued queries on 8 cores', queuedQueries, { cores: 8 }, 4.5],
  ['queued queries on 2 cores', queuedQueries, { cores: 2 }, 15],
  ['queued queries that leave a third of a core idle', { ...queuedQueries, cores: 1.67 }, { cores: 2 }, 15],
  ['queued queries that already use both cores', { ...queuedQueries, cores: 1.8 }, { cores: 2 }, Infinity],
  ['slow queries on 8 cores', usualQueries, { cores: 8 }, 4.5],
  ['slow queries on 4 cores', usualQueries, { cores: 4 }, 4.5],
  ['slow queries on 3 cores', usualQueries, { cores: 3 }, 4.5],
  ['slow queries on 2 cores', usualQueries, { cores: 2 }, Infinity],
  ['slow queries that leave one of 2 cores idle', { ...heavyQuery, cores: 1 }, { cores: 2 }, Infinity],
  ['slow queries that already use all 3 cores', { ...usualQueries, cores: 2.5 }, { cores: 3 }, Infinity],
  ['slow queries that keep 4 workers busy on 8 cores', { ...heavyQuery, busy: 4, cores: 4.5 }, { cores: 8, workers: 4 }, 4.5],
  ['a query of two seconds every minute', usualQueries, { cores: 8, everyMs: 60_000 }, 180],
  ['a query of two seconds every ten minutes', usualQueries, { cores: 8, everyMs: 600_000 }, Infinity],
  ['a backlog on 2 cores', backlog, { cores: 2 }, 1.5],
  ['slow queries between many records on 2 cores', { ...usualQueries, applying: 0.4 }, { cores: 2 }, 1.5],
  ['slow queries between few records on 2 cores', { ...usualQueries, applying: 0.3 }, { cores: 2 }, Infinity],
])('the time until workers are added for %s', (_, window, machine, seconds) => {
  expect(secondsUntilAdded(window, machine)).toBe(seconds)
}) // prettier-ignore

it.each([
  ['queued queries on 2 cores', queuedQueries, 2, 2, 2],
  ['queued queries on 8 cores', queuedQueries, 2, 8, 8],
  ['queued queries on 64 cores', queuedQueries, 2, 64, 8],
  ['a moment of queued queries', queuedQueries, 1, 2, 1],
  ['a single query', usualQueries, 2, 8, 1],
])('the workers in the lull after %s', (_, window, windows, cores, workers) => {
  const limits = { workersMax: cores, shards: 8, cores }
  const demand = warmDemand()
  const wantedAt = (nowMs) => (demand.noteSeries(1_000, limits, nowMs), demand.wanted)
  for (let i = 0; i < windows; i++) demand.noteLoad(window, 1, limits, 0)
  expect([2_900, 3_000, 3_000 + idleMs.bursts.first].map(wantedAt)).toEqual([1, workers, 1])
  expect(demand.wantedAtStart).toBe(1)
})

/** Runs for two days, and returns the minutes at which the number has changed, with the new number. */
function changes(seriesAt, loadAt) {
  const demand = warmDemand()
  const found = []
  for (let minute = 0; minute < 2 * 24 * 60; minute++) {
    const before = demand.wanted
    const window = loadAt(minute, before)
    if (window) noteLasting(demand, window, before, minute * 60_000)
    demand.noteSeries(seriesAt(minute), eightCores, minute * 60_000)
    if (demand.wanted !== before) found.push([minute, demand.wanted])
  }
  return found
}

it('series that hover around the threshold change the number once', () => {
  expect(
    changes(
      (minute) => (minute % 100 === 1 ? 510_000 : 490_000),
      () => null,
    ),
  ).toEqual([[1, 8]])
})

it('workers are given back when the series have halved', () => {
  const last = 99 + idleMs.ingestion.first / 60_000
  expect(
    changes(
      (minute) => (minute < 100 ? 600_000 : 240_000),
      () => null,
    ),
  ).toEqual([
    [0, 8],
    [last, 1],
  ])
})

const every = (minutes, window) => (minute, workers) =>
  minute % minutes === 0 && { ...window, busy: Math.min(workers, 4), cores: Math.min(workers, 4) }

it.each([
  ['a backlog every hour', every(60, backlog), [[0, 8], [3, 1], [60, 8], [90, 1], [120, 8]]],
  ['a heavy rule every five minutes', every(5, heavyQuery), [[0, 8], [3, 1], [5, 8]]],
])('%s does not make the number flap', (_, loadAt, expected) => {
  expect(changes(() => 1_000, loadAt)).toEqual(expected)
}) // prettier-ignore

it('a heavy query every hour has its workers for three minutes each time', () => {
  expect(changes(() => 1_000, every(60, heavyQuery)).slice(-2)).toEqual([
    [47 * 60, 8],
    [47 * 60 + 3, 1],
  ])
})

it.each([
  ['a heavy query', heavyQuery, 1],
  ['records that wait behind a query', { ...heavyQuery, slowestMs: { query: 700, records: 300 } }, 1],
  ['the first backlog', backlog, 1],
])('the next start after %s', (_, window, expected) => {
  const demand = warmDemand()
  noteLasting(demand, window, 1, 0)
  expect([demand.wanted, demand.wantedAtStart]).toEqual([8, expected])
})

it.each([[60_000, 1], [61_000, 8]])('the next start after a second backlog %i ms later', (laterMs, expected) => {
  const demand = warmDemand()
  for (const nowMs of [0, laterMs]) demand.noteLoad(backlog, 1, eightCores, nowMs)
  expect(demand.wantedAtStart).toBe(expected)
}) // prettier-ignore

it.each([
  { name: 'every eight hours is recurring', minutes: 480, keptMinutes: 30 },
  { name: 'at longer intervals is a burst each time', minutes: 481, keptMinutes: 3 },
])('a backlog $name', ({ minutes, keptMinutes }) => {
  expect(changes(() => 1_000, every(minutes, backlog)).slice(2, 4)).toEqual([
    [minutes, 8],
    [minutes + keptMinutes, 1],
  ])
})

it('a steady load keeps the workers that it needs, with a reserve', () => {
  const loadAt = (minute) =>
    minute === 0 ? heavyQuery : { busy: 0.9, cores: 1.2, slowestMs: { query: 50, records: 5 } }
  expect(changes(() => 1_000, loadAt)).toEqual([
    [0, 8],
    [3, 4],
  ])
})

it('the load counts each busy worker once, and a task that is still running', async () => {
  const clock = simulatedClock(0)
  const load = new WorkerLoad(clock)
  const windows = []
  load.listen(
    () => 2 * clock.monotonicMs(),
    (window) => windows.push(window),
  )
  const [endLong, ...endShort] = [load.begin(0, 'query'), load.begin(0, 'query'), load.begin(1, 'records')]
  await clock.advance(loadWindowMs / 2)
  load.noteApplying(loadWindowMs / 4)
  for (const end of endShort) end()
  await clock.advance(loadWindowMs / 2)
  expect(windows).toEqual([
    {
      busy: 1.5,
      cores: 2,
      applying: 0.25,
      queries: 1.5,
      slowestMs: { query: loadWindowMs, records: loadWindowMs / 2 },
    },
  ])
  endLong()
  expect(await clock.step(), 'a timer is left').toBe(false)
})
