// GET /federate: the newest samples of selected series in an exposition format. Floats are untyped, native histograms
// require protobuf, and histograms with custom buckets are sent as classic ones. Source: prometheus web/federate.go.
import { type MetricFormat, nameText, negotiate, seriesText } from '../../../../protocols/exposition/metric-format.ts'
import { escapeName } from '../../../../protocols/exposition/names.ts'
import { ProtoWriter } from '../../../../protocols/remote/protobuf.ts'
import { utf8Bytes } from '../../../core/base/bytes.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Numbers } from '../../../core/base/metrics.ts'
import { counterReset, customBucketsSchema, type Histogram, type Span } from '../../../core/model/histogram.ts'
import {
  compareText,
  isLegacyLabelName,
  labelPairs,
  type Labels,
  labelValue,
  metricName,
  metricNameLabel,
} from '../../../core/model/labels.ts'
import { formatFloatG } from '../../../core/model/number-text.ts'
import { type ApiResponse, plainError } from '../edge/envelope.ts'
import type { Route } from '../edge/routes.ts'
import type { Edge } from './backend.ts'
import type { LatestSamples } from './series-routes.ts'
import { copiedBytes } from '../../../core/base/query-memory/estimate.ts'
import { reservedResponse } from './reserved-response.ts'

/** A piece of the response ends after this many series, or in protobuf after the family that reaches this number. */
const pieceRows = 2_000
/**
 * Memory of a series while it is sorted and written, besides its labels. In protobuf, one family may have all series.
 */
const rowBytes = 100
const protobufRowBytes = 600

const isTemporary = ({ code }: PromhiveError): boolean => code === 'UNAVAILABLE' || code === 'QUERY_TIMEOUT'

/** The metrics that the routes of all scopes share. */
export function federationCounters({ metrics }: Edge) {
  const errors = metrics.counter(
    'prometheus_web_federation_errors_total',
    'Total number of errors that occurred while sending federation responses.',
  )
  const warnings = metrics.counter(
    'prometheus_web_federation_warnings_total',
    'Total number of warnings that occurred while sending federation responses.',
  )
  return { errors, warnings }
}

export function federateRoute(edge: Edge, { errors, warnings }: ReturnType<typeof federationCounters>): Route {
  const { backend, clock, logger } = edge
  return {
    methods: ['GET'],
    path: '/federate',
    right: 'read',
    forTenants: true,
    compress: true,
    handler: async ({ form, header, cancellation }): Promise<ApiResponse> => {
      if (form.problem !== null) return plainError(400, `error parsing form values: ${form.problem}`)
      let matchers
      try {
        matchers = form.all('match[]').map((text) => backend.language.selector(text))
      } catch (thrown) {
        if (thrown instanceof PromhiveError) return plainError(400, thrown.message)
        throw thrown
      }
      const format = negotiate(header('accept'))
      if (matchers.length === 0) return { status: 200, contentType: format.contentType, body: '' }
      const endMs = clock.nowMs()
      const query = { matchers, startMs: endMs - backend.queries.lookbackMs, endMs, limit: 0 }
      const nameless = (labels: Labels): void =>
        logger.warn({ metric: [...labelPairs(labels)] }, 'Ignoring nameless metric during federation')
      try {
        return await reservedResponse(backend.series, cancellation, 'narrow match[]', async (reservation) => {
          const found = await reservation.handOver(() => backend.series.latest(query, reservation))
          reservation.reserve(
            copiedBytes(found) + found.labels.length * (format.kind === 'protobuf' ? protobufRowBytes : rowBytes),
          )
          countWarnings(warnings, found)
          const pieces = federationPieces(found, backend.status.externalLabels(), format, nameless)
          const response = { status: 200, contentType: format.contentType }
          return found.labels.length > pieceRows
            ? { ...response, body: [], rest: pieces }
            : { ...response, body: [...pieces] }
        })
      } catch (thrown) {
        errors.inc()
        if (!(thrown instanceof PromhiveError)) throw thrown
        return plainError(thrown.code === 'QUERY_LIMIT' ? 422 : isTemporary(thrown) ? 503 : 500, thrown.message)
      }
    },
  }
}

