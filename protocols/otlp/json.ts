// Converts an ExportMetricsServiceRequest from JSON to protobuf, so that one decoder reads both. Source: the JSON
// mapping of OTLP, with 64-bit integers as strings, ids of traces and spans in hexadecimal, and names in camelCase
// (snake_case is accepted too).
import { PromhiveError } from '../../src/core/base/errors.ts'
import { finishSteps, type Steps } from '../../src/core/base/steps.ts'
import { ProtoWriter } from '../remote/protobuf.ts'
import { isJsonObject, isUnparsed, itemsOf, membersOf, parseInPieces } from './json-pieces.ts'
import { delimited, fixed64, varint } from './tags.ts'

/**
 * How a value is converted. `fixed` is an integer of 64 fixed bits, `hex` and `base64` are bytes, and `temporality` is
 * an enum, given by name or number.
 */
type Scalar = 'text' | 'bool' | 'int' | 'uint' | 'sint' | 'fixed' | 'double' | 'hex' | 'base64' | 'temporality'
/**
 * The schema of a message: the protobuf field number and type for each JSON name. The schema of a nested message is a
 * function, because schemas are recursive.
 */
type Fields = Readonly<Record<string, Field>>
type Field = readonly [number: number, type: Scalar | (() => Fields)]

const anyValue: Fields = {
  stringValue: [1, 'text'],
  boolValue: [2, 'bool'],
  intValue: [3, 'int'],
  doubleValue: [4, 'double'],
  arrayValue: [5, () => ({ values: [1, () => anyValue] })],
  kvlistValue: [6, () => ({ values: [1, () => attribute] })],
  bytesValue: [7, 'base64'],
}
const attribute: Fields = { key: [1, 'text'], value: [2, () => anyValue] }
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
const metricData = (point: Fields): Fields => ({
  dataPoints: [1, () => point],
  aggregationTemporality: [2, 'temporality'],
  isMonotonic: [3, 'bool'],
})
const metric: Fields = {
  name: [1, 'text'],
  description: [2, 'text'],
  unit: [3, 'text'],
  gauge: [5, () => metricData(numberPoint)],
  sum: [7, () => metricData(numberPoint)],
  histogram: [9, () => metricData(histogramPoint)],
  exponentialHistogram: [10, () => metricData(exponentialPoint)],
  summary: [11, () => metricData(summaryPoint)],
}
const scope: Fields = { name: [1, 'text'], version: [2, 'text'], attributes: [3, () => attribute] }
const scopeMetrics: Fields = { scope: [1, () => scope], metrics: [2, () => metric], schemaUrl: [3, 'text'] }
const resource: Fields = { attributes: [1, () => attribute] }
const resourceMetrics: Fields = { resource: [1, () => resource], scopeMetrics: [2, () => scopeMetrics] }
const request: Fields = { resourceMetrics: [1, () => resourceMetrics] }

const depthMax = 100
/** The error for a request that is nested too deeply names only this many levels of its path. */
const quotedLevelsMax = 8

/** Throws PromhiveError DECODE, which names the invalid field. */
export function* protobufStepsOfJson(body: Uint8Array): Steps<Uint8Array> {
  const writer = new ProtoWriter(body.length)
  // Large objects and arrays stay unparsed until `membersOf` or `itemsOf` reaches them, which saves memory
  yield* writeLargeMessage(writer, parseInPieces(body), request, [])
  return writer.written()
}

export const protobufOfJson = (body: Uint8Array): Uint8Array => finishSteps(protobufStepsOfJson(body))

const invalidField = (path: readonly string[], wanted: string): PromhiveError =>
  new PromhiveError('DECODE', `cannot read the request: ${path.join('.') || 'it'} is not ${wanted}`, {
    path: path.join('.'),
  })

/** Like `writeMessage`, for an object that may still be unparsed. Each parsed value is written in one step. */
function* writeLargeMessage(writer: ProtoWriter, json: unknown, fields: Fields, path: string[]): Steps {
  const members = membersOf(json)
  if (members === null) throw invalidField(path, 'an object')
  for (const [name, member] of members) {
    const field = fieldNamed(fields, name)
    if (field === undefined || member === null) continue
    const [number, type] = field
    path.push(name)
    for (const item of itemsOf(member) ?? [member]) {
      if (typeof type !== 'string' && isUnparsed(item)) {
        const start = writer.beginMessage(number)
        yield* writeLargeMessage(writer, item, type(), path)
        writer.endMessage(start)
      } else writeField(writer, field, item, path)
      yield
    }
    path.pop()
  }
}

