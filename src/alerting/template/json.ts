// Converts template values to JSON like Go's encoding/json.
import { escapeJson } from '../../core/base/escapes.ts'
import { failure, success, type Result } from '../../core/base/result.ts'
import { formatSampleValue } from '../../core/model/number-text.ts'
import { printValue, sortedKeys } from './print.ts'
import { printRfc3339 } from './time.ts'
import {
  BytesValue,
  DurationValue,
  ListValue,
  LocationValue,
  MapValue,
  NamedInteger,
  OmittedValue,
  PrintedValue,
  SafeText,
  StructValue,
  TimeValue,
} from './value.ts'

const depthMax = 50

/** Go's json.Marshal. The problem is that of the first part that cannot be converted. */
export function goJson(value: unknown, depth = 0): Result<string> {
  if (depth > depthMax) return failure('json: unsupported value: nested too deep')
  if (typeof value === 'number' && !Number.isFinite(value))
    return failure(`json: unsupported value: ${printValue(value)}`)

  const scalar = scalarJson(value)
  if (scalar !== null) return success(scalar)
  return value instanceof ListValue ? listJson(value, depth) : objectJson(value, depth)
}

/** Null for a value with parts, such as a list, a map or a struct. */
function scalarJson(value: unknown): string | null {
  if (value === null || value === undefined) return 'null'
  if (typeof value === 'boolean' || typeof value === 'bigint') return String(value)
  // Go's JSON writes `1e-7`, without a leading zero in the exponent
  if (typeof value === 'number') return formatSampleValue(value).replace(/e-0([1-9])$/, 'e-$1')
  if (typeof value === 'string') return quoteJson(value)
  if (value instanceof SafeText) return quoteJson(value.text)
  if (value instanceof TimeValue) return quoteJson(printRfc3339(value))
  if (value instanceof DurationValue) return String(value.nanos)
  if (value instanceof NamedInteger) return String(value.value)
  if (value instanceof LocationValue) return '{}'
  if (value instanceof BytesValue) return `"${toBase64(value)}"`
  if (value instanceof PrintedValue) return quoteJson(value.text)
  return null
}

const toBase64 = ({ items }: BytesValue): string => Uint8Array.from(items, Number).toBase64()

function listJson({ items }: ListValue, depth: number): Result<string> {
  const parts: string[] = []
  for (const item of items) {
    // Callers mark items as omitted to shorten the output
    if (item instanceof OmittedValue) continue
    const json = goJson(item, depth + 1)
    if (json.problem !== null) return json
    parts.push(json.value)
  }
  return success(`[${parts.join(',')}]`)
}

function objectJson(value: unknown, depth: number): Result<string> {
  const parts: string[] = []
  for (const [name, field] of jsonFields(value)) {
    const json = goJson(field, depth + 1)
    if (json.problem !== null) return json
    parts.push(`${quoteJson(name)}:${json.value}`)
  }
  return success(`{${parts.join(',')}}`)
}

function jsonFields(value: unknown): [name: string, field: unknown][] {
  if (value instanceof MapValue) return sortedKeys(value).map((key) => [key, value.entries.get(key)])
  if (value instanceof StructValue)
    return Array.from(value.fields, ([name, field]) => [value.jsonNames[name] ?? name, field])
  return []
}

/** Quotes a text like Go, so that it is also safe in HTML. */
function quoteJson(text: string): string {
  return escapeJson(JSON.stringify(text.toWellFormed()))
}
