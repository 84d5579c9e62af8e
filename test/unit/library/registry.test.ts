import { getEventListeners } from 'node:events'
import { describe, expect, it } from 'vitest'
import { readProtobufEntries } from '../../../protocols/exposition/protobuf.ts'
import { checkOpenMetrics } from '../../../protocols/exposition/openmetrics-strict.ts'
import { plainReading } from '../../../protocols/exposition/entries.ts'
import { AlreadyRegisteredError, Desc, fqName, Registry } from '../../../src/library/client.ts'

const lines = async (registry: Registry): Promise<string[]> =>
  (await registry.text()).split('\n').filter((line) => line !== '' && line[0] !== '#')
const openMetrics = async (registry: Registry, createdSeries = false): Promise<string> => {
  const { body, errors } = await registry.expose({ format: 'openmetrics', createdSeries })
  expect(errors).toEqual([])
  expect(checkOpenMetrics(body)).toEqual([])
  return new TextDecoder().decode(body)
}

describe('counters and gauges', () => {
  it('are series by their labels', async () => {
    const registry = new Registry({ prefix: 'app_', labels: { zone: 'a' } })
    const requests = registry.counter({ name: 'requests', help: 'All "of"\nthem \\.', labels: ['method', 'code'] })
    requests.inc({ method: 'GET', code: 200 })
    requests.inc({ code: '200', method: 'GET' }, 1.5)
    requests.labels({ method: 'PUT' }).inc({ code: 'é"\\\n' })
    requests.labels({ method: 'PUT' }).labels({ code: true }).inc(1e6)
    expect(requests.get({ method: 'GET', code: 200 })).toBe(2.5)
    expect(requests.get({ method: 'GET', code: 404 })).toBeNaN()
    expect(await registry.text()).toBe(`# HELP app_requests_total All "of"\\nthem \\\\.
# TYPE app_requests_total counter
app_requests_total{zone="a",method="GET",code="200"} 2.5
app_requests_total{zone="a",method="PUT",code="é\\"\\\\\\n"} 1
app_requests_total{zone="a",method="PUT",code="true"} 1000000
`)
    const gauge = registry.gauge({ name: 'heat', help: 'Heat.' })
    gauge.set(-3)
    gauge.dec()
    gauge.inc(0.5)
    expect(gauge.get()).toBe(-3.5)
  })

  it.each([0, 1, 2, 3, 4, 6])(
    'of %d labels are found again among thousands, also when some are gone',
    async (width) => {
      const registry = new Registry()
      const names = Array.from({ length: width }, (_, i) => `l${i}`)
      const gauge = registry.gauge<string[]>({ name: 'g', help: 'G.', labels: names })
      const model = new Map<string, number>()
      let seed = 1
      const random = (below: number): number => (seed = (seed * 48_271) % 2_147_483_647) % below
      for (let i = 0; i < 6_000; i++) {
        const labels = Object.fromEntries(
          names.map((name) => [name, random(2) === 0 ? random(12) : String(random(12))]),
        )
        const key = names.map((name) => labels[name]).join()
        if (width > 0 && random(4) === 0) expect(gauge.remove(labels)).toBe(model.delete(key))
        else {
          gauge.inc(labels, 1)
          model.set(key, (model.get(key) ?? 0) + 1)
        }
      }
      const shown = new Map(
        (await lines(registry)).map((line) => [
          Array.from(line.matchAll(/"(\d+)"/g), (m) => m[1]).join(),
          Number(line.split(' ')[1]),
        ]),
      )
      expect(shown).toEqual(model)
    },
  )

  it('stay right in the hands of who has kept one', () => {
    const gauge = new Registry().gauge({ name: 'g', help: 'G.', labels: ['a'] })
    const kept = gauge.labels({ a: 1 })
    kept.set(5)
    gauge.remove({ a: 1 })
    gauge.set({ a: 2 }, 7)
    kept.inc()
    expect([gauge.get({ a: 1 }), gauge.get({ a: 2 })]).toEqual([1, 7])
    gauge.clear({ a: 2 })
    expect([gauge.get({ a: 1 }), gauge.get({ a: 2 })]).toEqual([1, NaN])
  })

  it('say what is wrong', () => {
    const registry = new Registry()
    const counter = registry.counter({ name: 'c', help: 'C.', labels: ['a', 'b'] })
    const wrong: [() => unknown, string][] = [
      [() => counter.inc({ a: 1, b: 2 }, -1), 'cannot add -1 to c_total: a counter only grows'],
      [() => counter.inc({ a: 1, b: 2 }, NaN), 'cannot add NaN to c_total: a counter only grows'],
      [
        () => counter.inc({ a: 1, b: 2 }, 1, { t: 'x'.repeat(200) }),
        'c_total: the labels of an exemplar have 201 characters, and 128 is the limit',
      ],
      [() => counter.inc({ a: 1 } as never), 'c_total: label "b" has no value'],
      [() => counter.inc({ a: 1, b: 2, d: 3 } as never), 'c_total has no label "d": its labels are a, b'],
      [
        () => counter.inc({ a: 1, b: {} } as never),
        'c_total: label "b" must be text, a number or a boolean, not object',
      ],
      [
        () => registry.gauge({ name: '1a', help: '' }),
        'cannot make a gauge of the name "1a": a name has letters, digits, "_" and ":", and does not begin with a digit',
      ],
      [
        () => registry.gauge({ name: 'g', help: '', labels: ['a-b'] }),
        'cannot make g with the label "a-b": a label has letters, digits and "_", and does not begin with a digit',
      ],
      [
        () => registry.gauge({ name: 'g', help: '', labels: ['a', 'a'] }),
        'cannot make g with the label "a": it is there twice',
      ],
      [
        () => registry.gauge({ name: 'g', help: '', unit: 'bytes' }),
        'cannot make g: its unit is bytes, so its name must be g_bytes',
      ],
      [
        () => registry.histogram({ name: 'h', help: '', labels: ['le'] }),
        'cannot make h with the label "le": a histogram has it for itself',
      ],
      [
        () => registry.histogram({ name: 'h', help: '', buckets: [1, 1] }),
        'cannot make h: its buckets must be numbers that rise, and 1 does not',
      ],
      [
        () => registry.gauge({ name: 'c_total', help: 'C.', labels: ['a', 'b'] }),
        'cannot register c_total: it is a counter and a gauge',
      ],
      [
        () => registry.counter({ name: 'c', help: 'D.', labels: ['a', 'b'] }),
        'cannot register c_total: it has two help texts, "C." and "D."',
      ],
      [
        () => registry.counter({ name: 'c', help: 'C.', labels: ['a'] }),
        'cannot register c_total: it has the labels (a, b) and (a)',
      ],
      [
        () => registry.gauge({ name: 'c', help: 'C.' }),
        'cannot register c: the counter c_total has the same name in OpenMetrics, c',
      ],
    ]
    for (const [act, message] of wrong) expect(act).toThrow(expect.objectContaining({ name: 'MetricError', message }))
    expect(() => registry.counter({ name: 'c', help: 'C.', labels: ['b', 'a'] })).toThrow(AlreadyRegisteredError)
  })
})

