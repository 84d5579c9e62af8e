// A month in which two clicks select a range of days. Days are texts such as 2026-12-31, so the calendar needs no time
// zone.
import { ChevronLeft, ChevronRight } from 'lucide'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { Button } from '../design/button.tsx'
import styles from './calendar.module.css'

const dayMs = 86_400_000
const dayAt = (ms: number): string => new Date(ms).toISOString().slice(0, 10)
const nameOf = (day: string, options: Intl.DateTimeFormatOptions): string =>
  new Date(day).toLocaleDateString('en-GB', { ...options, timeZone: 'UTC' })

type Props = Readonly<{
  /** `first` and `last` are the ends of the selected range. */
  first: string
  last: string
  today: string
  /** Whether each click selects a day of its own. */
  isOneDay?: boolean
  choose: (first: string, last: string) => void
}>

export function Calendar({ first, last, today, isOneDay = false, choose }: Props) {
  /** The day that the Tab key reaches. Its month is shown. */
  const [cursor, setCursor] = useState(Number.isNaN(Date.parse(last)) ? today : last)
  /** The day of the first click, until the second. */
  const [begun, setBegun] = useState<string | null>(null)
  const grid = useRef<HTMLDivElement>(null)
  const hasMovedByKey = useRef(false)
  useLayoutEffect(() => {
    if (hasMovedByKey.current) grid.current!.querySelector<HTMLElement>('[tabindex="0"]')?.focus()
    hasMovedByKey.current = false
  }, [cursor])
  const month = new Date(`${cursor.slice(0, 7)}-01`)
  /** The start of the month that is `by` months after the shown one. */
  const monthMs = (by: number): number => Date.UTC(month.getUTCFullYear(), month.getUTCMonth() + by)
  const days = Array.from({ length: (monthMs(1) - monthMs(0)) / dayMs }, (_, i) => dayAt(monthMs(0) + i * dayMs))
  const click = (day: string): void => {
    const [earlier, later] = [begun ?? day, day].toSorted()
    choose(earlier!, later!)
    setBegun(begun === null && !isOneDay ? day : null)
    setCursor(day)
  }
  const moveByKey = (event: KeyboardEvent): void => {
    const by = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -7, ArrowDown: 7 }[event.key]
    if (by === undefined) return
    event.preventDefault()
    hasMovedByKey.current = true
    setCursor(dayAt(Date.parse(cursor) + by * dayMs))
  }
  return (
    <div role="group" aria-label="Calendar">
      <div class={styles.month}>
        <Button kind="plain" icon={ChevronLeft} label="Previous month" onClick={() => setCursor(dayAt(monthMs(-1)))} />
        <b aria-live="polite">{nameOf(cursor, { month: 'long', year: 'numeric' })}</b>
        <Button kind="plain" icon={ChevronRight} label="Next month" onClick={() => setCursor(dayAt(monthMs(1)))} />
      </div>
      <div ref={grid} class={styles.days} onKeyDown={moveByKey}>
        {['Mo', 'Tu', 'We', 'Th', 'Fr', 'Sa', 'Su'].map((name) => (
          <span key={name} aria-hidden="true">
            {name}
          </span>
        ))}
        {days.map((day, i) => (
          <button
            key={day}
            type="button"
            style={i === 0 ? { gridColumnStart: ((month.getUTCDay() + 6) % 7) + 1 } : undefined}
            tabIndex={day === cursor ? 0 : -1}
            aria-label={nameOf(day, { dateStyle: 'long' })}
            aria-pressed={day >= first && day <= last}
            aria-current={day === today ? 'date' : undefined}
            data-end={day === first || day === last || undefined}
            onClick={() => click(day)}
          >
            {i + 1}
          </button>
        ))}
      </div>
    </div>
  )
}
