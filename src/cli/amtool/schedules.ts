// `silence add --schedule`, and `silence schedule list`, `skip` and `end`. Only Promhive's Alertmanager has schedules.
import {
  isDay,
  schedulePath,
  scheduleSkipPath,
  schedulesPath,
  type ScheduleRequest,
  type ScheduleResponse,
  type SkipRequest,
  type SkipResponse,
  type WindowResponse,
} from '../../../protocols/http/schedules.ts'
import { printMatcher } from '../../alerting/alertmanager/matching/matchers.ts'
import { formatTime } from '../../alerting/template/time.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { timeZone, utc } from '../../core/base/time-zone.ts'
import { machineZoneName } from '../../core/base/time/zone-names.ts'
import { readTime } from './alerts.ts'
import { Refusal } from './client.ts'
import { table, toLabelMatcher } from './format.ts'
import { parseMatchers } from './matchers.ts'
import type { Session } from './session.ts'
import { annotationsToAdd, printWarnings, toApiMatcher, type SilenceToAdd } from './silences.ts'

/** A flag that is not given is ''. */
export type ScheduleFlags = Readonly<{ schedule: string; timezone: string; firstDay: string; lastDay: string }>

function refuse(message: string): never {
  throw new PromhiveError('BAD_REQUEST', message)
}

/** Whether `silence add` is to add a schedule. */
export function asksForSchedule({ schedule, timezone, firstDay, lastDay }: ScheduleFlags): boolean {
  const hasDependentFlags = timezone !== '' || firstDay !== '' || lastDay !== ''
  if (schedule === '' && hasDependentFlags) refuse('--timezone, --first-day and --last-day need --schedule')
  return schedule !== ''
}

/** Prints the id, like `silence add`. The next windows go to standard error, for a person to check. */
export async function addSchedule(
  words: readonly string[],
  flags: SilenceToAdd & ScheduleFlags,
  session: Session,
): Promise<void> {
  const matchers = parseMatchers(words, session.mode)
  if (matchers.length === 0) refuse('no matchers specified')
  if (flags.start !== '' || flags.end !== '')
    refuse('--schedule takes --first-day and --last-day instead of --start and --end')
  if (flags.requireComment && flags.comment === '') refuse('comment required by config')

  const request: ScheduleRequest = {
    matchers: matchers.map(toApiMatcher),
    cron: flags.schedule,
    duration: flags.duration,
    timezone:
      flags.timezone ||
      (machineZoneName(Date.now()) ??
        refuse('cannot tell the time zone of this machine: give --timezone, such as --timezone=Europe/Berlin')),
    ...(flags.firstDay !== '' && { firstDay: flags.firstDay }),
    ...(flags.lastDay !== '' && { lastDay: flags.lastDay }),
    createdBy: flags.author,
    comment: flags.comment,
    ...annotationsToAdd(flags, session),
  }
  const added = await explainIfUnsupported(session.client().post<ScheduleResponse>(`/${schedulesPath}`, request))
  session.io.write(`${added.id}\n`)
  for (const window of added.next) session.io.printError(`Mutes ${windowText(window, added.timezone)}`)
  printWarnings(added, session)
}