describe('histograms and summaries', () => {
  it('classic, native and both', async () => {
    const registry = new Registry()
    const both = registry.histogram({
      name: 'both',
      help: 'B.',
      labels: ['a'],
      buckets: [0.1, 1],
      native: { factor: 1.1 },
    })
    const native = registry.histogram({ name: 'native', help: 'N.', native: true })
    for (const value of [0, 0.05, 1, 1.05, 40, -3, Infinity]) both.observe({ a: 'x' }, value)
    native.zero()
    expect(await lines(registry)).toEqual([
      'both_bucket{a="x",le="0.1"} 3', 'both_bucket{a="x",le="1"} 4', 'both_bucket{a="x",le="+Inf"} 7', 'both_sum{a="x"} +Inf', 'both_count{a="x"} 7',
      'native_bucket{le="+Inf"} 0', 'native_sum 0', 'native_count 0',
    ]) // prettier-ignore
    const { body } = await registry.expose({ format: 'protobuf' })
    const read = [...readProtobufEntries(body, { ...plainReading, nativeHistograms: true })].filter(
      (entry) => entry.kind === 'histogram',
    )
    expect(read.map(({ labels }) => labels)).toEqual([
      ['__name__', 'both', 'a', 'x'],
      ['__name__', 'native'],
    ])
    const { schema, zeroCount, count, positiveSpans, positiveBuckets, negativeBuckets } = read[0]!.histogram
    expect({ schema, zeroCount, count, negative: [...negativeBuckets] }).toEqual({
      schema: 3,
      zeroCount: 1,
      count: 7,
      negative: [1],
    })
    // 0.05 in (0.0479, 0.0526], 1 in (0.917, 1], 1.05 in (1, 1.09], 40 in (38.05, 41.5], and the one of +Inf
    expect(
      positiveSpans.reduce<number[]>((ends, { offset, length }) => [...ends, (ends.at(-1) ?? 0) + offset + length], []),
    ).toEqual([-33, 2, 44, 8194])
    expect([...positiveBuckets]).toEqual([1, 1, 1, 1, 1])
  })

  it('native buckets stay few', async () => {
    const registry = new Registry()
    const histogram = registry.histogram({ name: 'h', help: 'H.', native: { factor: 1.001, bucketsMax: 20 } })
    for (let i = 1; i <= 1_000; i++) histogram.observe(i)
    const { body } = await registry.expose({ format: 'protobuf' })
    const [read] = [...readProtobufEntries(body, { ...plainReading, nativeHistograms: true })].filter(
      (entry) => entry.kind === 'histogram',
    )
    expect(read!.histogram.positiveBuckets.length).toBeLessThanOrEqual(20)
    expect(read!.histogram.positiveBuckets.reduce((a, b) => a + b)).toBe(1_000)
    expect(read!.histogram.schema).toBe(1)
  })

  it('summaries give quantiles within their errors', async () => {
    const registry = new Registry()
    const objectives = { 0.5: 0.05, 0.9: 0.01, 0.99: 0.001 }
    const summary = registry.summary({ name: 's', help: 'S.', objectives })
    for (let i = 0; i < 20_000; i++) summary.observe((i * 7_919) % 20_000)
    const shown = await lines(registry)
    for (const [quantile, error] of Object.entries(objectives)) {
      const value = Number(shown.find((line) => line.includes(`quantile="${quantile}"`))!.split(' ')[1]) / 20_000
      expect(Math.abs(value - Number(quantile))).toBeLessThanOrEqual(error)
    }
    expect(shown.slice(3)).toEqual(['s_sum 199990000', 's_count 20000'])
  })
})

