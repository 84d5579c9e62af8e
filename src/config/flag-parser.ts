// Parses command lines like kingpin, which Prometheus' programs use: `--flag=value`, `--flag value`,
// and `--flag` or `--no-flag` for booleans.
// Flags are defined in tables; those of serve are in serve-flags.ts.
import { parseDuration, printDuration } from '../core/model/duration.ts'
import { quote } from '../core/model/labels.ts'
import { nearestName } from '../core/schema/problem.ts'
import { printGoDuration, readGoDuration } from '../core/model/go-duration.ts'
import { printSize, readSize } from '../core/schema/quantity.ts'

/**
 * The type of a flag's value. A `duration` has Prometheus' syntax and a `goDuration` Go's; both become ms. A `size`
 * becomes bytes. `texts` may be repeated; `words` are also split at commas.
 */
export type FlagKind =
  'text' | 'texts' | 'words' | 'bool' | 'int' | 'float' | 'duration' | 'goDuration' | 'size' | 'choice'

export type FlagSpec = Readonly<{
  name: string
  /** The name in earlier releases, which still works but does not appear in the help. */
  alias?: string
  kind: FlagKind
  /** The default, as on the command line; undefined for an empty value, 0 or false. */
  initial?: string | readonly string[]
  /** Stands for the value in the help, such as `<file>`. */
  placeholder?: string
  help: string
  /** Does not appear in the help. */
  hidden?: boolean
  /** The flag is only allowed in this mode. */
  mode?: 'server' | 'agent'
  /** For `choice` and `words`: the allowed values. */
  values?: readonly string[]
  /** For `choice` and `words`: returns the message for other values. */
  refusal?: (value: string) => string
}>

type KindValue<K extends FlagKind> = K extends 'bool'
  ? boolean
  : K extends 'int' | 'float' | 'duration' | 'goDuration' | 'size'
    ? number
    : K extends 'texts' | 'words'
      ? readonly string[]
      : string

/** The values of a table's flags, by name. */
export type FlagValues<T extends readonly FlagSpec[]> = { readonly [S in T[number] as S['name']]: KindValue<S['kind']> }

/** `flags` includes the defaults, and `given` names the flags that the command line has. */
export type ParsedFlags<T extends readonly FlagSpec[]> =
  | Readonly<{ kind: 'flags'; flags: FlagValues<T>; given: ReadonlySet<string> }>
  | Readonly<{ kind: 'help' }>
  | Readonly<{ kind: 'version' }>
  | Readonly<{ kind: 'problem'; message: string }>

type Value = string | number | boolean | readonly string[]

/**
 * Parses a command line without the program's name. Stops at the first problem, which it describes in kingpin's words.
 */
export function parseFlags<const T extends readonly FlagSpec[]>(table: T, argv: readonly string[]): ParsedFlags<T> {
  const byName = new Map(table.map((spec) => [spec.name, spec]))
  for (const spec of table) if (spec.alias !== undefined) byName.set(spec.alias, spec)
  const given = new Map<string, string[]>()
  const fail = (message: string): ParsedFlags<T> => ({ kind: 'problem', message })

  for (let i = 0; i < argv.length; i++) {
    const word = argv[i]!
    if (word === '-h') return { kind: 'help' }
    // There are no positional arguments, so nothing may follow `--`
    if (word === '--') return i + 1 < argv.length ? fail(`unexpected ${argv[i + 1]}`) : convertValues(table, given)
    if (!word.startsWith('--')) {
      const isShortFlag = /^-./.test(word)
      return fail(isShortFlag ? `unknown short flag '${word.slice(0, 2)}'` : `unexpected ${word}`)
    }

    const equalsIndex = word.indexOf('=')
    const writtenName = equalsIndex < 0 ? word.slice(2) : word.slice(2, equalsIndex)
    if (writtenName === 'help' || writtenName === 'help-long' || writtenName === 'help-man') return { kind: 'help' }
    if (writtenName === 'version') return { kind: 'version' }

    const positiveName = writtenName.replace(/^no-/, '')
    const isNegated = !byName.has(writtenName) && byName.get(positiveName)?.kind === 'bool'
    const spec = byName.get(isNegated ? positiveName : writtenName)
    if (spec === undefined) {
      // The embedded Alertmanager and Pushgateway have their programs' flags with a prefix, so suggest that first
      const prefixed = [`alertmanager.${writtenName}`, `pushgateway.${writtenName}`].find((name) => byName.has(name))
      const suggestion = prefixed ?? nearestName(writtenName, byName.keys())
      const hint = suggestion === null ? '' : `, did you mean '--${suggestion}'?`
      return fail(`unknown long flag '--${writtenName}'${hint}`)
    }

    let value: string
    if (spec.kind === 'bool') {
      if (equalsIndex >= 0) return fail(`unexpected ${word.slice(equalsIndex + 1)}`)
      value = isNegated ? 'false' : 'true'
    } else if (equalsIndex >= 0) {
      value = word.slice(equalsIndex + 1)
    } else {
      const next = argv[++i]
      if (next === undefined || looksLikeFlag(next)) return fail(`expected argument for flag '--${spec.name}'`)
      value = next
    }

    const earlierValues = given.get(spec.name)
    if (earlierValues === undefined) given.set(spec.name, [value])
    else if (spec.kind === 'texts' || spec.kind === 'words') earlierValues.push(value)
    else return fail(`flag '${spec.name}' cannot be repeated`)
  }
  return convertValues(table, given)
}

