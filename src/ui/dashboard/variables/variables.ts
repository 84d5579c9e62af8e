// Variables of a dashboard: their present values, and how these are inserted into expressions, titles and links.
import { escapedRegex } from '../../alerts/matchers.ts'
import type { VariableData } from '../../../../protocols/http/dashboards.ts'
import { roundStep } from '../steps.ts'
import { durationMs, oneUnit } from '../../time/times.ts'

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
/** Values of variables by name. Variables for the time range and for repeated panels are plain texts. */
export type Scope = Readonly<Record<string, Held | string>>

/**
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
  if (kind === 'text' || kind === 'constant')
    return [(kind === 'text' ? address?.[0] : undefined) ?? (variable.query || (current[0] ?? ''))]
  const isThere = (value: string): boolean =>
    value === allValue ? hasAll : value.startsWith('$__auto') ? variable.auto !== null : options.some((one) => one.value === value)
  if (kind === 'filters') return address === null ? current : address.filter((value) => value !== '')
  if (address !== null && address.length > 0) {
    if (address.some((value) => value === allValue || value === 'All') && hasAll) return [allValue]
    const kept = mustExist ? address.filter(isThere) : address
    if (kept.length > 0) return isMulti ? kept : kept.slice(0, 1)
  }
  const known = current.filter(isThere)
  if (known.includes(allValue)) return [allValue]
  if (known.length > 0) return isMulti ? known : known.slice(0, 1)
  if (hasAll) return [allValue]
  return options.slice(0, 1).map(({ value }) => value)
}

/** For an interval variable set to *auto*, the interval that fits the time range. Returns other variables unchanged. */
export function withAuto(held: Held, rangeMs: number): Held {
  const { auto } = held.variable
  if (auto === null || held.chosen[0]?.startsWith('$__auto') !== true) return held
  return { ...held, chosen: [oneUnit(Math.max(roundStep(rangeMs / auto.count), durationMs(auto.min) ?? 0))], isAuto: true }
}

/** The values of a variable. */
export const valuesOf = ({ options, chosen }: Held): readonly string[] =>
  chosen[0] === allValue ? options.map(({ value }) => value) : chosen

/** The filters of all filter variables, in the form of addresses. */
export const allFilters = (scope: Scope): readonly string[] =>
  Object.values(scope).flatMap((held) =>
    typeof held === 'string' || held.variable.kind !== 'filters' ? [] : [...(held.variable.fixed ?? []), ...held.chosen],
  )

/** The value as it is shown to users. */
export function shownText(held: Held | string): string {
  if (typeof held === 'string') return held
  const { options, chosen } = held
  if (chosen[0] === allValue) return 'All'
  return chosen.map((value) => options.find((one) => one.value === value)?.text ?? value).join(' + ')
}

const reference = /\$(\w+)|\[\[(\w+?)(?::(\w+))?\]\]|\$\{(\w+)(?:\.([^:^}]+))?(?::([^}]+))?\}/g

/** Names of all variables that a text uses. */
export const namesIn = (text: string): readonly string[] => Array.from(text.matchAll(reference), ([, a, b, , c]) => (a ?? b ?? c)!)

type Written = (held: Held | string, format: string, field: string) => string

function formattedTime(ms: string, format = ''): string {
  if (format === 'date:seconds') return String(Math.floor(Number(ms) / 1000))
  return format === 'date' || format === 'date:iso' ? (new Date(Number(ms)).toJSON() ?? ms) : ms
}

/** Replaces variables. Unknown ones stay unchanged. */
function replaced(text: string, scope: Scope, written: Written): string {
  return text.replace(
    reference,
    (whole: string, a?: string, b?: string, format1?: string, c?: string, field?: string, format2?: string) => {
      const held = scope[(a ?? b ?? c)!]
      if ((c === '__from' || c === '__to') && typeof held === 'string') return formattedTime(held, format2)
      return held === undefined ? whole : written(held, format1 ?? format2 ?? '', field ?? '')
    },
  )
}

/** Replaces variables in titles and texts by readable values. */
export const readable = (text: string, scope: Scope): string =>
  replaced(text, scope, (held, format) => (format === '' || format === 'text' ? shownText(held) : formatted(held, format, scope)))

/** Replaces variables in addresses by encoded values. */
export const inAddress = (text: string, scope: Scope): string =>
  replaced(text, scope, (held, format) =>
    typeof held === 'string' ? held : format === '' ? encodeURIComponent(held.chosen.join(',')) : formatted(held, format, scope),
  )

