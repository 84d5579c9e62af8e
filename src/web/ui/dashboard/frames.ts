// Converts query results to tables (frames): one for each series, or one for each query. Panels and transformations
// work only with frames.
//
// A field is one column of a frame. The frame of a series has two: times and values. A series from a range query is
// padded: it has a row for each step of the query, with null where it has no sample.
import type { FieldData, PanelKind } from '../../../../protocols/http/dashboards/dashboards.ts'
import type { QueryData, WireSample, WireSeries } from '../../../../protocols/http/prometheus-responses.ts'
import { timesOf } from '../graphs/columns.ts'
import type { LabelSet } from '../text.ts'
import { seriesText } from '../text.ts'
import type { PanelRequest } from './queries.ts'
import type { Cell } from './reduce.ts'

export type Field = Readonly<{
  /** `Time`, `Value`, or the name of a metric or label. */
  name: string
  kind: 'time' | 'number' | 'string'
  /** Times in ms. */
  values: readonly Cell[]
  labels: LabelSet
  /** The text that the legend of the query gives for these labels; '' if the query has no legend. */
  legend: string
  /** The name that a transformation has given it. */
  title?: string
  /** Settings from a transformation, which take precedence over those of the panel. */
  display?: FieldData
  /** For the times of a series: all steps of its query. */
  steps?: readonly number[]
  /** Whether calculations read empty cells as 0 instead of NaN, as Grafana does after some transformations. */
  isEmptyZero?: boolean
  /** For a bucket of native histograms: its upper bound. Unlike a classic bucket, it excludes the lower ones. */
  nativeBound?: number
}>
export type Frame = Readonly<{
  /** The letter of its query. */
  ref: string
  fields: readonly Field[]
}>

export const isTimeSeries = ({ fields }: Frame): boolean =>
  fields[0]?.kind === 'time' && fields.slice(1).every(({ kind }) => kind === 'number')

/** Reads a sample's value or a bucket's bound, which may be `+Inf`. */
function parseValue(text: number | string | null): number | null {
  return typeof text === 'string' ? Number(text.replace('Inf', 'Infinity')) : text
}

const histogramsOf = ({ histogram, histograms = [] }: WireSeries) => (histogram ? [histogram] : histograms)

/**
 * The frames of one query's result. Native histograms give a frame for each bucket. With the query format `heatmap`,
 * classic buckets are converted from cumulative counts to their own.
 * @param hasSeveralTables true if several queries of the panel are shown as tables, so that their value columns need
 * different names.
 */
export function framesOf(
  request: PanelRequest,
  answer: QueryData,
  hasSeveralTables: boolean,
  panelKind: PanelKind = 'table',
): readonly Frame[] {
  // A scalar result is a bare `[time, value]`, and becomes one series without labels
  const isScalar = typeof answer.result[0] === 'number'
  const series: readonly WireSeries[] = isScalar
    ? [{ metric: {}, value: answer.result as WireSample }]
    : (answer.result as readonly WireSeries[])
  const { query } = request
  const times =
    request.kind === 'range'
      ? timesOf(request.startMs, request.endMs, request.stepMs).map((time) => Math.round(time * 1000))
      : []

  if (query.format === 'table')
    return [tableOf(request, series, times, hasSeveralTables ? `Value #${query.ref}` : 'Value', panelKind)]

  const onlyLabel = singleLabel(series)
  const frameOf = (oneSeries: WireSeries): Frame => {
    const legend = legendOf(request, oneSeries.metric, onlyLabel)
    const [sampleTimes, values] = pointsOf(oneSeries, times)
    return {
      ref: query.ref,
      fields: [
        { name: 'Time', kind: 'time', values: sampleTimes, labels: {}, legend: '', steps: times },
        { name: oneSeries.metric['__name__'] ?? 'Value', kind: 'number', values, labels: oneSeries.metric, legend },
      ],
    }
  }

  // A heat map subtracts classic buckets itself, because it also adds up the histograms of several queries
  const subtractsBuckets = query.format === 'heatmap' && panelKind !== 'heat'
  if (!series.some((oneSeries) => histogramsOf(oneSeries).length > 0)) {
    const frames = series.map(frameOf)
    return subtractsBuckets && frames.every(isClassicBucket) ? nonCumulative(frames) : frames
  }

  const floats = series.filter((oneSeries) => oneSeries.column ?? oneSeries.values ?? oneSeries.value).map(frameOf)
  const classic = floats.filter(isClassicBucket)
  const native = nativeBucketFrames(series, request, times)
  if (panelKind === 'heat') return [...classic, ...native]
  if (!subtractsBuckets) return [...floats, ...native]

  const nonBuckets = floats.filter((frame) => !isClassicBucket(frame))
  return [...nonBuckets, ...summedByBound([...nonCumulative(classic), ...native])]
}

