// The values of a graph at the time under the pointer, the largest first.
import { useLayoutEffect, useRef } from 'preact/hooks'
import { countText, timeText } from '../text.ts'
import type { Columns } from './columns.ts'
import styles from './graph-tooltip.module.css'
import { colorOf, type LineStyle } from './line-colors.ts'
import { tooltipPosition } from './tooltip-position.ts'
import { columnFormat } from './values.ts'

/** A position within `area`, the index of its time, and that of the line that is near it. */
export type Pointer = Readonly<{ area: HTMLElement; leftPx: number; topPx: number; at: number; line: number | null }>

type Props = Readonly<{
  pointer: Pointer
  data: Columns
  only: number | null
  names: readonly string[] | undefined
  lineStyles: readonly LineStyle[] | undefined
  unit: string
}>

const rowsMax = 10

export function Tooltip({ pointer, data, only, names, lineStyles, unit }: Props) {
  const card = useRef<HTMLDivElement>(null)
  useLayoutEffect(() => {
    const element = card.current
    if (element === null) return
    const place = (): void => {
      const { left, top } = pointer.area.getBoundingClientRect()
      const point = { x: left + pointer.leftPx, y: top + pointer.topPx }
      const { x, y } = tooltipPosition(point, element.getBoundingClientRect(), {
        width: document.documentElement.clientWidth,
        height: innerHeight,
      })
      element.style.translate = `${Math.round(x)}px ${Math.round(y)}px`
      element.style.visibility = point.y < 0 || point.y > innerHeight ? 'hidden' : ''
    }
    place()
    addEventListener('scroll', place)
    return () => removeEventListener('scroll', place)
  })
  const strength = (line: number): number => Number(lineStyles?.[line]?.isStrong === true)
  const all = data
    .slice(1)
    .flatMap(({ [pointer.at]: value }, line) => (typeof value === 'number' && (only ?? line) === line ? [{ line, value }] : []))
    .sort((a, b) => strength(b.line) - strength(a.line) || b.value - a.value)
  if (all.length === 0) return null
  // The line under the pointer is always among the rows
  const rows = all.filter(({ line }, i) => i < rowsMax || line === pointer.line)
  const format = columnFormat(
    rows.map(({ value }) => value),
    unit,
  )
  return (
    <div ref={card} class={styles.tooltip} data-tooltip aria-hidden="true">
      <b>{timeText(data[0][pointer.at]! * 1000)}</b>
      {rows.map(({ line, value }) => (
        <div key={line} data-nearest={(line === pointer.line && all.length > 1) || undefined}>
          <i style={{ background: lineStyles?.[line]?.color ?? colorOf(line) }} />
          <span>{names?.[line]}</span>
          {format(value)}
        </div>
      ))}
      {all.length > rows.length && <span class="quiet">{countText(all.length - rows.length)} more</span>}
    </div>
  )
}
