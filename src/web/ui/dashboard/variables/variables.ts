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

/** The beginning of the values that mark the choice *auto* of an interval. */
const autoPrefix = '$__auto'
/** In place of a quotation mark, for text that is not within a PromQL string. */
const outsideOfString = ''
/** The quotation mark of PromQL strings that have no escapes. */
const rawQuote = '`'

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
 * @param addressValues values in the address; null if there are none.
 * @param mustExist ignores values of the address that are not among the options,
 *   because a variable that determines the options has changed.
 */
export function chosenOf(
  variable: VariableData,
  options: readonly Option[],
  addressValues: readonly string[] | null,
  mustExist = false,
): readonly string[] {
  const { kind, current, hasAll, isMulti } = variable
  const [savedValue = ''] = current
  // For a text, `query` is the default. For a constant, it is the value
  if (kind === 'text') return [addressValues?.[0] ?? (savedValue || variable.query)]
  if (kind === 'constant') return [variable.query || savedValue]
  if (kind === 'filters') return addressValues === null ? current : addressValues.filter((value) => value !== '')

  const isOffered = (value: string): boolean => {
    if (value === allValue) return hasAll
    if (value.startsWith(autoPrefix)) return variable.auto !== null
    return options.some((option) => option.value === value)
  }

  if (addressValues !== null && addressValues.length > 0) {
    if (addressValues.some((value) => value === allValue || value === 'All') && hasAll) return [allValue]
    const accepted = mustExist ? addressValues.filter(isOffered) : addressValues
    if (accepted.length > 0) return isMulti ? accepted : accepted.slice(0, 1)
  }

  const savedValues = current.filter(isOffered)
  if (savedValues.includes(allValue)) return [allValue]
  if (savedValues.length > 0) return isMulti ? savedValues : savedValues.slice(0, 1)

  if (hasAll) return [allValue]
  return options.slice(0, 1).map(({ value }) => value)
}

/** For an interval variable set to *auto*, the interval that fits the time range. Returns other variables unchanged. */
export function withAuto(held: Held, rangeMs: number): Held {
  const { auto } = held.variable
  if (auto === null || held.chosen[0]?.startsWith(autoPrefix) !== true) return held

  const intervalMs = Math.max(roundStep(rangeMs / auto.count), durationMs(auto.min) ?? 0)
  return { ...held, chosen: [oneUnit(intervalMs)], isAuto: true }
}

/** The choice as an address or a file has it. Unlike `chosen`, it says *auto* instead of the resulting interval. */
export const selectionOf = ({ chosen, isAuto }: Held): readonly string[] => (isAuto === true ? [autoPrefix] : chosen)

/** Whether the dashboard would open with this choice if the address had none. */
export function isDefault(held: Held): boolean {
  const defaults = chosenOf(held.variable, held.options, null)
  if (defaults[0]?.startsWith(autoPrefix) === true) return held.isAuto === true
  return JSON.stringify(defaults.toSorted()) === JSON.stringify(selectionOf(held).toSorted())
}

const isAllChosen = ({ chosen }: Held): boolean => chosen[0] === allValue

/** The chosen values, with *All* expanded to those of all options. */
export const valuesOf = (held: Held): readonly string[] =>
  isAllChosen(held) ? held.options.map(({ value }) => value) : held.chosen

/**
 * The ad hoc filters that apply to a panel, each as `label|operator|value`. A row or tab may have filters that apply
 * only inside it: `sectionVariables` names the variables of the rows and tabs around the panel.
 */
export const allFilters = (scope: Scope, sectionVariables: readonly string[]): readonly string[] =>
  Object.values(scope).flatMap((held) => {
    if (typeof held === 'string' || held.variable.kind !== 'filters') return []
    const isOfOtherSection = held.variable.isOfSection && !sectionVariables.includes(held.variable.name)
    return isOfOtherSection ? [] : held.chosen
  })

/** The value as it is shown to users. */
export function shownText(held: Held | string): string {
  if (typeof held === 'string') return held
  const { options, chosen } = held
  if (isAllChosen(held)) return 'All'
  return chosen.map((value) => options.find((option) => option.value === value)?.text ?? value).join(' + ')
}

