// Parses times, durations and limits in parameters of API requests like Prometheus.
import type { PromhiveError } from '../../../core/base/errors.ts'
import { parseDuration } from '../../../core/model/duration.ts'
import { quote } from '../../../core/model/labels.ts'
import { parseGoFloat } from '../../../core/model/number-text.ts'
import type { PartialResponse } from '../../../../protocols/http/prometheus-responses.ts'
import { badRequest, type Form } from '../edge/form.ts'
import { parseRfc3339 } from './time-text.ts'

/** The default start and end of time ranges, which include all samples. Both are safe integers. */
export const minTimeMs = Number.MIN_SAFE_INTEGER

export const maxTimeMs = Number.MAX_SAFE_INTEGER

/** The `limit` that allows any number of results, in requests and in the backend. */
export const noLimit = 0

export function invalidParameter(name: string, reason: string): PromhiveError {
  return badRequest(`invalid parameter ${quote(name)}: ${reason}`)
}

/** The earliest and latest time as Prometheus' Go clients print them. Their years do not fit RFC 3339. */
const minTimeText = '-292273086-05-16T16:47:06Z'
const maxTimeText = '292277025-08-18T07:12:54.999999999Z'

/**
 * Parses Unix seconds, with an optional fraction, or RFC 3339. Returns ms within the range of safe integers, or null
 * for other text.
 */
export function parseTime(text: string): number | null {
  const seconds = parseGoFloat(text)
  if (seconds !== null) {
    if (Number.isNaN(seconds)) return null
    if (!Number.isFinite(seconds)) return clampTime(seconds)
    const wholeSeconds = Math.trunc(seconds)
    return clampTime(wholeSeconds * 1000 + Math.round((seconds - wholeSeconds) * 1000))
  }
  if (text === minTimeText) return minTimeMs
  if (text === maxTimeText) return maxTimeMs
  return parseRfc3339(text)
}

function clampTime(ms: number): number {
  return Math.max(minTimeMs, Math.min(maxTimeMs, ms))
}

export function requiredTime(form: Form, name: string): number {
  const text = form.first(name)
  const ms = parseTime(text)
  if (ms === null) throw invalidParameter(name, `cannot parse ${quote(text)} to a valid timestamp`)
  return ms
}

export function optionalTime(form: Form, name: string, defaultMs: number): number {
  const text = form.first(name)
  if (text === '') return defaultMs
  const ms = parseTime(text)
  if (ms === null)
    throw invalidParameter(name, `invalid time value for '${name}': cannot parse ${quote(text)} to a valid timestamp`)
  return ms
}

/** The limit of a duration in Go, in nanoseconds. */
const durationNanosMax = 2 ** 63
const int64Max = 2n ** 63n - 1n
const int64Min = -(2n ** 63n)

/**
 * Parses seconds, with an optional fraction, or a duration such as `1h30m`.
 * @returns ms, not rounded. Throws BAD_REQUEST with Prometheus' message, without the parameter's name.
 */
export function parseDurationMs(text: string): number {
  const seconds = parseGoFloat(text)
  if (seconds !== null) {
    const nanos = seconds * 1e9
    const fits = nanos >= -durationNanosMax && nanos < durationNanosMax
    if (!fits) throw badRequest(`cannot parse ${quote(text)} to a valid duration. It overflows int64`)
    return seconds * 1000
  }
  const { ms, problem } = parseDuration(text)
  if (problem === null) return ms
  throw badRequest(`cannot parse ${quote(text)} to a valid duration`)
}

/** A duration parameter; null if missing. */
export function optionalDuration(form: Form, name: string): number | null {
  const text = form.first(name)
  if (text === '') return null
  try {
    return parseDurationMs(text)
  } catch (thrown) {
    throw invalidParameter(name, (thrown as Error).message)
  }
}

