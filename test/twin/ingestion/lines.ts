// The samples that a response stands for under the options of its job, and the series that they go to. Part of the
// model in scrapes.ts.
import { createHash } from 'node:crypto'
import { protoTypes, type ProtoExemplar, type ProtoHistogram } from '../../support/metric-family.ts'
import type { Settings } from './draws.ts'
import type { Step } from './jobs.ts'

type Labels = Record<string, string>
export type Line = Readonly<{
  /** Identifies the line in the scrape cache. */
  key: string
  /** As in the metadata. */
  family: string
  /** With `__name__`, and before those of the target are added. */
  labels: Labels
  /** A histogram is printed as in holdings.ts; null if it exceeds the bucket limit. */
  value: number | string | null
  isCumulative: boolean
  /** The text format has no negative timestamps. */
  isInvalid: boolean
  timeMs?: number
  startMs?: number
  exemplar?: ProtoExemplar
}>

export const readsStarts = ({ features }: Settings): boolean =>
  features.includes('created-timestamp-zero-ingestion') || features.includes('st-storage')

/** What the comments of a response say about each family. */
export function metadataOf({ families, format }: Step) {
  return families.map(({ name, type, help, unit }) => ({
    family: format === 'openmetrics' && type === protoTypes.counter ? name.replace(/_total$/, '') : name,
    type: ['counter', 'gauge', 'summary', 'unknown', 'histogram'][type],
    help,
    unit: (format !== 'text' && unit) || '',
  }))
}

export function linesOf(step: Step, options, settings: Settings): Line[] {
  const { format, families } = step
  // OpenMetrics has times in seconds, which may lose a millisecond
  const parsed = (ms?: number) => (format === 'openmetrics' && ms !== undefined ? Math.trunc((ms / 1000) * 1000) : ms)
  return metadataOf(step).flatMap(({ family, type, unit }, i) =>
    families[i].metrics.flatMap((metric, k, metrics) => {
      const { summary, histogram, timeMs } = metric
      // In OpenMetrics, a start time is a line of its own, and the last one of a repeated series counts
      const { startMs } =
        format === 'openmetrics' ? metrics.findLast(({ labels }) => labels.id === metric.labels.id) : metric
      const described = settings.features.includes('type-and-unit-labels') && {
        __type__: type === 'unknown' ? '' : type,
        __unit__: unit,
      }
      const line = (name: string, value: Line['value'], more = {}, exemplar?: ProtoExemplar): Line => {
        const exposed = { __name__: name, ...metric.labels, ...more }
        const labels = { ...exposed, ...described }
        const isDecoded = format === 'protobuf' || typeof value !== 'number'
        return {
          key: JSON.stringify(isDecoded ? byName(Object.entries(labels)) : exposed),
          family,
          labels,
          value,
          isCumulative: type !== 'gauge' && type !== 'unknown' && !('quantile' in more) && !name.endsWith('_created'),
          isInvalid: format === 'text' && timeMs < 0,
          timeMs: options.honor_timestamps === false ? undefined : parsed(timeMs),
          startMs: format !== 'text' && readsStarts(settings) ? parsed(startMs) : undefined,
          exemplar: format !== 'text' && exemplar ? { ...exemplar, timeMs: parsed(exemplar.timeMs) } : undefined,
        }
      }
      const { name } = families[i]
      const hasCreated = format === 'openmetrics' && startMs !== undefined && !readsStarts(settings)
      const created = hasCreated ? [line(`${family}_created`, metric.startMs / 1000)] : []
      if (!summary && !histogram) return [line(name, metric.value, {}, metric.exemplar), ...created]
      const totals = ['count', 'sum'].map((part) => line(`${name}_${part}`, (summary ?? histogram)[part]))
      const parts =
        summary?.quantiles.map(([quantile, value]) => line(name, value, { quantile: printBound(quantile) })) ??
        histogram.buckets.map(({ upperBound, count, exemplar }) =>
          line(`${name}_bucket`, count, { le: printBound(upperBound) }, exemplar),
        )
      const classic = format === 'protobuf' ? [...totals, ...parts] : [...parts, ...totals]
      const isNative =
        format === 'protobuf' && histogram?.schema !== undefined && options.scrape_native_histograms !== false
      if (summary || !(isNative || options.convert_classic_histograms_to_nhcb)) return [...classic, ...created]
      const kept = options.always_scrape_classic_histograms ? classic : []
      const whole = (value: string | null, { buckets }: ProtoHistogram): Line =>
        line(name, value, {}, buckets.findLast(({ exemplar }) => exemplar?.timeMs)?.exemplar)
      if (isNative) return [whole(printNative(histogram, options), histogram), ...kept]
      // In text, the lines of a histogram that is repeated at once are taken for one histogram
      const isJoined = (other): boolean => format !== 'protobuf' && !hasCreated && other?.labels.id === metric.labels.id
      if (isJoined(metrics[k + 1])) return kept
      const converted = isJoined(metrics[k - 1]) ? joined(metrics[k - 1].histogram, histogram) : histogram
      return [
        ...kept,
        ...(converted === null ? [] : [whole(printConverted(converted, options), converted)]),
        ...created,
      ]
    }),
  )
}

