// The windows of one schedule at one moment, each with its occurrences: the silences that were created for it.
//
// A window usually has one occurrence. It has two if peers have different time zone data, or if that data has changed
// since the occurrence was created. Both then mute, because no peer can tell whose data is right, and because a peer
// would mistake an expired occurrence for a user's skip. Release 0.9 does expire the occurrences of other peers, and
// creates its own. So a window counts as skipped only if all its occurrences have expired.
//
// A schedule is a recurring silence, and a window is one period in which it mutes. A user skips a window by expiring
// its occurrence early.
import type { Schedule } from '../../../../protocols/alertmanager/schedule.ts'
import { occurrenceId, parseOccurrenceId } from '../../../../protocols/http/schedules.ts'
import { silenceState, type Silence } from '../shared-state.ts'
import type { Calendar, Window } from './calendar.ts'

export type PlannedWindow = Window & Readonly<{ silenceId: string; state: 'active' | 'pending' | 'skipped' }>

const dayMs = 86_400_000

/** The window that an occurrence was created for, as its id records it. Other time zone data may give another. */
export function windowOfOccurrence(id: string, { durationMs }: Schedule): Window {
  const { startMs } = parseOccurrenceId(id)!
  return { startMs, endMs: startMs + durationMs }
}

export class Timetable {
  readonly calendar: Calendar
  readonly #schedule: Schedule
  readonly #nowMs: number
  /** The occurrences, by the start of their window in this peer's calendar. */
  readonly #byStart = new Map<number, Silence[]>()

  constructor(schedule: Schedule, calendar: Calendar, occurrences: readonly Silence[], nowMs: number) {
    this.calendar = calendar
    this.#schedule = schedule
    this.#nowMs = nowMs
    for (const occurrence of occurrences) {
      const { startMs, endMs } = windowOfOccurrence(occurrence.id, schedule)
      // Occurrences that ended more than a day ago are ignored
      const window = endMs < nowMs - dayMs ? null : calendar.windowNear(startMs)
      if (window !== null) this.#byStart.set(window.startMs, [...this.occurrences(window), occurrence])
    }
  }

  /** The windows that are not over, by this peer's calendar or by one of their occurrences. In order. */
  *windows(): Generator<Window> {
    const isLate = (window: Window): boolean => window.endMs <= this.#nowMs && this.unexpired(window).length > 0
    yield* this.#knownWindows().filter(isLate)
    yield* this.calendar.windows(this.#nowMs)
  }

  /** All skipped windows that are not over, however distant. */
  skipped(): PlannedWindow[] {
    return this.#knownWindows()
      .filter(({ endMs }) => endMs > this.#nowMs)
      .map((window) => this.planned(window))
      .filter(({ state }) => state === 'skipped')
  }

  occurrences({ startMs }: Window): readonly Silence[] {
    return this.#byStart.get(startMs) ?? []
  }

  unexpired(window: Window): Silence[] {
    return this.occurrences(window).filter((one) => silenceState(one, this.#nowMs) !== 'expired')
  }

  /** The state of a window, and the id of its silence. The id that this peer calculates is preferred. */
  planned(window: Window): PlannedWindow {
    const ownId = occurrenceId(this.#schedule.id, window.startMs)
    for (const state of ['active', 'pending'] as const) {
      const ids = this.occurrences(window).flatMap((one) => (silenceState(one, this.#nowMs) === state ? one.id : []))
      if (ids.length > 0) return { ...window, silenceId: ids.includes(ownId) ? ownId : ids[0]!, state }
    }
    const isSkipped = this.occurrences(window).some((one) => !this.#hasRunOut(one))
    return { ...window, silenceId: ownId, state: isSkipped ? 'skipped' : 'pending' }
  }

  /** Whether a current or later window has an occurrence that was calculated with other time zone data. */
  hasMovedWindow(): boolean {
    return this.#knownWindows().some((window) =>
      this.unexpired(window).some(({ id }) => parseOccurrenceId(id)!.startMs !== window.startMs),
    )
  }

  /**
   * Returns the occurrences that must be expired early. Two occurrences of a window together mute for longer than one.
   * If the extra time takes half of the break or more, an outage might never page, so the later occurrence is expired
   * when the earlier one ends.
   */
  overdue(): Silence[] {
    return this.#knownWindows().flatMap((window) => {
      const finished = this.occurrences(window).find((one) => this.#hasRunOut(one))
      if (finished === undefined) return []
      const breakMs = this.calendar.longestBreakMs()
      return this.unexpired(window).filter(({ endsAtMs }) => endsAtMs - finished.endsAtMs >= breakMs / 2)
    })
  }

  /** Whether an occurrence has expired at the end of its window, and not by a skip. */
  #hasRunOut({ id, endsAtMs }: Silence): boolean {
    return endsAtMs <= this.#nowMs && endsAtMs >= windowOfOccurrence(id, this.#schedule).endMs
  }

  /** The windows that have an occurrence, in order. */
  #knownWindows(): Window[] {
    const startsMs = [...this.#byStart.keys()].sort((a, b) => a - b)
    return startsMs.map((startMs) => ({ startMs, endMs: startMs + this.#schedule.durationMs }))
  }
}
