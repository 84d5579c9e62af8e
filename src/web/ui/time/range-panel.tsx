// The popover of the time picker: presets, a calendar, and both ends as text.
import { ChevronLeft, ChevronRight, ZoomOut } from 'lucide'
import { useState } from 'preact/hooks'
import { Button, Joined } from '../design/button.tsx'
import { MenuItem, MenuItems } from '../design/menu.tsx'
import { Problem } from '../design/notice.tsx'
import { nowMs } from '../server/clock.ts'
import { timeText, zoneText } from '../text.ts'
import { Calendar } from './calendar.tsx'
import { PanelFrame } from './panel-frame.tsx'
import styles from './range-panel.module.css'
import { calendarRanges, endText, rangeText, readEnd } from './range-text.ts'
import { resolveRange, shifts, type RangeShift, type TimeRange } from './range.ts'
import { timeOf } from './times.ts'

const lengths = ['5m', '15m', '30m', '1h', '3h', '6h', '12h', '24h', '2d', '7d', '30d', '90d']
const presets: readonly TimeRange[] = [
  ...lengths.map((length) => ({ from: `now-${length}`, to: 'now' })),
  ...Object.values(calendarRanges),
]

export type PanelProps = Readonly<{
  range: TimeRange
  set: (range: TimeRange) => void
  /** Moves the range, or zooms out. */
  move: (shift: RangeShift) => void
  close: () => void
}>

export function RangePanel({ range, set, move, close }: PanelProps) {
  const now = nowMs()
  // `now-1d` is the same as `now-24h`
  const isChosen = (preset: TimeRange): boolean =>
    preset.to === range.to && resolveRange(preset, now).startMs === resolveRange(range, now).startMs
  return (
    <PanelFrame close={close}>
      <div class={styles.presets}>
        <MenuItems>
          {presets.map((preset) => (
            <MenuItem key={preset.from} isChosen={isChosen(preset)} onClick={() => set(preset)}>
              {rangeText(preset, now)}
            </MenuItem>
          ))}
        </MenuItems>
      </div>
      <TypedRange key={`${range.from} ${range.to}`} range={range} set={set} />
      <Joined class={styles.steps}>
        <Button icon={ChevronLeft} isRepeatable children="Earlier" onClick={() => move(shifts.earlier)} />
        <Button
          icon={ChevronRight}
          isRepeatable
          children="Later"
          disabled={range.to === 'now'}
          onClick={() => move(shifts.later)}
        />
        <Button icon={ZoomOut} isRepeatable children="Zoom out" onClick={() => move(shifts.zoomOut)} />
      </Joined>
    </PanelFrame>
  )
}

/** Why the range is invalid; '' if it is valid. An end is null if its text is not a time. */
function rangeProblem(startMs: number | null, endMs: number | null): string {
  if (startMs === null || endMs === null) return 'Type a time such as now-6h, 14:30 or 2026-12-31 14:30.'
  return startMs >= endMs ? 'The start must be before the end.' : ''
}

function TypedRange({ range, set }: Pick<PanelProps, 'range' | 'set'>) {
  const [typed, setTyped] = useState({ from: endText(range.from), to: endText(range.to) })
  /** An invalid range is marked only after the user has tried to apply it. */
  const [hasTried, setTried] = useState(false)

  const now = nowMs()
  const from = readEnd(typed.from, 'start')
  const to = readEnd(typed.to, 'end')
  const startMs = from === null ? null : timeOf(from, now, 'start')
  const endMs = to === null ? null : timeOf(to, now, 'end')
  const isUnreadable = startMs === null || endMs === null
  const problem = rangeProblem(startMs, endMs)

  // The fields are not a <form> with a submit handler, because the picker may be inside the form of a query
  const apply = (): void => (problem === '' ? set({ from: from!, to: to! }) : setTried(true))
  const applyOnEnter = (event: KeyboardEvent): void => {
    if (event.key !== 'Enter') return
    event.preventDefault()
    apply()
  }
  const field = (label: string, name: 'from' | 'to', ms: number | null) => (
    <label>
      {label}
      <input
        value={typed[name]}
        spellcheck={false}
        aria-invalid={hasTried && (isUnreadable ? ms === null : problem !== '')}
        onInput={(event) => setTyped({ ...typed, [name]: event.currentTarget.value })}
        onKeyDown={applyOnEnter}
      />
    </label>
  )
  const dayOf = (ms: number | null): string => timeText(ms ?? now).slice(0, 10)
  return (
    <div class={styles.typed}>
      <Calendar
        first={dayOf(startMs)}
        last={dayOf(endMs)}
        today={dayOf(now)}
        choose={(first, last) =>
          setTyped({ from: `${first} 00:00:00`, to: last === dayOf(now) ? 'now' : `${last} 23:59:59` })
        }
      />
      {field('From', 'from', startMs)}
      {field('Until', 'to', endMs)}
      <Problem text={hasTried ? problem : ''} />
      <div class={styles.apply}>
        <span class="quiet small">Times are in {zoneText()}</span>
        <Button kind="primary" onClick={apply}>
          Apply
        </Button>
      </div>
    </div>
  )
}
