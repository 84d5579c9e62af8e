// The interface through which the API manages schedules (recurring silences). scheduler.ts implements it.
// A window is one period in which a schedule mutes. Users can skip a window, so that it does not mute.
import type { Schedule, Timing } from '../../../../protocols/alertmanager/schedule.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Window } from './calendar.ts'
import type { PlannedWindow } from './timetable.ts'

export type ScheduleDraft = Omit<Schedule, 'id' | 'createdAtMs'>

/** `stillMutedBy`: for a skipped window, the ids of other silences that mute all alerts of the schedule during it. */
export type ListedWindow = PlannedWindow & Readonly<{ stillMutedBy: readonly string[] }>

export type Warnings = Readonly<{ warnings: readonly string[] }>

export type PlannedSchedule = Schedule &
  Warnings &
  Readonly<{ next: readonly ListedWindow[]; skipped: readonly ListedWindow[] }>

/** `next` is the current window, or else the next one. `day` is all windows that start on a day: `2027-03-01`. */
export type WindowChoice = Readonly<
  { kind: 'next' } | { kind: 'start'; startMs: number } | { kind: 'day'; day: string }
>

/**
 * All methods throw PromhiveError: BAD_REQUEST for what is invalid or exceeds a limit, NOT_FOUND for unknown ids. A
 * change resolves when it is durable. If the disk fails, it takes effect all the same, and has a warning.
 */
export interface Schedules {
  /** The schedules that have not ended, and are not past their last window. */
  list(): Promise<readonly PlannedSchedule[]>
  /** Checks a timing, and returns its next windows. */
  preview(timing: Timing): Promise<Warnings & Readonly<{ next: readonly Window[] }>>
  /** Mutes at once if a window is open. */
  add(draft: ScheduleDraft): Promise<PlannedSchedule>
  /** Returns the windows that were skipped: at least one. */
  skip(id: string, choice: WindowChoice): Promise<Warnings & Readonly<{ windows: readonly ListedWindow[] }>>
  /** Also ends the current window. */
  end(id: string): Promise<Warnings>
}

export function notFound(id: string): never {
  throw new PromhiveError('NOT_FOUND', 'schedule not found', { id })
}