/** Parses like Go's strconv.Atoi. Throws BAD_REQUEST with its message. */
export function parseInteger(text: string): number {
  if (!/^[+-]?\d+$/.test(text)) throw badRequest(`strconv.Atoi: parsing ${quote(text)}: invalid syntax`)
  const value = BigInt(text)
  if (value > int64Max || value < int64Min) {
    throw badRequest(`strconv.Atoi: parsing ${quote(text)}: value out of range`)
  }
  return Number(value)
}

/** The parameter `limit`; `noLimit` if it is missing. */
export function parseLimit(form: Form): number {
  const text = form.first('limit')
  if (text === '') return noLimit
  let limit: number
  try {
    limit = parseInteger(text)
  } catch (thrown) {
    throw invalidParameter('limit', (thrown as Error).message)
  }
  if (limit < 0) throw invalidParameter('limit', 'limit must be non-negative')
  return limit
}

/** Parses like Go's strconv.ParseBool; null if the text is not a boolean. */
export function parseBoolean(text: string): boolean | null {
  if (/^(1|t|T|TRUE|true|True)$/.test(text)) return true
  if (/^(0|f|F|FALSE|false|False)$/.test(text)) return false
  return null
}

/** A parameter of Promhive's own routes that is `true`, `false` or absent. */
export function isParameterTrue(form: Form, name: string): boolean {
  const value = form.first(name)
  if (!['', 'true', 'false'].includes(value)) throw invalidParameter(name, 'it must be true or false')
  return value === 'true'
}

/**
 * Thanos' parameter partial_response: whether the response may omit samples that are currently unavailable.
 * @param isAllowedByDefault the operator's choice. It does not apply to responses that cannot carry a warning.
 */
export function parsePartialResponse(form: Form, isAllowedByDefault = false): PartialResponse {
  if (form.first('partial_response') !== '') return isTrueOrMissing(form, 'partial_response')
  return isAllowedByDefault ? true : 'unconfirmed'
}

/**
 * A client's choices for reading the bucket. With an empty `replicaLabels`, replicas are not merged. `resolution` is
 * the coarsest resolution that may be read, in milliseconds.
 */
export type BucketParameters = Readonly<{ replicaLabels?: readonly string[]; resolution?: number | 'auto' }>

/**
 * Thanos' parameters dedup, replicaLabels[] and max_source_resolution. The result is empty if none of them changes
 * anything.
 */
export function parseBucketParameters(form: Form): Readonly<{ bucket?: BucketParameters }> {
  // Both are null if the request makes no choice, so that the server's setting applies
  const replicaLabels = requestedReplicaLabels(form)
  const resolution =
    form.first('max_source_resolution') === 'auto' ? 'auto' : optionalDuration(form, 'max_source_resolution')
  if (typeof resolution === 'number' && resolution < 0)
    throw invalidParameter('max_source_resolution', 'it must not be negative')

  if (replicaLabels === null && resolution === null) return {}
  return { bucket: { ...(replicaLabels !== null && { replicaLabels }), ...(resolution !== null && { resolution }) } }
}

/** Empty with `dedup=false`, which keeps replicas apart. Null if the request makes no choice. */
function requestedReplicaLabels(form: Form): readonly string[] | null {
  if (!isTrueOrMissing(form, 'dedup')) return []
  const labels = form.all('replicaLabels[]')
  return labels.length > 0 ? labels : null
}

/** A boolean parameter that is true by default. */
function isTrueOrMissing(form: Form, name: string): boolean {
  const text = form.first(name)
  const value = text === '' ? true : parseBoolean(text)
  if (value === null) throw invalidParameter(name, `strconv.ParseBool: parsing ${quote(text)}: invalid syntax`)
  return value
}

/** Rounds towards zero to whole milliseconds, the precision of the storage. */
export function wholeMs(ms: number): number {
  // Rounds to nanoseconds first, so that a float just below a whole number does not lose a millisecond
  return Math.trunc(Math.round(ms * 1e6) / 1e6)
}
