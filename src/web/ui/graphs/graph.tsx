// A graph of lines over time, with a table as its legend. The table also replaces the graph for screen readers.
import { useMemo, useState } from 'preact/hooks'
import { commonLabels, durationText, seriesText, tellingLabels, timeText, type LabelSet } from '../text.ts'
import { columnFormat, valueText } from './values.ts'
import { timesOf, type Columns } from './columns.ts'
import { CommonLabels } from '../design/labels.tsx'
import { fewRows, LongTable } from '../design/long-table.tsx'
import { colorOf, colors, type LineStyle } from './line-colors.ts'
import { Plot } from './plot.tsx'
import { SeriesName } from './series-name.tsx'
import styles from './graph-legend.module.css'

export type Line = Readonly<{
  metric: LabelSet
  /** A value for each step: null without a sample, and a text for NaN and infinities. */
  column: readonly (number | string | null)[]
  /** Letter of the query that this line belongs to, if there are several. */
  letter: string
  /** For a line that compares with the past, how far back its data lies. 0 for ordinary lines. */
  agoMs: number
}>
type GraphProps = Readonly<{
  lines: readonly Line[]
  startMs: number
  endMs: number
  stepMs: number
  /** The start of the time axis, if it is before the first point. */
  axisStartMs?: number
  isStacked: boolean
  /** The lower end of the value axis; null to derive it from the values. */
  lowest: number | null
  zoom: (startMs: number, endMs: number) => void
  /** Unit of the values, with Grafana's name. */
  unit: string
}>

/** The statistics of each line in the legend, with their headings. */
const figures = [
  ['min', 'Min'],
  ['mean', 'Mean'],
  ['max', 'Max'],
  ['last', 'Last'],
] as const

export function Graph({
  lines,
  startMs,
  endMs,
  stepMs,
  axisStartMs = startMs,
  isStacked,
  lowest,
  zoom,
  unit,
}: GraphProps) {
  // The selection is a name, because the next result may have another series at the same index
  const [selected, setSelected] = useState<string | null>(null)
  /** The index of the line that a click in the legend shows alone; null if all are shown. */
  const only = useMemo(() => {
    const index = selected === null ? -1 : lines.findIndex((line) => keyOf(line) === selected)
    return index < 0 ? null : index
  }, [lines, selected])
  /** The statistic by which the legend is sorted; '' for the order of the result. */
  const [order, setOrder] = useState<'' | (typeof figures)[number][0]>('mean')
  /** The line whose name is under the pointer. */
  const [hovered, setHovered] = useState<number | null>(null)
  /** The index of the time under the pointer. */
  const [at, setAt] = useState<number | null>(null)
  const data = useMemo(
    () => [timesOf(startMs, endMs, stepMs), ...lines.map(({ column }) => drawn(column))] as Columns,
    [lines, startMs, endMs, stepMs],
  )
  const { __name__: commonName, ...common } = useMemo(() => commonLabels(lines.map(({ metric }) => metric)), [lines])
  /** The labels that all lines share. They are shown once, and left out of the names. */
  const hidden = new Set(Object.keys(common))
  /** A metric name that all lines share is left out, unless nothing else would remain. */
  const briefly = (metric: LabelSet): LabelSet =>
    commonName !== undefined && Object.keys(metric).length > hidden.size + 1 ? { ...metric, __name__: '' } : metric
  /** In a long legend, whose names may be cut off, the labels that distinguish most lines come first. */
  const first = useMemo(() => (lines.length > fewRows ? tellingLabels(lines.map(({ metric }) => metric)) : []), [lines])
  const named = useMemo(
    () =>
      lines.map(({ metric, column, letter, agoMs }, index) => ({ metric, letter, agoMs, index, ...figuresOf(column) })),
    [lines, data],
  )
  const lineStyles = useMemo(() => {
    // If colours must repeat, the largest lines get different ones, since those are the lines that stand out
    const ranked = lines.length > colors.length ? largestFirst(named, 'mean') : named
    return lineStylesOf(
      lines,
      ranked.map(({ index }) => index),
    )
  }, [named])
  const rows = useMemo(() => (order === '' ? named : largestFirst(named, order)), [named, order])
  const formats = useMemo(
    () =>
      figures.map(([figure]) =>
        columnFormat(
          named.map((row) => row[figure]),
          unit,
        ),
      ),
    [named, unit],
  )
  const names = useMemo(
    () =>
      lines.map(({ metric, letter, agoMs }) =>
        `${letter} ${seriesText(briefly(metric), hidden, first).replace(/^\{(.+)\}$/, '$1')}${agoMs > 0 ? ` ${durationText(agoMs)} ago` : ''}`.trim(),
      ),
    [lines],
  )
  const time = at === null ? undefined : data[0][at]
  const pointedAt = time === undefined ? '' : timeText(time * 1000)
  const valueWidth = unit === 'time' ? 'minmax(0, 8.5rem)' : '5rem'
  const pointedValues = at === null ? [] : data.slice(1).map((column) => column[at])
  const pointedFormat = columnFormat(
    pointedValues.filter((value) => typeof value === 'number'),
    unit,
  )
  const valueAt = (index: number, format = (value: number) => valueText(value, unit)): string => {
    const value = pointedValues[index]
    return typeof value === 'number' ? format(value) : '–'
  }
  return (
    <>
      <Plot
        data={data}
        startMs={axisStartMs}
        endMs={endMs}
        only={only}
        named={hovered}
        isStacked={isStacked}
        lowest={lowest}
        zoom={zoom}
        lineStyles={lineStyles}
        unit={unit}
        names={names}
        pointed={setAt}
        pointedText={
          pointedAt === ''
            ? 'now'
            : `${pointedAt}: ${rows
                .slice(0, 5)
                .map(({ metric, index }) => `${seriesText(metric, hidden)} ${valueAt(index)}`)
                .join(', ')}`
        }
        label={`Graph of ${lines.length} series; the table below has their values`}
      />
      <CommonLabels labels={common} />
      <LongTable
        label="Series of the graph"
        rows={rows}
        columns={[
          {
            name: 'Series',
            width: 'minmax(8rem, 1fr)',
            show: ({ metric, index, letter, agoMs }) => (
              <button
                type="button"
                class={styles.series}
                data-hidden={(only !== null && only !== index) || undefined}
                aria-pressed={only === index}
                title={seriesText(metric)}
                onClick={() => setSelected(only === index ? null : keyOf(lines[index]!))}
                onMouseEnter={() => setHovered(index)}
                onMouseLeave={() => setHovered(null)}
              >
                <i style={{ color: lineStyles[index]!.color }} data-dashed={agoMs > 0 || undefined} />
                <span>
                  {letter !== '' && <b>{letter} </b>}
                  <SeriesName labels={briefly(metric)} without={hidden} first={first} />
                  {agoMs > 0 && <span class="quiet"> {durationText(agoMs)} ago</span>}
                </span>
              </button>
            ),
          },
          ...figures.map(([figure, name], i) => {
            // The values at the pointer take the place of the last ones
            const isPointed = figure === 'last' && pointedAt !== ''
            return {
              name: isPointed ? pointedAt.slice(11) : name,
              width: valueWidth,
              isNumber: true,
              isExtra: figure !== 'last',
              order: order === figure ? ('down' as const) : ('' as const),
              sort: () => setOrder(order === figure ? '' : figure),
              show: (row: (typeof rows)[number]) =>
                isPointed ? (
                  <b>{valueAt(row.index, pointedFormat)}</b>
                ) : Number.isNaN(row[figure]) ? (
                  'NaN'
                ) : (
                  formats[i]!(row[figure])
                ),
            }
          }),
        ]}
      />
    </>
  )
}

