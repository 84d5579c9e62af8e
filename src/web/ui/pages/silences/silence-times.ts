// The start and duration of a silence in its form. Fields that the user has not changed keep the stored times exactly.
import { readDuration, timeText } from '../../text.ts'
import { readTime } from '../../time/read-time.ts'

export type SilenceTimes = Readonly<{ startsAt: string; endsAt: string }>

/** `start` is '' for now. `duration` counts from the start, or from now if the start has passed. */
export type TimeFields = Readonly<{ start: string; duration: string }>

/** @param stored null for a new silence. */
export function timeFieldsOf(stored: SilenceTimes | null, nowMs: number): TimeFields {
  if (stored === null) return { start: '', duration: '2h' }
  const startMs = Date.parse(stored.startsAt)
  const minutes = Math.max(1, Math.ceil((Date.parse(stored.endsAt) - Math.max(startMs, nowMs)) / 60_000))
  const parts = [`${Math.floor(minutes / 1440)}d`, `${Math.floor(minutes / 60) % 24}h`, `${minutes % 60}m`]
  return {
    start: startMs > nowMs ? timeText(startMs) : '',
    duration: parts.filter((part) => !part.startsWith('0')).join(''),
  }
}

const dayNames = ['sunday', 'monday', 'tuesday', 'wednesday', 'thursday', 'friday', 'saturday']

/** Reads what `readTime` reads, and also `tomorrow 02:00` and `sunday 02:00`, which is the next such time. */
export function readStart(text: string, nowMs: number): number | null {
  const [, word, clock = ''] = /^\s*([a-z]{3,}),?\s+(\d\d?:\d\d)\s*$/.exec(text.toLowerCase()) ?? []
  if (word === undefined) return readTime(text)

  // Today's date in the displayed time zone, as midnight UTC, so that every day below has 24 hours
  const todayMs = Date.parse(timeText(nowMs).slice(0, 10))
  for (let days = 0; days <= 7; days++) {
    const day = new Date(todayMs + days * 86_400_000)
    if (word === 'tomorrow' ? days !== 1 : !dayNames[day.getUTCDay()]!.startsWith(word)) continue
    const ms = readTime(`${day.toISOString().slice(0, 10)} ${clock.padStart(5, '0')}`)
    if (ms === null || ms > nowMs) return ms
  }
  return null
}

/** The times to save, or the name of the invalid field. @param changes only the fields that the user has edited. */
export function silenceTimes(
  stored: SilenceTimes | null,
  changes: Partial<TimeFields>,
  nowMs: number,
): SilenceTimes | Readonly<{ invalidField: keyof TimeFields }> {
  if (stored !== null && changes.start === undefined && changes.duration === undefined)
    return { startsAt: stored.startsAt, endsAt: stored.endsAt }
  const { start, duration } = { ...timeFieldsOf(stored, nowMs), ...changes }
  const storedMs = stored === null ? nowMs : Date.parse(stored.startsAt)
  // An unchanged start is the stored one, or now if that has passed. An empty one is now. Null if it is unreadable
  const wantedMs =
    changes.start === undefined
      ? Math.max(storedMs, nowMs)
      : /^\s*(now)?\s*$/.test(start)
        ? nowMs
        : readStart(start, nowMs)
  // `02:00`, typed in the evening, is a time of today, and must not silence at once. The current minute is accepted
  if (wantedMs === null || wantedMs <= nowMs - 60_000) return { invalidField: 'start' }
  const end = new Date(Math.max(wantedMs, nowMs) + (readDuration(duration) ?? NaN))
  if (Number.isNaN(end.getTime())) return { invalidField: 'duration' }
  // An active silence keeps its id only if it keeps its start
  const startMs = wantedMs > nowMs ? wantedMs : Math.min(storedMs, nowMs)
  return { startsAt: new Date(startMs).toISOString(), endsAt: end.toISOString() }
}
