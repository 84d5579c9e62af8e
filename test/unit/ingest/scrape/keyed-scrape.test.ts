// What only the keyed scrape does: native histograms, start timestamps; and the change of format of a living target.
import { BodyMemory } from '../../../../src/core/ports/body-buffer.ts'
import { describe, expect, it } from 'vitest'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import type { HttpRequest } from '../../../../src/core/ports/http.ts'
import { compileRelabel } from '../../../../src/ingest/relabel/relabel.ts'
import { BufferPool } from '../../../../src/ingest/scrape/buffers.ts'
import { scrapeMetrics } from '../../../../src/ingest/scrape/metrics.ts'
import { type ScrapeFeatures, type ScrapeOptions } from '../../../../src/ingest/scrape/options.ts'
import { jobDependencies } from '../../../../src/ingest/scrape/dependencies.ts'
import { TargetScrape } from '../../../../src/ingest/scrape/target-scrape.ts'
import { populateTarget } from '../../../../src/ingest/scrape/target.ts'
import { defaultScrapeFeatures, defaultScrapeOptions, relabelRule } from '../../../support/default-options.ts'
import { MemoryAppender } from '../../../support/memory-appender.ts'
import { encodeFamilies, protoTypes, type ProtoFamily } from '../../../support/metric-family.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

const protobuf = 'application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited'

