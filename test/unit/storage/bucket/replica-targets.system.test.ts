// In a bucket, all series of a target come from one replica at a time, so that a changed label is never absent or
// doubled.
import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { differences, outside, QueryWorld, truth, within, type Series } from '../../../support/buckets/queries.ts'
import { repetitions } from '../../../support/long-tests.ts'

const stepMs = 30_000
const endMs = 3_600_000
const range = { startMs: 330_000, endMs: endMs - 60_000, stepMs: 7_000 }
const join = 'sum by (version) (read_ms * on (instance) group_left (version) pod_info)'

/** What a Prometheus stores of a pod whose version changes at the given times, in a cycle of `versions`. */
function scraped(offsetMs: number, changesMs: number[], faultAt = (_: number) => '', versions = Infinity): Series[] {
  const all = new Map<string, [number, number | 'stale'][]>()
  const add = (key: string, timeMs, value) => (all.get(key) ?? all.set(key, []).get(key)).push([timeMs, value])
  let previous = {}
  for (let timeMs = offsetMs; timeMs < endMs; timeMs += stepMs) {
    const fault = faultAt(timeMs)
    const current = fault
      ? {}
      : { read_ms: timeMs, [`pod_info ${changesMs.filter((atMs) => atMs <= timeMs).length % versions}`]: 1 }
    if (fault !== 'down') {
      add('up', timeMs, fault ? 0 : 1)
      for (const key of Object.keys({ ...previous, ...current })) add(key, timeMs, current[key] ?? 'stale')
    }
    previous = current
  }
  return Array.from(all, ([key, samples]) => {
    const [name, version] = key.split(' ')
    return { labels: { __name__: name, job: 'app', instance: 'pod', ...(version && { version }) }, samples }
  })
}

function changes(rng, leastMs: number): number[] {
  let timeMs = 0
  return Array.from({ length: 60 }, () => (timeMs += leastMs + rng.below(4 * stepMs)))
}

async function pair(cluster: string, a: Series[], b: Series[]): Promise<QueryWorld> {
  const world = new QueryWorld()
  await world.upload(`${cluster} a`, a, 0, endMs)
  await world.upload(`${cluster} b`, b, 0, endMs)
  return world
}

const seeds = Array.from({ length: repetitions(8) }, (_, seed) => seed)

it.each(seeds.flatMap((seed) => [true, false].map((hasUp) => [seed, hasUp])))(
  'seed %i, with up: %s; a healthy pair equals its first server',
  async (seed, hasUp) => {
    const rng = seededRng(seed)
    const changesMs = changes(rng, hasUp ? 5_000 : stepMs)
    const [a, b] = [0, 1].map(() =>
      scraped(rng.below(stepMs), changesMs).filter(({ labels }) => hasUp || labels.__name__ !== 'up'),
    )
    const world = await pair(seed % 2 === 0 ? 'eu' : 'us', a, b)
    if (seed % 4 === 0 && hasUp) Object.assign(world, { localStartMs: endMs / 2, local: within(a, endMs / 2, endMs) })
    const instants = changesMs
      .slice(5, 12)
      .map((atMs) => ({ startMs: atMs + stepMs / 2, endMs: atMs + stepMs / 2, stepMs: 0 }))
    for (const when of [range, ...instants])
      for (const query of [join, 'sum(count_over_time(pod_info[2m]))'].slice(0, when === range ? 2 : 1))
        expect(differences((await world.query(query, when)).answer, truth(a, query, when)), query).toEqual([])
  },
)

it.each(seeds)('seed %i: a pod counts once while either server is down or cannot reach it', async (seed) => {
  const rng = seededRng(seed)
  const changesMs = changes(rng, 5_000)
  const faults = Array.from({ length: 9 }, () => ({
    of: Number(rng.chance(0.2)),
    kind: rng.chance(0.5) ? 'down' : 'blind',
    forMs: stepMs + rng.below(240_000),
  }))
  const [a, b] = [0, 1].map((replica) =>
    scraped(rng.below(stepMs), changesMs, (timeMs) => {
      const { of, kind, forMs } = faults[Math.floor(timeMs / 400_000)]
      return of === replica && timeMs % 400_000 < forMs ? kind : ''
    }),
  )
  const world = await pair('us', a, b)
  for (const query of ['count(pod_info)', `count(${join})`, 'sum(up)', '1 + sum(resets(read_ms[5m]))'])
    expect(differences((await world.query(query, range)).answer, truth([], 'vector(1)', range)), query).toEqual([])
})

it('a series that only the second server has is shown', async () => {
  const a = scraped(0, []).filter(({ labels }) => labels.__name__ !== 'read_ms')
  const b = scraped(20_000, [])
  expect(
    differences((await (await pair('eu', a, b)).query('read_ms', range)).answer, truth(b, 'read_ms', range)),
  ).toEqual([])
})

