// Formats numbers for people, like the templates of Prometheus and Alertmanager.
// Source: prometheus/common helpers/templates.
import { utc } from '../../core/base/time-zone.ts'
import { goFloatProblem, parseGoFloat } from '../../core/model/number-text.ts'
import { formatFloat, shortestPrecision } from './float-text.ts'
import { printTime } from './time.ts'
import { DurationValue, FunctionError, TimeValue, typeName } from './value.ts'

/** Converts a number or a text with a number. */
export function toFloat(value: unknown): number {
  if (typeof value === 'number') return value
  if (typeof value === 'bigint') return Number(value)
  if (typeof value === 'string') {
    const parsed = parseGoFloat(value)
    if (parsed !== null) return parsed
    throw new FunctionError(goFloatProblem(value)!)
  }
  // A duration gives seconds. A pointer to one, as `toDuration` returns it, cannot be converted.
  if (value instanceof DurationValue && !value.pointer) return Number(value.nanos) / 1e9
  const type = value === null || value === undefined ? '<nil>' : typeName(value)
  throw new FunctionError(`can't convert ${type} to float`)
}

/** Formats with four significant digits, like Go's %.4g. */
const fourDigits = (value: number): string => formatFloat(value, 'g', 4)
/** The smallest number that is too large for an int64. */
const int64Limit = 2 ** 63
const int64Min = -(1n << 63n)
const int64Max = (1n << 63n) - 1n
const nanosPerMs = 1_000_000n
const largePrefixes = ['k', 'M', 'G', 'T', 'P', 'E', 'Z', 'Y']
const smallPrefixes = ['m', 'u', 'n', 'p', 'f', 'a', 'z', 'y']
const binaryPrefixes = ['ki', 'Mi', 'Gi', 'Ti', 'Pi', 'Ei', 'Zi', 'Yi']

/** Divides the value until it is below `base`, or until there is no larger prefix. */
function scaleDown(value: number, base: number, prefixes: readonly string[]): string {
  let prefix = ''
  let scaled = value
  for (const next of prefixes) {
    if (Math.abs(scaled) < base) break
    prefix = next
    scaled /= base
  }
  return fourDigits(scaled) + prefix
}

/** Multiplies the value until it is at least 1, or until there is no smaller prefix. */
function scaleUp(value: number): string {
  let prefix = ''
  let scaled = value
  for (const next of smallPrefixes) {
    if (Math.abs(scaled) >= 1) break
    prefix = next
    scaled *= 1000
  }
  return fourDigits(scaled) + prefix
}

export function humanize(value: number): string {
  if (value === 0 || !Number.isFinite(value)) return fourDigits(value)
  return Math.abs(value) >= 1 ? scaleDown(value, 1000, largePrefixes) : scaleUp(value)
}

export function humanize1024(value: number): string {
  if (Math.abs(value) <= 1 || !Number.isFinite(value)) return fourDigits(value)
  return scaleDown(value, 1024, binaryPrefixes)
}

export function humanizePercentage(value: number): string {
  return `${fourDigits(value * 100)}%`
}

/** @param value seconds */
export function humanizeDuration(value: number): string {
  if (!Number.isFinite(value)) return fourDigits(value)
  if (value === 0) return `${fourDigits(value)}s`
  if (Math.abs(value) < 1) return `${scaleUp(value)}s`

  const sign = value < 0 ? '-' : ''
  const magnitude = Math.abs(value)
  // Go converts a number that does not fit into an int64 to the lowest one
  const whole = magnitude < int64Limit ? BigInt(Math.trunc(magnitude)) : int64Min
  const seconds = whole % 60n
  const minutes = (whole / 60n) % 60n
  const hours = (whole / 3600n) % 24n
  const days = whole / 86_400n
  if (days !== 0n) return `${sign}${days}d ${hours}h ${minutes}m ${seconds}s`
  if (hours !== 0n) return `${sign}${hours}h ${minutes}m ${seconds}s`
  if (minutes !== 0n) return `${sign}${minutes}m ${seconds}s`
  return `${sign}${fourDigits(magnitude)}s`
}

/** @param value seconds since the epoch. As in Go, the result is truncated to milliseconds. */
export function timeOf(value: number): TimeValue {
  if (!Number.isFinite(value)) throw new FunctionError('value is NaN or Inf')
  const nanos = value * 1e9
  if (Math.abs(nanos) > int64Limit) {
    const printed = formatFloat(value, 'g', shortestPrecision)
    throw new FunctionError(`${printed} cannot be represented as a nanoseconds timestamp since it overflows int64`)
  }
  const wholeNanos = nanos >= int64Limit ? int64Max : BigInt(Math.trunc(nanos))
  const wholeMs = wholeNanos / nanosPerMs
  return new TimeValue(wholeMs * nanosPerMs, utc, { pointer: true })
}

export function humanizeTimestamp(value: number): string {
  return Number.isFinite(value) ? printTime(timeOf(value).nanos) : fourDigits(value)
}