function countWarnings(counter: Numbers, found: LatestSamples): void {
  if (found.warnings.length > 0) counter.inc(found.warnings.length)
}

/**
 * Writes an exposition in pieces: families sorted by name, their series in the order found. Adds external labels that a
 * series lacks.
 */
export function* federationPieces(
  found: LatestSamples,
  external: Labels,
  format: MetricFormat,
  nameless: (labels: Labels) => void,
): Generator<Uint8Array> {
  const added = [...labelPairs(external)]
  if (labelValue(external, 'instance') === '') added.push(['instance', ''])
  added.sort(([a], [b]) => compareText(a, b))
  const names = found.labels.map(metricName)
  const order = Uint32Array.from(names.keys()).sort((a, b) => compareText(names[a]!, names[b]!) || a - b)
  const write = (families: readonly Family[]): Uint8Array =>
    format.kind === 'protobuf' ? familiesProto(families, format) : utf8Bytes(familiesText(families, format))
  let families: Family[] = []
  let rows = 0
  let current = null as Family | null
  for (const i of order) {
    const histogram = found.histograms?.[i] ?? null
    const custom = histogram?.schema === customBucketsSchema
    if (histogram !== null && !custom && format.kind !== 'protobuf') continue // text formats have no native histograms
    const labels = found.labels[i]!
    const name = names[i]!
    if (name === '') {
      nameless(labels)
      continue
    }
    const type =
      histogram === null ? 'untyped' : histogram.counterReset === counterReset.gauge ? 'gaugehistogram' : 'histogram'
    const isSameFamily = current?.name === name && current.type === type
    if (rows >= pieceRows && (format.kind !== 'protobuf' || !isSameFamily)) {
      yield write(families)
      families = []
      rows = 0
    }
    rows++
    if (!isSameFamily || families.length === 0)
      families.push((current = { name, type, rows: [], isContinued: isSameFamily }))
    const pairs: string[] = []
    const add = (label: string, value: string): void => {
      const escaped = escapeName(label, format.escaping)
      // Escaping may make two names equal, but a duplicate label would fail the whole scrape. A name that is valid as
      // it is wins, so that `tenant.id` cannot pass for `tenant_id`; otherwise the first one does.
      const twin =
        format.escaping === 'allow-utf-8' ? -1 : pairs.findIndex((other, at) => at % 2 === 0 && other === escaped)
      if (twin < 0) pairs.push(escaped, value)
      else if (isLegacyLabelName(label)) pairs[twin + 1] = value
    }
    for (const [label, value] of labelPairs(labels)) if (label !== metricNameLabel) add(label, value)
    for (const [label, value] of added) if (labelValue(labels, label) === '') add(label, value)
    current!.rows.push({ pairs, timeMs: found.times[i]!, value: found.values[i]!, histogram })
  }
  yield write(families)
}

type Row = Readonly<{ pairs: readonly string[]; timeMs: number; value: number; histogram: Histogram | null }>
/** `isContinued`: the previous piece has the first rows of this family. */
type Family = { name: string; type: 'untyped' | 'histogram' | 'gaugehistogram'; rows: Row[]; isContinued: boolean }

