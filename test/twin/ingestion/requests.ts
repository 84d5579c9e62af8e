// Draws sequences of remote writes, OTLP requests and pushes. Each sequence has its own `job` label.
//
// Prometheus drops a whole request of remote write 1 or OTLP for one refused sample, and Promhive only that sample
// (docs/reference/http-api.md). So there, a sample that may be refused is alone in its request.
import { attributes, cumulative, delta, nanos, requestOf } from '../../support/otlp.ts'
import { compressed, encodeV1, encodeV2 } from '../../support/remote-write.ts'
import { isVersion3 } from '../reference.ts'
import { bodyOf, contentTypes } from './bodies.ts'
import { deltasOf, ifVersion3, type Draws } from './draws.ts'
import { marker, tickMs, times } from './facts.ts'
import { Family } from './jobs.ts'

/** `content` is what the body says, for reports and excuses. */
export type Request = Readonly<{
  method: string
  path: string
  headers: Record<string, string>
  body?: Uint8Array
  content: unknown
}>
export type Sequence = Readonly<{ name: string; requests: readonly Request[] }>

export const sequenceLength = 8

function withStaleMarkers(message: Uint8Array): Uint8Array {
  const bytes = Buffer.from(message)
  const wanted = Buffer.from(Float64Array.of(marker).buffer)
  for (let at = bytes.indexOf(wanted); at >= 0; at = bytes.indexOf(wanted, at))
    bytes.writeBigUInt64LE(0x7ff0000000000002n, at)
  return bytes
}

export function drawSequences(draws: Draws): Sequence[] {
  const { sequences, isAgent } = draws.settings
  const kinds = {
    ...(!isAgent && { push: pushes }),
    write1: (_, job) => writes(draws, job, 1),
    ...(isVersion3 && { write2: (_, job) => writes(draws, job, 2), otlp: otlpRequests }),
  }
  return Object.entries(kinds).flatMap(([kind, draw]) =>
    times(sequences, (i) => ({ name: `${kind}-${i}`, requests: draw(draws, `${kind}-${i}`) })),
  )
}

/** Unlike Prometheus, Promhive accepts a sender's backlog back to the retention time. */
const beyondRetentionMs = 30 * 86_400_000

/**
 * The times of a series' samples in a request, in order, each with a start time. Regular ones are newer than all
 * earlier ones.
 */
function drawTimes(draws: Draws, step: number, isOdd: boolean, most: number) {
  const { pick, pastMs } = draws
  const firstMs = isOdd
    ? pick(pastMs(step * 10 - 10), pastMs(step * 10 - 22.5), draws.oddTimeMs(beyondRetentionMs))
    : pastMs(step * 10)
  // A later sample has no other start before the first: Prometheus would store its zero out of order
  const startMs = pick(0, Math.min(pastMs(-50), firstMs - 1), firstMs - 1, firstMs - 15 * tickMs - 3)
  return draws.some(most, (i) => {
    const timeMs = firstMs + i * 2 * tickMs
    // Prometheus stores the start zero of a sample that is too far ahead, after which the present is out of bounds
    if (timeMs > draws.baseMs) return { timeMs, startMs: 0 }
    return {
      timeMs,
      startMs: Math.max(0, i === 0 ? startMs : pick(0, startMs, startMs, timeMs - 1, timeMs, timeMs + 1)),
    }
  })
}

function writes(draws: Draws, job: string, version: 1 | 2): Request[] {
  const { chance, pick } = draws
  const all = times(3, (i) => ({
    labels: Object.entries({
      __name__: pick(`w${i}`, ...ifVersion3(`w.${i}`)),
      job,
      text: pick(draws.text(), draws.text(), ''),
    }),
    metadata: { type: draws.below(8), help: draws.text(), unit: pick('', 'seconds') },
    // Prometheus 2.42 stores the floats of a request before its histograms
    histogramShare: pick(0, 0, ...ifVersion3(0.5), 1),
  }))
  const type = version === 1 ? '' : ';proto=io.prometheus.write.v2.Request'
  const headers = { 'Content-Encoding': 'snappy', 'Content-Type': `application/x-protobuf${type}` }
  return times(sequenceLength, (step) => {
    const isOdd = chance(0.35)
    const most = isOdd && version === 1 ? 1 : 3
    const content = draws
      .shuffled(all)
      .slice(0, most)
      .flatMap(({ labels, metadata, histogramShare }) => {
        const isHistogram = chance(histogramShare)
        const invalid = version === 2 && chance(0.05) && pick(labels.slice(1), [...labels, ['job', job]])
        return drawTimes(draws, step, isOdd, most).map(({ timeMs, startMs }) => ({
          labels: invalid || (isVersion3 && chance(0.1) ? labels.toReversed() : labels),
          metadata,
          startTimeMs: startMs,
          ...(isHistogram
            ? {
                histograms: [
                  {
                    timeMs,
                    startTimeMs: version === 2 ? startMs : 0,
                    ...wireHistogram(draws, step, isOdd && startMs === 0),
                  },
                ],
              }
            : { samples: [[chance(0.1) ? marker : draws.value(), timeMs]] }),
          exemplars:
            !isOdd && chance(0.3)
              ? [{ labels: [['trace', pick(draws.text(), 'x'.repeat(123), 'x'.repeat(124))]], value: step, timeMs }]
              : [],
        }))
      })
    const body = compressed(withStaleMarkers((version === 1 ? encodeV1 : encodeV2)(content)))
    return { method: 'POST', path: '/api/v1/write', headers, body, content }
  })
}

