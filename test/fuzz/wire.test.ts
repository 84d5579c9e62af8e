// Bytes that others send: Snappy, OpenTelemetry's metrics, answers of targets, and the gob of a Pushgateway's file.
import { expect } from 'vitest'
import { gzipSync } from 'node:zlib'
import { readGob } from '../../protocols/gob/gob-read.ts'
import { protobufOfJson } from '../../protocols/otlp/json.ts'
import { OtlpReceiver } from '../../src/ingest/receiver/otlp.ts'
import { encodeSnappy, unsnappy } from '../../protocols/remote/snappy.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { BodyBuffer } from '../../src/core/ports/body-buffer.ts'
import { ResponseReader } from '../../src/core/ports/node/http/response-parser.ts'
import { damaged, fuzz, noise, readOrRefuse } from '../support/fuzz.ts'
import { MemoryAppender } from '../support/memory-appender.ts'
import { attributes, cumulative, delta, nanos, requestOf } from '../support/otlp.ts'

fuzz('Snappy: what is packed comes out again, what is damaged is refused or stays small', 800, (rng) => {
  const word = noise(rng, 20)
  const text = Buffer.concat(Array.from({ length: rng.below(30) }, () => (rng.chance(0.5) ? word : noise(rng, 40))))
  const packed = encodeSnappy(text)
  expect(Buffer.compare(unsnappy(packed, 1 << 20), text)).toBe(0)
  for (const bytes of [damaged(packed, rng), noise(rng, 40)]) {
    const unpacked = readOrRefuse(() => unsnappy(bytes, 1 << 20))
    expect(unpacked?.length ?? 0).toBeLessThanOrEqual(1 << 20)
  }
})

const nowMs = 1_700_000_000_000
const options = {
  translationStrategy: 'UnderscoreEscapingWithSuffixes',
  labelNameUnderscoreSanitization: true,
  labelNamePreserveMultipleUnderscores: true,
  promoteAllResourceAttributes: true,
  promoteResourceAttributes: [],
  ignoreResourceAttributes: [],
  keepIdentifyingResourceAttributes: true,
  convertHistogramsToNhcb: false,
  promoteScopeMetadata: true,
  lookbackMs: 300_000,
  deltas: 'add up',
  typeAndUnitLabels: true,
  startZeros: true,
} as const
const at = {
  startTimeUnixNano: nanos(nowMs - 60_000),
  timeUnixNano: nanos(nowMs),
  attributes: attributes({ a: 'b', l: [1, { m: 'x' }] }),
}
const explicit = {
  ...at,
  count: '6',
  sum: 9.5,
  explicitBounds: [1, 2.5],
  bucketCounts: ['1', '2', '3'],
  exemplars: [{ asDouble: 2 }],
}
const exponential = {
  ...at,
  count: '5',
  sum: 3,
  scale: 3,
  zeroCount: '2',
  positive: { offset: 1, bucketCounts: ['2', '0', '1'] },
}
const otlpJson = requestOf({ 'service.name': 'shop' }, [
  {
    name: 'sum',
    unit: 's',
    sum: { dataPoints: [{ ...at, asInt: '3' }], aggregationTemporality: delta, isMonotonic: true },
  },
  { name: 'gauge', gauge: { dataPoints: [{ ...at, asDouble: 1.5 }] } },
  { name: 'h', histogram: { aggregationTemporality: cumulative, dataPoints: [explicit] } },
  { name: 'e', exponentialHistogram: { aggregationTemporality: cumulative, dataPoints: [exponential] } },
  { name: 's', summary: { dataPoints: [{ ...at, count: 2, sum: 3, quantileValues: [{ quantile: 0.9, value: 1 }] }] } },
])
const otlpProtobuf = protobufOfJson(otlpJson)
const appender = new MemoryAppender()
const clock = { nowMs: () => nowMs, monotonicMs: () => 0, sleep: () => Promise.resolve() }
const receiver = new OtlpReceiver({
  appender,
  clock,
  logger: silentLogger,
  metrics: new MetricsRegistry(),
  options: () => options,
  seed: 1,
})

fuzz('OTLP: every request has an answer', 250, async (rng) => {
  for (const [type, good] of [
    ['application/json', otlpJson],
    ['application/x-protobuf', otlpProtobuf],
  ] as const) {
    const { status, message, rejected } = await receiver.receive(
      type,
      rng.chance(0.1) ? noise(rng, 60) : damaged(good, rng),
    )
    expect([200, 400], message).toContain(status)
    expect(rejected).toBeGreaterThanOrEqual(0)
    expect(message).not.toMatch(/BUG|undefined|Cannot read|is not a function|RangeError/)
  }
  appender.batches.length = appender.histograms.length = appender.exemplars.length = 0
})

const body = '# TYPE a gauge\na 1\n'
const packed = gzipSync(body).toString('latin1')
const answers = [
  `HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
  `HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5;x=y\r\n# TYP\r\ne\r\nE a gauge\na 1\n\r\n0\r\nTrailer: x\r\n\r\n`,
  `HTTP/1.0 200 OK\nServer: old\n folded\n\n${body}`,
  `HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\nContent-Length: ${packed.length}\r\n\r\n${packed}`,
].map((text) => Buffer.from(text, 'latin1'))

fuzz('answers of a target: read or refused with a reason, in pieces of any size', 1_500, (rng) => {
  const good = answers[rng.below(answers.length)]!
  const bytes = Buffer.from(rng.chance(0.1) ? good : damaged(good, rng))
  const outcomes = [bytes.length, 1 + rng.below(bytes.length + 1)].map((pieceBytes) => {
    const reader = new ResponseReader(10_000, new BodyBuffer(), new BodyBuffer())
    try {
      for (let from = 0; from < bytes.length && !reader.done; from += pieceBytes) {
        const piece = bytes.subarray(from, from + pieceBytes)
        reader.feed(piece, piece.length)
      }
      if (!reader.done) reader.end()
    } catch (thrown) {
      expect(thrown).not.toBeInstanceOf(TypeError)
      expect(thrown).not.toBeInstanceOf(RangeError)
      expect((thrown as Error).message).not.toBe('')
      return 'refused'
    }
    expect(reader.body.length).toBeLessThanOrEqual(10_000)
    return `${reader.status} ${Buffer.from(reader.body.bytes.subarray(0, reader.body.length)).toString('latin1')}`
  })
  expect(outcomes[1]).toBe(outcomes[0])
})

fuzz('gob: a value or an error', 1_000, (rng) => {
  readOrRefuse(() => readGob(noise(rng, 80)))
})
