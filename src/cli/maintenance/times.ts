// Reads and prints the times of `promhive maintenance` in a time zone.
import { formatTime } from '../../alerting/template/time.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { localZone, timeZone, type TimeZone } from '../../core/base/time-zone.ts'
import { dayMs } from '../../core/base/time/units.ts'
import { firstMomentAt } from '../../core/base/time/wall-time.ts'
import { zoneNameProblem } from '../../core/base/time/zone-names.ts'
import { parseRfc3339 } from '../../web/api/prometheus/time-text.ts'
import { readStrictTime } from '../tool/time-flags.ts'

const wallTime = /^(\d{4}-\d\d-\d\d)(?:[ T](\d\d:\d\d)(:\d\d)?)?$/

export function zoneOf(name: string | undefined): TimeZone {
  if (name === undefined) return localZone()
  const problem = zoneNameProblem(name)
  if (problem !== null) throw new PromhiveError('BAD_REQUEST', problem)
  return timeZone(name)!
}

/** A day alone includes all of that day, so `until` takes its end. */
export function readTimeFlag(name: 'since' | 'until', text: string, zone: TimeZone, nowMs: number): number {
  const [, day, minute, second = ':00'] = wallTime.exec(text) ?? []
  if (day === undefined) return readStrictTime(name, text, nowMs)

  const wallMs = parseRfc3339(`${day}T${minute ?? '00:00'}${second}Z`)
  if (wallMs === null) throw new PromhiveError('BAD_REQUEST', `--${name}=${text} is not a valid date and time`)
  const isEndOfDay = name === 'until' && minute === undefined
  return firstMomentAt(isEndOfDay ? wallMs + dayMs : wallMs, zone)
}

export const printTime = (ms: number, zone: TimeZone): string =>
  formatTime(BigInt(ms) * 1_000_000n, '2006-01-02 15:04:05 MST', zone)
