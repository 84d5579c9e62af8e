// Requests of OpenTelemetry, and what is stored of them.
import { describe, expect, it, vi } from 'vitest'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import type { OtlpOptions } from '../../../../protocols/otlp/decoder.ts'
import { protobufOfJson } from '../../../../protocols/otlp/json.ts'
import { OtlpReceiver } from '../../../../src/ingest/receiver/otlp.ts'
import { appended, MemoryAppender } from '../../../support/memory-appender.ts'
import { attributes, cumulative, delta, nanos, requestOf } from '../../../support/otlp.ts'

const nowMs = 1_700_000_000_000
const defaults: OtlpOptions = {
  translationStrategy: 'UnderscoreEscapingWithSuffixes',
  labelNameUnderscoreSanitization: true,
  labelNamePreserveMultipleUnderscores: true,
  promoteAllResourceAttributes: false,
  promoteResourceAttributes: [],
  ignoreResourceAttributes: [],
  keepIdentifyingResourceAttributes: false,
  convertHistogramsToNhcb: false,
  promoteScopeMetadata: false,
  lookbackMs: 300_000,
  deltas: 'refuse',
  typeAndUnitLabels: false,
  startZeros: false,
}

function open(more: Partial<OtlpOptions> = {}) {
  const appender = new MemoryAppender()
  const options = { ...defaults, ...more }
  const clock = { nowMs: () => nowMs, monotonicMs: () => 0, sleep: () => Promise.resolve() }
  const metrics = new MetricsRegistry()
  const receiver = new OtlpReceiver({
    appender,
    clock,
    logger: silentLogger,
    metrics,
    options: () => options,
    seed: 1,
  })
  const send = async (body: Uint8Array, type = 'application/json'): Promise<string> => {
    appender.batches.length = 0
    const { status, message, rejected } = await receiver.receive(type, body)
    return message === '' ? String(status) : `${status}${rejected > 0 ? ` without ${rejected}` : ''} ${message}`
  }
  return { appender, receiver, send, metrics }
}

/** The samples of the last request, which has a separate batch for target_info. */
const written = ({ batches }: MemoryAppender): string[] =>
  batches
    .flat()
    .map(({ series, value, timeMs }) => `${series} ${value}@${timeMs}`)
    .sort()

const samplesOf = (metrics: MetricsRegistry, name: string) =>
  metrics.families().find((family) => family.name === `prometheus_api_otlp_${name}_total`)?.samples

const resource = { 'service.name': 'shop', 'service.namespace': 'web', 'service.instance.id': 'i1', 'host.name': 'h' }
const times = { startTimeUnixNano: nanos(nowMs - 60_000), timeUnixNano: nanos(nowMs) }
const point = (value: number, of: Readonly<Record<string, unknown>> = {}, more: object = {}): object => ({
  ...times,
  asInt: String(value),
  attributes: attributes(of),
  ...more,
})
const sumOf = (
  name: string,
  dataPoints: readonly object[],
  aggregationTemporality = cumulative,
  isMonotonic = true,
): object => ({
  name,
  unit: 's',
  sum: { dataPoints, aggregationTemporality, isMonotonic },
})
const id = 'instance="i1", job="web/shop"'