/** A word that begins with a dash is a flag, unless it is a lone dash or a negative number. */
function looksLikeFlag(word: string): boolean {
  const isNegativeNumber = /^-\.?\d/.test(word)
  return word.startsWith('-') && word !== '-' && !isNegativeNumber
}

/**
 * The first value of a flag that is not a boolean, given as `--name=value` or `--name value`. Unlike `parseFlags`, this
 * ignores all other words. It is for the flags of another process, which may have been edited and be invalid.
 */
export function findFlagValue(argv: readonly string[], name: string): string | undefined {
  for (const [i, word] of argv.entries()) {
    if (word === `--${name}`) return argv[i + 1]
    if (word.startsWith(`--${name}=`)) return word.slice(`--${name}=`.length)
  }
  return undefined
}

/** Converts the given texts to values, and fills in the defaults. */
function convertValues<const T extends readonly FlagSpec[]>(
  table: T,
  given: ReadonlyMap<string, readonly string[]>,
): ParsedFlags<T> {
  const flags: Record<string, Value> = {}
  for (const spec of table) {
    const initial = typeof spec.initial === 'string' ? [spec.initial] : spec.initial
    const written = given.get(spec.name) ?? initial
    const value = written === undefined ? emptyValue(spec.kind) : readValue(spec, written)
    if (typeof value === 'object' && 'problem' in value)
      return { kind: 'problem', message: `${value.problem} (${adviceFor(spec, written![0]!)})` }
    flags[spec.name] = value
  }
  return { kind: 'flags', flags: Object.freeze(flags) as FlagValues<T>, given: new Set(given.keys()) }
}

/** Names the flag, which kingpin's messages about a value do not, and suggests units for a bare number. */
function adviceFor({ name, kind }: FlagSpec, text: string): string {
  const usualUnits: Partial<Record<FlagKind, readonly string[]>> = {
    duration: ['s', 'd'],
    goDuration: ['s', 'h'],
    size: ['MB', 'GB'],
  }
  const examples = /^\d+$/.test(text) ? usualUnits[kind]?.map((unit) => text + unit) : undefined
  return examples === undefined ? `in --${name}` : `--${name} needs a unit, as in ${examples.join(' or ')}`
}

/** The value of a flag that is not given and has no default. */
function emptyValue(kind: FlagKind): Value {
  if (kind === 'bool') return false
  if (kind === 'texts' || kind === 'words') return Object.freeze([])
  return kind === 'text' || kind === 'choice' ? '' : 0
}

/** Such as `12`, `-.5` or `1e6`. */
const decimalNumber = /^[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?$/

/** `written` has one text for each occurrence of the flag. Only `texts` and `words` can have several. */
function readValue(spec: FlagSpec, written: readonly string[]): Value | { problem: string } {
  const text = written[0]!
  const refuse = (value: string): { problem: string } => ({
    problem: spec.refusal?.(value) ?? `enum value must be one of ${(spec.values ?? []).join(',')}, got '${value}'`,
  })
  switch (spec.kind) {
    case 'text':
      return text
    case 'texts':
      return Object.freeze([...written])
    case 'words': {
      const words = written.flatMap((part) => part.split(','))
      const unknownWord = spec.values === undefined ? undefined : words.find((word) => !spec.values!.includes(word))
      return unknownWord === undefined ? Object.freeze(words) : refuse(unknownWord)
    }
    case 'bool':
      return text === 'true'
    case 'choice':
      return spec.values!.includes(text) ? text : refuse(text)
    case 'int':
    case 'float': {
      const value = decimalNumber.test(text) ? Number(text) : NaN
      if (Number.isNaN(value)) return { problem: `strconv.ParseFloat: parsing ${quote(text)}: invalid syntax` }
      return spec.kind === 'int' ? Math.trunc(value) : value
    }
    case 'duration': {
      const { ms, problem } = parseDuration(text)
      return problem === null ? ms : { problem }
    }
    case 'goDuration':
      return readGoDuration(text)
    case 'size':
      return readSize(text)
  }
}

/** Formats a value for /api/v1/status/flags. */
export function printFlag(spec: FlagSpec, value: Value): string {
  switch (spec.kind) {
    case 'duration':
      return printDuration(value as number)
    case 'goDuration':
      return printGoDuration(value as number)
    case 'size':
      return printSize(value as number)
    default:
      return Array.isArray(value) ? value.join(',') : String(value)
  }
}
