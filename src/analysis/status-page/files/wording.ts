// The sentences, times and figures that several of the page's files have.
import {
  availabilityPercent,
  percentWithMaintenance,
  printPercent,
  type Durations,
} from '../../../../protocols/http/availability/reports.ts'
import { serviceStateTexts } from '../../../../protocols/http/availability/status-page.ts'
import { timeZone, utc } from '../../../core/base/time-zone.ts'
import { dayMs, hourMs, minuteMs } from '../../../core/base/time/units.ts'
import { overallState, type PublicHistory, type PublicStatus } from '../public-status.ts'

const months = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec']

/** `24 Dec 2026` for `2026-12-24`. */
export function printDate(date: string): string {
  const [year, month, day] = date.split('-').map(Number)
  return `${day} ${months[month! - 1]} ${year}`
}

function localTime(ms: number, timezone: string): Readonly<{ date: string; time: string; zone: string }> {
  const zone = timeZone(timezone)
  const { seconds, name } = (zone ?? utc)(ms)
  const [, date = '', time = ''] = /^(.*)T(.{5})/.exec(new Date(ms + seconds * 1000).toISOString())!
  // Some zones have no abbreviation, and others only one such as `+03`
  return { date: printDate(date), time, zone: name === '' ? timezone : name.replace(/^(?=[+-])/, 'UTC') }
}

/** `24 Dec 2026, 18:30 CET`. */
export function printTime(ms: number, timezone: string): string {
  const { date, time, zone } = localTime(ms, timezone)
  return `${date}, ${time} ${zone}`
}

/** `24 Dec 2026, 18:30 to 19:00 CET`. */
export function printPeriod(startMs: number, endMs: number, timezone: string): string {
  const start = localTime(startMs, timezone)
  const end = localTime(endMs, timezone)
  return start.date === end.date && start.zone === end.zone
    ? `${start.date}, ${start.time} to ${end.time} ${end.zone}`
    : `${printTime(startMs, timezone)} to ${printTime(endMs, timezone)}`
}

/** Rounded up, so that an outage never looks shorter than it was. */
function printDuration(ms: number): string {
  if (ms < minuteMs) return `${Math.ceil(ms / 1000)} s`
  if (ms > 2 * dayMs) return `${Math.ceil(ms / dayMs)} days`
  const minutes = Math.ceil(ms / minuteMs)
  const hours = Math.floor((minutes * minuteMs) / hourMs)
  return [hours > 0 && `${hours} h`, minutes % 60 > 0 && `${minutes % 60} min`].filter(Boolean).join(' ')
}

/** What the figure leaves out. */
function uncountedTimes(durations: Durations): string[] {
  const { maintenanceMs, unknownMs } = durations
  const withMaintenance = printPercent(percentWithMaintenance(durations))
  return [
    ...(maintenanceMs > 0 ? [`${printDuration(maintenanceMs)} of maintenance (${withMaintenance} with it)`] : []),
    ...(unknownMs > 0 ? [`${printDuration(unknownMs)} without data`] : []),
  ]
}

/** `99.791 % available, down for 3 min`. */
export function describeDay(day: Durations): string {
  if (day.upMs + day.downMs + day.maintenanceMs === 0) return 'no data'
  const percent = availabilityPercent(day)
  return [
    ...(percent === null ? [] : [`${printPercent(percent)} available`]),
    ...(day.downMs > 0 ? [`down for ${printDuration(day.downMs)}`] : []),
    ...uncountedTimes(day),
  ].join(', ')
}

/** The figure of all days, and what must be said beside it. */
export function describeHistory(
  { startMs, dataStartMs, total, days, runs }: PublicHistory,
  timezone: string,
): Readonly<{ figure: string; remark: string }> {
  if (dataStartMs === null) return { figure: 'No data yet', remark: '' }
  const period = dataStartMs > startMs ? `since ${localTime(dataStartMs, timezone).date}` : `over ${days.length} days`
  if (runs !== null)
    return { figure: `${runs.onTime} of ${runs.onTime + runs.late + runs.failed} runs on time`, remark: period }

  const percent = availabilityPercent(total)
  const uncounted = uncountedTimes({ ...total, unknownMs: total.unknownMs - (dataStartMs - startMs) })
  return {
    figure: percent === null ? 'No data' : `${printPercent(percent)} available`,
    remark: uncounted.length === 0 ? period : `${period}, not counting ${uncounted.join(' and ')}`,
  }
}

/** The names of those services that are still on the page. */
export function serviceNames({ services }: PublicStatus, ids: readonly string[]): string {
  return services
    .filter(({ id }) => ids.includes(id))
    .map(({ name }) => name)
    .join(', ')
}

export function headline(status: PublicStatus): string {
  const { services } = status
  const state = overallState(status)
  if (state === 'up') return 'All services are operational'
  if (state === 'maintenance') return 'Maintenance is in progress'
  if (state === 'unknown') {
    const isPartial = services.some((service) => service.state !== 'unknown')
    return isPartial ? 'Some services have no current status' : serviceStateTexts.unknown
  }
  const affected = services.filter((service) => service.state === 'down' || service.state === 'partial')
  return `${serviceStateTexts[state]} affecting ${affected.length === 1 ? affected[0]!.name : `${affected.length} services`}`
}
