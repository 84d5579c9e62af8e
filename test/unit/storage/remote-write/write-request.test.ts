// What a sender builds is what a receiver reads, in both versions.
import { expect, it } from 'vitest'
import { WriteRequestV1, WriteRequestV2 } from '../../../../protocols/remote/write-request.ts'
import { splitRequest } from '../../../../protocols/remote/split-request.ts'
import { WriteReceiver } from '../../../../src/ingest/receiver/remote-write.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { isStaleAt, staleNaN } from '../../../../src/core/model/staleness.ts'
import { SeriesMetadata } from '../../../../src/storage/remote-write/series-metadata.ts'
import { StatelessSeries } from '../../../../src/storage/remote-write/stateless.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { RecordingAppender } from '../../../support/remote-write.ts'
import { openReceiver } from '../../../support/write-receiver.ts'

const timeMs = 1_700_000_000_000
const histogram = {
  isFloat: false, schema: 1, zeroThreshold: 0.001, zeroCount: 1, count: 9, sum: 12.5, positiveSpans: [{ offset: -2, length: 2 }, { offset: 1, length: 1 }],
  negativeSpans: [], positiveBuckets: Float64Array.of(1, 4, 3), negativeBuckets: new Float64Array(0), customBounds: null, counterReset: 0,
} as const // prettier-ignore

it.each([
  ['prometheus.WriteRequest', new WriteRequestV1()],
  ['io.prometheus.write.v2.Request', new WriteRequestV2()],
] as const)('%s', async (message, builder) => {
  const appender = new RecordingAppender()
  const receiver = new WriteReceiver({
    appender,
    nowMs: () => timeMs,
    logger: silentLogger,
    metrics: new MetricsRegistry(),
    accepted: [message],
    typeAndUnitLabels: false,
    startTimestampZeros: false,
    seed: 1,
  })
  const form = (labels: readonly string[]) => {
    const bytes = builder.form(labels).slice()
    return { bytes, view: new DataView(bytes.buffer), start: 0, end: bytes.length }
  }
  const long = 'ü'.repeat(200)
  const bits = new Uint32Array(Float64Array.of(2.5, staleNaN).buffer)
  for (let round = 0; round < 2; round++) {
    const at = timeMs + round * 1000
    // more texts than the table of symbols begins with
    for (let i = 0; i < 1500; i++) builder.sample(form(['__name__', 'load', 'n', `${i}`]), at, bits[0]!, bits[1]!)
    builder.sample(form(['__name__', 'gone', 'text', long]), at, bits[2]!, bits[3]!)
    builder.sampleWith(form(['__name__', 'latency']), at, histogram, [
      { labels: ['trace', 'ü1'], value: -7, timeMs: at },
    ])
    const outcome = await receiver.receive(message, builder.finish().body)
    expect([outcome.message, outcome.status]).toEqual(['', 204])
    expect(appender.samples.slice(round * 1501, round * 1501 + 2)).toEqual([
      `{__name__="load", n="0"} 2.5 @${at}`,
      `{__name__="load", n="1"} 2.5 @${at}`,
    ])
    expect(appender.samples.at(-1)).toBe(`{__name__="gone", text="${long}"} NaN @${at}`)
    const batch = appender.batches.at(-1)!
    expect(isStaleAt(new Uint32Array(batch.values.buffer, batch.values.byteOffset), batch.length - 1)).toBe(true)
    expect(batch.histograms).toEqual([expect.objectContaining({ timeMs: at, histogram })])
    expect(batch.exemplars).toEqual([expect.objectContaining({ labels: ['trace', 'ü1'], value: -7, timeMs: at })])
  }
})

it('version 1 has the exemplars of a histogram in the next entry, where Prometheus finds their series', async () => {
  const builder = new WriteRequestV1()
  const { receiver, appender } = openReceiver()
  const bytes = builder.form(['__name__', 'latency']).slice()
  const series = { bytes, view: new DataView(bytes.buffer), start: 0, end: bytes.length }
  builder.sampleWith(series, timeMs, histogram, [{ labels: ['trace', '1'], value: 7, timeMs }])
  for (const entry of splitRequest(builder.finish().body, builder.version))
    await receiver.receive('prometheus.WriteRequest', entry)
  expect(appender.batches.map(({ histograms = [] }) => histograms.length)).toEqual([1, 0])
  expect(appender.batches.map(({ exemplars = [] }) => exemplars.length)).toEqual([0, 1])
})

