// Tables that describe the sections of a YAML file: how a value is read (with a position for every problem), its
// default, and how it is printed. Values keep the names of the file (`scrape_interval`); the sections convert them to
// the options that the rest of the program uses.
//
//   const retention = struct('config.plain', { time: field(duration()), percentage: field(float()) }, { check })
//
// As in Prometheus' own decoder, null in the file means the zero value, and a missing key means the default.
//
// Throughout this file, `at` is an offset in the text, `path` names a value (`scrape_configs[0].job_name`), and `into`
// is the Go type that Prometheus names in its error messages.
import { Secret } from '../base/secret.ts'
import { finishSteps, type Steps } from '../base/steps.ts'
import { parseDuration, printDuration } from '../model/duration.ts'
import { quote } from '../model/labels.ts'
import { expandedTag, isNull, resolveScalar, resolveTyped } from '../yaml/scalar.ts'
import type { YamlNode, YamlPair, YamlScalar, YamlTree } from '../yaml/tree.ts'
import { DumpMap } from './dump.ts'
import type { Dump } from './dump.ts'
import { expected, unknownKeyHint } from './hints.ts'
import { nearestName } from './problem.ts'
import type { ConfigProblem } from './problem.ts'
import { printGoDuration, readGoDuration } from '../model/go-duration.ts'
import { printSize, readSize } from './quantity.ts'
import { parseGoUrl, redactUrl } from '../model/net/url.ts'

type ReadSteps<T> = (node: YamlNode, reader: Reader, path: string) => Steps<T | undefined>
/**
 * Structs and lists can also be read in steps, between which other work may run. `steps` is a property of the function,
 * so a schema that replaces `read` does not inherit it.
 */
type Read<T> = ((node: YamlNode, reader: Reader, path: string) => T | undefined) & Readonly<{ steps?: ReadSteps<T> }>

function stepwise<T>(steps: ReadSteps<T>): Read<T> {
  return Object.assign((node: YamlNode, reader: Reader, path: string) => finishSteps(steps(node, reader, path)), {
    steps,
  })
}

/** Like `schema.read`, in steps between the items of lists. */
export function* readSteps<T>({ read }: Schema<T>, node: YamlNode, reader: Reader, path: string): Steps<T | undefined> {
  return read.steps === undefined ? read(node, reader, path) : yield* read.steps(node, reader, path)
}

/** A type of values. `T` is the type in the program. */
export interface Schema<T> {
  /** Returns the value, or undefined after reporting a problem. */
  readonly read: Read<T>
  /** Go's zero value, such as '' or 0. It may differ from the default of a field. */
  zero(): T
  isZero(value: T): boolean
  print(value: T): Dump
  /** The type of the values in a list, a map or an optional value, so that all settings of a file can be listed. */
  readonly item?: Schema<unknown>
}

export interface Field<T> {
  readonly schema: Schema<T>
  /** The default if the key is missing. */
  initial(): T
  /** Whether zero values are also printed. */
  readonly isAlwaysPrinted: boolean
}

export type Fields = Readonly<Record<string, Field<unknown>>>
export type FieldsValue<F extends Fields> = { readonly [K in keyof F]: F[K] extends Field<infer T> ? T : never }
export type ValueOf<S> = S extends Schema<infer T> ? T : never

/**
 * The part of a struct that a problem concerns: the struct itself (null), one of its keys, or a path:
 * `['queue_config', 'max_shards']`.
 */
export type Where = string | null | readonly (string | number)[]
export type Report = (where: Where, message: string, hint?: string) => void

/**
 * The state of reading one file: its name, its directory for relative paths, its problems, and the position of every
 * struct.
 */
export class Reader {
  readonly file: string
  /** With '', relative paths are unchanged. */
  readonly directory: string
  readonly tree: YamlTree
  readonly problems: ConfigProblem[] = []
  /** The positions of all values that name files. */
  readonly fileNames: Readonly<{ at: number; path: string }>[] = []
  /** The values that were read as secrets, with their paths. */
  readonly secrets = new Map<YamlScalar, string>()
  /** Accepts unknown keys (promtool --ignore-unknown-fields). */
  readonly ignoreUnknown: boolean
  /** The major version of go-yaml whose messages are imitated. */
  readonly yamlVersion: 2 | 3
  #valuesRead = 0
  /** For each struct or map that was read: its node, its path, and whether it has a problem. */
  readonly #places = new Map<object, { node: YamlNode; path: string; broken: boolean }>()

