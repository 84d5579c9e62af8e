// The functions that all Go templates have. execute.ts evaluates `and`, `or` and `call`; for these, the table below
// only declares the parameters.
// Values stand for Go's (value.ts): undefined is no value, null is nil, a bigint is an integer, and a number is a
// float64. A `NamedInteger`, such as a month, also counts as its name.
import { escapeHtml, escapeQuery } from '../../core/base/escapes.ts'
import { compareText, quote } from '../../core/model/labels.ts'
import { escapeJs, textOfArguments } from './escape-text.ts'
import { printValue, sprint, sprintln } from './print.ts'
import { sprintf } from './sprintf.ts'
import type { TemplateFunction } from './value.ts'
import {
  FunctionError,
  ListValue,
  LocationValue,
  MapValue,
  NamedInteger,
  SafeText,
  StructValue,
  TimeValue,
  integerOf,
  isTrue,
  lengthOf,
  stringOf,
  typeName,
  withoutInterface,
} from './value.ts'

/**
 * Two Go types of parameters that accept every value. They differ in that a literal `nil` arrives as undefined for the
 * first, and as null for the second.
 */
const anyValue = 'reflect.Value'
const anyInterface = 'interface {}'

type Call = (args: readonly unknown[]) => unknown

const fixed = (params: readonly string[], call: Call): TemplateFunction<unknown> => ({ params, variadic: false, call })
const variadic = (params: readonly string[], call: Call): TemplateFunction<unknown> => ({
  params,
  variadic: true,
  call,
})

/** The body of a function that execute.ts evaluates itself. */
const evaluatedElsewhere: Call = () => undefined

export const builtins: ReadonlyMap<string, TemplateFunction<unknown>> = new Map([
  ['and', variadic([anyValue, anyValue], evaluatedElsewhere)],
  ['or', variadic([anyValue, anyValue], evaluatedElsewhere)],
  ['call', variadic([anyValue, anyValue], evaluatedElsewhere)],
  ['not', fixed([anyValue], ([value]) => !isTrue(value))],
  ['len', fixed([anyValue], ([value]) => length(value))],
  ['index', variadic([anyValue, anyValue], ([item, ...indexes]) => indexes.reduce(index, requireItem(item, 'index')))],
  ['slice', variadic([anyValue, anyValue], ([item, ...indexes]) => slice(item, indexes))],
  ['html', variadic([anyInterface], (args) => escapeHtml(textOfArguments(args)))],
  ['js', variadic([anyInterface], (args) => escapeJs(textOfArguments(args)))],
  ['urlquery', variadic([anyInterface], (args) => escapeQuery(textOfArguments(args)))],
  ['print', variadic([anyInterface], sprint)],
  ['println', variadic([anyInterface], sprintln)],
  ['printf', variadic(['string', anyInterface], ([format, ...args]) => sprintf(format as string, args))],
  ['eq', variadic([anyValue, anyValue], ([first, ...others]) => equalsAny(first, others))],
  ['ne', fixed([anyValue, anyValue], ([a, b]) => !equalsAny(a, [b]))],
  ['lt', fixed([anyValue, anyValue], ([a, b]) => less(a, b))],
  ['le', fixed([anyValue, anyValue], ([a, b]) => less(a, b) || equalsAny(a, [b]))],
  ['gt', fixed([anyValue, anyValue], ([a, b]) => !(less(a, b) || equalsAny(a, [b])))],
  ['ge', fixed([anyValue, anyValue], ([a, b]) => !less(a, b))],
])

function requireItem(item: unknown, verb: string): unknown {
  if (item === null || item === undefined) throw new FunctionError(`${verb} of untyped nil`)
  return item
}

function length(value: unknown): bigint {
  if (value === undefined) throw new FunctionError('reflect: call of reflect.Value.Type on zero Value')
  if (value === null) throw new FunctionError('len of nil pointer')
  const size = lengthOf(value)
  if (size === null) throw new FunctionError(`len of type ${typeName(value)}`)
  return BigInt(size)
}

/** Converts an index to a number from 0 to `max`. */
function toIndex(key: unknown, max: number): number {
  if (key === null || key === undefined) throw new FunctionError('cannot index slice/array with nil')
  const integer = integerOf(key)
  if (integer === null) throw new FunctionError(`cannot index slice/array with type ${typeName(key)}`)
  if (integer < 0n || integer > BigInt(max)) throw new FunctionError(`index out of range: ${integer}`)
  return Number(integer)
}

function index(item: unknown, key: unknown): unknown {
  if (item === null || item === undefined) throw new FunctionError('index of nil pointer')
  if (item instanceof MapValue) {
    if (key === null || key === undefined) throw new FunctionError('value is nil; should be of type string')
    if (key instanceof NamedInteger) return index(item, key.text)
    if (typeof key !== 'string') throw new FunctionError(`value has type ${typeName(key)}; should be string`)
    return item.entries.has(key) ? item.entries.get(key) : item.missing
  }
  if (item instanceof ListValue) {
    const i = toIndex(key, item.items.length)
    if (i === item.items.length) throw new FunctionError('reflect: slice index out of range')
    return item.items[i]
  }
  const text = stringOf(item)
  if (text === null) throw new FunctionError(`can't index item of type ${typeName(item)}`)
  const bytes = new TextEncoder().encode(text)
  const i = toIndex(key, bytes.length)
  if (i === bytes.length) throw new FunctionError('reflect: string index out of range')
  return BigInt(bytes[i]!)
}

