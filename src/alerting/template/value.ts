// The values in templates, and the Go values that they stand for:
// - undefined: no value, printed as `<no value>`
// - null: nil in an interface
// - string, boolean: string, bool
// - number: float64
// - bigint: any integer type, printed as int
// - the classes below: maps, slices, structs, times, durations, text that is marked as safe, and others
//
// Each class can have methods. `pointer` means that Go has a pointer to the value, which shows in the names of types.
import { utf8Bytes, utf8Length } from '../../core/base/bytes.ts'
import { utc } from '../../core/base/time-zone.ts'
import type { TimeZone } from '../../core/base/time-zone.ts'

/** Methods by name. The first argument is the receiver. */
export type Methods<T> = Readonly<Record<string, Method<T>>>
export type Method<T> = Readonly<{
  params: readonly GoType[]
  variadic?: boolean
  call: (receiver: T, args: readonly unknown[]) => unknown
}>

/**
 * The name of a Go type, such as 'string', 'interface {}' or '*template.sample'. 'reflect.Value' stands for a parameter
 * that takes any value unchanged.
 */
export type GoType = string

export class MapValue {
  readonly entries: ReadonlyMap<string, unknown>
  readonly goType: GoType
  /** The result for a missing key: '' for map[string]string, null for map[string]interface {}. */
  readonly missing: unknown
  readonly methods: Methods<MapValue>
  constructor(
    entries: ReadonlyMap<string, unknown>,
    goType: GoType = 'map[string]string',
    missing: unknown = '',
    methods: Methods<MapValue> = {},
  ) {
    this.entries = entries
    this.goType = goType
    this.missing = missing
    this.methods = methods
  }
}

export class ListValue {
  readonly items: readonly unknown[]
  readonly goType: GoType
  readonly methods: Methods<ListValue>
  constructor(items: readonly unknown[], goType: GoType = '[]interface {}', methods: Methods<ListValue> = {}) {
    this.items = items
    this.goType = goType
    this.methods = methods
  }
}

const noFields: ReadonlySet<string> = new Set()

export class StructValue {
  /** Fields in the order of their declaration in Go. */
  readonly fields: ReadonlyMap<string, unknown>
  /** Name of the type, without a star for pointers. */
  readonly goType: GoType
  readonly pointer: boolean
  readonly methods: Methods<StructValue>
  /** Fields that are declared as interface {}. This matters only for messages. */
  readonly interfaceFields: ReadonlySet<string>
  /** Names of fields in JSON, if they differ. */
  readonly jsonNames: Readonly<Record<string, string>>
  constructor(
    fields: ReadonlyMap<string, unknown>,
    goType: GoType,
    options: Readonly<{
      pointer?: boolean
      methods?: Methods<StructValue>
      interfaceFields?: ReadonlySet<string>
      jsonNames?: Readonly<Record<string, string>>
    }> = {},
  ) {
    this.fields = fields
    this.goType = goType
    this.pointer = options.pointer ?? false
    this.methods = options.methods ?? {}
    this.interfaceFields = options.interfaceFields ?? noFields
    this.jsonNames = options.jsonNames ?? {}
  }
}

/**
 * An item of a list that `range` and JSON skip, while `len`, `index` and `slice` still see it.
 * This shortens a template's output without changing its counts.
 */
export class OmittedValue extends StructValue {}

/** A value that is printed by its String method, such as a histogram. */
export class PrintedValue {
  readonly goType: GoType
  readonly text: string
  readonly fields: ReadonlyMap<string, unknown>

  constructor(goType: GoType, text: string, fields: ReadonlyMap<string, unknown> = new Map()) {
    this.goType = goType
    this.text = text
    this.fields = fields
  }
}

/**
 * An integer that is printed as a name, such as time.Month. Unlike in Go, the name is also accepted where a string is
 * needed.
 */
export class NamedInteger extends PrintedValue {
  readonly value: bigint

  constructor(goType: GoType, name: string, value: number) {
    super(goType, name)
    this.value = BigInt(value)
  }
}

/** Go's *time.Location. */
export class LocationValue extends PrintedValue {
  readonly zone: TimeZone

  constructor(zone: TimeZone) {
    // A zone without an id is named by its abbreviation at the epoch
    const epochMs = 0
    super('*time.Location', zone.id ?? zone(epochMs).name)
    this.zone = zone
  }
}

/** Go's []byte with a text in it, which `%s` prints as text and JSON as Base64. */
export class BytesValue extends ListValue {
  readonly text: string

  constructor(text: string) {
    super(Array.from(utf8Bytes(text), BigInt), '[]uint8')
    this.text = text
  }
}

/** The kinds of text that html/template trusts. */
export type SafeKind = 'HTML' | 'HTMLAttr' | 'JS' | 'JSStr' | 'CSS' | 'URL' | 'Srcset'
export class SafeText {
  readonly kind: SafeKind
  readonly text: string
  constructor(kind: SafeKind, text: string) {
    this.kind = kind
    this.text = text
  }
}