it.each([5_000, 19_000])(
  'results of rules are not doubled while the first server cannot reach their target (%i)',
  async (offsetMs) => {
    const recorded = (firstMs: number): Series => ({
      labels: { __name__: 'recorded', job: 'app', instance: 'pod' },
      samples: Array.from({ length: endMs / stepMs - 4 }, (_, i) => [firstMs + i * stepMs, 1]),
    })
    const a = [...scraped(0, [], (timeMs) => (timeMs > 600_000 && timeMs < 1_800_000 ? 'blind' : '')), recorded(5_000)]
    const world = await pair('us', a, [...scraped(10_000, []), recorded(offsetMs)])
    const query = 'sum(count_over_time(recorded[5m]))'
    expect(differences((await world.query(query, range)).answer, truth(a, query, range))).toEqual([])
  },
)

it('a series stays ended if the first server ends it with its last scrape before an outage', async () => {
  const a = scraped(9_000, [484_000], (timeMs) => (timeMs > 507_000 && timeMs < 650_000 ? 'down' : ''))
  const world = await pair('us', a, scraped(2_000, [484_000]))
  expect(differences((await world.query('count(pod_info)', range)).answer, truth([], 'vector(1)', range))).toEqual([])
})

it('a pod counts once wherever a change lies around the start of an outage', async () => {
  const rng = seededRng(1)
  const around = { startMs: 400_000, endMs: 800_000, stepMs: 3_000 }
  for (let i = 0; i < repetitions(120); i++) {
    const changesMs = [430_000 + rng.below(100_000), 560_000 + rng.below(100_000)]
    const a = scraped(rng.below(stepMs), changesMs, (timeMs) => (timeMs > 500_000 && timeMs < 630_000 ? 'down' : ''))
    const world = await pair('us', a, scraped(rng.below(stepMs), changesMs))
    expect(differences((await world.query('count(pod_info)', around)).answer, truth([], 'vector(1)', around))).toEqual(
      [],
    )
  }
})

it('a sample that the first server lacks, although it has scraped the target, comes from the second', async () => {
  const whole = scraped(0, [])
  const a = whole.flatMap((one) => (one.labels.__name__ === 'read_ms' ? outside([one], 590_000, 610_000) : one))
  const query = 'sum(count_over_time(read_ms[30m]))'
  const when = { startMs: 1_800_000, endMs: 1_800_000, stepMs: 0 }
  const world = await pair('us', a, scraped(5_000, []))
  expect(differences((await world.query(query, when)).answer, truth(whole, query, when))).toEqual([])
})

it('the second server ends a series for which the first has no marker after a quick restart', async () => {
  const a = scraped(0, [590_000]).map(({ labels, samples }) => ({
    labels,
    samples: samples.filter(([, value]) => value !== 'stale'),
  }))
  const world = await pair('us', a, scraped(5_000, [590_000]))
  const after = { ...range, startMs: 605_000 }
  expect(differences((await world.query('count(pod_info)', after)).answer, truth([], 'vector(1)', after))).toEqual([])
})

it('a series continues that begins with the last scrape before an outage', async () => {
  const a = scraped(0, [475_000], (timeMs) => (timeMs > 500_000 ? 'down' : ''))
  const world = await pair('us', a, scraped(20_000, [475_000]))
  const when = { startMs: 520_000, endMs: 520_000, stepMs: 0 }
  expect(differences((await world.query('count(pod_info)', when)).answer, truth([], 'vector(1)', when))).toEqual([])
})

// In seconds: the end of the fault, the scrape offsets, and the changes
it.each([
  { kind: 'down', until: 564, firstPhase: 0, secondPhase: 10, changes: [490, 606] },
  { kind: 'blind', until: 564, firstPhase: 0, secondPhase: 10, changes: [485, 495] },
  { kind: 'down', until: 550, firstPhase: 0, secondPhase: 23, changes: [475, 490, 520, 640] },
  { kind: 'down', until: 568, firstPhase: 21, secondPhase: 4, changes: [580, 595, 610, 625] },
  { kind: 'down', until: 592, firstPhase: 20, secondPhase: 4, changes: [460, 505] },
  { kind: 'down', until: 532, firstPhase: 7, secondPhase: 21, changes: [490, 540, 550, 690] },
  { kind: 'blind', until: 534, firstPhase: 8, secondPhase: 19, changes: [480, 540, 550, 610] },
])(
  'a pod counts once if it returns to its earlier version: $kind until $until',
  async ({ kind, until, firstPhase, secondPhase, changes }) => {
    const changesMs = changes.map((at) => at * 1000)
    const a = scraped(
      firstPhase * 1000,
      changesMs,
      (timeMs) => (timeMs > 500_000 && timeMs < until * 1000 ? kind : ''),
      2,
    )
    const world = await pair('us', a, scraped(secondPhase * 1000, changesMs, undefined, 2))
    expect(differences((await world.query('count(pod_info)', range)).answer, truth([], 'vector(1)', range))).toEqual([])
  },
)