function wireHistogram(draws: Draws, level: number, mayBeInvalid: boolean) {
  const { chance, pick } = draws
  const { schema, offset, counts, zeroCount } = draws.buckets(level)
  const isCustom = isVersion3 && chance(0.2)
  const zero = isCustom ? 0 : zeroCount
  const count = counts.reduce((a, b) => a + b, zero) - (isVersion3 && mayBeInvalid && chance(0.2) ? 1 : 0)
  return {
    sum: draws.value(),
    positiveSpans: [[isCustom ? 0 : offset, counts.length]],
    resetHint: pick(0, ...ifVersion3(0, 1, 2, 3)),
    ...(isCustom
      ? { schema: -53, customValues: counts.map((_, i) => i - 0.5) }
      : { schema: pick(schema, schema, ...(mayBeInvalid ? ifVersion3(9) : [])) }),
    ...(isVersion3 && chance(0.3)
      ? { countFloat: count, zeroCountFloat: zero, positiveCounts: counts }
      : { countInt: count, zeroCountInt: zero, positiveDeltas: deltasOf(counts) }),
  }
}

function otlpRequests(draws: Draws, job: string): Request[] {
  const { chance, pick } = draws
  const all = times(3, (i) => ({
    name: pick(`o${i}`, `o${i}.request.time`, `o${i}_total`, `${i}o--é`, `o${i}_seconds`),
    unit: pick('', 's', 'By', '1', '{packet}', 'm/s', '%'),
    kind:
      i === 0
        ? pick('gauge', 'sum', 'exponentialHistogram')
        : pick('gauge', 'sum', 'histogram', 'exponentialHistogram', 'summary'),
    isMonotonic: chance(0.7),
    aggregationTemporality: draws.has('otlp-native-delta-ingestion') ? pick(cumulative, delta) : cumulative,
    labels: pick(
      {},
      { 'a.b': draws.text(), a_b: 'other' },
      { '1st': 1.5, _x: true },
      { list: [1, 'a'], map: { k: 1 } },
      { empty: '' },
    ),
  }))
  const identity = { 'service.name': job, ...pick({}, { 'service.instance.id': draws.text() }) }
  // Further attributes add `target_info` to each request, so its odd sample would not be alone
  const hasInfo = chance(0.4)
  return times(sequenceLength, (step) => {
    const isOdd = !hasInfo && chance(0.35)
    const content = all.slice(0, isOdd ? 1 : 3).map(({ name, unit, kind, labels, ...rest }) => {
      const dataPoints = drawTimes(draws, step, isOdd, isOdd ? 1 : 3).map(({ timeMs, startMs }) => ({
        attributes: attributes(labels),
        timeUnixNano: nanos(Math.abs(timeMs)),
        startTimeUnixNano: startMs === 0 ? '0' : nanos(startMs),
        flags: chance(0.1) ? 1 : 0,
        ...pointValues(draws, kind, step),
        exemplars:
          !isOdd && chance(0.3)
            ? [
                {
                  timeUnixNano: nanos(timeMs),
                  ...pick({ asDouble: 0.5 }, { asInt: '70' }),
                  traceId: 'ab'.repeat(16),
                  spanId: pick('', 'cd'.repeat(8)),
                },
              ]
            : [],
      }))
      return { name, unit, description: 'Some help.', [kind]: { ...rest, dataPoints } }
    })
    const body = requestOf({ ...identity, ...(hasInfo && { 'host.name': 'h', 'os.type': 'linux' }) }, content)
    return {
      method: 'POST',
      path: '/api/v1/otlp/v1/metrics',
      headers: { 'Content-Type': 'application/json' },
      body,
      content,
    }
  })
}

function pointValues(draws: Draws, kind: string, level: number) {
  const { pick } = draws
  const double = String(draws.value())
  if (kind === 'gauge' || kind === 'sum')
    return pick({ asDouble: double }, { asDouble: double }, { asInt: pick('7', '-1', '9223372036854775807') })
  const { schema, offset, counts, negative, zeroCount, count } = draws.buckets(level)
  const sum = pick(double, double, undefined)
  if (kind === 'summary')
    return { count, sum, quantileValues: [0, 0.5, 1].map((quantile) => ({ quantile, value: double })) }
  if (kind === 'histogram')
    return {
      count: counts.reduce((a, b) => a + b),
      sum,
      bucketCounts: counts,
      explicitBounds: [-1, 1e-7, 0.5, 2, 1e21].slice(0, counts.length - 1),
    }
  return {
    count,
    sum,
    scale: schema,
    zeroCount,
    // Before 3.17, Prometheus stores this threshold whatever is sent
    zeroThreshold: 1e-128,
    positive: { offset, bucketCounts: [...pick([], [0, 0, 0]), ...counts] },
    negative: { bucketCounts: negative },
  }
}

function pushes(draws: Draws, job: string): Request[] {
  const { chance, pick } = draws
  const families = times(
    2,
    (i) => new Family(draws, `${job.replace('-', '')}_${i}`, { type: 0.15, order: 0.2, repeat: 0.05, time: 0.02 }),
  )
  return times(sequenceLength, (step) => {
    const path = `/metrics/job/${job}${pick('', '/instance/a', '/instance/b', '/path@base64/L3Zhcg', '/instance/c/path@base64/=')}`
    if (chance(0.15)) return { method: 'DELETE', path, headers: {}, content: [] }
    const format = pick('text', 'protobuf')
    const content = families
      .map((family) => ({ ...family.next(step), help: 'Some help.' }))
      .filter(({ metrics }) => metrics.length > 0 && chance(0.8))
    return {
      method: pick('POST', 'PUT'),
      path,
      headers: { 'Content-Type': contentTypes[format] },
      body: bodyOf(content, format),
      content,
    }
  })
}
