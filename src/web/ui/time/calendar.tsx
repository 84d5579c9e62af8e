// A month in which two clicks select a range of days. Days are texts such as 2026-12-31, so the calendar needs no time
// zone.
import { ChevronLeft, ChevronRight } from 'lucide'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { dayMs } from '../../../core/base/time/units.ts'
import { Button } from '../design/button.tsx'
import styles from './calendar.module.css'

/** `2026-12-31`. */
const dayAt = (ms: number): string => new Date(ms).toISOString().slice(0, 10)
const formatDay = (day: string, options: Intl.DateTimeFormatOptions): string =>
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
  const [firstClickedDay, setFirstClickedDay] = useState<string | null>(null)
  const grid = useRef<HTMLDivElement>(null)
  const hasMovedByKey = useRef(false)
  useLayoutEffect(() => {
    if (hasMovedByKey.current) grid.current!.querySelector<HTMLElement>('[tabindex="0"]')?.focus()
    hasMovedByKey.current = false
  }, [cursor])

  const month = new Date(`${cursor.slice(0, 7)}-01`)
  const startMs = Date.UTC(month.getUTCFullYear(), month.getUTCMonth())
  const previousMonthMs = Date.UTC(month.getUTCFullYear(), month.getUTCMonth() - 1)
  const nextMonthMs = Date.UTC(month.getUTCFullYear(), month.getUTCMonth() + 1)
  const days = Array.from({ length: (nextMonthMs - startMs) / dayMs }, (_, i) => dayAt(startMs + i * dayMs))
  // Monday is in column 1, whereas `getUTCDay` counts from 0 for Sunday
  const firstColumn = ((month.getUTCDay() + 6) % 7) + 1

  const selectDay = (day: string): void => {
    const [earlier, later] = [firstClickedDay ?? day, day].toSorted()
    choose(earlier!, later!)
    setFirstClickedDay(firstClickedDay === null && !isOneDay ? day : null)
    setCursor(day)
  }
  const moveByKey = (event: KeyboardEvent): void => {
    const stepDays = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -7, ArrowDown: 7 }[event.key]
    if (stepDays === undefined) return
    event.preventDefault()
    hasMovedByKey.current = true
    setCursor(dayAt(Date.parse(cursor) + stepDays * dayMs))
  }

  return (
    <div role="group" aria-label="Calendar">
      <div class={styles.month}>
        <Button
          kind="plain"
          icon={ChevronLeft}
          isRepeatable
          label="Previous month"
          onClick={() => setCursor(dayAt(previousMonthMs))}
        />
        <b aria-live="polite">{formatDay(cursor, { month: 'long', year: 'numeric' })}</b>
        <Button
          kind="plain"
          icon={ChevronRight}
          isRepeatable
          label="Next month"
          onClick={() => setCursor(dayAt(nextMonthMs))}
        />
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
            style={i === 0 ? { gridColumnStart: firstColumn } : undefined}
            tabIndex={day === cursor ? 0 : -1}
            aria-label={formatDay(day, { dateStyle: 'long' })}
            aria-pressed={day >= first && day <= last}
            aria-current={day === today ? 'date' : undefined}
            data-end={day === first || day === last || undefined}
            onClick={() => selectDay(day)}
          >
            {i + 1}
          </button>
        ))}
      </div>
    </div>
  )
}
