// Variables of a dashboard: their present values, and how these are inserted into expressions, titles and links.
//
// "The file" is the dashboard's JSON, and `variable.current` is the selection saved there. "The address" is the page's
// URL. A format says how values are written: `glob`, for example, gives `{a,b}`.
import { escapedRegex } from '../../alerts/matchers.ts'
import type { VariableData } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { variableReference as reference } from '../../../../../protocols/http/dashboards/syntax.ts'
import { timeText } from '../../text.ts'
import { formats } from './formats.ts'
import { roundStep } from '../steps.ts'
import { durationMs, oneUnit } from '../../time/times.ts'

/** Marks the choice *All*. In contrast, `variable.allValue` is a custom expression for it, such as `.*`, or ''. */
export const allValue = '$__all'

export type Option = Readonly<{ text: string; value: string }>
/** A variable with its options. If all are chosen, `chosen` has only `$__all`. */
export type Held = Readonly<{
  variable: VariableData
  options: readonly Option[]
  chosen: readonly string[]
  /** Whether it is an interval that follows the time range. */
  isAuto?: boolean
}>
/** Values of variables by name. Built-in ones, such as those for the time range, are plain texts. */
export type Scope = Readonly<Record<string, Held | string>>

/**
 * The selected values: those of the page's address, or else those saved in the file, or else the first option.
 * @param address values in the address; null if there are none.
 * @param mustExist ignores values of the address that are not among the options,
 *   because a variable that determines the options has changed.
 */
export function chosenOf(
  variable: VariableData,
  options: readonly Option[],
  address: readonly string[] | null,
  mustExist = false,
): readonly string[] {
  const { kind, current, hasAll, isMulti } = variable
  if (kind === 'text') return [address?.[0] ?? (current[0] || variable.query)]
  if (kind === 'constant') return [variable.query || (current[0] ?? '')]
  if (kind === 'filters') return address === null ? current : address.filter((value) => value !== '')

  const isOffered = (value: string): boolean => {
    if (value === allValue) return hasAll
    if (value.startsWith('$__auto')) return variable.auto !== null
    return options.some((option) => option.value === value)
  }

  if (address !== null && address.length > 0) {
    if (address.some((value) => value === allValue || value === 'All') && hasAll) return [allValue]
    const kept = mustExist ? address.filter(isOffered) : address
    if (kept.length > 0) return isMulti ? kept : kept.slice(0, 1)
  }

  const known = current.filter(isOffered)
  if (known.includes(allValue)) return [allValue]
  if (known.length > 0) return isMulti ? known : known.slice(0, 1)

  if (hasAll) return [allValue]
  return options.slice(0, 1).map(({ value }) => value)
}

/** For an interval variable set to *auto*, the interval that fits the time range. Returns other variables unchanged. */
export function withAuto(held: Held, rangeMs: number): Held {
  const { auto } = held.variable
  if (auto === null || held.chosen[0]?.startsWith('$__auto') !== true) return held
  return {
    ...held,
    chosen: [oneUnit(Math.max(roundStep(rangeMs / auto.count), durationMs(auto.min) ?? 0))],
    isAuto: true,
  }
}

/** The chosen values, with *All* expanded to those of all options. */
export const valuesOf = ({ options, chosen }: Held): readonly string[] =>
  chosen[0] === allValue ? options.map(({ value }) => value) : chosen

/**
 * The ad hoc filters that apply to a panel, each as `label|operator|value`. Those of a row or tab apply only inside it:
 * `ofSections` names the variables of the rows and tabs around the panel.
 */
export const allFilters = (scope: Scope, ofSections: readonly string[]): readonly string[] =>
  Object.values(scope).flatMap((held) => {
    if (typeof held === 'string' || held.variable.kind !== 'filters') return []
    const isOfOtherSection = held.variable.isOfSection && !ofSections.includes(held.variable.name)
    return isOfOtherSection ? [] : held.chosen
  })

