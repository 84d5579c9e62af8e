// A table of any length, which renders only the visible rows.
import type { ComponentChildren } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { ChevronDown, ChevronUp } from 'lucide'
import { classes } from './classes.ts'
import { Icon } from './icon.tsx'
import styles from './long-table.module.css'

/** The number of extra rows that are rendered above and below the visible ones. */
const overscanRows = 10
/** On narrower screens, columns marked `isExtra` are hidden, and long texts are wrapped. */
const narrowPx = 640
const wideRowPx = 30
const narrowRowPx = 54
/** The rows scroll within this share of the window's height, but get at least `scrollerPxMin`. */
const windowShare = 0.65
const scrollerPxMin = 300
/** A table with at most this many rows renders all of them, so they need not have the same height. */
export const fewRows = 50

export type Column<T> = Readonly<{
  name: string
  /** A size of a CSS grid column, such as `1fr`. */
  width: string
  isNumber?: boolean
  /** Whether the column is hidden on small screens. */
  isExtra?: boolean
  /** Direction in which the rows are sorted by this column; '' if they are not. */
  order?: '' | 'up' | 'down'
  sort?: () => void
  show: (row: T) => ComponentChildren
}>

type TableProps<T> = Readonly<{ rows: readonly T[]; columns: readonly Column<T>[]; label: string }>

export function LongTable<T>({ rows, columns: allColumns, label }: TableProps<T>) {
  const scroller = useRef<HTMLDivElement>(null)
  const [firstVisibleRow, setFirstVisibleRow] = useState(0)
  useEffect(() => {
    setFirstVisibleRow(0)
    if (scroller.current !== null) scroller.current.scrollTop = 0
  }, [rows])

  const isNarrow = window.innerWidth < narrowPx
  const rowPx = isNarrow ? narrowRowPx : wideRowPx
  const rendersAllRows = rows.length <= fewRows
  const columns = isNarrow ? allColumns.filter(({ isExtra }) => isExtra !== true) : allColumns

  const heightPxMax = Math.max(scrollerPxMin, window.innerHeight * windowShare)
  const heightPx = Math.min(rows.length * rowPx, heightPxMax)
  const visibleRowCount = Math.ceil(heightPx / rowPx)
  const startRow = rendersAllRows ? 0 : Math.max(0, firstVisibleRow - overscanRows)
  const endRow = rendersAllRows ? rows.length : Math.min(rows.length, firstVisibleRow + visibleRowCount + overscanRows)

  // Height and padding stand in for the rows that are not rendered, so that the scroll bar is right
  const contentStyle = rendersAllRows
    ? {}
    : { height: `${rows.length * rowPx}px`, paddingTop: `${startRow * rowPx}px`, boxSizing: 'border-box' }
  const gridStyle = { gridTemplateColumns: columns.map(({ width }) => width).join(' ') }
  return (
    <div
      class={classes(styles.table, rendersAllRows ? styles.few : isNarrow && styles.narrow)}
      role="table"
      aria-label={label}
      aria-rowcount={rows.length}
    >
      <div class={classes(styles.row, styles.head)} role="row" style={gridStyle}>
        {columns.map(({ name, isNumber, order = '', sort }, i) => (
          <span
            key={i}
            role="columnheader"
            class={isNumber === true ? 'number' : ''}
            {...(order !== '' && { 'aria-sort': order === 'up' ? 'ascending' : 'descending' })}
          >
            {sort === undefined ? (
              name
            ) : (
              <button type="button" onClick={sort}>
                {name}
                {order !== '' && <Icon of={order === 'up' ? ChevronUp : ChevronDown} />}
              </button>
            )}
          </span>
        ))}
      </div>
      <div
        ref={scroller}
        class={styles.rows}
        role="rowgroup"
        tabIndex={0}
        style={rendersAllRows ? { maxHeight: `${heightPxMax}px` } : { height: `${heightPx}px` }}
        onScroll={(event) => setFirstVisibleRow(Math.floor(event.currentTarget.scrollTop / rowPx))}
      >
        <div style={contentStyle}>
          {rows.slice(startRow, endRow).map((row, i) => (
            <div key={startRow + i} class={styles.row} role="row" aria-rowindex={startRow + i + 1} style={gridStyle}>
              {columns.map(({ show, isNumber }, column) => (
                <span key={column} role="cell" class={isNumber === true ? 'number' : ''}>
                  {show(row)}
                </span>
              ))}
            </div>
          ))}
        </div>
      </div>
    </div>
  )
}