/** Names of all variables that a text uses. */
export const namesIn = (text: string): readonly string[] =>
  Array.from(text.matchAll(reference), ([, bare, bracketed, , braced]) => (bare ?? bracketed ?? braced)!)

/**
 * Replaces variables. Unknown ones stay unchanged.
 * @param defaultText gives the text for a reference that names no format.
 */
function replaceVariables(text: string, scope: Scope, defaultText: (held: Held) => string): string {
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
      const dottedName = `${braced}.${field}`
      const name = dottedName in scope ? dottedName : (bare ?? bracketed ?? braced)!
      const format = bracketedFormat ?? bracedFormat
      if (!Object.hasOwn(scope, name)) return whole

      if (format !== undefined) return formatted(name, format, scope)
      const held = scope[name]!
      return typeof held === 'string' ? held : defaultText(held)
    },
  )
}

/** Replaces variables in titles and texts by readable values. */
export const readable = (text: string, scope: Scope): string => replaceVariables(text, scope, shownText)

/** Replaces variables in addresses by encoded values. */
export const inAddress = (text: string, scope: Scope): string =>
  replaceVariables(text, scope, ({ chosen }) => encodeURIComponent(chosen.join(',')))

/**
 * Replaces variables in all texts and keys of settings. Links are left out, because they encode their values when they
 * are followed.
 */
export function inSettings<T>(settings: T, scope: Scope): T {
  if (typeof settings === 'string')
    return replaceVariables(settings, scope, ({ variable }) => formatted(variable.name, 'glob', scope)) as T
  if (typeof settings !== 'object' || settings === null) return settings
  if (Array.isArray(settings)) return settings.map((element: unknown) => inSettings(element, scope)) as T

  const entries = Object.entries(settings).map(([key, value]) => [
    inSettings(key, scope),
    key === 'links' ? value : inSettings(value, scope),
  ])
  return Object.fromEntries(entries) as T
}

/** Escapes a value for a PromQL string. Outside of strings, a value may be a whole matcher and keeps its quotes. */
function escapedText(value: string, quote: string): string {
  if (quote === rawQuote) return value
  const text = value.replaceAll('\\', '\\\\')
  return quote === outsideOfString ? text : text.replaceAll(quote, `\\${quote}`).replaceAll('\n', '\\n')
}

/** Whether a variable may have several values, so that expressions use it with `=~`. */
const allowsSeveralValues = (held: Held): boolean => held.variable.isMulti || held.variable.hasAll

/** The chosen values as a regular expression, `(a|b)`, or the variable's own expression for *All*. */
function asRegex(held: Held, scope: Scope, quote: string): string {
  const { variable, chosen } = held
  if (isAllChosen(held) && variable.allValue !== '')
    return interpolated(variable.allValue, withoutVariable(scope, variable.name), quote)

  const values = valuesOf(held).map((value) => escapedText(escapedRegex(value), quote))
  if (values.length === 0 && chosen.length === 0) return ''
  return values.length === 1 ? values[0]! : `(${values.join('|')})`
}

/** Removes a variable, so that a reference to it in its own expression for *All* cannot recurse. */
const withoutVariable = (scope: Scope, name: string): Scope =>
  Object.fromEntries(Object.entries(scope).filter(([other]) => other !== name))

const optionalEquality = '(?:(!?=)(\\s*))?'
const stringLiteral = `"(?:[^"\\\\]|\\\\.)*"|'(?:[^'\\\\]|\\\\.)*'|\`[^\`]*\``
const comment = '#.*'
/**
 * Matches three kinds of tokens in PromQL: a string literal, a comment, or a variable outside of both. For a literal,
 * the groups are the `=` or `!=` before it (if there is one), the space between, and the literal with its quotes.
 */
const tokens = new RegExp(`${optionalEquality}(${stringLiteral})|${comment}|${reference.source}`, 'g')
/** A text that is nothing but `$name`, `${name}` or `[[name]]`. */
const onlyVariable = /^(?:\$\w+|\$\{\w+\}|\[\[\w+\]\])$/