/** Removes the steps at which a series has no sample. Grafana's transformations and single values never see them. */
export function withoutPadding(frame: Frame): Frame {
  const [time, series] = frame.fields
  // Only a padded series with gaps is changed. It is padded if its times are the very same array as its steps
  const isPaddedSeries = time?.steps === time?.values && frame.fields.length === 2
  if (!isPaddedSeries || !series!.values.includes(null)) return frame

  return {
    ...frame,
    fields: frame.fields.map((field) => ({
      ...field,
      values: field.values.filter((_, i) => series!.values[i] !== null),
    })),
  }
}

/** Restores the steps without a sample, unless a transformation has repeated or changed the times. */
export function withPadding(frame: Frame): Frame {
  const time = frame.fields.find(({ kind }) => kind === 'time')
  if (time?.steps === undefined || time.steps === time.values) return frame

  const { steps } = time
  const rowByTime = new Map(time.values.map((ms, i) => [ms, i]))
  const noRow = -1
  const rows = steps.map((ms) => rowByTime.get(ms) ?? noRow)
  const rowsOnSteps = rows.filter((row) => row !== noRow)
  if (rowsOnSteps.length < time.values.length) return frame

  const padded = (field: Field): Field => ({
    ...field,
    values: field === time ? steps : rows.map((row) => field.values[row] ?? null),
  })
  return { ...frame, fields: frame.fields.map(padded) }
}

/** The second field of a series' frame. The first has the times. */
const valueFieldOf = ({ fields }: Frame): Field => fields[1]!
const labelsOf = (frame: Frame): LabelSet => valueFieldOf(frame).labels
const isClassicBucket = (frame: Frame): boolean => 'le' in labelsOf(frame)
const boundOf = (frame: Frame): number => valueFieldOf(frame).nativeBound ?? parseValue(labelsOf(frame)['le']!)!

/** Adds up the buckets that have the same upper bound, and orders them by it. */
function summedByBound(buckets: readonly Frame[]): readonly Frame[] {
  const ordered = buckets.toSorted((a, b) => boundOf(a) - boundOf(b))

  return Array.from(Map.groupBy(ordered, boundOf).values(), (sameBound) => {
    const { times, columns } = joined(sameBound)
    const values = times.map((_, i) => {
      const counts = columns.map((column) => column[i]).filter((count) => typeof count === 'number')
      return counts.length === 0 ? null : counts.reduce((sum, count) => sum + count)
    })

    const { ref, fields } = sameBound[0]!
    const [timeField, valueField] = fields
    return {
      ref,
      fields: [
        { ...timeField!, values: times },
        { ...valueField!, values },
      ],
    }
  })
}

/** Converts the cumulative buckets of classic histograms to counts per bucket, ordered and named by their `le`. */
function nonCumulative(frames: readonly Frame[]): readonly Frame[] {
  const histograms = Map.groupBy(frames, (frame) => seriesText(labelsOf(frame), new Set(['le'])))
  return [...histograms.values()].flatMap((buckets) => {
    buckets.sort((a, b) => boundOf(a) - boundOf(b))
    return buckets.map(({ ref, fields: [time, bucket] }, index) => {
      const lowerCounts = index === 0 ? [] : valueFieldOf(buckets[index - 1]!).values
      const values = bucket!.values.map((count, row) =>
        count === null ? null : Math.max(0, Number(count) - Number(lowerCounts[row] ?? 0)),
      )
      return { ref, fields: [time!, { ...bucket!, values, legend: bucket!.labels['le']! }] }
    })
  })
}