export async function listSchedules(
  { quiet, isJson }: Readonly<{ quiet: boolean; isJson: boolean }>,
  session: Session,
): Promise<void> {
  const schedules = await allSchedules(session)
  if (quiet) return session.io.write(schedules.map(({ id }) => `${id}\n`).join(''))
  if (isJson) return session.io.write(`${JSON.stringify(schedules)}\n`)

  const hasLaterSkips = schedules.some((schedule) => laterSkips(schedule).length > 0)
  const rows = schedules.map((schedule) => {
    const { id, matchers, cron, duration, timezone, lastDay, next, createdBy, comment } = schedule
    const startText = (window: WindowResponse): string => weekdayAndTimeText(window.startsAt, timezone)
    const until = lastDay === undefined ? '' : `, until ${lastDay}`
    const [upcoming] = next
    return [
      id,
      matchers.map((matcher) => printMatcher(toLabelMatcher(matcher))).join(' '),
      `${cron} for ${duration}, ${timezone}${until}`,
      upcoming === undefined ? '' : `${startText(upcoming)} (${upcoming.state}${stillMutedText(upcoming)})`,
      createdBy,
      comment,
      ...(hasLaterSkips ? [laterSkips(schedule).map(startText).join(', ')] : []),
    ]
  })
  const header = ['ID', 'Matchers', 'Schedule', 'Window', 'Created By', 'Comment']
  session.io.write(table(hasLaterSkips ? [...header, 'Later Skips'] : header, rows))
  for (const schedule of schedules) printWarnings(schedule, session, `schedule ${schedule.id}: `)
}

/** The skipped windows except `next[0]`, the current or next window, which the column "Window" already shows. */
const laterSkips = ({ next, skipped = [] }: ScheduleResponse): WindowResponse[] =>
  skipped.filter(({ startsAt }) => startsAt !== next[0]?.startsAt)

/** For a window that is skipped, names the silences that mute its alerts nevertheless; '' if there are none. */
const stillMutedText = ({ stillMutedBy }: WindowResponse): string =>
  stillMutedBy === undefined ? '' : `, but muted by the silence ${stillMutedBy.join(' and ')}`

/** @param start a time or a day; '' for the current window, or else the next one. */
export async function skipWindow(id: string, start: string, session: Session): Promise<void> {
  const readDayOrTime = (text: string): string => (isDay(text) ? text : readTime(text))
  const request: SkipRequest = start === '' ? {} : { startsAt: readDayOrTime(start) }

  const schedules = await allSchedules(session)
  const schedule = schedules.find((candidate) => candidate.id === id)
  if (schedule === undefined) refuse(noSchedule(id))
  const { timezone, skipped = [] } = schedule

  const response = await session.client().post<SkipResponse>(`/${scheduleSkipPath(id)}`, request)
  for (const window of [response, ...(response.alsoSkipped ?? [])])
    session.io.write(`Skipped ${windowText(window, timezone)}${stillMutedText(window)}\n`)
  if (skipped.some(({ startsAt }) => startsAt === response.startsAt))
    session.io.printError('That window had already been skipped. To skip a later one, give its day as --start')
  printWarnings(response, session)
}

export async function endSchedules(ids: readonly string[], session: Session): Promise<void> {
  const schedules = await allSchedules(session)
  const existingIds = new Set(schedules.map(({ id }) => id))
  for (const id of ids) if (!existingIds.has(id)) refuse(noSchedule(id))
  for (const id of new Set(ids)) printWarnings(await session.client().delete(`/${schedulePath(id)}`), session)
}

const noSchedule = (id: string): string => `there is no schedule ${id}: see \`silence schedule list\``

const allSchedules = (session: Session): Promise<ScheduleResponse[]> =>
  explainIfUnsupported(session.client().get<ScheduleResponse[]>(`/${schedulesPath}`))

/** Explains the response of an Alertmanager that lacks the path. */
async function explainIfUnsupported<T>(response: Promise<T>): Promise<T> {
  try {
    return await response
  } catch (thrown) {
    if (!(thrown instanceof Refusal) || ![404, 405].includes(thrown.status)) throw thrown
    return refuse(`this Alertmanager has no schedules: use a peer that runs a current Promhive (${thrown.message})`)
  }
}

function weekdayAndTimeText(time: string, timezone: string): string {
  const timeNs = BigInt(Date.parse(time)) * 1_000_000n
  return formatTime(timeNs, 'Mon 2006-01-02 15:04 MST', timeZone(timezone) ?? utc)
}

const windowText = ({ startsAt, endsAt }: WindowResponse, timezone: string): string =>
  `${weekdayAndTimeText(startsAt, timezone)} to ${weekdayAndTimeText(endsAt, timezone)}`