it('version 2 says when counters began', async () => {
  const builder = new WriteRequestV2()
  const { receiver, appender } = openReceiver({ startTimestamps: true })
  const form = (name: string) => {
    const bytes = builder.form(['__name__', name]).slice()
    return { bytes, view: new DataView(bytes.buffer), start: 0, end: bytes.length }
  }
  builder.sample(form('gauge'), timeMs, 0, 0)
  builder.startTimeMs = timeMs - 5_000
  builder.sample(form('counter'), timeMs, 0, 0)
  builder.sample(form('other'), timeMs, 0, 0)
  builder.startTimeMs = timeMs - 7_000
  builder.sampleWith(form('latency'), timeMs, histogram, [])
  expect((await receiver.receive('io.prometheus.write.v2.Request', builder.finish().body)).status).toBe(204)
  const [batch] = appender.batches
  expect([...batch!.startTimes!.subarray(0, 3)]).toEqual([0, timeMs - 5_000, 0])
  expect(batch!.histograms![0]!.startTimeMs).toBe(timeMs - 7_000)
})

it('version 2 says beside each series what is known of its metric', async () => {
  const entries = [
    { family: 'wait_seconds', type: 'histogram', help: 'Waited.', unit: 'seconds' },
    { family: 'hits', type: 'counter', help: '' },
    { family: 'load', type: 'gauge', help: 'Load.' },
  ] as const
  const clock = simulatedClock(timeMs)
  let asked = 0
  const known = new SeriesMetadata({ metadata: async () => (asked++ < 1 ? [] : entries), clock, everyMs: 60_000 })
  const builder = new WriteRequestV2(known.get)
  const names = ['hits_total', 'load', 'load_count', 'up', 'wait_seconds_bucket']
  const seen: unknown[] = []
  for (let round = 0; round < 3; round++) {
    const { receiver, appender } = openReceiver({ typeAndUnitLabels: true })
    for (const name of names) {
      const bytes = builder.form(['__name__', name, 'zone', 'a']).slice()
      const series = { bytes, view: new DataView(bytes.buffer), start: 0, end: bytes.length }
      builder.sample(series, timeMs, 0, 0)
      builder.sampleWith(series, timeMs + 1, [0, 0], [])
    }
    await receiver.receive('io.prometheus.write.v2.Request', builder.finish().body)
    expect(appender.samples.length).toBe(2 * names.length)
    seen.push(appender.samples.filter((_, i) => i % 2 === 0).map((line) => line.slice(0, line.indexOf('}') + 1)))
    await clock.advance(2_000)
  }
  const plain = names.map((name) => `{__name__="${name}", zone="a"}`)
  const told = [
    '{__name__="hits_total", __type__="counter", zone="a"}',
    '{__name__="load", __type__="gauge", zone="a"}',
    plain[2], plain[3],
    '{__name__="wait_seconds_bucket", __type__="histogram", __unit__="seconds", zone="a"}',
  ] // prettier-ignore
  expect(seen).toEqual([plain, plain, told])
})

it('knows what a series was when its end is sent, and forgets that later', async () => {
  const clock = simulatedClock(timeMs)
  let exposed = [{ family: 'load', type: 'gauge', help: '' }]
  const known = new SeriesMetadata({ metadata: async () => exposed, clock, everyMs: 60_000 })
  const stateless = new StatelessSeries(false, known.get)
  stateless.add(1, ['__name__', 'load'])
  const seen: unknown[] = []
  for (const waitMs of [0, 15_000, 11 * 60_000]) {
    await clock.advance(waitMs)
    await known.refreshIfOlderThan(clock.nowMs() - 1)
    seen.push(stateless.dropReason(1, 'end', 0))
    exposed = []
  }
  expect(seen).toEqual([null, null, 'missing_metadata_type'])
})