function familiesText(families: readonly Family[], format: MetricFormat): string {
  const parts: string[] = []
  for (const family of families) {
    const name = escapeName(family.name, format.escaping)
    if (!family.isContinued)
      parts.push(`# TYPE ${nameText(name)} ${family.type === 'gaugehistogram' ? 'histogram' : family.type}\n`)
    for (const { pairs, timeMs, value, histogram } of family.rows) {
      if (histogram === null) {
        parts.push(`${seriesText(name, pairs)} ${formatFloatG(value)} ${timeMs}\n`)
        continue
      }
      const line = (suffix: string, more: readonly string[], n: number): void => {
        parts.push(`${seriesText(name + suffix, [...pairs, ...more])} ${formatFloatG(n)} ${timeMs}\n`)
      }
      const { buckets, count } = classicBuckets(histogram)
      for (const [bound, below] of buckets) line('_bucket', ['le', formatFloatG(bound)], below)
      line('_bucket', ['le', '+Inf'], count)
      line('_sum', [], histogram.sum)
      line('_count', [], count)
    }
  }
  return parts.join('')
}

/**
 * Cumulative counts of a histogram with custom buckets, by upper bound, without +Inf; and the total count. After a sum
 * in PromQL, rounding may make the count less than the sum of its buckets: then the sum is used, because receivers
 * reject decreasing counts.
 */
function classicBuckets(histogram: Histogram): Readonly<{ buckets: [bound: number, count: number][]; count: number }> {
  const bounds = histogram.customBounds ?? new Float64Array(0)
  const counts = new Float64Array(bounds.length + 1)
  let index = 0
  let bucket = 0
  for (const { offset, length } of histogram.positiveSpans) {
    index += offset
    for (let k = 0; k < length; k++, index++)
      if (index < counts.length) counts[index] = histogram.positiveBuckets[bucket++]!
  }
  let total = 0
  const buckets = Array.from(bounds, (bound, i): [number, number] => [bound, (total += counts[i]!)])
  return { buckets, count: Math.max(histogram.count, total + counts[bounds.length]!) }
}

const familyTypes = { untyped: 3, histogram: 4, gaugehistogram: 5 } as const

/** Writes io.prometheus.client.MetricFamily messages, each preceded by its length. */
function familiesProto(families: readonly Family[], format: MetricFormat): Uint8Array {
  const out = new ProtoWriter(1 << 14)
  const w = new ProtoWriter(1 << 14)
  for (const family of families) {
    w.length = 0
    w.string(1, escapeName(family.name, format.escaping))
    w.int64(3, familyTypes[family.type])
    for (const { pairs, timeMs, value, histogram } of family.rows) {
      w.message(4, () => {
        for (let i = 0; i < pairs.length; i += 2) {
          w.message(1, () => {
            w.string(1, pairs[i]!)
            w.data(2, utf8Bytes(pairs[i + 1]!))
          })
        }
        if (histogram === null) w.message(5, () => w.doubleAlways(1, value))
        else w.message(7, () => putHistogram(w, histogram))
        w.uvarint(6 * 8)
        w.varint64(timeMs)
      })
    }
    out.uvarint(w.length)
    out.raw(w.written())
  }
  return out.written()
}

function putHistogram(w: ProtoWriter, h: Histogram): void {
  w.doubleAlways(2, h.sum)
  if (h.schema !== customBucketsSchema) w.doubleAlways(4, h.count)
  else {
    const { buckets, count: all } = classicBuckets(h)
    w.doubleAlways(4, all)
    for (const [bound, count] of buckets) {
      w.message(3, () => {
        w.doubleAlways(2, bound)
        w.doubleAlways(4, count)
      })
    }
    return
  }
  w.uvarint(5 * 8)
  w.varint(h.schema)
  w.doubleAlways(6, h.zeroThreshold)
  w.doubleAlways(8, h.zeroCount)
  putSide(w, 9, 11, h.negativeSpans, h.negativeBuckets)
  putSide(w, 12, 14, h.positiveSpans, h.positiveBuckets)
}

function putSide(
  w: ProtoWriter,
  spanField: number,
  countField: number,
  spans: readonly Span[],
  buckets: Float64Array,
): void {
  for (const { offset, length } of spans) {
    w.message(spanField, () => {
      w.sint64(1, offset)
      w.int64(2, length)
    })
  }
  // client_model uses proto2, where repeated numbers are not packed
  for (const count of buckets) w.doubleAlways(countField, count)
}