/** Escapes a value for a PromQL string. Outside of strings, where `quote` is '', a value may be a whole matcher and keeps its quotes. */
function escapedText(value: string, quote: string): string {
  if (quote === '`') return value
  const text = value.replaceAll('\\', '\\\\')
  return quote === '' ? text : text.replaceAll(quote, `\\${quote}`).replaceAll('\n', '\\n')
}

/** Whether a variable may have several values, so that expressions use it with `=~`. */
const isForRegex = (held: Held): boolean => held.variable.isMulti || held.variable.hasAll

function forRegex(held: Held, scope: Scope, quote: string): string {
  const { variable, chosen } = held
  if (chosen[0] === allValue && variable.allValue !== '') return interpolated(variable.allValue, without(scope, variable.name), quote)
  const values = valuesOf(held).map((value) => escapedText(escapedRegex(value), quote))
  return values.length === 1 ? values[0]! : values.length === 0 && chosen.length === 0 ? '' : `(${values.join('|')})`
}

const without = (scope: Scope, name: string): Scope => Object.fromEntries(Object.entries(scope).filter(([one]) => one !== name))

/** Finds strings, each with the `=` or `!=` before it, comments, and variables outside of both. */
const tokens = new RegExp(`(?:(!?=)(\\s*))?("(?:[^"\\\\]|\\\\.)*"|'(?:[^'\\\\]|\\\\.)*'|\`[^\`]*\`)|#.*|${reference.source}`, 'g')
const onlyVariable = /^(?:\$\w+|\$\{\w+\}|\[\[\w+\]\])$/

/** Replaces variables in a PromQL expression. */
export function inExpression(text: string, scope: Scope): string {
  return text.replace(tokens, (token: string, operator: string = '', space: string = '', literal?: string) => {
    if (literal === undefined) return interpolated(token, scope, '')
    const [quote, content] = [literal[0]!, literal.slice(1, -1)]
    const printed = (comparison: string, value: string): string => `${comparison}${space}${quote}${value}${quote}`
    const held = operator !== '' && onlyVariable.test(content) ? scope[namesIn(content)[0]!] : undefined
    if (typeof held !== 'object' || !isForRegex(held)) return printed(operator, interpolated(content, scope, quote))
    // Grafana escapes even a single value as a pattern, so it would find nothing if the value has a dot
    if (held.chosen[0] !== allValue && held.chosen.length === 1) return printed(operator, escapedText(held.chosen[0]!, quote))
    return printed(operator === '=' ? '=~' : '!~', forRegex(held, scope, quote))
  })
}

/** @param quote of the PromQL string that contains the text; '' outside of strings. */
const interpolated = (text: string, scope: Scope, quote: string): string =>
  replaced(text, scope, (held, format) => {
    if (typeof held === 'string') return held
    if (format !== '') return formatted(held, format, scope)
    return isForRegex(held) ? forRegex(held, scope, quote) : escapedText(valuesOf(held)[0] ?? '', quote)
  })

/** Replaces variables in a regular expression, in which backslashes are not doubled, as in a raw string. */
export const inPattern = (text: string, scope: Scope): string => interpolated(text, scope, '`')

function formatted(held: Held | string, format: string, scope: Scope): string {
  if (typeof held === 'string') return held
  const isOpenAll = held.chosen[0] === allValue && held.variable.allValue !== ''
  const values = isOpenAll ? [inExpression(held.variable.allValue, without(scope, held.variable.name))] : valuesOf(held)
  switch (format) {
    case 'pipe':
      return values.join('|')
    case 'regex': {
      if (isOpenAll) return values[0]!
      const escaped = values.map((value) => value.replace(/[\\^$*+?.()|[\]{}/]/g, '\\$&'))
      return escaped.length === 1 ? escaped[0]! : `(${escaped.join('|')})`
    }
    case 'glob':
      return values.length > 1 ? `{${values.join(',')}}` : (values[0] ?? '')
    case 'json':
      return JSON.stringify(values.length === 1 ? values[0] : values)
    case 'doublequote':
      return values.map((value) => `"${value.replaceAll('"', '\\"')}"`).join(',')
    case 'singlequote':
      return values.map((value) => `'${value.replaceAll("'", "\\'")}'`).join(',')
    case 'percentencode':
      return encodeURIComponent(values.length > 1 ? `{${values.join(',')}}` : (values[0] ?? ''))
    case 'queryparam':
      return held.chosen.map((value) => `var-${encodeURIComponent(held.variable.name)}=${encodeURIComponent(value)}`).join('&')
    case 'text':
      return shownText(held)
    default:
      // csv and raw
      return values.join(',')
  }
}

/** Divides the variables into groups. Each variable depends only on earlier groups. Circular dependencies are ignored. */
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

export const needsOf = ({ query, pattern, allValue: all }: VariableData): readonly string[] => namesIn(`${query} ${pattern} ${all}`)