describe('OTLP', () => {
  it('names a resource by job and instance, and tells the rest in target_info', async () => {
    const { appender, send } = open()
    expect(
      await send(
        requestOf(resource, [sumOf('http.time', [point(7, { 'http.method': 'GET', ok: true, 'a.b': 1, a_b: 2.5 })])]),
      ),
    ).toBe('200')
    expect(written(appender)).toEqual([
      `http_time_seconds_total{a_b="1;2.5", http_method="GET", ${id}, ok="true"} 7@${nowMs}`,
      `target_info{host_name="h", ${id}} 1@${nowMs}`,
    ])
    const { opened } = appender
    // the same series again, as protobuf
    const later = protobufOfJson(
      requestOf(resource, [sumOf('http.time', [point(9, { 'http.method': 'GET', ok: true, 'a.b': 1, a_b: 2.5 })])]),
    )
    expect(await send(later, 'application/x-protobuf')).toBe('200')
    expect([appender.opened, appender.batches.at(-1)![0]!.value]).toEqual([opened, 9])
  })

  it.each<[string, Partial<OtlpOptions>, string[]]>([
    ['promotes attributes of the resource', { promoteResourceAttributes: ['host.name', 'k'] }, [`t_seconds{host_name="h", ${id}, k="own"}`, `target_info{host_name="h", ${id}}`]], // prettier-ignore
    ['promotes all but some', { promoteAllResourceAttributes: true, ignoreResourceAttributes: ['host.name', 'service.name'] }, [`t_seconds{${id}, k="own", service_instance_id="i1", service_namespace="web"}`, `target_info{host_name="h", ${id}}`]], // prettier-ignore
    ['keeps what identifies the resource', { keepIdentifyingResourceAttributes: true }, [`t_seconds{${id}, k="own"}`, `target_info{host_name="h", ${id}, service_instance_id="i1", service_name="shop", service_namespace="web"}`]], // prettier-ignore
    ['promotes the scope', { promoteScopeMetadata: true }, [`t_seconds{${id}, k="own", otel_scope_lang="ts", otel_scope_name="lib", otel_scope_schema_url="https://schema", otel_scope_version="1"}`, `target_info{host_name="h", ${id}}`]], // prettier-ignore
    ['adds type and unit', { typeAndUnitLabels: true }, [`t_seconds{__type__="gauge", __unit__="seconds", ${id}, k="own"}`, `target_info{host_name="h", ${id}}`]], // prettier-ignore
    [
      'leaves names as they are',
      { translationStrategy: 'NoTranslation' },
      [`target_info{"host.name"="h", ${id}}`, `t{${id}, k="own"}`],
    ],
  ])('%s', async (_, options, series) => {
    const { appender, send } = open(options)
    await send(requestOf(resource, [{ name: 't', unit: 's', gauge: { dataPoints: [point(1, { k: 'own' })] } }]))
    expect(written(appender).map((line) => line.replace(/ \d+@\d+$/, ''))).toEqual(series)
  })

  const histogram = {
    name: 'h',
    histogram: {
      aggregationTemporality: cumulative,
      dataPoints: [
        {
          ...times,
          count: '6',
          sum: 9.5,
          explicitBounds: [1, 2.5],
          bucketCounts: ['1', '2', '3'],
          exemplars: [
            {
              asDouble: 2,
              timeUnixNano: nanos(nowMs),
              traceId: '0af7651916cd43dd8448eb211c80319c',
              filteredAttributes: attributes({ user: 'x' }),
            },
          ],
        },
      ],
    },
  }
  it('makes series of a histogram, with exemplars at their buckets', async () => {
    const { appender, send } = open()
    await send(requestOf({ 'service.name': 'a' }, [histogram]))
    expect(written(appender)).toEqual([
      `h_bucket{job="a", le="+Inf"} 6@${nowMs}`,
      `h_bucket{job="a", le="1"} 1@${nowMs}`,
      `h_bucket{job="a", le="2.5"} 3@${nowMs}`,
      `h_count{job="a"} 6@${nowMs}`,
      `h_sum{job="a"} 9.5@${nowMs}`,
    ])
    expect(appender.exemplars).toEqual([
      { series: 'h_bucket{job="a", le="2.5"}', labels: ['trace_id', '0af7651916cd43dd8448eb211c80319c', 'user', 'x'], value: 2, timeMs: nowMs, hasTime: true }, // prettier-ignore
    ])
  })

  it('a resource that is only identified is told of where that is kept', async () => {
    for (const keepIdentifyingResourceAttributes of [false, true]) {
      const { appender, send } = open({ keepIdentifyingResourceAttributes })
      await send(requestOf({ 'service.name': 'a' }, [{ name: 't', gauge: { dataPoints: [point(1, {})] } }]))
      const info = `target_info{job="a", service_name="a"} 1@${nowMs}`
      expect(written(appender).filter((line) => line.startsWith('target_info'))).toEqual(
        keepIdentifyingResourceAttributes ? [info] : [],
      )
    }
  })

  it('an infinite bound goes without saying, and exemplars come in any order', async () => {
    const exemplar = (value, agoMs, more = {}) => ({ asDouble: value, timeUnixNano: nanos(nowMs - agoMs), ...more })
    const traced = {
      traceId: '0af7651916cd43dd8448eb211c80319c',
      filteredAttributes: attributes({ trace_id: 'x', user: 'y' }),
    }
    const exemplars = [exemplar(0.5, 10), exemplar(0.4, 20, traced), exemplar(0.3, -700_000)]
    const dataPoints = [
      { ...times, count: '3', sum: 1, explicitBounds: [1, 'Infinity'], bucketCounts: ['2', '1', '0'], exemplars },
    ]
    for (const convertHistogramsToNhcb of [false, true]) {
      const { appender, send } = open({ convertHistogramsToNhcb })
      expect(
        await send(
          requestOf({ 'service.name': 'a' }, [
            { name: 'h', histogram: { aggregationTemporality: cumulative, dataPoints } },
          ]),
        ),
      ).toBe('200')
      if (convertHistogramsToNhcb) expect(appender.histograms.map(({ count }) => count)).toEqual([3])
      else
        expect(written(appender).filter((line) => line.includes('le='))).toEqual([
          `h_bucket{job="a", le="+Inf"} 3@${nowMs}`,
          `h_bucket{job="a", le="1"} 2@${nowMs}`,
        ])
      expect(appender.exemplars.map(({ labels, value }) => [value, ...labels])).toEqual([
        [0.4, 'trace_id', traced.traceId, 'user', 'y'],
        [0.5],
      ])
    }
  })

  it('makes native histograms', async () => {
    const { appender, send } = open({ convertHistogramsToNhcb: true })
    const side = { offset: 1, bucketCounts: ['2', '0', '1'] }
    const exponential = { ...times, count: '5', sum: 3, scale: 10, zeroCount: '2', positive: side }
    const data = { aggregationTemporality: cumulative, dataPoints: [exponential] }
    expect(await send(requestOf({ 'service.name': 'a' }, [histogram, { name: 'e', exponentialHistogram: data }]))).toBe(
      '200',
    )
    expect(appender.histograms.map(({ series, count, sum }) => [series, count, sum])).toEqual([
      ['h{job="a"}', 6, 9.5],
      ['e{job="a"}', 5, 3],
    ])
  })

  it('puts zeros where native histograms began', async () => {
    const { appender, send } = open({ startZeros: true })
    const at = (count: number, agoMs: number, startAgoMs: number): object => ({
      timeUnixNano: nanos(nowMs - agoMs),
      startTimeUnixNano: nanos(nowMs - startAgoMs),
      count: String(count),
      sum: 3,
      scale: 0,
      positive: { offset: 0, bucketCounts: [String(count)] },
    })
    const dataPoints = [at(5, 80, 100), at(7, 60, 100), at(1, 0, 20)]
    await send(requestOf({}, [{ name: 'e', exponentialHistogram: { aggregationTemporality: cumulative, dataPoints } }]))
    const seen = appender.histograms.map(({ count, timeMs }) => [count, nowMs - timeMs])
    expect(seen).toEqual([[0, 100], [5, 80], [7, 60], [0, 20], [1, 0]]) // prettier-ignore
  })

  it('makes series of a summary, and ends them', async () => {
    const { appender, send } = open()
    const quantileValues = [{ quantile: 0.99, value: 0.5 }]
    await send(
      requestOf({ 'service.name': 'a' }, [
        { name: 's', summary: { dataPoints: [{ ...times, count: 2, sum: 3, quantileValues, flags: 1 }] } },
      ]),
    )
    expect(written(appender)).toEqual(
      ['s_count{job="a"}', 's_sum{job="a"}', 's{job="a", quantile="0.99"}'].map((series) => `${series} stale@${nowMs}`),
    )
  })

  it.each([
    { temporalities: [delta], isSporadic: true },
    { temporalities: [delta, cumulative], isSporadic: false },
    { temporalities: [cumulative], isSporadic: false },
  ])('opens target_info as sporadic for the temporalities $temporalities: $isSporadic', async (one) => {
    const { appender, send } = open({ deltas: 'keep' })
    const openSporadic = vi.fn((labels: Uint8Array) => appender.openBytes(labels))
    Object.assign(appender, { openSporadic })
    const metrics = one.temporalities.map((temporality) => sumOf(`m${temporality}`, [point(1)], temporality))
    await send(requestOf(resource, metrics))
    expect(written(appender)).toContainEqual(expect.stringContaining('target_info'))
    expect(openSporadic).toHaveBeenCalledTimes(one.isSporadic ? 1 : 0)
  })

  it('refuses deltas, keeps them, or adds them up', async () => {
    const body = (value: number, agoMs: number): Uint8Array =>
      requestOf({ 'service.name': 'a' }, [
        sumOf('d', [point(value, {}, { timeUnixNano: nanos(nowMs - agoMs) })], delta),
      ])
    const refusing = open()
    expect(await refusing.send(body(1, 0))).toBe(
      '200 without 1 invalid temporality and type combination for metric "d"',
    )
    expect(written(refusing.appender)).toEqual([])
    expect(samplesOf(refusing.metrics, 'translation_warnings')).toMatchObject([
      { labels: ['category', 'invalid_temporality'], value: 1 },
    ])
    const keeping = open({ deltas: 'keep' })
    await keeping.send(body(1, 9))
    await keeping.send(body(2, 8))
    expect(written(keeping.appender)).toEqual([`d_seconds_total{job="a"} 2@${nowMs - 8}`])
    const adding = open({ deltas: 'add up' })
    await adding.send(body(1, 9))
    await adding.send(body(2, 8))
    expect(written(adding.appender)).toEqual([`d_seconds_total{job="a"} 3@${nowMs - 8}`])
    expect([await adding.send(body(4, 8)), adding.appender.batches]).toEqual(['200', []])
  })

  it('counts the samples of kept deltas that have neither unit nor description', async () => {
    const { send, metrics } = open({ deltas: 'keep' })
    const bare = (name: string, temporality: number) => ({ ...sumOf(name, [point(1)], temporality), unit: '' })
    const described = { ...bare('described', delta), description: 'help' }
    await send(requestOf(resource, [bare('a', delta), bare('b', cumulative), sumOf('c', [point(1)], delta), described]))
    expect(samplesOf(metrics, 'appended_samples_without_metadata')).toMatchObject([{ value: 1 }])
  })

  it('stores the former zero threshold for 0 while a hive has older nodes', async () => {
    const { send, appender } = open({ zeroThreshold: 1e-128 })
    const append = vi.spyOn(appender, 'append')
    const dataPoints = [0, 0.5].map((zeroThreshold) => ({ ...times, count: 2, zeroCount: 2, zeroThreshold }))
    const metrics = dataPoints.map((point, i) => ({
      name: `z${i}`,
      exponentialHistogram: { aggregationTemporality: cumulative, dataPoints: [point] },
    }))
    expect(await send(requestOf({}, metrics))).toBe('200')
    expect(append.mock.lastCall[0].histograms.map(({ histogram }) => histogram.zeroThreshold)).toEqual([1e-128, 0.5])
  })

  it('keeps a zero threshold of 0, and refuses a bucket index beyond 32 bits', async () => {
    const { send, appender } = open()
    const append = vi.spyOn(appender, 'append')
    const request = (fields: object): Uint8Array => {
      const exponentialHistogram = {
        aggregationTemporality: cumulative,
        dataPoints: [{ ...times, count: 2, ...fields }],
      }
      return requestOf({}, [{ name: 'z', exponentialHistogram }])
    }
    expect(await send(request({ zeroCount: 2 }))).toBe('200')
    expect(append.mock.lastCall?.[0].histograms?.[0]?.histogram).toMatchObject({ zeroThreshold: 0, zeroCount: 2 })
    const positive = { offset: 2 ** 31 - 1, bucketCounts: [0, 0, 2] }
    expect(await send(request({ positive }))).toMatch(/^400 .*bucket index is out of range/)
  })

  it('writes what is good, and names the rest', async () => {
    const { appender, send } = open()
    const metrics = [
      { name: '…', gauge: { dataPoints: [point(1)] } },
      { name: 'empty' },
      { name: 'none', gauge: { dataPoints: [] } },
      sumOf('good', [point(1)]),
    ]
    expect(await send(requestOf({}, metrics))).toBe(
      [
        '200 without 1 normalization for metric "…" resulted in empty name',
        'metric "empty" has no data of a kind that is known',
      ].join('\n'),
    )
    expect(written(appender)).toEqual([`good_seconds_total 1@${nowMs}`])
    expect(await send(requestOf({}, [{ name: 'none', gauge: { dataPoints: [] } }]))).toBe('200')
    expect(await send(new Uint8Array(3), 'text/plain')).toBe(
      '400 unsupported content type: text/plain, supported: [application/json, application/x-protobuf]',
    )
    expect(await send(new TextEncoder().encode('{"resourceMetrics":[{"resource":3}]}'))).toBe(
      '400 cannot read the request: resourceMetrics.resource is not an object',
    )
  })

  it('counts the data points that are refused, here and by the storage', async () => {
    const { appender, send } = open()
    const early = point(1, { a: 1 }, { timeUnixNano: nanos(nowMs + 3_600_000) })
    expect(await send(requestOf({}, [sumOf('x', [early, early, point(2)])]))).toMatch(/^200 without 2 out of bounds/)
    appender.answer = (batch) => ({ ...appended, appended: batch.length - 1, tooOld: 1, firstError: 'too old sample' })
    expect(await send(requestOf({}, [sumOf('x', [point(1, { a: 1 }), point(2)])]))).toBe('200 without 1 too old sample')
    expect(await send(requestOf({}, [sumOf('x', [point(2)])]))).toBe('400 too old sample')
    appender.answer = () => new Error('broken')
    expect(await send(requestOf({}, [sumOf('x', [point(2)])]))).toBe('503 broken')
  })

  it('bounds target_info of a request that spans years', async () => {
    const { appender, send } = open()
    await send(requestOf(resource, [sumOf('x', [point(1, {}, { timeUnixNano: '0' }), point(2, { a: 1 })])]))
    const infos = written(appender).filter((line) => line.startsWith('target_info'))
    expect([infos.length, infos[0]!.split('@')[1]]).toEqual([1001, String(nowMs - 1000 * 150_000)])
  })

  it('answers damaged requests', async () => {
    const { send } = open({ deltas: 'add up' })
    const good = protobufOfJson(requestOf(resource, [histogram, sumOf('a', [point(1, { l: [1, { m: 'x' }] })], delta)]))
    for (let at = 0; at < good.length; at++) {
      const damaged = good.slice()
      damaged[at]! ^= 1 << (at % 8)
      expect(await send(damaged, 'application/x-protobuf')).toMatch(/^(200|400)/)
      expect(await send(good.subarray(0, at), 'application/x-protobuf')).toMatch(/^(200|400)/)
    }
    expect(() => protobufOfJson(new TextEncoder().encode('['))).toThrow(PromhiveError)
  })
})

it('a data point that is too far ahead does not move target_info into the future', async () => {
  const { appender, send } = open()
  await send(requestOf(resource, [sumOf('t', [point(1), point(2, {}, { timeUnixNano: nanos(nowMs + 3_600_000) })])]))
  expect(written(appender)).toEqual([
    `t_seconds_total{${id}} 1@${nowMs}`,
    `target_info{host_name="h", ${id}} 1@${nowMs}`,
  ])
})
