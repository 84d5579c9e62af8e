// The rows of a heat map: the buckets in the result, or ranges in which its values are counted.
import type { Item } from '../fields.ts'
import { joined } from '../frames.ts'
import { withUnit } from '../units.ts'
import type { PanelProps } from './props.ts'

type Heat = Readonly<{
  /** In seconds. */
  times: readonly number[]
  /** From bottom to top. */
  rows: readonly Readonly<{ name: string; counts: readonly number[] }>[]
  /** The upper bound of each row; none if the rows are not ranges of values. */
  edges: readonly number[]
}>

/** One series of the result. */
type Bucket = Readonly<{
  kind: 'classic' | 'native' | 'other'
  /** The upper bound. For a series that is not a bucket, it is parsed from the name; NaN if that fails. */
  edge: number
  /** False for infinity, and if the number is only the beginning of a name such as `2xx`. */
  isNumeric: boolean
  name: string
  /** Equal for all buckets of one histogram. */
  histogram: string
  /** One for each time. */
  counts: readonly number[]
}>

/** The number of rows if the heat map counts the values itself. */
const rangeCount = 24

const parseEdge = (name: string): number => (/\binf(inity)?\b/i.test(name) ? Infinity : Number.parseFloat(name))
const finiteOrZero = (value: unknown): number => (typeof value === 'number' && Number.isFinite(value) ? value : 0)
const byEdge = (a: Bucket, b: Bucket): number => a.edge - b.edge

function kindOf({ nativeBound, labels }: Item['field']): Bucket['kind'] {
  if (nativeBound !== undefined) return 'native'
  return 'le' in labels ? 'classic' : 'other'
}

const addCounts = (a: Bucket, b: Bucket): Bucket => ({ ...a, counts: a.counts.map((count, i) => count + b.counts[i]!) })

/** Adds up the buckets that have the same upper bound, and sorts the sums by it. */
function summedByEdge(buckets: readonly Bucket[]): Bucket[] {
  const groups = Map.groupBy(buckets, ({ edge }) => edge)
  return Array.from(groups.values(), (group) => group.reduce(addCounts)).sort(byEdge)
}

/**
 * Subtracts the lower buckets within each histogram before the histograms are added, because their bounds may differ.
 */
function nonCumulative(buckets: readonly Bucket[]): readonly Bucket[] {
  const result: Bucket[] = []
  for (const histogramBuckets of Map.groupBy(buckets, ({ histogram }) => histogram).values()) {
    let below = histogramBuckets[0]!.counts.map(() => 0)
    // One bound may be written as both `1` and `1.0`
    for (const bucket of summedByEdge(histogramBuckets)) {
      // A bucket without a sample adds nothing to those below it
      const totals = bucket.counts.map((count, i) => Math.max(count, below[i]!))
      result.push({ ...bucket, counts: totals.map((total, i) => total - below[i]!) })
      below = totals
    }
  }
  return result
}

/** Makes one row for each bound, if all series are buckets. */
function combineBuckets(rows: readonly Bucket[], hasHeatmapFormat: boolean): readonly Bucket[] {
  const { classic = [], native = [], other = [] } = Object.groupBy(rows, ({ kind }) => kind)

  // A classic bucket includes the counts of all lower ones, and a native bucket does not. So the lower counts are
  // subtracted if both kinds are drawn together, and also if the query's format asks for it
  const subtractsBuckets = hasHeatmapFormat || native.length > 0
  return subtractsBuckets && other.length === 0 ? summedByEdge([...nonCumulative(classic), ...native]) : rows
}

export function heatOf({ panel, answer }: Pick<PanelProps, 'panel' | 'answer'>): Heat {
  const items = answer.items.filter(({ field }) => field.kind === 'number')
  // Aligns all series on common times, in ms. `columns[i]` has the values of `fields[i]`
  const { times, columns, fields } = joined([...new Set(items.map(({ frame }) => frame))])
  const seconds = times.map((ms) => ms / 1000)
  const unit = panel.options.yUnit ?? items[0]?.display.unit

  // With this option, the series have raw values instead of the counts of buckets
  if (panel.options.countsItself === true) return countedValues(columns, seconds, unit)

  // Each series is a bucket
  const nameByField = new Map(items.map((item): [Item['field'], string] => [item.field, item.shortName]))
  const rows = fields.map(({ field, frame }, i): Bucket => {
    const { le, ...labels } = field.labels
    const name = le === '+Inf' ? le : (nameByField.get(field) ?? '')
    const histogram = JSON.stringify([frame.ref, labels])
    const bound = String(field.nativeBound ?? le ?? name)
    return {
      kind: kindOf(field),
      edge: parseEdge(bound),
      isNumeric: Number.isFinite(Number(bound)),
      name,
      histogram,
      counts: columns[i]!.map(finiteOrZero),
    }
  })

  const hasBounds = rows.every(({ edge }) => !Number.isNaN(edge))
  if (hasBounds) rows.sort(byEdge)
  const hasHeatmapFormat = panel.queries.some(({ format }) => format === 'heatmap')
  const buckets = hasBounds ? combineBuckets(rows, hasHeatmapFormat) : rows

  const namedRows = buckets.map(({ edge, isNumeric, name, counts }) => ({
    name: hasBounds && isNumeric ? withUnit(edge, unit) : name,
    counts,
  }))
  return { times: seconds, rows: namedRows, edges: hasBounds ? buckets.map(({ edge }) => edge) : [] }
}

/** Divides the span of all values into equal ranges, and counts the values in each at each time. */
function countedValues(
  columns: ReturnType<typeof joined>['columns'],
  times: readonly number[],
  unit: string | undefined,
): Heat {
  let low = Infinity
  let high = -Infinity
  for (const column of columns)
    for (const value of column)
      if (typeof value === 'number' && Number.isFinite(value)) {
        low = Math.min(low, value)
        high = Math.max(high, value)
      }

  const step = (high - low) / rangeCount || 1
  const counts = Array.from({ length: rangeCount }, () => new Array<number>(times.length).fill(0))
  for (const column of columns)
    for (const [i, value] of column.entries())
      if (typeof value === 'number' && Number.isFinite(value)) {
        const row = Math.min(rangeCount - 1, Math.floor((value - low) / step))
        const rowCounts = counts[row]!
        rowCounts[i]!++
      }

  return {
    times,
    rows: counts.map((rowCounts, row) => ({ name: withUnit(low + row * step, unit), counts: rowCounts })),
    edges: counts.map((_, row) => low + (row + 1) * step),
  }
}

/** The width of a heat map's only column, as for an instant query. */
const singleColumnSeconds = 60

/** The width of the cells: the distance between the first two times. */
export function cellWidthSeconds([first, second]: Heat['times']): number {
  return first === undefined || second === undefined ? singleColumnSeconds : second - first
}
