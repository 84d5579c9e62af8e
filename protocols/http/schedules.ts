// Scheduled silences in the API: requests, responses, and the ids that link each window's silence to its schedule.
//
//   a schedule                 1f0c2a9e-77b1-8c3d-9a10-000000000000
//   the silence of a window    1f0c2a9e-77b1-8c3d-9a10-01a2f3b4c5d6   (ends with the window's start in milliseconds)
//
// Both are UUIDs of version 8, and all other silences have version 4. No Alertmanager lets a client choose an id, so an
// edited comment or a copy cannot make a silence part of a schedule. A window is one period in which a schedule mutes.

/** GET lists the schedules, and POST adds one. Relative to the Alertmanager's URL. */
export const schedulesPath = 'api/promhive/schedules'
/** GET checks a `Recurrence`, given as parameters, and returns its next windows. */
export const schedulePreviewPath = `${schedulesPath}/preview`
/** DELETE ends the schedule. The response is empty, unless it has `ScheduleWarnings`. */
export const schedulePath = (id: string): string => `${schedulesPath}/${id}`
/** POST skips one window. */
export const scheduleSkipPath = (id: string): string => `${schedulePath(id)}/skip`

/** A matcher with this label and a schedule's id passes no alert. */
export const scheduleMarkerLabel = 'promhive_schedule'

/** When a schedule mutes. */
export type Recurrence = Readonly<{
  /** When windows start: five fields, such as `0 2 * * SUN`. */
  cron: string
  /** The length of each window, such as `2h`. */
  duration: string
  /** Such as `Europe/Berlin`. Default: `UTC`. */
  timezone?: string
  /** The first day on which a window may start, in that time zone: `2027-03-01`. */
  firstDay?: string
  /** The last such day. */
  lastDay?: string
}>

export type ScheduleMatcher = Readonly<{ name: string; value: string; isRegex: boolean; isEqual: boolean }>

export type ScheduleRequest = Recurrence &
  Readonly<{
    matchers: readonly ScheduleMatcher[]
    /** With an access file, the caller's name replaces it. */
    createdBy: string
    comment: string
    annotations?: Readonly<Record<string, string>>
  }>

export type WindowTimes = Readonly<{ startsAt: string; endsAt: string }>

/** `warnings` is absent if there are none. A change that could not be saved to disk causes a warning. */
export type ScheduleWarnings = Readonly<{ warnings?: readonly string[] }>

export type WindowResponse = WindowTimes &
  Readonly<{
    /** The silence exists at the latest when the previous window starts. */
    silenceID: string
    /** `skipped` also if its silence has been expired. */
    state: 'active' | 'pending' | 'skipped'
    /** For a skipped window: the ids of other silences that mute the same alerts during it. */
    stillMutedBy?: readonly string[]
  }>

export type ScheduleResponse = ScheduleRequest &
  ScheduleWarnings &
  Readonly<{
    id: string
    timezone: string
    createdAt: string
    /** The first three windows that are not over. */
    next: readonly WindowResponse[]
    /** All skipped windows that are not over. Absent if there are none. */
    skipped?: readonly WindowResponse[]
  }>

export type SchedulePreviewResponse = ScheduleWarnings & Readonly<{ next: readonly WindowTimes[] }>

export type SkipRequest = Readonly<{
  /**
   * The start of the window, or a day in the schedule's time zone for all windows that start on it. Default: the
   * current window, or else the next one.
   */
  startsAt?: string
}>

/** The skipped window. If a whole day was skipped, `alsoSkipped` has its other windows. */
export type SkipResponse = WindowResponse & ScheduleWarnings & Readonly<{ alsoSkipped?: readonly WindowResponse[] }>

/** Whether `startsAt` of a `SkipRequest` is a day. */
export const isDay = (text: string): boolean => /^\d{4}-\d\d-\d\d$/.test(text)

/** A UUID of version 8. The groups are everything up to its last hyphen, and the window's start in hexadecimal. */
const idPattern = /^([0-9a-f]{8}-[0-9a-f]{4}-8[0-9a-f]{3}-[0-9a-f]{4}-)([0-9a-f]{12})$/
// The positions in a UUID of its version digit and of its last group
const versionIndex = 14
const lastGroupIndex = 24
const lastGroupLength = 12
/** The last group of a schedule's own id. */
const noStart = '0'.repeat(lastGroupLength)

/** Makes a schedule's id from a random UUID: sets its version to 8, and its last group to zeros. */
export const scheduleIdFrom = (uuid: string): string =>
  `${uuid.slice(0, versionIndex)}8${uuid.slice(versionIndex + 1, lastGroupIndex)}${noStart}`

export const isScheduleId = (id: string): boolean => id.endsWith(noStart) && idPattern.test(id)

/** The id of the silence for the window that starts at `startMs`. */
export const occurrenceId = (scheduleId: string, startMs: number): string =>
  scheduleId.slice(0, lastGroupIndex) + startMs.toString(16).padStart(lastGroupLength, '0')

/** An occurrence is the silence of one window. Null for the id of any other silence. */
export function parseOccurrenceId(id: string): Readonly<{ scheduleId: string; startMs: number }> | null {
  const [, prefix, start = noStart] = idPattern.exec(id) ?? []
  return start === noStart ? null : { scheduleId: `${prefix}${noStart}`, startMs: Number.parseInt(start, 16) }
}