/** The value as it is shown to users. */
export function shownText(held: Held | string): string {
  if (typeof held === 'string') return held
  const { options, chosen } = held
  if (chosen[0] === allValue) return 'All'
  return chosen.map((value) => options.find((one) => one.value === value)?.text ?? value).join(' + ')
}

/** Names of all variables that a text uses. */
export const namesIn = (text: string): readonly string[] =>
  Array.from(text.matchAll(reference), ([, bare, bracketed, , braced]) => (bare ?? bracketed ?? braced)!)

/**
 * Replaces variables. Unknown ones stay unchanged.
 * @param plain gives the text for a reference that names no format.
 */
function replaced(text: string, scope: Scope, plain: (held: Held) => string): string {
  // The three forms are `$name`, `[[name:format]]` and `${name.field:format}`
  return text.replace(
    reference,
    (
      whole: string,
      bare?: string,
      bracketed?: string,
      bracketedFormat?: string,
      braced?: string,
      field?: string,
      bracedFormat?: string,
    ) => {
      // Some built-in names contain a dot, such as `__dashboard.uid`. Otherwise the field is ignored
      const name = `${braced}.${field}` in scope ? `${braced}.${field}` : (bare ?? bracketed ?? braced)!
      const format = bracketedFormat ?? bracedFormat
      if (!Object.hasOwn(scope, name)) return whole

      if (format !== undefined) return formatted(name, format, scope)
      const held = scope[name]!
      return typeof held === 'string' ? held : plain(held)
    },
  )
}

/** Replaces variables in titles and texts by readable values. */
export const readable = (text: string, scope: Scope): string => replaced(text, scope, shownText)

/** Replaces variables in addresses by encoded values. */
export const inAddress = (text: string, scope: Scope): string =>
  replaced(text, scope, ({ chosen }) => encodeURIComponent(chosen.join(',')))

/**
 * Replaces variables in all texts and keys of settings. Links are left out, because they encode their values when they
 * are followed.
 */
export function inSettings<T>(settings: T, scope: Scope): T {
  if (typeof settings === 'string')
    return replaced(settings, scope, ({ variable }) => formatted(variable.name, 'glob', scope)) as T
  if (typeof settings !== 'object' || settings === null) return settings
  if (Array.isArray(settings)) return settings.map((one: unknown) => inSettings(one, scope)) as T
  const entries = Object.entries(settings).map(([key, one]) => [
    inSettings(key, scope),
    key === 'links' ? one : inSettings(one, scope),
  ])
  return Object.fromEntries(entries) as T
}

/**
 * Escapes a value for a PromQL string. Outside of strings, where `quote` is '', a value may be a whole matcher and
 * keeps its quotes.
 */
function escapedText(value: string, quote: string): string {
  if (quote === '`') return value
  const text = value.replaceAll('\\', '\\\\')
  return quote === '' ? text : text.replaceAll(quote, `\\${quote}`).replaceAll('\n', '\\n')
}

/** Whether a variable may have several values, so that expressions use it with `=~`. */
const isForRegex = (held: Held): boolean => held.variable.isMulti || held.variable.hasAll

/** The chosen values as a regular expression, `(a|b)`, or the variable's own expression for *All*. */
function forRegex(held: Held, scope: Scope, quote: string): string {
  const { variable, chosen } = held
  if (chosen[0] === allValue && variable.allValue !== '')
    return interpolated(variable.allValue, without(scope, variable.name), quote)

  const values = valuesOf(held).map((value) => escapedText(escapedRegex(value), quote))
  if (values.length === 0 && chosen.length === 0) return ''
  return values.length === 1 ? values[0]! : `(${values.join('|')})`
}

/** Removes a variable, so that a reference to it in its own expression for *All* cannot recurse. */
const without = (scope: Scope, name: string): Scope =>
  Object.fromEntries(Object.entries(scope).filter(([one]) => one !== name))

/**
 * Matches three kinds of tokens in PromQL: a string literal, a comment, or a variable outside of both. For a literal,
 * the groups are the `=` or `!=` before it (if there is one), the space between, and the literal with its quotes.
 */
