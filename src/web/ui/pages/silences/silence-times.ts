// The start and duration of a silence in its form. Fields that the user has not changed keep the stored times exactly.
import { dayMs, minuteMs } from '../../../../core/base/time/units.ts'
import { readDuration, timeText } from '../../text.ts'
import { readTime } from '../../time/read-time.ts'

export type SilenceTimes = Readonly<{ startsAt: string; endsAt: string }>

/** `start` is '' for now. `duration` counts from the start, or from now if the start has passed. */
export type TimeFields = Readonly<{ start: string; duration: string }>

const minutesPerDay = 24 * 60

/** @param stored null for a new silence. */
export function timeFieldsOf(stored: SilenceTimes | null, nowMs: number): TimeFields {
  if (stored === null) return { start: '', duration: '2h' }

  const startMs = Date.parse(stored.startsAt)
  const remainingMs = Date.parse(stored.endsAt) - Math.max(startMs, nowMs)
  const minutes = Math.max(1, Math.ceil(remainingMs / minuteMs))
  const parts = [`${Math.floor(minutes / minutesPerDay)}d`, `${Math.floor(minutes / 60) % 24}h`, `${minutes % 60}m`]
  return {
    start: startMs > nowMs ? timeText(startMs) : '',
    duration: parts.filter((part) => !part.startsWith('0')).join(''),
  }
}

const dayNames = ['sunday', 'monday', 'tuesday', 'wednesday', 'thursday', 'friday', 'saturday']

/** Parses a time like `readTime`, and also `tomorrow 02:00` and `sunday 02:00`, which means the next such time. */
export function readStart(text: string, nowMs: number): number | null {
  const [, dayWord, clock = ''] = /^\s*([a-z]{3,}),?\s+(\d\d?:\d\d)\s*$/.exec(text.toLowerCase()) ?? []
  if (dayWord === undefined) return readTime(text)

  // Today's date in the displayed time zone, as midnight UTC, so that every day below has 24 hours
  const todayMs = Date.parse(timeText(nowMs).slice(0, 10))
  for (let daysAhead = 0; daysAhead <= 7; daysAhead++) {
    const day = new Date(todayMs + daysAhead * dayMs)
    const isNamedDay = dayWord === 'tomorrow' ? daysAhead === 1 : dayNames[day.getUTCDay()]!.startsWith(dayWord)
    if (!isNamedDay) continue

    const ms = readTime(`${day.toISOString().slice(0, 10)} ${clock}`)
    if (ms === null || ms > nowMs) return ms
  }
  return null
}

/** An empty field means now. Null if the text is not a time. */
const readStartField = (text: string, nowMs: number): number | null =>
  /^\s*(now)?\s*$/.test(text) ? nowMs : readStart(text, nowMs)

/**
 * The times to save, or the name of the invalid field.
 * @param changes only the fields that the user has edited.
 */
export function silenceTimes(
  stored: SilenceTimes | null,
  changes: Partial<TimeFields>,
  nowMs: number,
): SilenceTimes | Readonly<{ invalidField: keyof TimeFields }> {
  if (stored !== null && changes.start === undefined && changes.duration === undefined)
    return { startsAt: stored.startsAt, endsAt: stored.endsAt }

  const { start, duration } = { ...timeFieldsOf(stored, nowMs), ...changes }
  const storedStartMs = stored === null ? nowMs : Date.parse(stored.startsAt)
  // An unchanged start is the stored one, or now if the stored start has passed
  const wantedStartMs = changes.start === undefined ? Math.max(storedStartMs, nowMs) : readStartField(start, nowMs)
  // A start in the past is refused, except within the last minute. For example, `02:00` typed in the evening means a
  // time of today, and the user would not expect it to silence at once
  if (wantedStartMs === null || wantedStartMs <= nowMs - minuteMs) return { invalidField: 'start' }

  const durationMs = readDuration(duration)
  if (durationMs === null) return { invalidField: 'duration' }
  const end = new Date(Math.max(wantedStartMs, nowMs) + durationMs)
  // A huge duration ends after the last possible date
  if (Number.isNaN(end.getTime())) return { invalidField: 'duration' }

  // An active silence keeps its id only if it keeps its start
  const startMs = wantedStartMs > nowMs ? wantedStartMs : Math.min(storedStartMs, nowMs)
  return { startsAt: new Date(startMs).toISOString(), endsAt: end.toISOString() }
}