const keyOf = ({ letter, agoMs, metric }: Line): string => `${letter} ${agoMs} ${seriesText(metric)}`

const sortable = (value: number): number => (Number.isNaN(value) ? -Infinity : value)

const largestFirst = <F extends string, T extends Readonly<Record<F, number>>>(rows: readonly T[], figure: F): T[] =>
  rows.toSorted((a, b) => sortable(b[figure]) - sortable(a[figure]))

/**
 * A line that shows the past for comparison is dashed, and has the colour of the current line with the same labels.
 * @param order the indexes of the lines, in the order in which colours are assigned.
 */
function lineStylesOf(lines: readonly Line[], order: readonly number[]): LineStyle[] {
  const isCompared = lines.some(({ agoMs }) => agoMs > 0)
  const keys = lines.map(({ letter, metric }, i) => (isCompared ? letter + seriesText(metric) : i))
  const ranks = new Map([...new Set(order.map((i) => keys[i]))].map((key, rank) => [key, rank]))
  return lines.map(({ agoMs }, i) => ({ color: colorOf(ranks.get(keys[i])!), isDashed: agoMs > 0 }))
}

/** Removes values that cannot be drawn. Most columns have only numbers, and are used without a copy. */
const drawn = (column: Line['column']): readonly (number | null)[] =>
  column.some((value) => typeof value === 'string')
    ? column.map((value) => (typeof value === 'string' ? null : value))
    : (column as readonly (number | null)[])

function figuresOf(column: Line['column']) {
  let min = Infinity
  let max = -Infinity
  let sum = 0
  let count = 0
  for (let i = 0; i < column.length; i++) {
    const value = column[i]
    if (typeof value !== 'number') continue
    if (value < min) min = value
    if (value > max) max = value
    sum += value
    count++
  }
  const last = Number(String(column.findLast((value) => value !== null) ?? NaN).replace('Inf', 'Infinity'))
  return count === 0 ? { last, min: NaN, mean: NaN, max: NaN } : { last, min, mean: sum / count, max }
}