describe('collectors', () => {
  const up = new Desc({ type: 'gauge', name: fqName('redis', '', 'up'), help: 'U.' })
  const keys = new Desc({ type: 'gauge', name: 'redis_keys', help: 'K.', labels: ['db'] })
  const size = new Desc({ type: 'histogram', name: 'redis_size', help: 'S.' })

  it('run beside each other; what fails is told and the rest is shown', async () => {
    const registry = new Registry()
    const order: string[] = []
    const second = Promise.withResolvers<void>()
    registry.register({
      describe: () => [up],
      async collect() {
        order.push('first')
        await second.promise
        return [up.value(1)]
      },
    })
    registry.register({
      async *collect() {
        order.push('second')
        second.resolve()
        yield keys.value({ db: 0 }, 12)
        yield keys.value({ db: 1 }, 3)
        yield keys.value({ db: 1 }, 4)
        yield size.histogram({ buckets: [[1, 2], [2, 5]], sum: 9, count: 6 }) // prettier-ignore
        throw new Error('gone')
      },
    })
    registry.gauge({ name: 'late', help: 'L.', collect: (gauge) => gauge.set(3) })
    const { body, errors } = await registry.expose()
    expect(order).toEqual(['first', 'second'])
    expect(errors.map(({ message }) => message)).toEqual([
      'cannot collect from a collector: gone',
      'cannot show all of redis_keys: the series {db="1"} came twice',
    ])
    expect(new TextDecoder().decode(body).split('\n').filter((line) => line[0] !== '#')).toEqual([
      'late 3', 'redis_keys{db="0"} 12', 'redis_keys{db="1"} 3',
      'redis_size_bucket{le="1"} 2', 'redis_size_bucket{le="2"} 5', 'redis_size_bucket{le="+Inf"} 6', 'redis_size_sum 9', 'redis_size_count 6', 'redis_up 1', '',
    ]) // prettier-ignore
    await expect(registry.text()).rejects.toThrow('gone')
  })

  it('are checked against each other', async () => {
    const registry = new Registry()
    const collector = { describe: () => [up], collect: () => [up.value(1)] }
    registry.register(collector)
    expect(() => registry.register({ describe: () => [up], collect: () => [] })).toThrow(
      'cannot register redis_up: it is registered already',
    )
    expect(registry.unregister(collector)).toBe(true)
    registry.register({ collect: () => [up.value(1)] })
    registry.register({
      collect: () => [new Desc({ type: 'counter', name: 'redis_up', help: 'U.' }).value(2), up.value(3)],
    })
    const { errors } = await registry.expose()
    expect(errors.map(({ message }) => message)).toEqual([
      'cannot show all of redis_up: the series {} came twice',
      'cannot show all of redis_up_total: the gauge redis_up has the same name in OpenMetrics, redis_up',
    ])
  })
})