/** Converts native histograms of all series to a frame for each bucket, with the upper bound as its name. */
function nativeBucketFrames(
  series: readonly WireSeries[],
  { query, kind, endMs }: PanelRequest,
  steps: readonly number[],
): readonly Frame[] {
  const times = kind === 'range' ? steps : [endMs]
  const rowByTime = new Map(times.map((time, i) => [time, i]))
  const columns = new Map<string, number[]>()
  for (const oneSeries of series) {
    for (const [seconds, { buckets = [] }] of histogramsOf(oneSeries)) {
      const row = kind === 'instant' ? 0 : rowByTime.get(Math.round(seconds * 1000))
      if (row === undefined) continue
      for (const [, , upper, count] of buckets) {
        const column = columns.get(upper) ?? new Array<number>(times.length).fill(0)
        columns.set(upper, column)
        column[row]! += Number(count)
      }
    }
  }

  const time: Field = { name: 'Time', kind: 'time', values: times, labels: {}, legend: '' }
  return [...columns]
    .sort(([a], [b]) => parseValue(a)! - parseValue(b)!)
    .map(([upper, values]) => ({
      ref: query.ref,
      fields: [
        time,
        { name: 'Value', kind: 'number', values, labels: {}, legend: upper, nativeBound: parseValue(upper)! },
      ],
    }))
}

/** A series has a `column` with one entry for each of `times`, or else Prometheus' pairs of time and value. */
function pointsOf(
  { value, values, column }: WireSeries,
  times: readonly number[],
): readonly [times: readonly number[], values: readonly Cell[]] {
  if (column !== undefined)
    return [times, column.some((cell) => typeof cell === 'string') ? column.map(parseValue) : column]
  const points = values ?? (value === undefined ? [] : [value])
  return [points.map(([seconds]) => Math.round(seconds * 1000)), points.map(([, text]) => parseValue(text))]
}

/** A table with a row for each sample in the order of time, and a column for each label. */
function tableOf(
  { query }: PanelRequest,
  series: readonly WireSeries[],
  times: readonly number[],
  valueName: string,
  panelKind: PanelKind,
): Frame {
  const labels = [...new Set(series.flatMap(({ metric }) => Object.keys(metric).sort()))]
  const sampleTimes: Cell[] = []
  const values: Cell[] = []
  const columns = labels.map((): Cell[] => [])
  for (const oneSeries of series) {
    const addRow = (timeMs: number, value: Cell): void => {
      sampleTimes.push(timeMs)
      values.push(value)
      for (const [column, label] of labels.entries()) columns[column]!.push(oneSeries.metric[label] ?? '')
    }

    const [seriesTimes, seriesValues] = pointsOf(oneSeries, times)
    for (const [i, value] of seriesValues.entries()) if (value !== null) addRow(seriesTimes[i]!, value)

    // In other panels, this text would take the place of a number
    if (panelKind !== 'table') continue
    for (const [seconds, { count, sum }] of histogramsOf(oneSeries))
      addRow(Math.round(seconds * 1000), `count ${count}, sum ${sum}`)
  }

  const rowsByTime = sampleTimes.map((_, i) => i).sort((a, b) => Number(sampleTimes[a]) - Number(sampleTimes[b]))
  const field = (name: string, kind: Field['kind'], cells: readonly Cell[]): Field => ({
    name,
    kind,
    values: rowsByTime.map((i) => cells[i]!),
    labels: {},
    legend: '',
  })
  return {
    ref: query.ref,
    fields: [
      field('Time', 'time', sampleTimes),
      ...labels.map((label, column) => field(label, 'string', columns[column]!)),
      field(valueName, 'number', values),
    ],
  }
}

