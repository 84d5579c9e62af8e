// The line for a crontab with which a job reports its result.
import { dayMs, hourMs, minuteMs } from '../../core/base/time/units.ts'
import { cronReportCommand } from '../../ingest/checks/cron-token.ts'
import type { CronCheck } from '../../ingest/checks/definition.ts'

/** The user replaces the words in capitals. */
export function crontabLine({ name, timing }: CronCheck, serverUrl: string, token: string): string {
  // Cron takes a percent sign for the end of the command
  const report = cronReportCommand(serverUrl, name, token).replaceAll('%', '\\%')
  const schedule = timing.kind === 'schedule' ? timing.schedule : scheduleOf(timing.everyMs)
  return `${schedule} YOUR-COMMAND; ${report}`
}

function scheduleOf(everyMs: number): string {
  if (everyMs === 7 * dayMs) return '0 4 * * 0'
  if (everyMs === dayMs) return '0 4 * * *'
  if (everyMs === hourMs) return '0 * * * *'
  if (everyMs === minuteMs) return '* * * * *'
  if (everyMs % hourMs === 0 && dayMs % everyMs === 0) return `0 */${everyMs / hourMs} * * *`
  if (everyMs % minuteMs === 0 && hourMs % everyMs === 0) return `*/${everyMs / minuteMs} * * * *`
  return 'YOUR-SCHEDULE'
}
