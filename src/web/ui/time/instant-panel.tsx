// The popover for an evaluation time: presets, a calendar, and the time as text. The range keeps its length, and ends
// at that time.
import { useState } from 'preact/hooks'
import { Button } from '../design/button.tsx'
import { MenuItem, MenuItems } from '../design/menu.tsx'
import { Problem } from '../design/notice.tsx'
import { nowMs } from '../server/clock.ts'
import { timeText, zoneText } from '../text.ts'
import { Calendar } from './calendar.tsx'
import { PanelFrame } from './panel-frame.tsx'
import styles from './range-panel.module.css'
import { readEnd } from './range-text.ts'
import { lastRange, rangeBetween, resolveRange } from './range.ts'
import type { RangeProps } from './time-picker.tsx'
import { timeOf } from './times.ts'

const presets = Object.entries({
  Now: 'now',
  '5 minutes ago': 'now-5m',
  '15 minutes ago': 'now-15m',
  '1 hour ago': 'now-1h',
  '6 hours ago': 'now-6h',
  '1 day ago': 'now-1d',
  '1 week ago': 'now-1w',
})

function readInstant(text: string): number | null {
  const end = readEnd(text, 'end')
  return end === null ? null : timeOf(end, nowMs(), 'end')
}

/** @param end the present evaluation time, as it is typed. */
export function InstantPanel({ range, end, set, close }: RangeProps & Readonly<{ end: string; close: () => void }>) {
  const [typed, setTyped] = useState(end)
  /** An invalid time is marked only after the user has tried to apply it. */
  const [hasTried, setTried] = useState(false)
  const choose = (text: string): void => {
    const ms = readInstant(text)
    if (ms === null) return setTried(true)

    const { startMs, endMs } = resolveRange(range, nowMs())
    const lengthMs = endMs - startMs
    if (text.trim() !== 'now') set(rangeBetween(ms - lengthMs, ms))
    else set(range.to === 'now' ? range : lastRange(lengthMs))
  }
  const chooseOnEnter = (event: KeyboardEvent): void => {
    if (event.key !== 'Enter') return
    event.preventDefault()
    choose(typed)
  }

  const typedMs = readInstant(typed)
  const isInvalid = hasTried && typedMs === null
  const [day, clock] = timeText(typedMs ?? nowMs()).split(' ') as [string, string]
  return (
    <PanelFrame close={close}>
      <div class={styles.presets}>
        <MenuItems>
          {presets.map(([name, time]) => (
            <MenuItem key={name} isChosen={time === end} onClick={() => choose(time)}>
              {name}
            </MenuItem>
          ))}
        </MenuItems>
      </div>
      <div class={styles.typed}>
        <Calendar
          first={day}
          last={day}
          today={timeText(nowMs()).slice(0, 10)}
          isOneDay
          choose={(chosen) => setTyped(`${chosen} ${clock}`)}
        />
        <label>
          Time
          <input
            value={typed}
            spellcheck={false}
            aria-invalid={isInvalid}
            onInput={(event) => setTyped(event.currentTarget.value)}
            onKeyDown={chooseOnEnter}
          />
        </label>
        <Problem text={isInvalid ? 'Type a time such as now-6h, 14:30 or 2026-12-31 14:30.' : ''} />
        <div class={styles.apply}>
          <span class="quiet small">Times are in {zoneText()}</span>
          <Button kind="primary" onClick={() => choose(typed)}>
            Apply
          </Button>
        </div>
      </div>
    </PanelFrame>
  )
}