/** The name of the only label that the series have besides `__name__`; '' if they have none or several. */
function singleLabel(series: readonly WireSeries[]): string {
  const names = new Set(series.flatMap(({ metric }) => Object.keys(metric).filter((name) => name !== '__name__')))
  return names.size === 1 ? [...names][0]! : ''
}

/** The name of a series, by a template such as `{{job}}`. Grafana's `__auto` uses the value of `onlyLabel`, if any. */
export function legendOf(
  { expr, legend }: Pick<PanelRequest, 'expr' | 'legend'>,
  metric: LabelSet,
  onlyLabel: string,
): string {
  if (legend !== '' && legend !== '__auto')
    return legend.replace(/\{\{\s*([^}]+?)\s*\}\}/g, (_, name: string) => metric[name] ?? '')
  if (Object.keys(metric).length === 0) return expr
  if (legend === '__auto' && onlyLabel !== '' && metric[onlyLabel] !== undefined) return metric[onlyLabel]
  return seriesText(metric)
}

/**
 * The name of a column or line. It is the title or legend, or else is made from the labels. Equal names within a frame
 * are numbered (`job 1`, `job 2`), because Grafana's dashboards refer to them that way.
 */
export function nameOf(field: Field, frame: Frame): string {
  if (field.title || field.legend) return field.title || field.legend

  const labels = Object.entries(field.labels).sort(([a], [b]) => (a < b ? -1 : 1))
  if (labels.length > 0) {
    // If the whole frame uses a single label name, the value alone identifies the field
    const [firstName, firstValue] = labels[0]!
    const hasOneLabel = frame.fields.every((other) => Object.keys(other.labels).every((name) => name === firstName))
    const text = hasOneLabel ? firstValue : `{${labels.map(([name, value]) => `${name}="${value}"`).join(', ')}}`
    if (text !== '') return field.name === 'Value' ? text : `${field.name} ${text}`
  }

  const sameName = frame.fields.filter(({ name }) => name === field.name)
  return sameName.length > 1 ? `${field.name} ${sameName.indexOf(field) + 1}` : field.name
}

/**
 * Whether one of the names is the field's shown or original name. Older dashboards call the values of every metric
 * `Value`.
 */
export const isNamed = (names: readonly string[], field: Field, frame: Frame): boolean =>
  names.includes(field.name) ||
  names.includes(nameOf(field, frame)) ||
  (names.includes('Value') && field.name === field.labels['__name__'])

/**
 * Joins frames for a graph, whose lines need a common column of times. If queries have different steps, missing points
 * are `undefined`.
 */
export function joined(frames: readonly Frame[]): Readonly<{
  times: readonly number[]
  columns: readonly (readonly (Cell | undefined)[])[]
  fields: readonly Readonly<{ field: Field; frame: Frame }>[]
}> {
  const parts = frames.flatMap((frame) => {
    const time = frame.fields.find(({ kind }) => kind === 'time')
    if (time === undefined) return []
    return frame.fields
      .filter(({ kind }) => kind === 'number')
      .map((field) => ({ field, frame, times: time.values as readonly number[] }))
  })

  const firstTimes = parts[0]?.times ?? []
  const fields = parts.map(({ field, frame }) => ({ field, frame }))
  const equalsFirstTimes = (times: readonly number[]): boolean =>
    times === firstTimes || (times.length === firstTimes.length && times.every((time, i) => time === firstTimes[i]))
  if (parts.every(({ times }) => equalsFirstTimes(times)))
    return { times: firstTimes, columns: parts.map(({ field }) => field.values), fields }

  const times = [...new Set(parts.flatMap((part) => part.times))].sort((a, b) => a - b)
  const rowByTime = new Map(times.map((time, i) => [time, i]))
  const columns = parts.map(({ field, times: fieldTimes }) => {
    const column = new Array<Cell | undefined>(times.length).fill(undefined)
    for (const [i, value] of field.values.entries()) column[rowByTime.get(fieldTimes[i]!)!] = value
    return column
  })
  return { times, columns, fields }
}
