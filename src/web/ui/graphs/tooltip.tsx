// The values of a graph at the time under the pointer, the largest first.
import { useEffect, useState } from 'preact/hooks'
import { countText, timeText } from '../text.ts'
import type { Columns } from './columns.ts'
import { colorOf, type LineStyle } from './line-colors.ts'
import { TooltipCard } from './tooltip-card.tsx'
import { columnFormat } from './values.ts'

/** A position within `area`. `at` is the index of the time there, and `line` that of the nearest line, if any. */
export type Pointer = Readonly<{ area: HTMLElement; leftPx: number; topPx: number; at: number; line: number | null }>

type Props = Readonly<{
  pointer: Pointer
  /** A column of times in seconds, then one of values for each line. */
  data: Columns
  /** The index of the only visible line; null if all are visible. */
  only: number | null
  names: readonly string[] | undefined
  lineStyles: readonly LineStyle[] | undefined
  unit: string
}>

const rowsMax = 10

export function Tooltip({ pointer, data, only, names, lineStyles, unit }: Props) {
  // After a touch, the tooltip stays, and must follow its graph
  const [, redraw] = useState({})
  useEffect(() => {
    const own = new AbortController()
    addEventListener('scroll', () => redraw({}), own)
    return () => own.abort()
  }, [])
  const { left, top } = pointer.area.getBoundingClientRect()
  const point = { x: left + pointer.leftPx, y: top + pointer.topPx }
  /** 1 for a line that is drawn thicker. Such lines are listed first. */
  const strength = (line: number): number => Number(lineStyles?.[line]?.isStrong === true)
  const all = data
    .slice(1)
    .flatMap(({ [pointer.at]: value }, line) =>
      typeof value === 'number' && (only ?? line) === line ? [{ line, value }] : [],
    )
    .sort((a, b) => strength(b.line) - strength(a.line) || b.value - a.value)
  if (all.length === 0 || point.y < 0 || point.y > innerHeight) return null
  // The line under the pointer is always among the rows
  const rows = all.filter(({ line }, i) => i < rowsMax || line === pointer.line)
  const format = columnFormat(
    rows.map(({ value }) => value),
    unit,
  )
  return (
    <TooltipCard
      pointer={point}
      title={timeText(data[0][pointer.at]! * 1000)}
      rows={rows.map(({ line, value }) => ({
        color: lineStyles?.[line]?.color ?? colorOf(line),
        name: names?.[line] ?? '',
        value: format(value),
        isNearest: line === pointer.line,
      }))}
      notes={all.length > rows.length ? [`${countText(all.length - rows.length)} more`] : []}
    />
  )
}
