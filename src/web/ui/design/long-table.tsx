// A table of any length, which renders only the visible rows.
import type { ComponentChildren } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { ChevronDown, ChevronUp } from 'lucide'
import { classes } from './classes.ts'
import { Icon } from './icon.tsx'
import styles from './long-table.module.css'

/** The number of extra rows that are rendered above and below the visible ones. */
const around = 10
/** On narrower screens, columns marked `isExtra` are hidden, and long texts are wrapped. */
const narrowPx = 640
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

export function LongTable<T>({ rows, columns: all, label }: TableProps<T>) {
  const box = useRef<HTMLDivElement>(null)
  /** The index of the first visible row. */
  const [first, setFirst] = useState(0)
  useEffect(() => {
    setFirst(0)
    if (box.current !== null) box.current.scrollTop = 0
  }, [rows])
  const isNarrow = window.innerWidth < narrowPx
  const rowPx = isNarrow ? 54 : 30
  const isFew = rows.length <= fewRows
  const columns = isNarrow ? all.filter(({ isExtra }) => isExtra !== true) : all
  const heightMax = Math.max(300, window.innerHeight * 0.65)
  const height = Math.min(rows.length * rowPx, heightMax)
  const from = isFew ? 0 : Math.max(0, first - around)
  const to = isFew ? rows.length : Math.min(rows.length, first + Math.ceil(height / rowPx) + around)
  const template = { gridTemplateColumns: columns.map(({ width }) => width).join(' ') }
  return (
    <div
      class={classes(styles.table, isFew ? styles.few : isNarrow && styles.narrow)}
      role="table"
      aria-label={label}
      aria-rowcount={rows.length}
    >
      <div class={classes(styles.row, styles.head)} role="row" style={template}>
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
        ref={box}
        class={styles.rows}
        role="rowgroup"
        tabIndex={0}
        style={isFew ? { maxHeight: `${heightMax}px` } : { height: `${height}px` }}
        onScroll={(event) => setFirst(Math.floor(event.currentTarget.scrollTop / rowPx))}
      >
        <div
          style={
            isFew
              ? {}
              : { height: `${rows.length * rowPx}px`, paddingTop: `${from * rowPx}px`, boxSizing: 'border-box' }
          }
        >
          {rows.slice(from, to).map((row, i) => (
            <div key={from + i} class={styles.row} role="row" aria-rowindex={from + i + 1} style={template}>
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
