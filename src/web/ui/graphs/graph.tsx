// A graph of lines over time, with a table as its legend. The table also replaces the graph for screen readers.
import { useMemo, useState } from 'preact/hooks'
import { commonLabels, durationText, seriesText, tellingLabels, timeText, type LabelSet } from '../text.ts'
import { columnFormat, valueText } from './values.ts'
import { timesOf, type Columns } from './columns.ts'
import { CommonLabels } from '../design/labels.tsx'
import { fewRows, LongTable } from '../design/long-table.tsx'
import { colorOf, colors, type LineStyle } from './line-colors.ts'
import { Plot } from './plot.tsx'
import { usePostedMarks } from './posted-annotations.ts'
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
type Figure = (typeof figures)[number][0]

/** Screen readers get the values of this many lines at the pointer. */
const spokenLinesMax = 5

export function Graph(props: GraphProps) {
  const { lines, startMs, endMs, stepMs, axisStartMs = startMs, isStacked, lowest, zoom, unit } = props

  const marks = usePostedMarks({ startMs: axisStartMs, endMs: endMs + stepMs })

  // The selection is a name, because the next result may have another series at the same index
  const [soloKey, setSoloKey] = useState<string | null>(null)
  /** The index of the line that a click in the legend shows alone; null if all are shown. */
  const soloLine = useMemo(() => {
    if (soloKey === null) return null
    const index = lines.findIndex((line) => keyOf(line) === soloKey)
    return index < 0 ? null : index
  }, [lines, soloKey])
  /** The statistic by which the legend is sorted; null for the order of the result. */
  const [order, setOrder] = useState<Figure | null>('mean')
  /** The line whose name is under the pointer. */
  const [hoveredLine, setHoveredLine] = useState<number | null>(null)
  /** The index of the time under the pointer. */
  const [pointedIndex, setPointedIndex] = useState<number | null>(null)

  const data = useMemo(
    () => [timesOf(startMs, endMs, stepMs), ...lines.map(({ column }) => drawableValues(column))] as Columns,
    [lines, startMs, endMs, stepMs],
  )

  const { __name__: commonMetricName, ...common } = useMemo(
    () => commonLabels(lines.map(({ metric }) => metric)),
    [lines],
  )
  /** The labels that all lines share. They are shown once, and left out of the names. */
  const commonLabelNames = new Set(Object.keys(common))
  /** A metric name that all lines share is left out, unless nothing else would remain. */
  const withoutCommonName = (metric: LabelSet): LabelSet => {
    const hasOwnLabels = Object.keys(metric).length > commonLabelNames.size + 1
    return commonMetricName !== undefined && hasOwnLabels ? { ...metric, __name__: '' } : metric
  }
  /** In a long legend, whose names may be cut off, the labels that distinguish most lines come first. */
  const leadingLabels = useMemo(
    () => (lines.length > fewRows ? tellingLabels(lines.map(({ metric }) => metric)) : []),
    [lines],
  )
  /** Such as `A job="api" 1 d ago`. */
  const lineName = ({ metric, letter, agoMs }: Line): string => {
    const selector = seriesText(withoutCommonName(metric), commonLabelNames, leadingLabels)
    const withoutBraces = selector.replace(/^\{(.+)\}$/, '$1')
    const age = agoMs > 0 ? ` ${durationText(agoMs)} ago` : ''
    return `${letter} ${withoutBraces}${age}`.trim()
  }
  const names = useMemo(() => lines.map(lineName), [lines])

  /** The rows of the legend, in the order of `lines`. */
  const unsortedRows = useMemo(
    () =>
      lines.map(({ metric, column, letter, agoMs }, index) => ({ metric, letter, agoMs, index, ...figuresOf(column) })),
    [lines, data],
  )
  const lineStyles = useMemo(() => {
    // If colours must repeat, the largest lines get different ones, since those are the lines that stand out
    const ranked = lines.length > colors.length ? largestFirst(unsortedRows, 'mean') : unsortedRows
    const colorOrder = ranked.map(({ index }) => index)
    return lineStylesOf(lines, colorOrder)
  }, [unsortedRows])
  const rows = useMemo(() => (order === null ? unsortedRows : largestFirst(unsortedRows, order)), [unsortedRows, order])
  /** The format of each statistic's column. */
  const formats = useMemo(
    () =>
      figures.map(([figure]) => {
        const values = unsortedRows.map((row) => row[figure])
        return columnFormat(values, unit)
      }),
    [unsortedRows, unit],
  )
  const valueWidth = unit === 'time' ? 'minmax(0, 8.5rem)' : '5rem'

  const [times, ...valueColumns] = data
  const pointedSeconds = pointedIndex === null ? undefined : times[pointedIndex]
  const pointedTimeText = pointedSeconds === undefined ? null : timeText(pointedSeconds * 1000)
  const pointedValues = pointedIndex === null ? [] : valueColumns.map((column) => column[pointedIndex])
  const pointedFormat = columnFormat(
    pointedValues.filter((value) => typeof value === 'number'),
    unit,
  )
  const pointedValueText = (index: number, format = (value: number) => valueText(value, unit)): string => {
    const value = pointedValues[index]
    return typeof value === 'number' ? format(value) : '–'
  }
  const spokenText = (): string => {
    if (pointedTimeText === null) return 'now'
    const spokenRows = rows.slice(0, spokenLinesMax)
    const values = spokenRows.map(
      ({ metric, index }) => `${seriesText(metric, commonLabelNames)} ${pointedValueText(index)}`,
    )
    return `${pointedTimeText}: ${values.join(', ')}`
  }

  return (
    <>
      <Plot
        data={data}
        startMs={axisStartMs}
        endMs={endMs}
        soloLine={soloLine}
        named={hoveredLine}
        isStacked={isStacked}
        lowest={lowest}
        marks={marks}
        zoom={zoom}
        lineStyles={lineStyles}
        unit={unit}
        names={names}
        pointed={setPointedIndex}
        pointedText={spokenText()}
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
                data-hidden={(soloLine !== null && soloLine !== index) || undefined}
                aria-pressed={soloLine === index}
                title={seriesText(metric)}
                onClick={() => setSoloKey(soloLine === index ? null : keyOf(lines[index]!))}
                onMouseEnter={() => setHoveredLine(index)}
                onMouseLeave={() => setHoveredLine(null)}
              >
                <i style={{ color: lineStyles[index]!.color }} data-dashed={agoMs > 0 || undefined} />
                <span>
                  {letter !== '' && <b>{letter} </b>}
                  <SeriesName labels={withoutCommonName(metric)} without={commonLabelNames} first={leadingLabels} />
                  {agoMs > 0 && <span class="quiet"> {durationText(agoMs)} ago</span>}
                </span>
              </button>
            ),
          },
          ...figures.map(([figure, name], i) => {
            // The values at the pointer take the place of the last ones
            const isPointed = figure === 'last' && pointedTimeText !== null
            return {
              name: isPointed ? pointedTimeText.slice('YYYY-MM-DD '.length) : name,
              width: valueWidth,
              isNumber: true,
              isExtra: figure !== 'last',
              order: order === figure ? ('down' as const) : ('' as const),
              sort: () => setOrder(order === figure ? null : figure),
              show: (row: (typeof rows)[number]) => {
                if (isPointed) return <b>{pointedValueText(row.index, pointedFormat)}</b>
                return Number.isNaN(row[figure]) ? 'NaN' : formats[i]!(row[figure])
              },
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
  // Lines with the same key get the same colour
  const keys = lines.map(({ letter, metric }, i) => (isCompared ? letter + seriesText(metric) : i))
  const orderedKeys = [...new Set(order.map((i) => keys[i]))]
  const ranks = new Map(orderedKeys.map((key, rank) => [key, rank]))
  return lines.map(({ agoMs }, i) => ({ color: colorOf(ranks.get(keys[i])!), isDashed: agoMs > 0 }))
}

/** Removes values that cannot be drawn. Most columns have only numbers, and are used without a copy. */
const drawableValues = (column: Line['column']): readonly (number | null)[] =>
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

  // The last sample may be a text, such as `+Inf`
  const lastSample = column.findLast((value) => value !== null) ?? NaN
  const last = Number(String(lastSample).replace('Inf', 'Infinity'))
  return count === 0 ? { last, min: NaN, mean: NaN, max: NaN } : { last, min, mean: sum / count, max }
}
