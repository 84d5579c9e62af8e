// A bar for each day of a target. The pointer or the arrow keys choose a day, whose figures are then shown.
import { useMemo, useState } from 'preact/hooks'
import {
  availabilityPercent,
  printPercent,
  type ReportDay,
  type TargetAvailability,
} from '../../../../../protocols/http/availability/reports.ts'
import { runCount } from '../../availability/texts.ts'
import { TooltipCard, type Pointer, type TooltipRow } from '../../graphs/tooltip-card.tsx'
import { capitalized, countText, durationText } from '../../text.ts'
import { barPaths, barStates, dayWidth, fullHeight, type BarState } from './bar-paths.ts'
import styles from './daily-bars.module.css'

const colors: Readonly<Record<BarState, string>> = {
  up: 'color-mix(in oklab, var(--good) 62%, var(--raised))',
  down: 'light-dark(#c62d22, #f2665a)',
  maintenance: 'var(--main)',
  unknown: 'var(--line)',
}

type Props = Readonly<{ target: TargetAvailability; days: readonly ReportDay[] }>

export function DailyBars({ target, days }: Props) {
  const paths = useMemo(() => barPaths(target), [target])
  const [cursor, setCursor] = useState<Readonly<{ day: number; pointer: Pointer }> | null>(null)
  const lastDay = days.length - 1
  const day = Math.min(cursor?.day ?? lastDay, lastDay)
  const { figure, rows } = describeDay(target, day)
  const title = `${days[day]!.date}: ${figure}`

  const moveTo = (wantedDay: number, { left, width, bottom }: DOMRect): void => {
    const nextDay = Math.max(0, Math.min(lastDay, wantedDay))
    setCursor({ day: nextDay, pointer: { x: left + (width * (nextDay + 0.5)) / days.length, y: bottom } })
  }
  const followPointer = ({ clientX, currentTarget }: Readonly<{ clientX: number; currentTarget: Element }>): void => {
    const box = currentTarget.getBoundingClientRect()
    moveTo(Math.floor((days.length * (clientX - box.left)) / box.width), box)
  }
  const daysByKey: Readonly<Record<string, number>> = { ArrowLeft: day - 1, ArrowRight: day + 1, Home: 0, End: lastDay }

  return (
    <div
      class={styles.bars}
      role="slider"
      tabIndex={0}
      aria-label={`Days of ${target.name}`}
      aria-valuemin={0}
      aria-valuemax={lastDay}
      aria-valuenow={day}
      aria-valuetext={[title, ...rows.map(({ name, value }) => `${name} ${value}`)].join(', ')}
      onPointerDown={followPointer}
      onPointerMove={followPointer}
      // A finger leaves as soon as it is lifted, so its tooltip stays until the focus moves
      onPointerLeave={({ pointerType }) => pointerType === 'mouse' && setCursor(null)}
      onPointerCancel={() => setCursor(null)}
      onBlur={() => setCursor(null)}
      onKeyDown={(event) => {
        if (event.key === 'Escape') setCursor(null)
        const wantedDay = daysByKey[event.key]
        if (wantedDay === undefined) return
        event.preventDefault()
        moveTo(wantedDay, event.currentTarget.getBoundingClientRect())
      }}
    >
      <svg viewBox={`0 0 ${days.length * dayWidth} ${fullHeight}`} preserveAspectRatio="none" aria-hidden="true">
        {barStates.map((state) => (
          <path key={state} d={paths[state]} style={{ fill: colors[state] }} />
        ))}
        {cursor !== null && <rect x={day * dayWidth} width={dayWidth} height={fullHeight} />}
      </svg>
      {cursor !== null && <TooltipCard pointer={cursor.pointer} title={title} rows={rows} />}
    </div>
  )
}

function describeDay({ days, runs }: TargetAvailability, day: number): { figure: string; rows: TooltipRow[] } {
  const row = (state: BarState, name: string, amount: number, print: (amount: number) => string): TooltipRow[] =>
    amount > 0 ? [{ color: colors[state], name, value: print(amount) }] : []

  if (runs !== null) {
    const dayRuns = runs.days[day]!
    const count = runCount(dayRuns)
    return {
      figure: count === 1 ? '1 run' : `${countText(count)} runs`,
      rows: [
        ...row('up', 'On time', dayRuns.onTime, countText),
        ...row('down', 'Late', dayRuns.late, countText),
        ...row('down', 'Failed', dayRuns.failed, countText),
      ],
    }
  }
  const durations = days[day]!
  return {
    figure: printPercent(availabilityPercent(durations)),
    rows: barStates.flatMap((state) => row(state, capitalized(state), durations[`${state}Ms`], durationText)),
  }
}

export const Legend = () => (
  <ul class={styles.legend} aria-label="Colours of the bars">
    {(['up', 'down', 'maintenance', 'unknown'] as const).map((state) => (
      <li key={state}>
        <i style={{ background: colors[state] }} /> {capitalized(state)}
      </li>
    ))}
  </ul>
)