it('OpenMetrics has exemplars of the active span, start times, infos and states', async () => {
  const span = { spanContext: () => ({ traceId: 'abc', spanId: 'd', traceFlags: 1 }) }
  const registry = new Registry({ trace: { getActiveSpan: () => span } })
  registry.counter({ name: 'c', help: 'C.' }).inc(2)
  registry.histogram({ name: 'h_seconds', unit: 'seconds', help: 'H.', buckets: [1] }).observe(0.5, { user: 'x' })
  registry.info({ name: 'build', help: 'B.', labels: ['version'] }).set({ version: 3 })
  const mode = registry.stateSet({ name: 'mode', help: 'M.', states: ['on', 'off'] })
  mode.set('on')
  mode.set({ off: true })
  expect(() => mode.set('of' as never)).toThrow('mode has no state "of": its states are on, off')
  const time = String.raw`\d+\.?\d*`
  expect(await openMetrics(registry, true)).toMatch(
    new RegExp(`^# HELP build B.
# TYPE build info
build_info{version="3"} 1
# HELP c C.
# TYPE c counter
c_total 2 # {trace_id="abc",span_id="d"} 2 ${time}
c_created ${time}e\\+09
# HELP h_seconds H.
# TYPE h_seconds histogram
# UNIT h_seconds seconds
h_seconds_bucket{le="1.0"} 1 # {user="x"} 0.5 ${time}
h_seconds_bucket{le="\\+Inf"} 1
h_seconds_sum 0.5
h_seconds_count 1
h_seconds_created ${time}e\\+09
# HELP mode M.
# TYPE mode stateset
mode{mode="on"} 0
mode{mode="off"} 1
# EOF
$`),
  )
})

it('adds a number that is given as text to a counter, instead of appending its digits', () => {
  const counter = new Registry().counter({ name: 'bytes', help: 'B.' })
  for (const length of ['5', '5']) counter.inc(length as unknown as number)
  expect(counter.get()).toBe(10)
})

it.each([1, 2, 3, 10, 100, 5000])('the quantiles of %i observations are within their errors', async (count) => {
  const registry = new Registry()
  const objectives = { 0.5: 0.05, 0.9: 0.01, 0.99: 0.001 }
  const summary = registry.summary({ name: 's', help: 'S.', objectives })
  for (let i = 0; i < count; i++) summary.observe(((i * 7919) % count) + 1)
  const samples = await registry.samples()
  for (const [i, [quantile, error]] of Object.entries(objectives).entries())
    expect(Math.abs(samples[i]!.value - Math.ceil(Number(quantile) * count))).toBeLessThanOrEqual(
      Math.round(error * count),
    )
})

it('tells series apart whose values contain the separators of keys', async () => {
  const registry = new Registry()
  const desc = new Desc({ name: 'd', help: 'D.', type: 'gauge', labels: ['a', 'b'] })
  registry.register({ collect: () => [desc.value({ a: '1ÿbþ2', b: '' }, 1), desc.value({ a: '1', b: '2' }, 2)] })
  expect(await lines(registry)).toHaveLength(2)
  registry.gauge({ name: 'g', help: 'G.', constLabels: { a: '1ÿbÿ2', b: '3' } })
  registry.gauge({ name: 'g', help: 'G.', constLabels: { a: '1', b: '2ÿbÿ3' } })
  expect(await lines(registry)).toHaveLength(4)
})

it('leaves no listener on a signal that is used for many scrapes', async () => {
  const { signal } = new AbortController()
  await new Registry().expose({ signal })
  expect(getEventListeners(signal, 'abort')).toEqual([])
})

it('a new series does not inherit the sum of a removed one', () => {
  const histogram = new Registry().histogram({ name: 'h', help: 'H.', labels: ['a'] })
  histogram.observe({ a: 1 }, 5)
  histogram.remove({ a: 1 })
  histogram.observe({ a: 2 }, 3)
  expect(histogram.get({ a: 2 })).toEqual({ count: 1, sum: 3 })
})

it('a new series does not inherit the exemplar of a removed one', async () => {
  const registry = new Registry()
  const counter = registry.counter({ name: 'c', help: 'C.', labels: ['a'] })
  counter.inc({ a: 1 }, 1, { trace_id: 'x' })
  counter.remove({ a: 1 })
  counter.inc({ a: 2 })
  expect(await openMetrics(registry)).not.toContain('trace_id')
})

it('an info with only constant labels is 1 from the start', async () => {
  const registry = new Registry()
  registry.info({ name: 'build', help: 'B.', constLabels: { version: '1' } })
  expect(await openMetrics(registry)).toContain('build_info{version="1"} 1\n')
})

it('the time of a collected value is written in whole milliseconds', async () => {
  const registry = new Registry()
  const desc = new Desc({ name: 'x', help: 'X.', type: 'gauge' })
  registry.register({ collect: () => [desc.value(1, 1_700_000_000_123.456)] })
  expect(await lines(registry)).toEqual(['x 1 1700000000123'])
})
