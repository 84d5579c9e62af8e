// An HA pair sends a changing fleet to a storage with several shards and workers, with random phases, delays and
// batches. The expected results are what the servers themselves have scraped.
import { describe, expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { equals } from '../../src/core/model/matcher.ts'
import { matcherOfValues, Scope } from '../../src/core/model/scope.ts'
import { isLong } from '../support/long-tests.ts'
import { flawsOf, pairFaults } from '../support/storage/ha-pair.ts'
import { fleetRequests, miscounts, steadyPods } from '../support/storage/pair-fleet.ts'
import { everything, stored } from '../support/storage/pair-receivers.ts'

const of = (samples, name: string) => samples.filter(({ series }) => series === name)

function expectCounters(samples, gapMsMax: number): void {
  for (const series of steadyPods.flatMap((pod) => [`read_ms ${pod}`, `latency ${pod}`])) {
    const { resets, gapMs } = flawsOf(of(samples, series))
    expect(resets, series).toBe(0)
    expect(gapMs, series).toBeGreaterThan(0)
    expect(gapMs, series).toBeLessThanOrEqual(gapMsMax)
  }
}

describe.each(Array.from({ length: isLong ? 48 : 4 }, (_, seed) => seed))('seed %i', (seed) => {
  const stepMs = [15_000, 2_000, 30_000, 5_000][seed % 4]
  const queues = 1 + (seed % 3)
  const nodes = seed % 5 < 3 ? 1 : 3
  const endMs = 45 * stepMs + 240_000
  /** By then the servers are known to be a pair. */
  const settledMs = 4 * stepMs + 20_000
  const lastMs = endMs - 2 * stepMs
  const allMiscounts = (samples) => steadyPods.flatMap((pod) => miscounts(samples, pod, settledMs, lastMs))

  it.each([[[]], [['crash', 'election', 'crash']]])(
    'a healthy pair gives the samples of its first server; restarts: %j',
    async (kinds) => {
      const rng = seededRng(seed)
      const requests = fleetRequests(rng, { stepMs, endMs, queues })
      // A target that appears just after a restart may begin with a scrape of the other server
      const isCompared = ({ series }) => kinds.length === 0 || steadyPods.includes(series.split(' ')[1])
      const lines = (samples) =>
        samples
          .filter(isCompared)
          .filter(({ timeMs }) => timeMs > settledMs && timeMs < lastMs)
          .map((one) => Object.values(one).join())
          .sort()
      const first = requests.flatMap(({ replica, samples }) => (replica === 1 ? samples : []))
      const restarts = kinds.map((restart) => ({ restart, atMs: settledMs + rng.below(lastMs - settledMs) }))
      expect(lines(await stored([...requests, ...restarts], { nodes, rng }))).toEqual(lines(first))
    },
  )

  it('a pod counts once while either server is down or late', async () => {
    const rng = seededRng(seed)
    // After a shorter stop the server is still elected, and lacks the staleness markers that it lacks in its own
    // storage too
    const faults = pairFaults(rng, stepMs, endMs).map((one) => ({
      ...one,
      kind: one.kind === 'held' || one.toMs - one.fromMs < 3 * stepMs + 15_000 ? 'held' : 'down',
    }))
    const samples = await stored(fleetRequests(rng, { stepMs, endMs, queues, faults }), { nodes, rng })
    expectCounters(samples, 1.6 * stepMs)
    expect(allMiscounts(samples)).toEqual([])
  })

  it('a target comes from the server that reaches it', async () => {
    const rng = seededRng(seed)
    const faults = [{ replica: 1, kind: 'blind', fromMs: endMs / 3, toMs: (endMs * 2) / 3 }]
    const samples = await stored(fleetRequests(rng, { stepMs, endMs, queues, faults }), { nodes, rng })
    expectCounters(samples, 3 * stepMs + 10_000)
    expect(of(samples, 'up p0').filter(({ value }) => value === 0).length).toBeLessThanOrEqual(2 + 10_000 / stepMs)
    expect(steadyPods.flatMap((pod) => miscounts(samples, pod, endMs / 2, lastMs))).toEqual([])
  })

  it.each(['no', 'the first', 'the second'])('the store is down, and %s server loses its backlog', async (which) => {
    const rng = seededRng(seed)
    const fromMs = endMs / 3
    const toMs = (endMs * 2) / 3
    const faults = ['the first', 'the second'].map((name, i) => ({
      replica: i + 1,
      kind: name === which ? 'down' : 'held',
      fromMs,
      toMs: toMs + rng.below(30_000),
    }))
    const restart = { atMs: fromMs + 8_000, restart: rng.chance(0.5) ? 'crash' : 'stop' }
    const samples = await stored([...fleetRequests(rng, { stepMs, endMs, queues, faults }), restart], { nodes, rng })
    expectCounters(samples, 3 * stepMs)
    expect(of(samples, 'read_ms p0').length).toBeLessThanOrEqual(endMs / stepMs + 4)
    // Where one queue of a server is minutes behind another, its series are filled from the partner's backlog
    // With very short intervals, a series that began in the outage may lack its first sample
    if (queues === 1 && (which === 'no' || stepMs >= 5_000)) expect(allMiscounts(samples)).toEqual([])
  })
})

/** A request with a sample every 15 s of a closed range. All times are in seconds. */
function request(replica: number, from: number, to = from, { at = to, series = 'depth p0', labels = {} } = {}) {
  const timesMs = Array.from({ length: (to - from) / 15 + 1 }, (_, i) => (from + i * 15) * 1000)
  return { atMs: at * 1000, replica, labels, samples: timesMs.map((timeMs) => ({ series, timeMs, value: timeMs })) }
}
const scrapes = (replica: number, from: number, to: number, more = {}) =>
  request(replica, from, to).samples.map(({ timeMs }) => request(replica, timeMs / 1000, timeMs / 1000, more))

it.each([600, 10_800])(
  'a backlog of %i s fills the gap before the first sample of a restarted partner',
  async (seconds) => {
    const events = [
      request(1, 0, 105),
      request(2, 5, 110),
      request(2, seconds + 127),
      request(1, 120, seconds + 105, { at: seconds + 200 }),
    ]
    expect(await stored(events)).toHaveLength(seconds / 15 + 9)
  },
)

it('a backlog that the partner has covered is dropped, after a restart and when the samples are in blocks', async () => {
  const events = [
    request(1, 0, 105),
    request(2, 7, 14_407),
    { atMs: 14_500_000, restart: 'stop' },
    request(1, 120, 14_400, { at: 14_600 }),
  ]
  expect(await stored(events)).toHaveLength(8 + (14_407 - 112) / 15)
})

it.each([null, 'election', 'crash'])(
  'a pair keeps the elected server until it fails, for new targets too; restart: %s',
  async (restart) => {
    const added = { series: 'depth p1' }
    const first = [...scrapes(1, 0, 150), ...scrapes(1, 300, 900), ...scrapes(1, 450, 900, added)]
    const second = [
      ...scrapes(2, 7, 607),
      ...scrapes(2, 457, 607, added),
      ...scrapes(2, 757, 892),
      ...scrapes(2, 757, 892, added),
    ]
    const samples = await stored([...first, ...second, ...(restart !== null ? [{ atMs: 400_000, restart }] : [])])
    const serversIn = (from: number, to: number) =>
      new Set(
        samples
          .filter(({ timeMs }) => timeMs > from * 1000 && timeMs < to * 1000)
          .map(({ timeMs }) => (timeMs % 15_000 === 0 ? 1 : 2)),
      )
    expect([serversIn(30, 150), serversIn(150, 607), serversIn(607, 900)]).toEqual([
      new Set([1]),
      new Set([2]),
      new Set([1]),
    ])
  },
)

it('a series that pauses after its first sample still fails over', async () => {
  const samples = await stored([request(1, 0), request(2, 7), ...scrapes(1, 1_800, 1_830), ...scrapes(2, 1_807, 1_957)])
  expect(flawsOf(samples.filter(({ timeMs }) => timeMs > 1e6)).gapMs).toBeLessThanOrEqual(30_000)
  expect(samples.at(-1).timeMs).toBe(1_957_000)
})

it('pairs with equal targets and replicas that differ in an unusual label fail over separately', async () => {
  const x = { labels: { ship: 'x' } }
  const y = { labels: { ship: 'y' } }
  const samples = await stored([
    ...scrapes(1, 0, 600, x),
    ...scrapes(2, 7, 607, x),
    ...scrapes(1, 3, 303, y),
    ...scrapes(2, 11, 611, y),
  ])
  expect(flawsOf(of(samples, 'depth p0 y')).gapMs).toBeLessThanOrEqual(45_000)
  expect(of(samples, 'depth p0 y').at(-1).timeMs).toBe(611_000)
})

it('servers without a common series are no pair, and lose nothing', async () => {
  expect(await stored([...scrapes(1, 0, 135), ...scrapes(2, 7, 142, { series: 'other p0' })])).toHaveLength(20)
})

it('a single sample of a target that only the standby has is stored', async () => {
  const samples = await stored([
    ...scrapes(1, 0, 135),
    ...scrapes(2, 7, 142),
    request(2, 50, 50, { series: 'depth p1' }),
  ])
  expect(of(samples, 'depth p1')).toHaveLength(1)
})

it.each([
  [1, 45_000],
  [1_000, 22_500],
])('with room for %i series, a failover leaves a gap of at most %i ms', async (cacheEntriesMax, gapMsMax) => {
  const rng = seededRng(1)
  const faults = [{ replica: 1, kind: 'down', fromMs: 200_000, toMs: Infinity }]
  expectCounters(
    await stored(fleetRequests(rng, { stepMs: 15_000, endMs: 400_000, queues: 2, faults }), { cacheEntriesMax }),
    gapMsMax,
  )
})

it('a pair that sets its replica label with extra_label has one election', async () => {
  const events = [...scrapes(1, 0, 300), ...scrapes(2, 7, 292)]
  const samples = await stored(
    events.map((one) => ({ ...one, scope: new Scope([equals('__replica__', `r${one.replica}`)]) })),
  )
  expect(samples).toEqual(request(1, 0, 300).samples)
})

it.each([
  ['team', new Scope([matcherOfValues('team', ['x', 'y'])])],
  ['vm_account_id', null],
])('tenants that are named by the label %s of their series have separate elections', async (name, scope) => {
  const x = { labels: { [name]: 'x' } }
  const y = { labels: { [name]: 'y' } }
  const events = [
    ...scrapes(1, 0, 600, x),
    ...scrapes(2, 7, 607, x),
    ...scrapes(1, 3, 303, y),
    ...scrapes(2, 11, 611, y),
  ]
  const samples = await stored(
    [...events, ...scrapes(2, 401, 416, { ...y, series: 'brief p0' })].map((one) => ({ ...one, scope })),
  )
  expect(flawsOf(of(samples, 'depth p0 y')).gapMs).toBe(15_000)
  expect(of(samples, 'brief p0 y')).toHaveLength(2)
})

it.each([600, 5_400, 21_600])(
  'a backlog of %i s fills a series whose queue the elected server lost in a restart',
  async (seconds) => {
    const up = { series: 'up p0' }
    const before = [request(1, 0, 105, up), request(2, 5, 110, up), request(1, 0, 105), request(2, 5, 110)]
    const samples = await stored([
      ...before,
      request(1, 120, seconds, up),
      request(1, seconds + 15, seconds + 90),
      request(2, 125, seconds + 95),
    ])
    expect(flawsOf(of(samples, 'depth p0')).gapMs).toBeLessThanOrEqual(45_000)
    expect(of(samples, 'depth p0').length).toBeLessThanOrEqual(seconds / 15 + 7)
  },
)

describe.each(['depth p0', 'latency p0'])('%s', (series) => {
  const healthy = [...scrapes(1, 0, 600, { series }), ...scrapes(2, 10, 610, { series })]
  const secondsFrom = (samples, from: number) =>
    samples.map(({ timeMs }) => timeMs / 1000).filter((time) => time >= from)

  it.each(['crash', 'crash crash', 'stop', 'election'])('a held sample outlasts restarts: %s', async (kinds) => {
    const events = [...healthy, ...kinds.split(' ').map((restart, i) => ({ restart, atMs: 610_001 + i * 5_000 }))]
    expect(secondsFrom(await stored(events), 585)).toEqual([585, 600, 610])
    expect(secondsFrom(await stored([...events, request(2, 625, 640, { series })]), 585)).toEqual([
      585, 600, 610, 625, 640,
    ])
  })

  it('a backlog is not stored beside the blocks of a series that has ended', async () => {
    const ended = (one) => ({
      ...one,
      samples: [...one.samples, { series, timeMs: one.samples.at(-1).timeMs + 15_000, value: null }],
    })
    const up = { series: 'up p0' }
    const before = [
      request(1, 0, 600, up),
      request(2, 7, 22, { ...up, at: 600 }),
      ended(request(1, 0, 600, { series })),
    ]
    const others = Array.from({ length: 12 }, (_, i) => request(1, 12_000, 12_000, { series: `other${i} p0` }))
    const later = [
      { atMs: 700_000, restart: 'crash' },
      request(1, 615, 12_000, up),
      ...others,
      { atMs: 12_100_000, restart: 'crash' },
    ]
    const samples = await stored([...before, ...later, ended(request(2, 7, 607, { series, at: 12_200 }))])
    expect(of(samples, series)).toEqual(before[2].samples)
  })
})

it('a backlog supplies a target that the elected server could not reach', async () => {
  const faults = [
    { replica: 1, kind: 'blind', fromMs: 200_000, toMs: 400_000 },
    { replica: 2, kind: 'held', fromMs: 150_000, toMs: 500_000 },
  ]
  const samples = await stored(fleetRequests(seededRng(1), { stepMs: 15_000, endMs: 700_000, queues: 2, faults }))
  expectCounters(samples, 45_000)
  expect(
    steadyPods.flatMap((pod) => [
      ...miscounts(samples, pod, 230_000, 400_000),
      ...miscounts(samples, pod, 430_000, 650_000),
    ]),
  ).toEqual([])
})

it('the journal stays small, and continues after a full disk', async () => {
  const free = (at: number, bytes: number) => ({ atMs: at * 1000, act: ({ disk }) => disk.setFree(bytes) })
  const samples = await stored([
    ...scrapes(1, 0, 3_000),
    ...scrapes(2, 10, 2_995),
    free(3_009, 0),
    ...[3_010, 3_011].map((at) => ({ ...request(2, 3_010, 3_010, { at }), outcome: { status: 503 } })),
    free(3_012, 2 ** 40),
    request(2, 3_010, 3_010, { at: 3_016 }),
    { atMs: 3_017_000, act: (world) => expect(world.files('/node0').length).toBeLessThan(6) },
    { atMs: 3_018_000, restart: 'crash' },
  ])
  expect(samples).toEqual([...request(1, 0, 3_000).samples, ...request(2, 3_010).samples])
})

it('a backlog has the first sample of a series that a restarted partner has sent once', async () => {
  const up = { series: 'up p0' }
  const partner = [request(1, 0, 105, up), request(2, 5, 110, up), request(2, 612, 612, up), request(2, 612)]
  const samples = await stored([
    ...partner,
    request(1, 120, 600, { ...up, at: 613 }),
    request(1, 600, 600, { at: 613 }),
  ])
  expect(of(samples, 'depth p0').map(({ timeMs }) => timeMs)).toEqual([600_000, 612_000])
})

it.each([161, 175, 900])(
  'the journal does not bring back samples that are deleted at %i s, after a failover',
  async (at) => {
    const act = (world, { appender }) => world.run(appender.deleteSeries(everything.matchers, 0, 2e12))
    const events = [
      ...scrapes(1, 0, 90),
      ...scrapes(2, 10, 160),
      { atMs: at * 1000, act },
      { atMs: at * 1000 + 100, restart: 'crash' },
    ]
    expect(await stored(events)).toEqual([])
  },
)

it('nor does it if the held samples of another target keep them in the journal', async () => {
  const other = { series: 'depth p1' }
  const act = (world, { appender }) => world.run(appender.deleteSeries([equals('instance', 'p0')], 0, 2e12))
  const sent = [...scrapes(1, 0, 90), ...scrapes(2, 10, 115), ...scrapes(1, 3, 93, other), ...scrapes(2, 9, 114, other)]
  const samples = await stored([...sent, { atMs: 119_000, act }, { atMs: 119_100, restart: 'crash' }])
  expect(of(samples, 'depth p0')).toEqual([])
})

it.each([0, 0.3, 0.6, 0.97])('a journal whose files are damaged at %f of their size works again', async (share) => {
  const act = (world) => {
    for (const path of world.files('/node0'))
      world.disk.damage(path, Math.floor(share * world.disk.read(path).length), Uint8Array.of(0xa5, 0x5a))
  }
  const crashes = [602_000, 911_000].map((atMs) => ({ atMs, restart: 'crash' }))
  const samples = await stored([...scrapes(1, 0, 900), ...scrapes(2, 10, 910), { atMs: 602_000, act }, ...crashes])
  expect(flawsOf(samples).gapMs).toBeLessThanOrEqual(30_000)
  expect(samples.at(-1).timeMs).toBe(910_000)
})