  constructor(
    tree: YamlTree,
    options: { file: string; directory?: string; ignoreUnknown?: boolean; yamlVersion?: 2 | 3 },
  ) {
    this.tree = tree
    this.file = options.file
    this.directory = options.directory ?? ''
    this.ignoreUnknown = options.ignoreUnknown ?? false
    this.yamlVersion = options.yamlVersion ?? 2
  }

  /** Counts a value that was read. Returns whether a step should end here. */
  endsStep(): boolean {
    return ++this.#valuesRead % valuesPerStep === 0
  }

  /**
   * The message about a duplicate key, in the words of the go-yaml version that Prometheus uses for such files.
   * `typeName` is '' for a map with arbitrary keys.
   */
  alreadySet(name: string, typeName: string, firstAt: number): string {
    if (this.yamlVersion === 3)
      return `mapping key ${quote(name)} already defined at line ${this.tree.place(firstAt).line}`
    return typeName === '' ? `key ${quote(name)} already set in map` : `field ${name} already set in type ${typeName}`
  }

  /** Reports a problem. Returns undefined, so that a failing `read` can return the call. */
  problem(at: number, path: string, message: string, hint?: string): undefined {
    const { file, tree, problems } = this
    if (problems.length < problemsMax)
      problems.push({ file, ...tree.place(at), path, message, ...tree.explanation(at, hint) })
    return undefined
  }

  /** Stores the position of a struct or map, for problems that are found later. */
  remember(value: object, node: YamlNode, path: string, { broken }: Readonly<{ broken: boolean }>): void {
    this.#places.set(value, { node, path, broken })
  }

  /** Gives a changed copy of a struct the position of the original. */
  moved<T extends object>(from: object, to: T): T {
    const place = this.#places.get(from)
    if (place !== undefined) this.#places.set(to, place)
    return to
  }

  /**
   * Reports a problem with a struct that was read before, at the position of `where`, or as close to it as the file
   * permits.
   */
  problemIn(value: object, where: Where, message: string, hint?: string): void {
    const place = this.#places.get(value)
    const steps =
      where === null ? [] : Array.isArray(where) ? (where as readonly (string | number)[]) : [where as string]
    let node: YamlNode | undefined = place?.node
    let at = node?.at ?? 0
    let path = place?.path ?? ''

    for (const step of steps) {
      path = typeof step === 'number' ? `${path}[${step}]` : joinPath(path, step)
      if (typeof step === 'number') {
        node = node?.kind === 'list' ? node.items[step] : undefined
        at = node?.at ?? at
      } else {
        const pair: YamlPair | undefined =
          node?.kind === 'map' ? node.pairs.find((p) => p.key.text === step) : undefined
        node = pair?.value
        at = pair?.key.at ?? at
      }
    }
    this.problem(at, path, message, hint)
  }

