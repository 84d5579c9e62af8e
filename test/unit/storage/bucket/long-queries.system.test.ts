// Queries over the bucket and the storage give what one source with all samples gives, and report what cannot be read.
import { describe, expect, it } from 'vitest'
import { matchersOf } from '../../../../src/storage/bucket/service/local-series.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { labelValue } from '../../../../src/core/model/labels.ts'
import { compileMatchers } from '../../../../src/core/model/matching.ts'
import { hour } from '../../../support/buckets/history.ts'
import { differences, histogramOf, QueryWorld, truth, within, type Series } from '../../../support/buckets/queries.ts'

const minute = 60_000
const rng = seededRng(11)
const times = Array.from({ length: 8 * 60 }, (_, i) => i * minute + 7_000)

function counter(labels: Record<string, string>, fromMs = 0, untilMs = Infinity): Series {
  let value = 0
  const samples = times.map((time) => [time, (value = rng.chance(0.01) ? 1 : value + rng.below(100))] as const)
  const ended = untilMs === Infinity ? [] : [[untilMs, 'stale'] as const]
  return {
    labels: { __name__: 'x', ...labels },
    samples: [...samples.filter(([time]) => time >= fromMs && time < untilMs), ...ended],
  }
}
const custom = (count: number) => ({
  ...histogramOf(count),
  schema: -53,
  zeroThreshold: 0,
  customBounds: Float64Array.of(1, 2, 4),
})
const own: Series[] = [
  counter({ job: 'a', path: '/(a|b)' }),
  counter({ job: 'a', path: 'two\nlines' }),
  counter({ job: 'b' }),
  counter({ job: 'b', pod: 'old' }, 0, 3 * hour),
  counter({ job: 'b', pod: 'both' }, 3.5 * hour, 4.5 * hour),
  counter({ job: 'c', pod: 'new' }, 4.1 * hour),
  { labels: { __name__: 'h' }, samples: times.map((time, i) => [time, custom(i * 3)]) },
]
const others = [counter({ job: 'a' }), counter({ job: 'd' }, hour)]
const shown = (all: readonly Series[]): Series[] =>
  all.map((one) => ({ ...one, labels: { ...one.labels, cluster: 'us' } }))
const all = [...own, ...shown(within(others, 0, 6 * hour))]
const range = { startMs: 0, endMs: 8 * hour, stepMs: 7 * minute }
const at = (timeMs: number) => ({ startMs: timeMs, endMs: timeMs, stepMs: 0 })

/** The storage begins after four hours. The bucket has six, of this server and of another one. */
async function world(cacheBytes?: number) {
  const made = new QueryWorld(cacheBytes)
  const blocks: string[] = []
  for (const from of [0, 2, 4]) {
    blocks.push(await made.upload('eu a', own, from * hour, (from + 2) * hour))
    blocks.push(await made.upload('us a', others, from * hour, (from + 2) * hour))
  }
  made.localStartMs = 4 * hour
  made.local = within(own, 4 * hour, Infinity)
  return Object.assign(made, { blocks })
}
const shared = await world()

it.each([
  'x',
  'timestamp(x)',
  'rate(x[1h])',
  'sum by (job) (rate(x[20m]))',
  'avg without (pod) (x offset 30m)',
  'count(x) + max(x) + min(x)',
  'topk(2, rate(x[10m]))',
  'x and on (job) bottomk by (job) (1, x)',
  'sum(increase(x[8h]))',
  'resets(x[3h] @ 18000)',
  'quantile_over_time(scalar(count(x)) / 10, x[1h])',
  'max_over_time(sum(x)[1h:5m])',
  'increase(x[30m] anchored)',
  'x smoothed',
  'absent_over_time(x{pod="both"}[10m])',
  'rate(h[30m])',
  'sum(h)',
  'x{cluster="us"}',
  'x{cluster=""}',
])('%s', async (query) => {
  for (const when of [range, at(3 * hour), at(4 * hour + 2 * minute), at(7 * hour)]) {
    const { answer, warnings } = await shared.query(query, when)
    expect([...differences(answer, truth(all, query, when)), ...warnings]).toEqual([])
  }
})

it('gives range vectors, and native histograms as classic ones', async () => {
  expect((await shared.query('x[2h]', at(5 * hour))).answer).toEqual(truth(all, 'x[2h]', at(5 * hour)))
  const features = { nativeAsClassic: true }
  const { answer } = await shared.query('rate(h_bucket[1h])', range, { features })
  expect(Object.keys(answer)).toHaveLength(4)
  expect(answer).toEqual(truth(all, 'rate(h_bucket[1h])', range, features))
})

it('takes from the storage only the samples of windows that begin in the bucket, and leaves recent queries to the storage', async () => {
  const made = await world()
  await made.query('rate(x{job="a"}[20m])', range)
  expect(made.localSamples).toBeLessThanOrEqual(2 * 20)
  await made.query('rate(x[1h])', at(7 * hour))
  expect(made.calls).toBe(1)
})

it('counts a series once that another server has as well', async () => {
  const made = await world()
  made.local = [...made.local, ...shown(within(others, 4 * hour, Infinity))]
  const expected = truth([...own, ...shown(others)], 'sum(x)', range)
  expect(differences((await made.query('sum(x)', range)).answer, expected)).toEqual([])
})