/** Replaces variables in a PromQL expression. */
export function inExpression(text: string, scope: Scope): string {
  return text.replace(tokens, (token: string, operator: string = '', space: string = '', literal?: string) => {
    if (literal === undefined) return interpolated(token, scope, outsideOfString)

    const quote = literal[0]!
    const content = literal.slice(1, -1)
    const printed = (comparison: string, value: string): string => `${comparison}${space}${quote}${value}${quote}`
    const comparesWithVariable = operator !== '' && onlyVariable.test(content)
    const held = comparesWithVariable ? scope[namesIn(content)[0]!] : undefined
    if (typeof held !== 'object' || !allowsSeveralValues(held))
      return printed(operator, interpolated(content, scope, quote))

    // Here, `label="$name"` has a variable that allows several values. One value is compared as plain text (Grafana
    // would escape its dots and find nothing). For several, the operator becomes `=~` or `!~`
    if (!isAllChosen(held) && held.chosen.length === 1) return printed(operator, escapedText(held.chosen[0]!, quote))
    return printed(operator === '=' ? '=~' : '!~', asRegex(held, scope, quote))
  })
}

/** Replaces variables in a part of an expression. @param quote the quotation mark of the string around that part. */
const interpolated = (text: string, scope: Scope, quote: string): string =>
  replaceVariables(text, scope, (held) =>
    allowsSeveralValues(held) ? asRegex(held, scope, quote) : escapedText(valuesOf(held)[0] ?? '', quote),
  )

/** Replaces variables in a regular expression, in which backslashes are not doubled, as in a raw string. */
export const inPattern = (text: string, scope: Scope): string => interpolated(text, scope, rawQuote)

/**
 * The text for `${name:format}`. An unknown format is `glob` in Grafana, and public dashboards rely on that. The panel
 * reports such a format.
 */
function formatted(name: string, format: string, scope: Scope): string {
  const held = scope[name]!
  const [id = '', ...parameters] = format.split(':')
  if (id === 'text') return name === '__from' || name === '__to' ? timeText(Number(held)) : shownText(held)

  const formatName = Object.hasOwn(formats, id) ? (id as keyof typeof formats) : 'glob'
  const write = (values: readonly string[], { isList = false } = {}): string =>
    formats[formatName]({ name, values, isList }, parameters)

  // These two built-in variables are URL parameters, which are encoded already
  const isEncoded = name === '__url_time_range' || name === '__all_variables'
  if (typeof held === 'string') return isEncoded ? held : write([held])
  if (id === 'queryparam') return write(held.chosen)

  const isAll = isAllChosen(held)
  if (!isAll || held.variable.allValue === '') return write(valuesOf(held), { isList: isAll || held.variable.isMulti })

  // The variable's own expression for *All* is inserted without formatting, except for percent-encoding
  const custom = inExpression(held.variable.allValue, withoutVariable(scope, name))
  return id === 'percentencode' ? write([custom]) : custom
}

/**
 * Divides the variables into waves. Each variable depends only on earlier waves. Circular dependencies are ignored.
 */
export function inOrder(variables: readonly VariableData[]): readonly (readonly VariableData[])[] {
  const remaining = new Map(variables.map((variable) => [variable.name, variable]))
  const isReady = (variable: VariableData): boolean =>
    dependenciesOf(variable).every((name) => name === variable.name || !remaining.has(name))

  const waves: (readonly VariableData[])[] = []
  while (remaining.size > 0) {
    const candidates = [...remaining.values()]
    const ready = candidates.filter(isReady)
    // If no variable is ready, the dependencies are circular, and the first one goes ahead
    const wave = ready.length > 0 ? ready : candidates.slice(0, 1)
    for (const { name } of wave) remaining.delete(name)
    waves.push(wave)
  }
  return waves
}

/** The names of the variables on which a variable depends. */
export const dependenciesOf = ({ query, pattern, allValue: customAllValue }: VariableData): readonly string[] =>
  namesIn(`${query} ${pattern} ${customAllValue}`)