const tokens = new RegExp(
  `(?:(!?=)(\\s*))?("(?:[^"\\\\]|\\\\.)*"|'(?:[^'\\\\]|\\\\.)*'|\`[^\`]*\`)|#.*|${reference.source}`,
  'g',
)
const onlyVariable = /^(?:\$\w+|\$\{\w+\}|\[\[\w+\]\])$/

/** Replaces variables in a PromQL expression. */
export function inExpression(text: string, scope: Scope): string {
  return text.replace(tokens, (token: string, operator: string = '', space: string = '', literal?: string) => {
    if (literal === undefined) return interpolated(token, scope, '')

    const quote = literal[0]!
    const content = literal.slice(1, -1)
    const printed = (comparison: string, value: string): string => `${comparison}${space}${quote}${value}${quote}`
    const held = operator !== '' && onlyVariable.test(content) ? scope[namesIn(content)[0]!] : undefined
    if (typeof held !== 'object' || !isForRegex(held)) return printed(operator, interpolated(content, scope, quote))

    // Here, `label="$name"` has a variable that allows several values. One value is compared as plain text (Grafana
    // would escape its dots and find nothing). For several, the operator becomes `=~` or `!~`
    if (held.chosen[0] !== allValue && held.chosen.length === 1)
      return printed(operator, escapedText(held.chosen[0]!, quote))
    return printed(operator === '=' ? '=~' : '!~', forRegex(held, scope, quote))
  })
}

/** @param quote of the PromQL string that contains the text; '' outside of strings. */
const interpolated = (text: string, scope: Scope, quote: string): string =>
  replaced(text, scope, (held) =>
    isForRegex(held) ? forRegex(held, scope, quote) : escapedText(valuesOf(held)[0] ?? '', quote),
  )

/** Replaces variables in a regular expression, in which backslashes are not doubled, as in a raw string. */
export const inPattern = (text: string, scope: Scope): string => interpolated(text, scope, '`')

/**
 * The text for `${name:format}`. An unknown format is `glob` in Grafana, and public dashboards rely on that. The panel
 * reports such a format.
 */
function formatted(name: string, format: string, scope: Scope): string {
  const held = scope[name]!
  const [id = '', ...parameters] = format.split(':')
  if (id === 'text') return name === '__from' || name === '__to' ? timeText(Number(held)) : shownText(held)

  const known = Object.hasOwn(formats, id) ? (id as keyof typeof formats) : 'glob'
  const write = (values: readonly string[], isList = false): string =>
    formats[known]({ name, values, isList }, parameters)

  // These two built-in variables are URL parameters, which are encoded already
  if (typeof held === 'string') return name === '__url_time_range' || name === '__all_variables' ? held : write([held])
  if (id === 'queryparam') return write(held.chosen)

  const isAll = held.chosen[0] === allValue
  if (!isAll || held.variable.allValue === '') return write(valuesOf(held), isAll || held.variable.isMulti)
  // The variable's own expression for *All* is inserted without formatting, except for percent-encoding
  const custom = inExpression(held.variable.allValue, without(scope, name))
  return id === 'percentencode' ? write([custom]) : custom
}

/**
 * Divides the variables into waves. Each variable depends only on earlier waves. Circular dependencies are ignored.
 */
export function inOrder(variables: readonly VariableData[]): readonly (readonly VariableData[])[] {
  const left = new Map(variables.map((one) => [one.name, one]))
  const waves: (readonly VariableData[])[] = []
  while (left.size > 0) {
    const free = [...left.values()].filter((one) => needsOf(one).every((name) => name === one.name || !left.has(name)))
    const wave = free.length > 0 ? free : [[...left.values()][0]!]
    for (const { name } of wave) left.delete(name)
    waves.push(wave)
  }
  return waves
}

/** The names of the variables on which a variable depends. */
export const needsOf = ({ query, pattern, allValue: all }: VariableData): readonly string[] =>
  namesIn(`${query} ${pattern} ${all}`)
