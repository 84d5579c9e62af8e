// The values of a graph at the time under the pointer, the largest first.
import { useEffect, useState } from 'preact/hooks'
import { eventsAt, type Mark } from '../dashboard/marks.ts'
import { countText, timeText } from '../text.ts'
import type { Columns } from './columns.ts'
import { colorOf, type LineStyle } from './line-colors.ts'
import { TooltipCard } from './tooltip-card.tsx'
import { columnFormat } from './values.ts'

/** A position within `area`, with the indexes of the time there and of the nearest line, if any. */
export type Pointer = Readonly<{
  area: HTMLElement
  leftPx: number
  topPx: number
  timeIndex: number
  line: number | null
}>

type Props = Readonly<{
  pointer: Pointer
  /** A column of times in seconds, then one of values for each line. */
  data: Columns
  /** The index of the only visible line; null if all are visible. */
  soloLine: number | null
  names: readonly string[] | undefined
  lineStyles: readonly LineStyle[] | undefined
  unit: string
  marks: readonly Mark[]
}>

const rowsMax = 10

export function Tooltip({ pointer, data, soloLine, names, lineStyles, unit, marks }: Props) {
  // After a touch, the tooltip stays, and must follow its graph
  const [, redraw] = useState({})
  useEffect(() => {
    const untilUnmounted = new AbortController()
    addEventListener('scroll', () => redraw({}), { signal: untilUnmounted.signal })
    return () => untilUnmounted.abort()
  }, [])

  const { left, top } = pointer.area.getBoundingClientRect()
  const point = { x: left + pointer.leftPx, y: top + pointer.topPx }

  const [times, ...valueColumns] = data
  const allRows = valueColumns.flatMap((column, line) => {
    const value = column[pointer.timeIndex]
    const isVisible = soloLine === null || soloLine === line
    return isVisible && typeof value === 'number' ? [{ line, value }] : []
  })
  // Lines that are drawn thicker are listed first
  const rank = (line: number): number => (lineStyles?.[line]?.isStrong === true ? 0 : 1)
  allRows.sort((a, b) => rank(a.line) - rank(b.line) || b.value - a.value)

  const isScrolledAway = point.y < 0 || point.y > innerHeight
  const events = eventsAt(marks, times, pointer.timeIndex)
  if ((allRows.length === 0 && events.length === 0) || isScrolledAway) return null

  // The line under the pointer is always among the rows
  const rows = allRows.filter(({ line }, i) => i < rowsMax || line === pointer.line)
  const format = columnFormat(
    rows.map(({ value }) => value),
    unit,
  )
  return (
    <TooltipCard
      pointer={point}
      title={timeText(times[pointer.timeIndex]! * 1000)}
      rows={rows.map(({ line, value }) => ({
        color: lineStyles?.[line]?.color ?? colorOf(line),
        name: names?.[line] ?? '',
        value: format(value),
        isNearest: line === pointer.line,
      }))}
      notes={[...(allRows.length > rows.length ? [`${countText(allRows.length - rows.length)} more`] : []), ...events]}
    />
  )
}
