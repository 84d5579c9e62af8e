// What users see of a schedule, and choose from: its next windows, its skips and its warnings. Users can skip a window.
import type { Schedule } from '../../../../protocols/alertmanager/schedule.ts'
import { parseOccurrenceId } from '../../../../protocols/http/schedules.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { smallest } from '../../../core/base/extremes.ts'
import { zoneDataWarning } from '../../../core/base/time-zone.ts'
import { zoneNameWarning } from '../../../core/base/time/zone-names.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import type { Route } from '../routing/route.ts'
import type { Silence } from '../shared-state.ts'
import { shortBreakWarning, type ScheduleWarning } from './breaks.ts'
import type { Window } from './calendar.ts'
import { scheduleLimits } from './schedule-limits.ts'
import type { ListedWindow, WindowChoice } from './schedules.ts'
import type { PlannedWindow, Timetable } from './timetable.ts'

/**
 * The upcoming windows and the warnings of a schedule. A plan is valid from `madeMs` until `dueMs`, when the next
 * window or its silence (an "occurrence") starts or ends.
 */
export type Plan = Readonly<{
  next: readonly PlannedWindow[]
  skipped: readonly PlannedWindow[]
  warnings: readonly ScheduleWarning[]
  madeMs: number
  dueMs: number
}>

/** The number of upcoming windows in a plan. */
export const windowsPerPlan = 3
const movedWindowWarning =
  'a window also has a silence at another time, because time zone data has changed or differs between peers. ' +
  'Give all peers the same tzdata'

/** @param trees the roots of all routing trees, whose `group_interval` the breaks between windows must exceed. */
export function makePlan(schedule: Schedule, timetable: Timetable, trees: readonly Route[], nowMs: number): Plan {
  const windows = timetable.windows().take(windowsPerPlan).toArray()
  const boundariesMs = windows.flatMap((window) => [
    window.startMs,
    window.endMs,
    ...timetable.unexpired(window).flatMap(({ startsAtMs, endsAtMs }) => [startsAtMs, endsAtMs]),
  ])
  const shortBreaks = shortBreakWarning(timetable.calendar.longestBreakMs(), schedule.matchers, trees)
  return {
    next: windows.map((window) => timetable.planned(window)),
    skipped: timetable.skipped(),
    warnings: [
      shortBreaks,
      seriousWarning(zoneNameWarning(schedule.timezone)),
      seriousWarning(zoneDataWarning(schedule.timezone)),
      minorWarning(timetable.hasMovedWindow() ? movedWindowWarning : null),
      minorWarning(timetable.calendar.cron.warning()),
    ].filter((warning) => warning !== null),
    madeMs: nowMs,
    dueMs: smallest(boundariesMs.filter((ms) => ms > nowMs)),
  }
}

function seriousWarning(text: string | null): ScheduleWarning | null {
  return text === null ? null : { text, isSerious: true }
}

function minorWarning(text: string | null): ScheduleWarning | null {
  return text === null ? null : { text, isSerious: false }
}

/**
 * The windows that a user wants to skip: the next one, the one with a given start, or all that start on a day.
 * @throws PromhiveError BAD_REQUEST if there is no such window.
 */
export function chosenWindows(timetable: Timetable, choice: WindowChoice): Window[] {
  const { skippableWindows } = scheduleLimits
  const windows = timetable.windows().take(skippableWindows)
  const day = choice.kind === 'day' ? timetable.calendar.day(choice.day) : null
  const isChosen = ({ startMs }: Window): boolean => {
    if (choice.kind === 'start') return startMs === choice.startMs
    if (day !== null) return startMs >= day.startMs && startMs < day.endMs
    return true
  }
  const countMax = choice.kind === 'day' ? skippableWindows : 1
  const chosen = windows.filter(isChosen).take(countMax).toArray()
  if (chosen.length > 0) return chosen
  throw new PromhiveError('BAD_REQUEST', `cannot skip: none of the next ${skippableWindows} windows starts then`)
}

/** Adds to each skipped window the `silences` that still mute it. */
export function withStillMutedBy(
  windows: readonly PlannedWindow[],
  { id, matchers }: Schedule,
  silences: readonly Silence[],
): ListedWindow[] {
  const isOtherSilence = (silence: Silence): boolean => parseOccurrenceId(silence.id)?.scheduleId !== id
  const hasSkips = windows.some(({ state }) => state === 'skipped')
  const covering = hasSkips ? silences.filter((silence) => covers(silence, matchers) && isOtherSilence(silence)) : []
  return windows.map((window) => {
    const overlapping = covering.filter(
      ({ startsAtMs, endsAtMs }) => startsAtMs < window.endMs && endsAtMs > window.startMs,
    )
    return { ...window, stillMutedBy: window.state === 'skipped' ? overlapping.map((silence) => silence.id) : [] }
  })
}

/** Whether a silence mutes every alert that these matchers select, judged by comparing matchers literally. */
function covers({ matcherSets }: Silence, matchers: readonly Matcher[]): boolean {
  const isAmong = (wanted: Matcher): boolean =>
    matchers.some(({ name, kind, value }) => name === wanted.name && kind === wanted.kind && value === wanted.value)
  return matcherSets.some((set) => set.every(isAmong))
}
