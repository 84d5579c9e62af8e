// When a cron job runs: at an interval, or by the expression from its crontab. Parses and prints these options.
import { assert } from '../../core/base/assert.ts'
import { failure, success, type Result } from '../../core/base/result.ts'
import { hourMs, minuteMs } from '../../core/base/time/units.ts'
import { zoneNameProblem } from '../../core/base/time/zone-names.ts'
import { CronExpression } from '../../core/model/cron/expression.ts'
import { parseDuration, printDuration } from '../../core/model/duration.ts'
import { quote } from '../../core/model/labels.ts'

/** `timezone` is that of the job's machine, such as `Europe/Berlin`; '' stands for the server's. */
export type CronTiming = Readonly<
  { kind: 'interval'; everyMs: number; timezone: string } | { kind: 'schedule'; schedule: string; timezone: string }
>
export type TimingOptions = Readonly<{ [Option in 'every' | 'schedule' | 'timezone']?: string | undefined }>

const everyMsMin = 1_000
const defaultGraceMsMax = 2 * hourMs

export function parseTiming({ every, schedule, timezone = '' }: TimingOptions): Result<CronTiming> {
  const zoneProblem = zoneNameProblem(timezone)
  if (zoneProblem !== null) return failure(zoneProblem)

  if (every && schedule) return failure('give a cron job either "every" or "schedule", not both')
  if (every) return parseInterval(every, timezone)
  if (schedule) return parseSchedule(schedule, timezone)
  return failure('a cron job needs the option "every", such as 1d, or "schedule", such as "0 4 * * 1-5"')
}

/** The inverse of `parseTiming`. */
export function optionsOfTiming(timing: CronTiming): TimingOptions {
  return {
    ...(timing.kind === 'interval' ? { every: printDuration(timing.everyMs) } : { schedule: timing.schedule }),
    ...(timing.timezone !== '' && { timezone: timing.timezone }),
  }
}

/** `every 1d`, or `at "0 4 * * 1-5" in Europe/Berlin`. */
export function describeTiming(timing: CronTiming): string {
  if (timing.kind === 'interval') return `every ${printDuration(timing.everyMs)}`
  return `at ${quote(timing.schedule)} in ${timing.timezone || "the server's time zone"}`
}

/**
 * An interval counts from the end of the last run, so its grace only has to cover the variation of the job's duration.
 * A schedule gives the start of a run, so its grace has to cover the whole duration.
 */
export function defaultGraceMs(timing: CronTiming): number {
  const shareMs = timing.kind === 'interval' ? timing.everyMs / 10 : expressionOf(timing).distances().shortestMs / 2
  return Math.min(Math.max(Math.round(shareMs / minuteMs), 1) * minuteMs, defaultGraceMsMax)
}

/** The expression of a schedule that `parseTiming` has accepted. */
export function expressionOf({ schedule }: Readonly<{ schedule: string }>): CronExpression {
  const { value: expression } = CronExpression.parse(schedule)
  assert(expression !== null, 'the schedule of a cron job is invalid')
  return expression
}

function parseInterval(every: string, timezone: string): Result<CronTiming> {
  const { ms: everyMs, problem } = parseDuration(every.trim())
  if (problem !== null) return failure(`"every" must be a duration such as 1d: ${problem}`)
  if (everyMs < everyMsMin) return failure(`"every" must be at least ${printDuration(everyMsMin)}`)
  return success({ kind: 'interval', everyMs, timezone })
}

function parseSchedule(text: string, timezone: string): Result<CronTiming> {
  // Crontabs often align their fields with tabs or several spaces
  const schedule = text.trim().replaceAll(/\s+/g, ' ')
  if (schedule === '@reboot') return failure('@reboot has no times at which a report could be expected')
  // With a tilde, cronie draws a time whenever it loads the crontab
  if (schedule.includes('~'))
    return failure('only cron knows the time for ~: use the earliest one, and add the range to "grace"')

  const { value: expression, problem } = CronExpression.parse(schedule)
  if (problem !== null) return failure(problem)
  if (expression.after(0) === null) return failure(`the schedule ${quote(schedule)} matches no day`)
  return success({ kind: 'schedule', schedule, timezone })
}