const byName = (pairs: [string, string][]): [string, string][] => pairs.sort(([a], [b]) => (a < b ? -1 : 1))
const printBound = (bound: number): string =>
  bound === Infinity ? '+Inf' : Number.isInteger(bound) ? bound.toFixed(1) : String(bound)
const printBuckets = (buckets: Iterable<[number, number]>): string =>
  [...buckets].flatMap(([index, count]) => (count === 0 ? [] : `${index}:${count}`)).join()

/** Has the first of two equal bounds, and the last count and sum. Null if these contradict each other. */
function joined(first: ProtoHistogram, second: ProtoHistogram): ProtoHistogram | null {
  const added = second.buckets.filter(({ upperBound }) => !first.buckets.some((one) => one.upperBound === upperBound))
  const buckets = [...first.buckets, ...added].sort((a, b) => a.upperBound - b.upperBound)
  const isValid = first.count === second.count && buckets.every(({ count }, i) => !(count < buckets[i - 1]?.count))
  return isValid ? { ...second, buckets } : null
}

function printConverted({ count, sum, buckets }: ProtoHistogram, options): string | null {
  const counts = buckets.map((bucket, i): [number, number] => [i, bucket.count - (buckets[i - 1]?.count ?? 0)])
  if (counts.filter(([, one]) => one > 0).length > (options.native_histogram_bucket_limit ?? Infinity)) return null
  return `{${count};${sum};-53;0;0.0;${buckets.slice(0, -1).map(({ upperBound }) => upperBound)};${printBuckets(counts)};}`
}

function printNative(histogram: ProtoHistogram, options): string | null {
  const { count, sum, zeroCount, zeroThreshold } = histogram
  const finest = Math.floor(-Math.log2(Math.log2(options.native_histogram_min_bucket_factor ?? 1)))
  for (let schema = Math.min(histogram.schema, finest); schema >= -4; schema--) {
    const sides = ['positive', 'negative'].map((side) => {
      const buckets = new Map<number, number>()
      let level = 0
      for (const [i, delta] of (histogram[`${side}Deltas`] ?? []).entries()) {
        const index = ((histogram[`${side}Spans`][0][0] + i - 1) >> (histogram.schema - schema)) + 1
        level += delta
        buckets.set(index, (buckets.get(index) ?? 0) + level)
      }
      return buckets
    })
    if (sides[0].size + sides[1].size <= (options.native_histogram_bucket_limit ?? Infinity))
      return `{${[count, sum, schema, zeroCount, zeroThreshold.toPrecision(2), '', ...sides.map(printBuckets)].join(';')}}`
  }
  return null
}

/** The labels of a line's series, without `job`; null if relabelling drops it. */
export function storedLabels({ labels: exposed }: Line, options): Labels | null {
  let labels: Labels = { instance: 'target', ...exposed }
  if (exposed.instance && !options.honor_labels)
    labels = { ...labels, instance: 'target', exported_instance: exposed.instance }
  for (const { action, source_labels: [source] = [], regex, ...rule } of options.metric_relabel_configs ?? []) {
    const matches = (text: string): boolean => new RegExp(`^(?:${regex})$`).test(text)
    if ((action === 'drop' && matches(labels[source])) || (action === 'keep' && !matches(labels[source]))) return null
    if (action === 'hashmod')
      labels[rule.target_label] = String(
        createHash('md5').update(labels[source]).digest().readBigUInt64BE(8) % BigInt(rule.modulus),
      )
    for (const name of Object.keys(labels).filter(matches)) {
      if (action === 'labeldrop') delete labels[name]
      if (action === 'labelmap') labels[rule.replacement.replace('$1', name)] = labels[name]
    }
  }
  return Object.fromEntries(byName(Object.entries(labels).filter(([, value]) => value !== '')))
}