it('matchers for a batch of series match each of them', () => {
  const series = [['a', '1.5', 'b', 'x|y'], ['a', '(', 'c', 'two\nlines'], ['a', '\\', 'b', '日本']] // prettier-ignore
  const matchers = compileMatchers(matchersOf(series))
  const matches = (labels: string[]) => matchers.every((matcher) => matcher.matches(labelValue(labels, matcher.name)))
  expect([...series, ['a', '115'], ['a', '(', 'b', 'x']].map(matches)).toEqual([true, true, true, false, false])
})

it('holds the result in memory, not the samples, also over many batches and with a cache that is too small for the chunks', async () => {
  const series = 4_500
  const made = new QueryWorld(600_000)
  const many = Array.from({ length: series }, (_, i): Series => {
    return {
      labels: { __name__: 'x', i: String(i) },
      samples: Array.from({ length: 24 }, (_, k) => [k * minute, i + rng.next()]),
    }
  })
  await made.upload('eu a', many, 0, 2 * hour)
  expect((await made.bucket.list('')[Symbol.asyncIterator]().next()).value[0].sizeBytes).toBeGreaterThan(600_000)
  const { answer, warnings } = await made.query('sum(count_over_time(x[2h]))', at(90 * minute), { samplesMax: 4_200 })
  expect([answer['{}']?.get(90 * minute), warnings]).toEqual([series * 24, []])
  await expect(made.query('count_over_time(x[2h])', at(90 * minute), { samplesMax: series - 1 })).rejects.toThrow(
    'too many samples',
  )
})

it('reserves memory for the list of series and for results', async () => {
  await expect(shared.query('sum(x)', range, { queryBytes: 64 << 10 })).rejects.toThrow('not enough memory')
  expect((await shared.query('sum(x)', range, { queryBytes: 2 << 20 })).answer).toHaveProperty('{}')
})

describe('a damaged block', () => {
  const damages = {
    missing: () => null,
    truncated: (bytes: Uint8Array) => bytes.subarray(0, 100),
    'with a wrong byte': (bytes: Uint8Array) => bytes.map((byte, i) => (i === bytes.length - 20 ? ~byte : byte)),
  }
  async function damage(made: QueryWorld, ulid: string, how: keyof typeof damages, file = 'chunks/000001') {
    const path = `/bucket/${ulid}/${file}`
    const bytes = damages[how](made.disk.read(path))
    if (bytes === null) made.disk.remove(path)
    else made.disk.write(path, bytes)
  }
  /** The first and last minute of the steps that are left out. */
  async function omitted(made: QueryWorld, query: string) {
    const steps = { ...range, stepMs: minute }
    const { answer, warnings } = await made.query(query, steps)
    const expected = truth(all, query, steps)['{}']!
    for (const [time, value] of answer['{}'] ?? []) expect(value).toBeCloseTo(expected.get(time)!)
    const minutes = [...expected.keys()].filter((time) => answer['{}']?.has(time) !== true).map((time) => time / minute)
    return { minutes: minutes.length === 0 ? [] : [minutes[0], minutes.at(-1)], warnings }
  }
  const warning = expect.stringMatching(
    /^partial response: samples from 1970-01-01T02:00:00.000Z to 1970-01-01T03:59:59.999Z are missing/,
  )

  it.each(Object.keys(damages).flatMap((how) => ['chunks/000001', 'index'].flatMap((file) => [[how, file, true], [how, file, false]])))(
    '%s %s, listed since: %s',
    async (how, file, isListed) => {
      const made = await world()
      await damage(made, made.blocks[3]!, how, file)
      if (isListed) await made.history.list()
      expect(await omitted(made, 'count(x)')).toEqual({ minutes: [120, 240], warnings: [warning] })
      expect(await omitted(made, 'count(x{cluster!="us"})')).toEqual({ minutes: [], warnings: [] })
    },
  ) // prettier-ignore

  it.each([
    ['sum(rate(x[20m]))', [120, 259]],
    ['sum(x offset 10m)', [130, 250]],
    ['max_over_time(sum(x)[30m:1m])', [120, 269]],
    ['sum(x @ 7500)', [0, 480]],
    ['sum(x{unit!="getty@tty1"}) # @', [120, 240]],
  ])('omits the steps that need it: %s', async (query, minutes) => {
    const made = await world()
    await damage(made, made.blocks[2]!, 'missing')
    expect((await omitted(made, query)).minutes).toEqual(minutes)
  })

  it('is reported, but leaves no gap, if a replica has its time', async () => {
    const made = await world()
    await damage(made, made.blocks[2]!, 'truncated')
    await made.upload('eu b', own, 0, 6 * hour)
    expect(await omitted(made, 'sum(x)')).toEqual({ minutes: [], warnings: [warning] })
  })

  it('does not matter if its samples exist in another resolution, or if it is marked for deletion', async () => {
    const made = await world()
    await damage(made, await made.upload('us a', others, 2 * hour, 4 * hour, 5 * minute), 'truncated')
    await damage(made, made.blocks[5]!, 'truncated')
    made.disk.write(
      `/bucket/${made.blocks[5]}/deletion-mark.json`,
      new TextEncoder().encode('{"version":1,"deletion_time":1}'),
    )
    await made.history.list()
    expect((await made.query('x', { ...range, stepMs: hour })).warnings).toEqual([])
  })
})