/** A moment in nanoseconds since the epoch, with the time zone in which it is shown. */
export class TimeValue {
  readonly nanos: bigint
  readonly pointer: boolean
  readonly zone: TimeZone
  constructor(nanos: bigint, zone: TimeZone = utc, { pointer = false } = {}) {
    this.nanos = nanos
    this.pointer = pointer
    this.zone = zone
  }
}

export class DurationValue {
  readonly nanos: bigint
  readonly pointer: boolean
  constructor(nanos: bigint, { pointer = false } = {}) {
    this.nanos = nanos
    this.pointer = pointer
  }
}

/**
 * A function for templates. `E` is the environment that the caller passes for each expansion: the time, the external
 * URL and so on.
 */
export type TemplateFunction<E> = Readonly<{
  /** With `variadic`, the last parameter may be repeated or missing. */
  params: readonly GoType[]
  variadic?: boolean
  call: (args: readonly unknown[], context: FunctionContext<E>) => unknown
}>
export type FunctionTable<E> = ReadonlyMap<string, TemplateFunction<E>>

export type FunctionContext<E> = Readonly<{
  env: E
  /**
   * Returns data from outside, such as the result of the query `question`. If it is not there yet, this throws, and
   * expand.ts runs the template again once it has fetched it.
   */
  ask: (question: string) => unknown
  /** Executes another named template of the same set, and returns its output. */
  execute: (name: string, data: unknown) => string
}>

/** The longest text that a call may return, in UTF-16 units. */
export const textMax = 16 << 20

/** An error of a function. Users see `error calling <name>: <message>`. */
export class FunctionError extends Error {}

/** Returns the value, or undefined for null (nil in an interface). */
export function withoutInterface(value: unknown): unknown {
  return value === null ? undefined : value
}

export function typeName(value: unknown): GoType {
  switch (typeof value) {
    case 'string':
      return 'string'
    case 'number':
      return 'float64'
    case 'bigint':
      return 'int'
    case 'boolean':
      return 'bool'
  }
  if (value === null || value === undefined) return 'interface {}'
  if (value instanceof MapValue || value instanceof ListValue || value instanceof PrintedValue) return value.goType
  if (value instanceof StructValue) return value.pointer ? `*${value.goType}` : value.goType
  if (value instanceof SafeText) return `template.${value.kind}`
  if (value instanceof TimeValue) return value.pointer ? '*time.Time' : 'time.Time'
  if (value instanceof DurationValue) return value.pointer ? '*time.Duration' : 'time.Duration'
  return 'func'
}

/** Named types that Go converts to their underlying types. */
const underlyingTypes: Readonly<Record<GoType, GoType>> = {
  'template.Strings': '[]string',
  'template.KV': 'map[string]string',
  'template.Alerts': '[]template.Alert',
  'template.Pairs': '[]template.Pair',
}

/** Whether a value of type `from` can be used for a parameter of type `to`. */
export function isAssignable(from: GoType, to: GoType): boolean {
  if (from === to || from === `*${to}`) return true
  return underlyingTypes[from] === to || underlyingTypes[to] === from
}

/** Whether nil can have this type. */
export function canBeNil(type: GoType): boolean {
  return nilableNames.has(type) || pointerSliceMapOrFunction.test(type)
}
const nilableNames = new Set([
  'interface {}',
  'reflect.Value',
  'template.queryResult',
  'template.KV',
  'template.Alerts',
  'template.Pairs',
])
const pointerSliceMapOrFunction = /^(?:\*|\[\]|map\[|func)/

/** Whether Go treats a value as true: it is not the zero value of its type. */
export function isTrue(value: unknown): boolean {
  switch (typeof value) {
    case 'string':
      return value !== ''
    case 'number':
      return value !== 0 // NaN is true
    case 'bigint':
      return value !== 0n
    case 'boolean':
      return value
  }
  if (value === null || value === undefined) return false
  if (value instanceof MapValue) return value.entries.size > 0
  if (value instanceof ListValue) return value.items.length > 0
  if (value instanceof SafeText) return value.text !== ''
  if (value instanceof DurationValue) return value.pointer || value.nanos !== 0n
  return true
}

/** The text of a value whose kind in Go is string, otherwise null. */
export function stringOf(value: unknown): string | null {
  if (typeof value === 'string') return value
  return value instanceof SafeText || value instanceof NamedInteger ? value.text : null
}

/** The number of a value whose kind in Go is an integer, otherwise null. */
export function integerOf(value: unknown): bigint | null {
  if (value instanceof NamedInteger) return value.value
  if (typeof value === 'bigint') return value
  return value instanceof DurationValue && !value.pointer ? value.nanos : null
}

/** Go's len; null if the value has no length. */
export function lengthOf(value: unknown): number | null {
  const text = stringOf(value)
  if (text !== null) return utf8Length(text)
  if (value instanceof MapValue) return value.entries.size
  if (value instanceof ListValue) return value.items.length
  return null
}