class Rig {
  readonly appender = new MemoryAppender()
  readonly registry = new MetricsRegistry()
  readonly scrape: TargetScrape
  /** Accept-Encoding of the last scrape. */
  encodings = ''
  #answer: { body: Uint8Array; contentType: string } = { body: new Uint8Array(0), contentType: protobuf }
  #slotMs = 1_000_000
  constructor(parts: Partial<ScrapeOptions> = {}, features: Partial<ScrapeFeatures> = {}) {
    const options: ScrapeOptions = { ...defaultScrapeOptions, jobName: 'j', scrapeNativeHistograms: true, ...parts }
    const client = {
      request: ({ headers }: HttpRequest) => {
        this.encodings = headers!['accept-encoding']!
        return Promise.resolve({
          status: 200,
          headers: { 'content-type': this.#answer.contentType },
          body: this.#answer.body,
          wireBytes: 0,
        })
      },
      close: () => Promise.resolve(),
    }
    const populated = populateTarget(options, compileRelabel([]), ['__address__', 'h'], [])
    if (!('target' in populated)) throw new Error('no target')
    const deps = {
      appender: this.appender,
      clock: new VirtualClock(1_000_000),
      metrics: scrapeMetrics(this.registry),
      features: { ...defaultScrapeFeatures, exemplarStorage: true, ...features },
      buffers: new BufferPool(),
      bodies: new BodyMemory(),
      userAgent: 'x',
    }
    this.scrape = new TargetScrape(deps, jobDependencies(options, client, null, silentLogger), populated.target)
  }
  /** @returns samples of all batches of this scrape but report series, and the error. */
  async take(
    body: readonly ProtoFamily[] | string,
    contentType = typeof body === 'string' ? 'text/plain' : protobuf,
  ): Promise<{ samples: string[]; error: string }> {
    this.#answer = {
      body: typeof body === 'string' ? new TextEncoder().encode(body) : encodeFamilies(body),
      contentType,
    }
    const before = this.appender.batches.length
    this.appender.histograms.length = this.appender.exemplars.length = 0
    const { error } = await this.scrape.scrape((this.#slotMs += 1000))
    const samples = this.appender.batches.slice(before).flat()
    const strip = (series: string): string =>
      series
        .replace(/instance="h", job="j"(, )?/, '')
        .replace(', }', '}')
        .replace('{}', '')
    return {
      error,
      samples: [
        ...samples
          .filter(({ series }) => !/^(up|scrape_\w+)\{/.test(series))
          .map(
            ({ series, value, timeMs, startTimeMs }) =>
              `${strip(series)} ${value}${timeMs === this.#slotMs ? '' : `@${timeMs}`}${startTimeMs === undefined ? '' : ` since ${startTimeMs}`}`,
          ),
        ...this.appender.histograms.map(
          ({ series, count, stale, timeMs, startTimeMs }) =>
            `${strip(series)} ${stale ? 'stale' : `histogram ${count}`}${timeMs === this.#slotMs ? '' : `@${timeMs}`}${startTimeMs === 0 ? '' : ` since ${startTimeMs}`}`,
        ),
      ],
    }
  }
}

const native = (count: number, buckets = 1): ProtoFamily => ({
  name: 'h',
  help: 'H.',
  type: protoTypes.histogram,
  metrics: [
    {
      histogram: {
        count: count * buckets,
        sum: 1,
        schema: 3,
        zeroThreshold: 0.1,
        positiveSpans: [[0, buckets]],
        positiveDeltas: [count, ...new Array<number>(buckets - 1).fill(0)],
      },
    },
  ],
})
const gauge = (value: number): ProtoFamily => ({ name: 'g', type: protoTypes.gauge, metrics: [{ value }] })

const sent =
  '# HELP sent_total Sent.\n# TYPE sent_total counter\nsent_total 5\nsent_total{to="x"} 6\n# TYPE load gauge\nload 1\nplain 1\n'
const renamed = relabelRule({
  sourceLabels: ['__name__'],
  regex: 'sent_(.*)',
  targetLabel: '__name__',
  replacement: 'out_$1',
})
const noGauge = relabelRule({ sourceLabels: ['__name__'], regex: 'load', action: 'drop' })

it.each([
  [{}, ['out_total counter Sent.']],
  [{ typeAndUnitLabels: true }, ['out_total counter Sent.']],
])('metadata is told under the names that are stored: %o', async (features, want) => {
  const rig = new Rig({ metricRelabelRules: [renamed, noGauge] }, features)
  expect((await rig.take(sent)).error).toBe('')
  expect(rig.scrape.metadata().map(({ family, type, help }) => `${family} ${type} ${help}`)).toEqual(want)
})

it.each([
  {
    name: 'gets a new series with a new type',
    change: { type: protoTypes.counter },
    typeAndUnitLabels: true,
    samples: ['g{__type__="counter"} 2', 'g{__type__="gauge"} stale'],
  },
  {
    name: 'gets a new series with a new unit',
    change: { unit: 'bytes' },
    typeAndUnitLabels: true,
    samples: ['g{__type__="gauge", __unit__="bytes"} 2', 'g{__type__="gauge"} stale'],
  },
  {
    name: 'keeps its series without type and unit labels',
    change: { type: protoTypes.counter, unit: 'bytes' },
    typeAndUnitLabels: false,
    samples: ['g 2'],
  },
])('a protobuf family $name', async ({ change, typeAndUnitLabels, samples }) => {
  const rig = new Rig({}, { typeAndUnitLabels })
  await rig.take([gauge(1)])
  expect((await rig.take([{ ...gauge(2), ...change }])).samples).toEqual(samples)
})

it('counts a series as added only once, however many scrapes fail', async () => {
  const rig = new Rig()
  const metrics = Array.from({ length: 300 }, (_, i) => ({ labels: { i: String(i) } }))
  const families = [{ ...gauge(1), metrics }]
  const invalid = { ...gauge(1), name: '' }
  for (let i = 0; i < 4; i++) expect((await rig.take([...families, invalid])).error).toContain('invalid metric name')
  await rig.take([invalid])
  await rig.take(families)
  const added = rig.appender.batches.flat().filter(({ series }) => series.startsWith('scrape_series_added'))
  expect(added.map(({ value }) => value)).toEqual([300, 0, 0, 0, 0, 0])
})

it('rules may ask what a metric is, and say it', async () => {
  const rules = [
    relabelRule({ sourceLabels: ['__type__'], regex: 'gauge', action: 'drop' }),
    relabelRule({ sourceLabels: ['__type__'], regex: '', targetLabel: '__type__', replacement: 'info' }),
    renamed,
  ]
  const rig = new Rig({ metricRelabelRules: rules }, { metadataRelabeling: true, typeAndUnitLabels: true })
  expect(await rig.take(sent)).toEqual({
    error: '',
    samples: ['out_total{__type__="counter"} 5', 'out_total{__type__="counter", to="x"} 6', 'plain{__type__="info"} 1'],
  })
  expect(rig.scrape.metadata()).toEqual([
    { family: 'out_total', type: 'counter', unit: '', help: 'Sent.' },
    { family: 'plain', type: 'info', unit: '', help: '' },
  ])
  // the same series, which is said to be something else now
  expect(await rig.take(sent.replace('load gauge', 'load counter'))).toMatchObject({
    samples: expect.arrayContaining(['load{__type__="counter"} 1']),
  })
  rig.scrape.release()
  expect(rig.appender.open_.size).toBe(0)
})

it('a target may begin to speak OpenMetrics 2.0', async () => {
  const rig = new Rig({}, { openMetrics2: true })
  const second = 'application/openmetrics-text; version=2.0.0'
  const wait =
    '# TYPE wait histogram\nwait {count:3,sum:4.5,schema:0,zero_threshold:0,zero_count:0,positive_spans:[0:1],positive_buckets:[3]}\n'
  expect(await rig.take('g 1\n')).toEqual({ error: '', samples: ['g 1'] })
  expect(await rig.take(`g 2\n${wait}# EOF\n`, second)).toMatchObject({
    error: '',
    samples: ['g 2', 'wait histogram 3'],
  })
  expect(await rig.take('g 3\n# EOF\n', second)).toEqual({ error: '', samples: ['g 3', 'wait stale'] })
  expect((await rig.take('g 3\n', second)).error).toContain('data does not end with # EOF')
  rig.scrape.release()
  expect(rig.appender.open_.size).toBe(0)
})

describe('native histograms', () => {
  it('are stored, and end with a histogram', async () => {
    const rig = new Rig()
    expect(await rig.take([native(3), gauge(1)])).toEqual({ error: '', samples: ['g 1', 'h histogram 3'] })
    expect(await rig.take([gauge(2)])).toEqual({ error: '', samples: ['g 2', 'h stale'] })
    expect(await rig.take([native(4), gauge(3)])).toEqual({ error: '', samples: ['g 3', 'h histogram 4'] })
    expect(await rig.take('x', 'text/html')).toMatchObject({ samples: ['g stale', 'h stale'] })
    expect(await rig.take('x', 'text/html')).toMatchObject({ samples: [] })
    rig.scrape.release()
    expect(rig.appender.open_.size).toBe(0)
  })
  it('over the bucket limit get coarser, and fail the scrape where that is not enough', async () => {
    const rig = new Rig({ nativeHistogramBucketLimit: 2 })
    expect(await rig.take([native(1, 8)])).toEqual({ error: '', samples: ['h histogram 8'] })
    const converting = new Rig({ nativeHistogramBucketLimit: 2, convertClassicHistogramsToNhcb: true })
    const body =
      '# TYPE h histogram\nh_bucket{le="1"} 1\nh_bucket{le="2"} 2\nh_bucket{le="+Inf"} 3\nh_count 3\nh_sum 1\n'
    expect(await converting.take(body)).toEqual({ error: 'histogram bucket limit exceeded', samples: [] })
    expect(
      (await converting.registry.gather()).find(({ name }) => name.includes('bucket_limit'))?.samples[0]?.value,
    ).toBe(1)
    expect(converting.appender.open_.size).toBe(5)
  })
  it.each([
    ['a 1\n', '', 'histogram bucket'],
    ['', 'a 1\n', 'histogram bucket'],
    ['a 1\n', 'b 1\n', 'sample'],
  ])('over the bucket limit do not count for the sample limit: %j, %j', async (before, after, limit) => {
    const rig = new Rig({ sampleLimit: 1, nativeHistogramBucketLimit: 1, convertClassicHistogramsToNhcb: true })
    const body = '# TYPE h histogram\nh_bucket{le="1"} 1\nh_bucket{le="+Inf"} 3\nh_count 3\nh_sum 1\n'
    expect(await rig.take(before + body + after)).toEqual({ error: `${limit} limit exceeded`, samples: [] })
  })
  it('that are unsound fail the scrape', async () => {
    const wrong = native(3)
    const broken: ProtoFamily = { ...wrong, metrics: [{ histogram: { ...wrong.metrics[0]!.histogram!, count: 99 } }] }
    expect((await new Rig().take([broken])).error).toMatch(/observations found in buckets, but the Count field is 99/)
  })
})

it('a target that turns from protobuf to text keeps what both have', async () => {
  const rig = new Rig()
  await rig.take([native(3), gauge(1)])
  expect(await rig.take('g 2\n')).toEqual({ error: '', samples: ['g 2', 'h stale'] })
  expect(await rig.take('g 3\n')).toEqual({ error: '', samples: ['g 3'] })
  expect(rig.appender.open_.size).toBe(6)
})

it('zero samples at start times, once for each start', async () => {
  const rig = new Rig({}, { createdTimestampZeroIngestion: true })
  const counter = (startMs: number): ProtoFamily[] => [
    { name: 'c_total', type: protoTypes.counter, metrics: [{ value: 5, startMs }] },
  ]
  expect((await rig.take(counter(500_000))).samples).toEqual(['c_total 0@500000', 'c_total 5'])
  expect((await rig.take(counter(500_000))).samples).toEqual(['c_total 5'])
  expect((await rig.take(counter(1_002_500))).samples).toEqual(['c_total 0@1002500', 'c_total 5'])
  expect((await rig.take(counter(9_000_000))).samples).toEqual(['c_total 5'])
  const om = '# TYPE c counter\nc_total 5\nc_created 700\n# EOF\n'
  expect((await rig.take(om, 'application/openmetrics-text')).samples).toEqual(['c_total 0@700000', 'c_total 5'])
})

it('a synthesized start gets a zero too, so that the first increase counts', async () => {
  const rig = new Rig({}, { createdTimestampZeroIngestion: true, synthesizesStarts: true })
  const take = async (value: number) => (await rig.take(`# TYPE c counter\nc ${value}\n`)).samples
  expect([await take(5), await take(7), await take(8), await take(1)]).toEqual([
    [],
    ['c 0@1001000', 'c 2'],
    ['c 3'],
    ['c 0@1003999', 'c 1'],
  ])
})

it('st-synthesis alone reads no start times from protobuf, as from OpenMetrics', async () => {
  const rig = new Rig({}, { synthesizesStarts: true })
  const counter = (value: number) => [{ name: 'c', type: protoTypes.counter, metrics: [{ value, startMs: 600_000 }] }]
  expect([(await rig.take(counter(5))).samples, (await rig.take(counter(7))).samples]).toEqual([[], ['c 2']])
})

it('start times go with the samples', async () => {
  const rig = new Rig({}, { startTimes: true })
  const om = '# TYPE c counter\nc_total 5\nc_created 700\n# TYPE g gauge\ng 1\n# EOF\n'
  expect((await rig.take(om, 'application/openmetrics-text')).samples).toEqual(['c_total 5 since 700000', 'g 1'])
  const proto = [{ name: 'c_total', type: protoTypes.counter, metrics: [{ value: 6, startMs: 600_000 }] }]
  expect((await rig.take(proto)).samples).toContain('c_total 6 since 600000')
})

it('st-synthesis: the first sample says where counting begins, and a reset is the next beginning', async () => {
  const rig = new Rig({}, { synthesizesStarts: true, startTimes: true })
  const body = (c: number, s: number): string =>
    `# TYPE c_total counter\nc_total ${c}\n# TYPE g gauge\ng ${c}\n# TYPE s summary\ns{quantile="0.5"} 7\ns_count ${s}\n`
  const quantile = 's{quantile="0.5"} 7'
  expect((await rig.take(body(100, 7))).samples).toEqual(['g 100', quantile])
  expect((await rig.take(body(103, 9))).samples).toEqual([
    'c_total 3 since 1001000',
    'g 103',
    quantile,
    's_count 2 since 1001000',
  ])
  expect((await rig.take(body(2, 9))).samples).toEqual([
    'c_total 2 since 1002999',
    'g 2',
    quantile,
    's_count 2 since 1001000',
  ])
  expect((await rig.take(body(5, 9))).samples[0]).toBe('c_total 5 since 1002999')
  expect((await rig.take([native(3)])).samples).not.toContain('h histogram 3')
  expect((await rig.take([native(8)])).samples).toEqual(['h histogram 5 since 1005000'])
  expect((await rig.take([native(4)])).samples).toEqual(['h histogram 4 since 1006999'])
  const told = [{ name: 'c_total', type: protoTypes.counter, metrics: [{ value: 6, startMs: 600_000 }] }]
  expect((await rig.take(told)).samples).toContain('c_total 6 since 600000')
})

it('exemplars without a time get the sample’s, but only outside of native histograms', async () => {
  const rig = new Rig()
  await rig.take([
    { name: 'c_total', type: protoTypes.counter, metrics: [{ value: 5, exemplar: { labels: { id: 'x' }, value: 1 } }] },
  ])
  expect(rig.appender.exemplars).toMatchObject([{ labels: ['id', 'x'], timeMs: 1_001_000, hasTime: false }])
  const long = { labels: { id: 'x'.repeat(127) }, value: 1 }
  await rig.take([{ name: 'c_total', type: protoTypes.counter, metrics: [{ value: 5, exemplar: long }] }])
  expect(rig.appender.exemplars).toEqual([])
})

it.each([
  [{}, {}, 'gzip'],
  [{}, { zstd: true }, 'zstd,gzip'],
  [{ enableCompression: false }, { zstd: true }, 'identity'],
])('asks for zstd only with its feature: %j %j', async (options, features, encodings) => {
  const rig = new Rig(options, features)
  expect(await rig.take('a 1\n')).toMatchObject({ samples: ['a 1'], error: '' })
  expect(rig.encodings).toBe(encodings)
})