  /** Line and column of a struct that was read before. */
  placeOf(value: object): { line: number; column: number } {
    return this.tree.place(this.#places.get(value)?.node.at ?? 0)
  }

  /** Whether one of the struct's own values could not be read: checks of the struct would only repeat that problem. */
  isBroken(value: object): boolean {
    return this.#places.get(value)?.broken ?? false
  }

  /** Whether the file contains the key in this struct, even with the value null. */
  hasKey(value: object, key: string): boolean {
    const node = this.#places.get(value)?.node
    return node?.kind === 'map' && node.pairs.some((p) => p.key.text === key)
  }
}

const problemsMax = 1000
const valuesPerStep = 100

function joinPath(path: string, key: string): string {
  return path === '' ? key : `${path}.${key}`
}

/** Reports "cannot unmarshal !!str `abc` into int", the message of go-yaml. */
function mismatch(node: YamlNode, reader: Reader, path: string, into: string, hint: string): undefined {
  // Text from an environment variable is not quoted, because it may be a secret in the wrong place
  if (node.tag === expandedTag)
    return reader.problem(node.at, path, `cannot unmarshal the text from the environment into ${into}`, hint)

  return reader.problem(node.at, path, `cannot unmarshal ${tagOf(node)}${excerptOf(node)} into ${into}`, hint)
}

function tagOf(node: YamlNode): string {
  if (node.tag !== '') return node.tag
  if (node.kind === 'map') return '!!map'
  return node.kind === 'list' ? '!!seq' : resolveScalar(node).tag
}

/** The start of a scalar's text, shortened as by go-yaml. */
function excerptOf(node: YamlNode): string {
  if (node.kind !== 'scalar') return ''
  return node.text.length > 10 ? ` \`${node.text.slice(0, 7)}...\`` : ` \`${node.text}\``
}

/** A key whose default is the zero value, unless given. Zero values are not printed. */
export function field<T>(schema: Schema<T>, initial?: T): Field<T> {
  return { schema, initial: () => (initial === undefined ? schema.zero() : initial), isAlwaysPrinted: false }
}

/** Like `field`, but the printed configuration has the key even with the zero value. */
export function alwaysPrinted<T>(schema: Schema<T>, initial?: T): Field<T> {
  return { ...field(schema, initial), isAlwaysPrinted: true }
}

type TextOptions = {
  /** Returns the problem with the text, or null. Not called for null. */
  check?: (text: string) => string | null
  /** The Go type in the message about values that are not text. */
  into?: string
}

export function text(options: TextOptions = {}): Schema<string> {
  return {
    read(node, reader, path) {
      if (isNull(node)) return ''
      if (node.kind !== 'scalar') return mismatch(node, reader, path, options.into ?? 'string', expected.text)
      const why = options.check?.(node.text) ?? null
      return why === null ? node.text : reader.problem(node.at, path, why)
    },
    zero: () => '',
    isZero: (value) => value === '',
    print: (value) => value,
  }
}

/** A path. Relative ones are joined with the directory of the file. */
export function filePath(options: TextOptions = {}): Schema<string> {
  const inner = text(options)
  return {
    ...inner,
    read(node, reader, path) {
      const value = inner.read(node, reader, path)
      if (value !== undefined && value !== '') reader.fileNames.push({ at: node.at, path })
      return value === undefined ? undefined : joinDirectory(reader.directory, value)
    },
  }
}

/** Joins paths like Go's filepath.Join, which removes `..` and double slashes. */
export function joinDirectory(directory: string, path: string): string {
  if (path === '' || path.startsWith('/') || directory === '') return path
  const rooted = directory.startsWith('/')
  const parts: string[] = []
  for (const part of `${directory}/${path}`.split('/')) {
    if (part === '' || part === '.') continue
    if (part !== '..') parts.push(part)
    else if (parts.length > 0 && parts.at(-1) !== '..') parts.pop()
    else if (!rooted) parts.push(part)
  }
  return (rooted ? '/' : '') + parts.join('/') || '.'
}

/** One of several texts. `why` returns the message for others. */
export function oneOf<const T extends string>(values: readonly T[], why: (text: string) => string): Schema<T | ''> {
  const inner = text({ check: (value) => (values.includes(value as T) ? null : why(value)) })
  return inner as Schema<T | ''>
}

export function secret(): Schema<Secret> {
  const empty = new Secret('')
  return {
    read(node, reader, path) {
      if (isNull(node)) return empty
      if (node.kind !== 'scalar') return mismatch(node, reader, path, 'string', expected.text)
      reader.secrets.set(node, path)
      return new Secret(node.text)
    },
    zero: () => empty,
    isZero: (value) => value.isEmpty,
    print: (value) => (value.isEmpty ? null : '<secret>'),
  }
}

/** A URL that Go can parse, which may be relative; '' for none. Its password is not printed. */
export function url(): Schema<string> {
  const inner = text({ check: (value) => parseGoUrl(value).problem })
  return { ...inner, print: redactUrl }
}

/** Any text that may be a URL. Its password is not printed. */
export function address(): Schema<string> {
  return { ...text(), print: redactUrl }
}

export function bool(): Schema<boolean> {
  return {
    read(node, reader, path) {
      if (isNull(node)) return false
      const resolved = node.kind === 'scalar' ? resolveTyped(node) : null
      return resolved?.tag === '!!bool' ? resolved.value : mismatch(node, reader, path, 'bool', expected.bool)
    },
    zero: () => false,
    isZero: (value) => !value,
    print: (value) => value,
  }
}

/** @param convert returns null for a number that the Go type cannot hold. */
function number(into: string, convert: (value: number) => number | null): Schema<number> {
  return {
    read(node, reader, path) {
      if (isNull(node)) return 0
      const resolved = node.kind === 'scalar' ? resolveTyped(node) : null
      const value = resolved?.tag === '!!int' || resolved?.tag === '!!float' ? convert(Number(resolved.value)) : null
      return value ?? mismatch(node, reader, path, into, expected.number)
    },
    zero: () => 0,
    isZero: (value) => value === 0,
    print: (value) => value,
  }
}

export function float(): Schema<number> {
  return number('float64', (value) => value)
}

export function int(into = 'int'): Schema<number> {
  return number(into, (value) => (Math.abs(value) <= 2 ** 63 ? Math.trunc(value) : null))
}

export function uint(into = 'uint'): Schema<number> {
  return number(into, (value) => (value >= 0 && value <= 2 ** 64 ? Math.trunc(value) : null))
}

/** An integer; a bigint if it has more digits than a number can represent. */
export function uint64(): Schema<number | bigint> {
  return {
    read(node, reader, path) {
      if (isNull(node)) return 0
      const resolved = node.kind === 'scalar' ? resolveTyped(node) : null
      const isFinite = resolved?.tag === '!!int' || (resolved?.tag === '!!float' && Number.isFinite(resolved.value))
      // Anything that is not a finite number becomes -1, which the next check refuses
      const value = isFinite
        ? BigInt(typeof resolved.value === 'number' ? Math.trunc(resolved.value) : resolved.value)
        : -1n
      if (value < 0n || value >= 1n << 64n) return mismatch(node, reader, path, 'uint64', expected.number)
      return value <= Number.MAX_SAFE_INTEGER ? Number(value) : value
    },
    zero: () => 0,
    isZero: (value) => value === 0,
    print: (value) => value,
  }
}

/** A duration in milliseconds. */
export function duration(): Schema<number> {
  return measure(
    (text) => {
      const { ms, problem } = parseDuration(text)
      return problem === null ? ms : { problem }
    },
    printDuration,
    expected.duration,
  )
}

/** A duration in Go's format, text with units, or a number of nanoseconds. The value is in milliseconds. */
export function goDuration(): Schema<number> {
  return {
    read(node, reader, path) {
      if (isNull(node)) return 0
      if (node.kind !== 'scalar') return mismatch(node, reader, path, 'time.Duration', expected.duration)
      const resolved = resolveTyped(node)
      if (resolved.tag === '!!int') return Number(resolved.value) / 1e6
      const value = readGoDuration(node.text)
      return typeof value === 'number' ? value : mismatch(node, reader, path, 'time.Duration', expected.duration)
    },
    zero: () => 0,
    isZero: (value) => value === 0,
    print: printGoDuration,
  }
}

/** A size in bytes. Numbers without a unit are rejected. */
export function size(): Schema<number> {
  return measure(readSize, printSize, expected.size)
}

function measure(
  parse: (text: string) => number | { problem: string },
  print: (value: number) => string,
  hint: string,
): Schema<number> {
  return {
    read(node, reader, path) {
      if (isNull(node)) return 0
      if (node.kind !== 'scalar') return mismatch(node, reader, path, 'string', expected.text)
      const value = parse(node.text)
      return typeof value === 'number' ? value : reader.problem(node.at, path, value.problem, hint)
    },
    zero: () => 0,
    isZero: (value) => value === 0,
    print,
  }
}

/** Null if the key is missing or null in the file. Other values are always printed. */
export function optional<T>(schema: Schema<T>): Schema<T | null> {
  return {
    item: schema,
    read: (node, reader, path) => (isNull(node) ? null : schema.read(node, reader, path)),
    zero: () => null,
    isZero: (value) => value === null,
    print: (value) => (value === null ? null : schema.print(value)),
  }
}

/**
 * A list. `nullItem` is the message about an item that is null; without it, such an item is the zero value.
 * The list itself is null if it is missing or null in the file, for callers that distinguish this from an empty list.
 */
export function nullableList<T>(
  item: Schema<T>,
  into: string,
  nullItem: string | null = null,
): Schema<readonly T[] | null> {
  return {
    item,
    read: readList(item, into, nullItem, null),
    zero: () => null,
    isZero: (value) => value === null || value.length === 0,
    print: (value) => (value ?? []).map((entry) => item.print(entry)),
  }
}

export function list<T>(item: Schema<T>, into = '[]string', nullItem: string | null = null): Schema<readonly T[]> {
  const inner = nullableList(item, into, nullItem)
  return {
    ...inner,
    read: readList(item, into, nullItem, noItems),
    zero: () => noItems,
    isZero: (value) => value.length === 0,
    print: (value) => inner.print(value),
  }
}

const noItems: readonly never[] = Object.freeze([])

function readList<T, Null>(
  item: Schema<T>,
  into: string,
  nullItem: string | null,
  ifNull: Null,
): Read<readonly T[] | Null> {
  return stepwise<readonly T[] | Null>(function* (node, reader, path) {
    if (isNull(node)) return ifNull
    if (node.kind !== 'list') return mismatch(node, reader, path, into, expected.list)

    const out: T[] = []
    for (const [i, child] of node.items.entries()) {
      const itemPath = `${path}[${i}]`
      const isRefused = nullItem !== null && isNull(child)
      const value = isRefused
        ? reader.problem(child.at, itemPath, nullItem)
        : yield* readSteps(item, child, reader, itemPath)
      if (value !== undefined) out.push(value)
      if (reader.endsStep()) yield
    }
    // Invalid items are left out. The list itself fails only if all of them are invalid
    return out.length === 0 && node.items.length > 0 ? undefined : Object.freeze(out)
  })
}

/**
 * A map with arbitrary keys, in the order of the file; printed in the order of keys. `options.key` returns the problem
 * with a key, or null.
 */
export function map<T>(
  item: Schema<T>,
  into = 'map[string]string',
  options: { key?: (name: string) => string | null } = {},
): Schema<Readonly<Record<string, T>>> {
  return {
    item,
    read(node, reader, path) {
      if (isNull(node)) return Object.freeze({})
      if (node.kind !== 'map') return mismatch(node, reader, path, into, expected.settings)

      const entries: [string, T][] = []
      const seen = new Map<string, number>()
      let broken = false
      for (const { key, value } of node.pairs) {
        const name = key.text
        const itemPath = joinPath(path, name)
        const firstAt = seen.get(name)
        const why = firstAt !== undefined ? reader.alreadySet(name, '', firstAt) : (options.key?.(name) ?? null)
        seen.set(name, key.at)
        if (why !== null) {
          reader.problem(key.at, itemPath, why)
          broken = true
          continue
        }
        const read = item.read(value, reader, itemPath)
        if (read === undefined) broken = true
        else entries.push([name, read])
      }
      if (broken) return undefined

      const out = Object.freeze(Object.fromEntries(entries))
      reader.remember(out, node, path, { broken: false })
      return out
    },
    zero: () => Object.freeze({}),
    isZero: (value) => Object.keys(value).length === 0,
    print: (value) =>
      new DumpMap(
        Object.keys(value)
          .sort(byYamlKey)
          .map((key) => [key, item.print(value[key]!)] as const),
      ),
  }
}

/** A map `{name: value}` of labels. A name may be any non-empty UTF-8 text. */
export function labelSet(into = 'map[model.LabelName]model.LabelValue'): Schema<Readonly<Record<string, string>>> {
  return map(text(), into, { key: (name) => (isValidName(name) ? null : `${quote(name)} is not a valid label name`) })
}

export function isValidName(name: string): boolean {
  return name !== '' && name.isWellFormed()
}

/** The order in which go-yaml prints keys: digits compare as numbers. @see go-yaml keyList */
function byYamlKey(a: string, b: string): number {
  const x = a.match(/\d+|\D/g) ?? []
  const y = b.match(/\d+|\D/g) ?? []
  for (let i = 0; i < Math.min(x.length, y.length); i++) {
    if (x[i] === y[i]) continue
    const leftDigits = /^\d/.test(x[i]!)
    const rightDigits = /^\d/.test(y[i]!)
    if (leftDigits && rightDigits && Number(x[i]) !== Number(y[i])) return Number(x[i]) - Number(y[i])
    const leftLetter = /\p{L}/u.test(x[i]!)
    const rightLetter = /\p{L}/u.test(y[i]!)
    if (leftLetter !== rightLetter) return leftLetter ? 1 : -1
    return x[i]! < y[i]! ? -1 : 1
  }
  return x.length - y.length
}

/**
 * Values of any type, which are passed on unchanged.
 * With `keepsLargeIntegers`, an integer becomes a bigint if a number is not precise enough.
 */
export function anything({ keepsLargeIntegers = false } = {}): Schema<unknown> {
  const read = (node: YamlNode): unknown => {
    if (node.kind === 'list') return Object.freeze(node.items.map(read))
    if (node.kind === 'map')
      return Object.freeze(Object.fromEntries(node.pairs.map(({ key, value }) => [key.text, read(value)])))
    const resolved = resolveScalar(node)
    if (resolved.tag === '!!null') return null
    if (resolved.tag !== '!!int') return resolved.value
    return keepsLargeIntegers && !Number.isSafeInteger(Number(resolved.value)) ? resolved.value : Number(resolved.value)
  }
  const print = (value: unknown): Dump => {
    if (Array.isArray(value)) return value.map(print)
    if (typeof value === 'object' && value !== null)
      return new DumpMap(Object.entries(value).map(([key, inner]) => [key, print(inner)]))
    return typeof value === 'bigint' ? Number(value) : (value as string | number | boolean | null)
  }
  return { read, zero: () => null, isZero: (value) => value === null, print }
}

export type StructSchema<F extends Fields> = Schema<FieldsValue<F>> & {
  readonly fields: F
  /** The value of an empty map. */
  defaults(): FieldsValue<F>
}
export type Check<V> = (value: V, report: Report) => V | void

/**
 * A map with known keys. `typeName` is the Go type in Prometheus' messages. `check` is called if all of the struct's
 * own values could be read. It reports problems with a key or, with null, with the struct, and may return a changed
 * value.
 */
export function struct<F extends Fields>(
  typeName: string,
  fields: F,
  options: { check?: Check<FieldsValue<F>> } = {},
): StructSchema<F> {
  const names = Object.keys(fields)
  const known = new Map(Object.entries(fields))
  type Value = FieldsValue<F>
  const valueOf = (value: Value, name: string): unknown => (value as Record<string, unknown>)[name]
  const zero = (): Value =>
    Object.freeze(Object.fromEntries(names.map((name) => [name, fields[name]!.schema.zero()]))) as Value

  return {
    fields,
    defaults: () => Object.freeze(Object.fromEntries(names.map((name) => [name, fields[name]!.initial()]))) as Value,
    read: stepwise(function* (node, reader, path) {
      if (isNull(node)) {
        const empty = zero()
        reader.remember(empty, node, path, { broken: false })
        return empty
      }
      if (node.kind !== 'map') return mismatch(node, reader, path, typeName, expected.settings)

      const out: Record<string, unknown> = {}
      let broken = false
      const seen = new Set<string>()
      for (const { key, value } of node.pairs) {
        const name = key.text
        const member = known.get(name)
        if (member === undefined) {
          if (!reader.ignoreUnknown) {
            reader.problem(
              key.at,
              joinPath(path, name),
              unknownField(name, typeName, names),
              unknownKeyHint(name, fields, path),
            )
          }
          continue
        }
        if (seen.has(name)) {
          const first = node.pairs.find((pair) => pair.key.text === name)!
          reader.problem(key.at, joinPath(path, name), reader.alreadySet(name, typeName, first.key.at))
          continue
        }

        seen.add(name)
        const read = yield* readSteps(member.schema, value, reader, joinPath(path, name))
        if (read === undefined) broken = true
        out[name] = read === undefined ? member.initial() : read
      }
      for (const name of names) if (!seen.has(name)) out[name] = fields[name]!.initial()

      // A struct with invalid values is still returned, with defaults in their place, but is marked as broken
      let result = out as Value
      reader.remember(result, node, path, { broken })
      if (!broken && options.check !== undefined) {
        const before = reader.problems.length
        const changed = options.check(result, (...problem) => reader.problemIn(result, ...problem))
        const failed = reader.problems.length > before
        if (changed !== undefined && changed !== result) result = reader.moved(result, changed as Value)
        if (failed) reader.remember(result, node, path, { broken: true })
      }
      return Object.freeze(result)
    }),
    zero,
    isZero: (value) => names.every((name) => fields[name]!.schema.isZero(valueOf(value, name))),
    print: (value) =>
      new DumpMap(
        names
          .filter((name) => fields[name]!.isAlwaysPrinted || !fields[name]!.schema.isZero(valueOf(value, name)))
          .map((name) => [name, fields[name]!.schema.print(valueOf(value, name))] as const),
      ),
  }
}

function unknownField(name: string, typeName: string, names: Iterable<string>): string {
  const near = nearestName(name, names)
  return `field ${name} not found in type ${typeName}${near === null ? '' : `, did you mean ${near}?`}`
}
