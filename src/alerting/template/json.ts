// Converts template values to JSON like Go's encoding/json.
import { escapeJson } from '../../core/base/escapes.ts'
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

type Unsupported = Readonly<{ error: string }>

/** Go's json.Marshal. Returns an error if the value cannot be converted. */
export function goJson(value: unknown, depth = 0): string | Unsupported {
  if (depth > 50) return { error: 'json: unsupported value: nested too deep' }
  if (value === null || value === undefined) return 'null'
  if (typeof value === 'boolean' || typeof value === 'bigint') return String(value)
  if (typeof value === 'number') {
    if (!Number.isFinite(value)) return { error: `json: unsupported value: ${printValue(value)}` }
    // Go's JSON writes `1e-7`, without a leading zero in the exponent
    return formatSampleValue(value).replace(/e-0([1-9])$/, 'e-$1')
  }
  if (typeof value === 'string') return quoteJson(value)
  if (value instanceof SafeText) return quoteJson(value.text)
  if (value instanceof TimeValue) return quoteJson(printRfc3339(value))
  if (value instanceof DurationValue) return String(value.nanos)
  if (value instanceof NamedInteger) return String(value.value)
  if (value instanceof LocationValue) return '{}'
  if (value instanceof BytesValue)
    return `"${btoa(value.items.map((byte) => String.fromCharCode(Number(byte))).join(''))}"`
  if (value instanceof PrintedValue) return quoteJson(value.text)
  if (value instanceof ListValue) {
    // Callers mark items as omitted to shorten the output. If an item cannot be converted, its error is returned.
    const parts = value.items.filter((item) => !(item instanceof OmittedValue)).map((item) => goJson(item, depth + 1))
    return parts.find((part) => typeof part !== 'string') ?? `[${parts.join(',')}]`
  }
  const fields: [string, unknown][] =
    value instanceof MapValue
      ? sortedKeys(value).map((key) => [key, value.entries.get(key)])
      : value instanceof StructValue
        ? Array.from(value.fields, ([name, field]) => [value.jsonNames[name] ?? name, field])
        : []
  const parts = fields.map(([name, field]) => ({ name, text: goJson(field, depth + 1) }))
  const bad = parts.find(({ text }) => typeof text !== 'string')
  return bad === undefined
    ? `{${parts.map(({ name, text }) => `${quoteJson(name)}:${text as string}`).join(',')}}`
    : bad.text
}

/** Quotes a text like Go, so that it is also safe in HTML. */
function quoteJson(text: string): string {
  return escapeJson(JSON.stringify(text.toWellFormed()))
}
