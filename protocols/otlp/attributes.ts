// Attributes of OpenTelemetry: KeyValue { 1 key   2 value <AnyValue> }. Their values are converted to texts.
//
//   AnyValue  1 string   2 bool   3 int   4 double   5 array { 1 values* }   6 list { 1 KeyValue* }   7 bytes
//
// These are protobuf field numbers. The code compares tags, which are the field number * 8 + the wire type.
// `reader.span()` reads the length of a nested message, and returns its end.
// Source: opentelemetry/proto/common/v1/common.proto; the texts are the same as those of pdata's Value.AsString.
import { base64 } from '../../src/core/base/bytes.ts'
import { unicodeEscape } from '../../src/core/base/escapes.ts'
import type { ProtoReader } from '../remote/protobuf.ts'

export type Attribute = readonly [key: string, value: string]

/** The maximum depth of nested arrays and lists. */
const depthMax = 32

type Value = string | boolean | number | bigint | Uint8Array | null | readonly Value[] | ReadonlyMap<string, Value>

/** Reads one KeyValue. The reader must be at its length prefix. */
export function readAttribute(reader: ProtoReader): Attribute {
  const [key, value] = readPair(reader, 0)
  return [key, textOfValue(value)]
}

/** Reads all attributes in the given field of the message in [start, end). */
export function readAttributes(reader: ProtoReader, start: number, end: number, field: number): Attribute[] {
  const before = { at: reader.at, end: reader.end }
  const out: Attribute[] = []
  reader.at = start
  reader.end = end
  while (reader.at < end) {
    const tag = reader.tag()
    if (tag === field * 8 + 2) out.push(readAttribute(reader))
    else reader.skip(tag)
  }
  reader.at = before.at
  reader.end = before.end
  return out
}

function readPair(reader: ProtoReader, depth: number): [string, Value] {
  const outer = reader.end
  const stop = reader.span()
  reader.end = stop
  let key = ''
  let value: Value = null
  while (reader.at < stop) {
    const tag = reader.tag()
    if (tag === 0x0a) key = reader.text()
    else if (tag === 0x12) value = readValue(reader, depth)
    else if (tag >>> 3 <= 2) throw reader.wrongType(tag)
    else reader.skip(tag)
  }
  reader.end = outer
  return [key, value]
}

function readValue(reader: ProtoReader, depth: number): Value {
  if (depth === depthMax) throw reader.problem(`an attribute of more than ${depthMax} levels`, 0)
  const outer = reader.end
  const stop = reader.span()
  reader.end = stop
  let value: Value = null
  while (reader.at < stop) {
    const tag = reader.tag()
    switch (tag) {
      case 0x0a:
        value = reader.text()
        break
      case 0x10:
        value = reader.uint32() !== 0
        break
      case 0x18:
        value = readInteger(reader)
        break
      case 0x21:
        value = reader.double()
        break
      case 0x2a:
        value = readMany(reader, (list: Value[]) => void list.push(readValue(reader, depth + 1)), [])
        break
      case 0x32:
        value = readMany(
          reader,
          (map: Map<string, Value>) => {
            const [key, inner] = readPair(reader, depth + 1)
            map.set(key, inner)
          },
          new Map<string, Value>(),
        )
        break
      case 0x3a: {
        const end = reader.span()
        value = reader.bytes.slice(reader.at, end)
        reader.at = end
        break
      }
      default:
        if (tag >>> 3 <= 7) throw reader.wrongType(tag)
        reader.skip(tag)
    }
  }
  reader.end = outer
  return value
}

/** Reads a message that has only one field, which is repeated. */
function readMany<T>(reader: ProtoReader, readOne: (into: T) => void, into: T): T {
  const outer = reader.end
  const stop = reader.span()
  reader.end = stop
  while (reader.at < stop) {
    const tag = reader.tag()
    if (tag === 0x0a) readOne(into)
    else reader.skip(tag)
  }
  reader.end = outer
  return into
}

/** Reads an integer of any size exactly. */
function readInteger(reader: ProtoReader): number | bigint {
  const start = reader.at
  const value = reader.int64()
  if (Number.isSafeInteger(value)) return value
  // A number has rounded it, so the varint's bytes are read again, from the most significant one
  let exact = 0n
  for (let at = reader.at - 1; at >= start; at--) exact = (exact << 7n) | BigInt(reader.bytes[at]! & 0x7f)
  return BigInt.asIntN(64, exact)
}

function textOfValue(value: Value): string {
  if (value === null) return ''
  if (typeof value === 'string') return value
  // For NaN and infinities, AsString returns the text of Go's error
  if (typeof value === 'number')
    return Number.isFinite(value) ? numberText(value) : `json: unsupported value: ${specialText(value)}`
  if (typeof value === 'boolean' || typeof value === 'bigint') return String(value)
  if (value instanceof Uint8Array) return base64(value)
  return jsonOf(value) ?? ''
}

const numberText = (value: number): string => (Object.is(value, -0) ? '-0' : String(value))
const specialText = (value: number): string => (Number.isNaN(value) ? 'NaN' : value > 0 ? '+Inf' : '-Inf')

/** Formats JSON like Go's encoding/json, with sorted keys. Null if a number in the value is NaN or infinite. */
function jsonOf(value: Value): string | null {
  if (value === null) return 'null'
  if (typeof value === 'string') return jsonText(value)
  if (typeof value === 'number') return Number.isFinite(value) ? numberText(value) : null
  if (typeof value === 'boolean' || typeof value === 'bigint') return String(value)
  if (value instanceof Uint8Array) return jsonText(base64(value))
  if (value instanceof Map) {
    const pairs = [...(value as ReadonlyMap<string, Value>)].sort(([a], [b]) => (a < b ? -1 : 1))
    const parts = pairs.map(([key, inner]) => [jsonText(key), jsonOf(inner)] as const)
    return parts.some(([, inner]) => inner === null) ? null : `{${parts.map((part) => part.join(':')).join(',')}}`
  }
  const parts = (value as readonly Value[]).map(jsonOf)
  return parts.includes(null) ? null : `[${parts.join(',')}]`
}

function jsonText(text: string): string {
  return JSON.stringify(text).replace(/[\u2028\u2029]/g, unicodeEscape)
}