function slice(item: unknown, indexes: readonly unknown[]): unknown {
  requireItem(item, 'slice')
  if (indexes.length > 3) throw new FunctionError(`too many slice indexes: ${indexes.length}`)
  const text = stringOf(item)
  if (text !== null && indexes.length === 3) throw new FunctionError('cannot 3-index slice a string')
  if (text === null && !(item instanceof ListValue))
    throw new FunctionError(`can't slice item of type ${typeName(item)}`)

  // A string is sliced by bytes. `cap` is the optional third index, which Go uses for the capacity.
  const bytes = text === null ? null : new TextEncoder().encode(text)
  const size = bytes === null ? (item as ListValue).items.length : bytes.length
  const [from = 0, to = size, cap = size] = indexes.map((key) => toIndex(key, size))
  if (from > to) throw new FunctionError(`invalid slice index: ${from} > ${to}`)
  if (to > cap) throw new FunctionError(`invalid slice index: ${to} > ${cap}`)

  if (bytes === null) {
    const list = item as ListValue
    return new ListValue(list.items.slice(from, to), list.goType, list.methods)
  }
  const part = new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes.subarray(from, to))
  return item instanceof SafeText ? new SafeText(item.kind, part) : part
}

/** Null for all other values, such as maps, lists, structs and nil. */
type BasicKind = 'bool' | 'int' | 'float' | 'string' | null

function basicKind(value: unknown): BasicKind {
  if (typeof value === 'boolean') return 'bool'
  if (typeof value === 'number') return 'float'
  if (integerOf(value) !== null) return 'int'
  return stringOf(value) === null ? null : 'string'
}

const isNameAndText = (a: unknown, b: unknown): boolean =>
  (a instanceof NamedInteger && typeof b === 'string') || (b instanceof NamedInteger && typeof a === 'string')

/** The builtin `eq`. `withoutInterface` turns nil into no value, so that both compare alike. */
function equalsAny(first: unknown, others: readonly unknown[]): boolean {
  if (others.length === 0) throw new FunctionError('missing argument for comparison')
  const a = withoutInterface(first)
  for (const other of others) if (areEqual(a, withoutInterface(other))) return true
  return false
}

function areEqual(a: unknown, b: unknown): boolean {
  const kind = basicKind(a)
  if (basicKind(b) !== kind) {
    if (isNameAndText(a, b)) return stringOf(a) === stringOf(b)
    if (a === undefined || b === undefined) return false
    throw new FunctionError(`incompatible types for comparison: ${typeName(a)} and ${typeName(b)}`)
  }

  if (kind === null) return areCompositesEqual(a, b)
  if (kind === 'string') return stringOf(a) === stringOf(b)
  if (kind === 'int') return integerOf(a) === integerOf(b)
  return a === b
}

/** Compares values that are neither strings, numbers nor booleans. */
function areCompositesEqual(a: unknown, b: unknown): boolean {
  if (a === undefined || b === undefined || a === null || b === null) return a === b
  if (a.constructor !== b.constructor)
    throw new FunctionError(`non-comparable types ${printValue(a)}: ${typeName(a)}, ${typeName(b)}: ${printValue(b)}`)
  if (a instanceof TimeValue && b instanceof TimeValue && !a.pointer && !b.pointer) return a.nanos === b.nanos
  if (a instanceof LocationValue && b instanceof LocationValue) {
    const epochMs = 0
    return a.text === b.text && a.zone(epochMs).seconds === b.zone(epochMs).seconds
  }
  if (b instanceof StructValue && b.pointer) return a === b
  if (b instanceof MapValue || b instanceof ListValue || b instanceof StructValue) {
    throw new FunctionError(`non-comparable type ${printValue(b)}: ${typeName(b)}`)
  }
  return a === b
}

function less(first: unknown, second: unknown): boolean {
  const a = withoutInterface(first)
  const b = withoutInterface(second)
  const kind = basicKind(a)
  const otherKind = basicKind(b)
  if (kind === null || otherKind === null) throw new FunctionError('invalid type for comparison')
  if (kind !== otherKind)
    throw new FunctionError(`incompatible types for comparison: ${typeName(a)} and ${typeName(b)}`)
  switch (kind) {
    case 'bool':
      throw new FunctionError('invalid type for comparison')
    case 'float':
      return (a as number) < (b as number)
    case 'int':
      return integerOf(a)! < integerOf(b)!
    case 'string':
      return compareText(stringOf(a)!, stringOf(b)!) < 0
  }
}

/** Throws the error of the builtin `call`. It always fails, because the data of templates never includes functions. */
export function failCall(name: string, fn: unknown): never {
  if (fn === null || fn === undefined) throw new FunctionError('call of nil')
  // A string literal is shown as written. Any other name is escaped, but not put in quotes.
  const shownName = name.startsWith('"') ? name : quote(name).slice(1, -1)
  throw new FunctionError(`non-function ${shownName} of type ${typeName(fn)}`)
}
