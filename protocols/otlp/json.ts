// Converts an ExportMetricsServiceRequest from JSON to protobuf, so that one decoder reads both. Source: the JSON
// mapping of OTLP, with 64-bit integers as strings, ids of traces and spans in hexadecimal, and names in camelCase
// (snake_case is accepted too).
import { PromhiveError } from '../../src/core/base/errors.ts'
import { ProtoWriter } from '../remote/protobuf.ts'
import { itemsOf, membersOf, parseInPieces } from './json-pieces.ts'

/**
 * How a value is converted. `fixed` is an integer of 64 fixed bits, `hex` and `base64` are bytes, and `temporality` is
 * an enum, given by name or number.
 */
type Scalar = 'text' | 'bool' | 'int' | 'uint' | 'sint' | 'fixed' | 'double' | 'hex' | 'base64' | 'temporality'
/**
 * The schema of a message: the protobuf field number and type for each JSON name. The schema of a nested message is a
 * function, because schemas are recursive.
 */
type Fields = Readonly<Record<string, readonly [field: number, type: Scalar | (() => Fields)]>>

const value: Fields = {
  stringValue: [1, 'text'],
  boolValue: [2, 'bool'],
  intValue: [3, 'int'],
  doubleValue: [4, 'double'],
  arrayValue: [5, () => ({ values: [1, () => value] })],
  kvlistValue: [6, () => ({ values: [1, () => attribute] })],
  bytesValue: [7, 'base64'],
}
const attribute: Fields = { key: [1, 'text'], value: [2, () => value] }
const exemplar: Fields = {
  timeUnixNano: [2, 'fixed'],
  asDouble: [3, 'double'],
  spanId: [4, 'hex'],
  traceId: [5, 'hex'],
  asInt: [6, 'fixed'],
  filteredAttributes: [7, () => attribute],
}
const times: Fields = { startTimeUnixNano: [2, 'fixed'], timeUnixNano: [3, 'fixed'] }
const timesCountAndSum: Fields = { ...times, count: [4, 'fixed'], sum: [5, 'double'] }
const numberPoint: Fields = {
  ...times,
  asDouble: [4, 'double'],
  exemplars: [5, () => exemplar],
  asInt: [6, 'fixed'],
  attributes: [7, () => attribute],
  flags: [8, 'uint'],
}
const histogramPoint: Fields = {
  ...timesCountAndSum,
  bucketCounts: [6, 'fixed'],
  explicitBounds: [7, 'double'],
  exemplars: [8, () => exemplar],
  attributes: [9, () => attribute],
  flags: [10, 'uint'],
}
const buckets: Fields = { offset: [1, 'sint'], bucketCounts: [2, 'uint'] }
const exponentialPoint: Fields = {
  ...timesCountAndSum,
  attributes: [1, () => attribute],
  scale: [6, 'sint'],
  zeroCount: [7, 'fixed'],
  positive: [8, () => buckets],
  negative: [9, () => buckets],
  flags: [10, 'uint'],
  exemplars: [11, () => exemplar],
  zeroThreshold: [14, 'double'],
}
const summaryPoint: Fields = {
  ...timesCountAndSum,
  quantileValues: [6, () => ({ quantile: [1, 'double'], value: [2, 'double'] })],
  attributes: [7, () => attribute],
  flags: [8, 'uint'],
}
const data = (point: Fields): Fields => ({
  dataPoints: [1, () => point],
  aggregationTemporality: [2, 'temporality'],
  isMonotonic: [3, 'bool'],
})
const metric: Fields = {
  name: [1, 'text'],
  description: [2, 'text'],
  unit: [3, 'text'],
  gauge: [5, () => data(numberPoint)],
  sum: [7, () => data(numberPoint)],
  histogram: [9, () => data(histogramPoint)],
  exponentialHistogram: [10, () => data(exponentialPoint)],
  summary: [11, () => data(summaryPoint)],
}
const scope: Fields = { name: [1, 'text'], version: [2, 'text'], attributes: [3, () => attribute] }
const request: Fields = {
  resourceMetrics: [
    1,
    () => ({
      resource: [1, () => ({ attributes: [1, () => attribute] })],
      scopeMetrics: [2, () => ({ scope: [1, () => scope], metrics: [2, () => metric], schemaUrl: [3, 'text'] })],
    }),
  ],
}

const depthMax = 100