/** @param path the names that lead to the object. It is extended while a member is written. */
function writeMessage(writer: ProtoWriter, json: unknown, fields: Fields, path: string[]): void {
  if (!isJsonObject(json)) throw invalidField(path, 'an object')
  if (path.length > depthMax) throw invalidField(path.slice(0, quotedLevelsMax), `of at most ${depthMax} levels`)
  for (const name in json) {
    const member = json[name]
    const field = fieldNamed(fields, name)
    if (field === undefined || member === null) continue
    path.push(name)
    // An array becomes a repeated field
    if (Array.isArray(member)) for (const item of member) writeField(writer, field, item, path)
    else writeField(writer, field, member, path)
    path.pop()
  }
}

function fieldNamed(fields: Fields, name: string): Field | undefined {
  if (Object.hasOwn(fields, name)) return fields[name]
  const camelCaseName = name.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase())
  return Object.hasOwn(fields, camelCaseName) ? fields[camelCaseName] : undefined
}

function writeField(writer: ProtoWriter, field: Field, json: unknown, path: string[]): void {
  const [number, type] = field
  if (typeof type === 'string') return writeScalar(writer, number, type, json, path)
  const start = writer.beginMessage(number)
  writeMessage(writer, json, type(), path)
  writer.endMessage(start)
}

/** Writes one field, with its tag. `path` names it in errors. */
function writeScalar(writer: ProtoWriter, field: number, type: Scalar, json: unknown, path: readonly string[]): void {
  switch (type) {
    case 'text':
      if (typeof json !== 'string') throw invalidField(path, 'a text')
      writer.uvarint(delimited(field))
      writer.text(json)
      return
    case 'bool':
      if (typeof json !== 'boolean') throw invalidField(path, 'true or false')
      writer.uvarint(varint(field))
      writer.u8(json ? 1 : 0)
      return
    case 'double':
      writer.doubleAlways(field, toDouble(json, path))
      return
    case 'fixed': {
      const number = toUint64(json, path)
      writer.uvarint(fixed64(field))
      writer.u32(Number(number & 0xffffffffn))
      writer.u32(Number(number >> 32n))
      return
    }
    case 'temporality': {
      const enumNumber = temporalities.indexOf(String(json))
      writer.int64(field, enumNumber >= 0 ? enumNumber : Number(toUint64(json, path)))
      return
    }
    case 'int':
    case 'uint':
    case 'sint': {
      let number = toUint64(json, path)
      if (type === 'sint') {
        // Zig-zag encoding: the lowest bit is the sign
        const isNegative = BigInt.asIntN(64, number) < 0n
        number = BigInt.asUintN(64, isNegative ? ~(number << 1n) : number << 1n)
      }
      writer.uvarint(varint(field))
      // A varint has seven bits in each byte, and the highest bit says that another byte follows
      for (; number >= 0x80n; number >>= 7n) writer.u8(Number(number & 0x7fn) | 0x80)
      writer.u8(Number(number))
      return
    }
    case 'hex':
      if (typeof json !== 'string' || !/^([\da-f]{2})*$/i.test(json)) throw invalidField(path, 'hexadecimal')
      writer.data(
        field,
        Uint8Array.from(json.match(/../g) ?? [], (pair) => parseInt(pair, 16)),
      )
      return
    case 'base64':
      writer.data(field, decodeBase64(json, path))
  }
}

/** The index of each name is its number in protobuf. */
const temporalities = [
  'AGGREGATION_TEMPORALITY_UNSPECIFIED',
  'AGGREGATION_TEMPORALITY_DELTA',
  'AGGREGATION_TEMPORALITY_CUMULATIVE',
]

function toDouble(json: unknown, path: readonly string[]): number {
  if (typeof json === 'number') return json
  if (json === 'NaN') return NaN
  const number = typeof json === 'string' && json.trim() !== '' ? Number(json) : NaN
  if (Number.isNaN(number)) throw invalidField(path, 'a number')
  return number
}

/** Converts a value to a 64-bit integer; negative numbers become their two's complement. */
function toUint64(json: unknown, path: readonly string[]): bigint {
  if (typeof json === 'number' && Number.isInteger(json)) return BigInt.asUintN(64, BigInt(json))
  if (typeof json === 'string' && /^-?\d{1,20}$/.test(json)) return BigInt.asUintN(64, BigInt(json))
  throw invalidField(path, 'a whole number')
}

function decodeBase64(json: unknown, path: readonly string[]): Uint8Array {
  try {
    if (typeof json === 'string') return Uint8Array.fromBase64(json)
  } catch {
    // Invalid base64 gets the same error as a value of the wrong type
  }
  throw invalidField(path, 'base64')
}
