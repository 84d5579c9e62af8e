// `silence add --schedule`, and `silence schedule list`, `skip` and `end`. Only Promhive's Alertmanager has schedules.
import {
  schedulePath,
  scheduleSkipPath,
  schedulesPath,
  type ScheduleRequest,
  type ScheduleResponse,
  type SkipRequest,
  type WindowResponse,
} from '../../../protocols/http/schedules.ts'
import { printMatcher } from '../../alerting/alertmanager/matching/matchers.ts'
import { formatTime } from '../../alerting/template/time.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { timeZone, utc } from '../../core/base/time-zone.ts'
import { readTime } from './alerts.ts'
import { Refusal } from './client.ts'
import { table, toLabelMatcher } from './format.ts'
import { matchersOf, pairsOf } from './matchers.ts'
import type { Session } from './session.ts'
import { toApiMatcher, type SilenceToAdd } from './silences.ts'

/** Empty if not given. */
export type ScheduleFlags = Readonly<{ schedule: string; timezone: string; firstDay: string; lastDay: string }>

function refuse(message: string): never {
  throw new PromhiveError('BAD_REQUEST', message)
}

/** Whether `silence add` is to add a schedule. */
export function asksForSchedule({ schedule, timezone, firstDay, lastDay }: ScheduleFlags): boolean {
  if (schedule === '' && `${timezone}${firstDay}${lastDay}` !== '')
    refuse('--timezone, --first-day and --last-day need --schedule')
  return schedule !== ''
}

/** Prints the id, like `silence add`. The next windows go to standard error, for a person to check. */
export async function addSchedule(
  words: readonly string[],
  flags: SilenceToAdd & ScheduleFlags,
  session: Session,
): Promise<void> {
  const matchers = matchersOf(words, session.mode)
  if (matchers.length === 0) refuse('no matchers specified')
  if (flags.start !== '' || flags.end !== '')
    refuse('--schedule takes --first-day and --last-day instead of --start and --end')
  if (flags.requireComment && flags.comment === '') refuse('comment required by config')

  const request: ScheduleRequest = {
    matchers: matchers.map(toApiMatcher),
    cron: flags.schedule,
    duration: flags.duration,
    timezone: flags.timezone || machineZoneName(),
    ...(flags.firstDay !== '' && { firstDay: flags.firstDay }),
    ...(flags.lastDay !== '' && { lastDay: flags.lastDay }),
    createdBy: flags.author,
    comment: flags.comment,
    ...(flags.annotation.length > 0 && { annotations: pairsOf(flags.annotation, session.mode, 'annotations') }),
  }
  const added = await supported(session.client().post<ScheduleResponse>(`/${schedulesPath}`, request))
  session.io.write(`${added.id}\n`)
  for (const window of added.next) session.io.printError(`Mutes ${windowText(window, added.timezone)}`)
}

export async function listSchedules(
  { quiet, isJson }: Readonly<{ quiet: boolean; isJson: boolean }>,
  session: Session,
): Promise<void> {
  const schedules = await allSchedules(session)
  if (quiet) return session.io.write(schedules.map(({ id }) => `${id}\n`).join(''))
  if (isJson) return session.io.write(`${JSON.stringify(schedules)}\n`)

  const rows = schedules.map(({ id, matchers, cron, duration, timezone, lastDay, next, createdBy, comment }) => [
    id,
    matchers.map((matcher) => printMatcher(toLabelMatcher(matcher))).join(' '),
    `${cron} for ${duration}, ${timezone}${lastDay === undefined ? '' : `, until ${lastDay}`}`,
    next[0] === undefined ? '' : `${timeText(next[0].startsAt, timezone)} (${next[0].state})`,
    createdBy,
    comment,
  ])
  session.io.write(table(['ID', 'Matchers', 'Schedule', 'Window', 'Created By', 'Comment'], rows))
}

/** @param start '' for the current window, or else the next one. */
export async function skipWindow(id: string, start: string, session: Session): Promise<void> {
  const request: SkipRequest = start === '' ? {} : { startsAt: readTime(start) }
  const { timezone } = (await allSchedules(session)).find((one) => one.id === id) ?? refuse(noSchedule(id))
  const window = await session.client().post<WindowResponse>(`/${scheduleSkipPath(id)}`, request)
  session.io.write(`Skipped ${windowText(window, timezone)}\n`)
}

export async function endSchedules(ids: readonly string[], session: Session): Promise<void> {
  const known = new Set((await allSchedules(session)).map(({ id }) => id))
  for (const id of ids) if (!known.has(id)) refuse(noSchedule(id))
  for (const id of new Set(ids)) await session.client().delete(`/${schedulePath(id)}`)
}

const noSchedule = (id: string): string => `there is no schedule ${id}: see \`silence schedule list\``

const allSchedules = (session: Session): Promise<ScheduleResponse[]> =>
  supported(session.client().get<ScheduleResponse[]>(`/${schedulesPath}`))

/** Explains the response of an Alertmanager that lacks the path. */
async function supported<T>(response: Promise<T>): Promise<T> {
  try {
    return await response
  } catch (thrown) {
    if (!(thrown instanceof Refusal) || ![404, 405].includes(thrown.status)) throw thrown
    return refuse(`this Alertmanager has no schedules: use a peer that runs a current Promhive (${thrown.message})`)
  }
}

function machineZoneName(): string {
  // The runtime has no name for a zone that it does not know
  const name: string | undefined = new Intl.DateTimeFormat().resolvedOptions().timeZone
  return name ?? refuse('cannot tell the time zone of this machine: give --timezone')
}

function timeText(time: string, timezone: string): string {
  return formatTime(BigInt(Date.parse(time)) * 1_000_000n, 'Mon 2006-01-02 15:04 MST', timeZone(timezone) ?? utc)
}

const windowText = ({ startsAt, endsAt }: WindowResponse, timezone: string): string =>
  `${timeText(startsAt, timezone)} to ${timeText(endsAt, timezone)}`