/** Throws PromhiveError DECODE, which names the invalid field. */
export function protobufOfJson(body: Uint8Array): Uint8Array {
  const writer = new ProtoWriter(body.length)
  // Large objects and arrays stay unparsed until `membersOf` or `itemsOf` reaches them, which saves memory
  writeMessage(writer, parseInPieces(body), request, [])
  return writer.written()
}

const invalidField = (path: readonly string[], wanted: string): PromhiveError =>
  new PromhiveError('DECODE', `cannot read the request: ${path.join('.') || 'it'} is not ${wanted}`, {
    path: path.join('.'),
  })

function writeMessage(w: ProtoWriter, given: unknown, fields: Fields, path: readonly string[]): void {
  const members = membersOf(given)
  if (members === null) throw invalidField(path, 'an object')
  if (path.length > depthMax) throw invalidField(path.slice(0, 8), `of at most ${depthMax} levels`)
  for (const [name, inner] of members) {
    const camel = name.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase())
    if (!Object.hasOwn(fields, camel) || inner === null) continue
    const [field, type] = fields[camel]!
    // An array becomes a repeated field
    for (const one of itemsOf(inner) ?? [inner]) {
      if (typeof type === 'string') writeScalar(w, field, type, one, [...path, name])
      else w.message(field, () => writeMessage(w, one, type(), [...path, name]))
    }
  }
}

/** Writes one field. Its tag is `field * 8` plus the wire type: 0 for varints, 1 for 64 bits, 2 for strings. */
function writeScalar(w: ProtoWriter, field: number, type: Scalar, given: unknown, path: readonly string[]): void {
  switch (type) {
    case 'text':
      if (typeof given !== 'string') throw invalidField(path, 'a text')
      w.uvarint(field * 8 + 2)
      w.text(given)
      return
    case 'bool':
      if (typeof given !== 'boolean') throw invalidField(path, 'true or false')
      w.uvarint(field * 8)
      w.u8(given ? 1 : 0)
      return
    case 'double':
      w.doubleAlways(field, doubleOf(given, path))
      return
    case 'fixed': {
      const number = integerOf(given, path)
      w.uvarint(field * 8 + 1)
      w.u32(Number(number & 0xffffffffn))
      w.u32(Number(number >> 32n))
      return
    }
    case 'temporality': {
      const at = temporalities.indexOf(String(given))
      w.int64(field, at >= 0 ? at : Number(integerOf(given, path)))
      return
    }
    case 'int':
    case 'uint':
    case 'sint': {
      let number = integerOf(given, path)
      // zig-zag encoding: the lowest bit is the sign
      if (type === 'sint') number = BigInt.asUintN(64, BigInt.asIntN(64, number) < 0n ? ~(number << 1n) : number << 1n)
      w.uvarint(field * 8)
      for (; number >= 0x80n; number >>= 7n) w.u8(Number(number & 0x7fn) | 0x80)
      w.u8(Number(number))
      return
    }
    case 'hex':
      if (typeof given !== 'string' || !/^([\da-f]{2})*$/i.test(given)) throw invalidField(path, 'hexadecimal')
      w.data(
        field,
        Uint8Array.from(given.match(/../g) ?? [], (pair) => parseInt(pair, 16)),
      )
      return
    case 'base64':
      w.data(field, bytesOf(given, path))
  }
}

const temporalities = [
  'AGGREGATION_TEMPORALITY_UNSPECIFIED',
  'AGGREGATION_TEMPORALITY_DELTA',
  'AGGREGATION_TEMPORALITY_CUMULATIVE',
]

function doubleOf(given: unknown, path: readonly string[]): number {
  if (typeof given === 'number') return given
  if (given === 'NaN') return NaN
  const number = typeof given === 'string' && given.trim() !== '' ? Number(given) : NaN
  if (Number.isNaN(number)) throw invalidField(path, 'a number')
  return number
}

/** Converts a value to a 64-bit integer; negative numbers become their two's complement. */
function integerOf(given: unknown, path: readonly string[]): bigint {
  if (typeof given === 'number' && Number.isInteger(given)) return BigInt.asUintN(64, BigInt(given))
  if (typeof given === 'string' && /^-?\d{1,20}$/.test(given)) return BigInt.asUintN(64, BigInt(given))
  throw invalidField(path, 'a whole number')
}

function bytesOf(given: unknown, path: readonly string[]): Uint8Array {
  try {
    if (typeof given === 'string') return Uint8Array.from(atob(given), (char) => char.charCodeAt(0))
  } catch {
    // reported below
  }
  throw invalidField(path, 'base64')
}