it('labels say more of a series than its name, and what is told is counted', async () => {
  const known = { load: { type: 'gauge', help: 'Load.', unit: 'ratio' } }
  const builder = new WriteRequestV2((name) => known[name] ?? null, true)
  const rows = [
    [['__name__', 'load'], { type: 'gauge', unit: 'ratio' }],
    [['__name__', 'load', '__type__', 'counter'], { type: 'counter', unit: 'ratio' }],
    [['__name__', 'load', '__type__', 'unknown', '__unit__', 'bytes'], { type: 'gauge', unit: 'bytes' }],
    [['__name__', 'sent', '__type__', 'summary'], { type: 'summary', unit: '' }],
    [['__name__', 'sent'], { type: '', unit: '' }],
  ]
  const { receiver, appender } = openReceiver({ typeAndUnitLabels: true })
  for (const round of [1, 2]) {
    rows.forEach(([labels], i) => {
      const bytes = builder.form([...labels, 'row', String(i)]).slice()
      builder.sample({ bytes, view: new DataView(bytes.buffer), start: 0, end: bytes.length }, timeMs + round, 0, 0)
    })
    const { body, described } = builder.finish()
    // 7: type, unit and help; 1: the type alone
    expect([...described.entries()].filter(([, count]) => count > 0)).toEqual([
      [0, 1],
      [1, 1],
      [7, 3],
    ])
    expect((await receiver.receive('io.prometheus.write.v2.Request', body)).message).toBe('')
  }
  const label = (line, name) => new RegExp(`${name}="([^"]*)"`).exec(line)?.[1] ?? ''
  expect(appender.samples.map((line) => ({ type: label(line, '__type__'), unit: label(line, '__unit__') }))).toEqual(
    [...rows, ...rows].map(([, want]) => want),
  )
})

it.each([
  // type by the labels, type by the targets, what comes, and why not with a start time, and without one
  ['', 'counter', 'float', null, 'missing_start_timestamp'],
  ['', undefined, 'float', 'missing_metadata_type', 'missing_metadata_type'],
  ['gauge', undefined, 'float', null, null],
  ['unknown', 'gauge', 'float', null, null],
  ['', 'summary', 'float', null, 'missing_start_timestamp'],
  ['', 'histogram', 'float', 'classic_histogram_not_allowed', 'classic_histogram_not_allowed'],
  ['', 'histogram', 'end', null, null],
  ['', 'histogram', 'histogram', null, 'missing_start_timestamp'],
  ['', 'gaugehistogram', 'histogram', null, null],
  ['', 'gauge', 'histogram', 'missing_metadata_type', 'missing_metadata_type'],
] as const)(
  'a receiver without memory gets what says its type, and since when it counts: %s %s %s',
  (labelled, told, kind, why, whyNoStart) => {
    const [series, withStart] = [false, true].map(
      (wantsStart) =>
        new StatelessSeries(wantsStart, (name) => (name === 'x_sum' && told !== undefined ? { type: told } : null)),
    ) as [StatelessSeries, StatelessSeries]
    for (const one of [series, withStart])
      one.add(3, labelled === '' ? ['__name__', 'x_sum'] : ['__name__', 'x_sum', '__type__', labelled])
    expect([series.dropReason(3, kind, 0), withStart.dropReason(3, kind, 5), withStart.dropReason(3, kind, 0)]).toEqual(
      [why, why, whyNoStart],
    )
  },
)

it.each([0, 1, 2])(
  'version 2 stays valid when a name, help text or unit makes the symbol table grow (%d)',
  async (shift) => {
    const builder = new WriteRequestV2((name) =>
      name.startsWith('m') ? { type: 'gauge', help: `${name} help`, unit: `${name}s` } : null,
    )
    const names = Array.from({ length: 400 }, (_, i) => (i < shift ? `plain${i}` : `m${i}`))
    for (const name of names) {
      const bytes = builder.form(['__name__', name]).slice()
      builder.sample({ bytes, view: new DataView(bytes.buffer), start: 0, end: bytes.length }, timeMs, 0, 0)
    }
    const { receiver, appender } = openReceiver()
    expect((await receiver.receive('io.prometheus.write.v2.Request', builder.finish().body)).message).toBe('')
    expect(appender.samples).toEqual(names.map((name) => `{__name__="${name}"} 0 @${timeMs}`))
  },
)
