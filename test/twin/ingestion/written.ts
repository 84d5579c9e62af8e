// Reads from the requests of a case what they write, for the predictions of excuses.
import { marker, someValue, unpredictable, type Prediction } from './facts.ts'
import type { Settings } from './draws.ts'
import type { Request } from './requests.ts'

export type Point = Readonly<{
  step: number
  /** The digit in the name of the series. Requests have three metrics, and OTLP names are translated. */
  metric: string
  timeMs: number
  startMs: number
  /** As in holdings.ts. The series of OTLP histograms and summaries are not computed. */
  value: Prediction
  /** The sample at the start time. */
  zero: string
  isHistogram: boolean
  hasCustomBuckets: boolean
  /** None if it is too long. */
  exemplar?: string
}>

export const metricOf = (name = ''): string => /\d/.exec(name)?.[0] ?? ''

/** The points of remote writes or OTLP requests, without those whose labels are invalid. */
export function pointsOf(requests: readonly Request[], settings: Settings): Point[] {
  return requests.flatMap(({ content }, step) =>
    content
      .flatMap((one) => (one.labels ? remotePoints(one) : otlpPoints(one, settings)))
      .map((point) => ({ ...point, step })),
  )
}

function remotePoints({ labels, samples, histograms: [histogram] = [], startTimeMs, exemplars: [exemplar] }) {
  if (labels.length !== 3) return []
  const trace = exemplar?.labels[0][1]
  const common = {
    metric: metricOf(Object.fromEntries(labels).__name__),
    startMs: startTimeMs,
    isHistogram: histogram !== undefined,
    hasCustomBuckets: histogram?.schema === -53,
    exemplar: trace?.length < 124 ? exemplar.value + JSON.stringify({ trace }) : undefined,
  }
  if (samples)
    return samples.map(([value, timeMs]) => ({
      ...common,
      timeMs,
      value: value === marker ? 'stale' : String(value),
      zero: '0',
    }))
  const { timeMs, sum, schema, customValues = '', positiveSpans, positiveDeltas } = histogram
  let level = 0
  const counts = histogram.positiveCounts ?? positiveDeltas.map((delta) => (level += delta))
  const count = histogram.countInt ?? histogram.countFloat
  const zeroCount = histogram.zeroCountInt ?? histogram.zeroCountFloat
  const buckets = counts.map((one, i) => `${positiveSpans[0][0] + i}:${one}`)
  // Schema 9 is reduced to 8
  const value = schema > 8 ? someValue : `{${count};${sum};${schema};${zeroCount};0.0;${customValues};${buckets};}`
  return [{ ...common, timeMs, value, zero: `{0;0;${Math.min(schema, 8)};0;0.0;${customValues};;}` }]
}

function otlpPoints({ name, gauge, sum, summary, histogram, exponentialHistogram }, { otlp }: Settings) {
  const hasCustomBuckets = Boolean(histogram && otlp.convert_histograms_to_nhcb)
  return (gauge ?? sum ?? summary ?? histogram ?? exponentialHistogram).dataPoints.map((point) => {
    const [exemplar] = point.exemplars
    const ids = exemplar && { ...(exemplar.spanId && { span_id: exemplar.spanId }), trace_id: exemplar.traceId }
    const layout = hasCustomBuckets
      ? `-53;0;0.0;${point.explicitBounds}`
      : exponentialHistogram && `${point.scale};0;1.0e-128;`
    const number = gauge || sum ? String(Number(point.asDouble ?? point.asInt)) : someValue
    return {
      metric: metricOf(name),
      timeMs: Number(BigInt(point.timeUnixNano) / 1_000_000n),
      startMs: Number(BigInt(point.startTimeUnixNano) / 1_000_000n),
      value: point.flags === 1 ? 'stale' : number,
      zero: layout ? `{0;0;${layout};;}` : '0',
      isHistogram: Boolean(layout),
      hasCustomBuckets,
      exemplar: exemplar && (exemplar.asDouble ?? exemplar.asInt) + JSON.stringify(ids),
    }
  })
}

/** The value, if the candidates agree on one. */
export function onlyOf(candidates: readonly Prediction[], otherwise: Prediction = unpredictable): Prediction {
  return new Set(candidates).size === 1 ? candidates[0] : otherwise
}

/** The number of floats in a request that repeat the newest sample of their series. */
export function repetitionsIn(points: readonly Point[], step: number, baseMs: number): number {
  const newest = new Map<string, Point>()
  let count = 0
  for (const point of points.filter(({ timeMs }) => timeMs < baseMs)) {
    const before = newest.get(point.metric)
    if (point.step === step && !point.isHistogram && point.timeMs === before?.timeMs && point.value === before.value)
      count++
    if (!(point.timeMs <= before?.timeMs)) newest.set(point.metric, point)
  }
  return count
}
