// Filters that users add to all queries of a dashboard ("ad hoc filters"). Each becomes a matcher in every selector.
import { escapedRegex } from '../../alerts/matchers.ts'
import { allFilters, type Scope } from './variables.ts'

export const operators = ['=', '!=', '=~', '!~'] as const
export type Filter = Readonly<{ label: string; operator: (typeof operators)[number]; value: string }>

/** Grafana's escapes for the separators of a filter in a URL. */
const escapes = { __gfp__: '|', __gfc__: ',', __gfh__: '#' } as const
const decoded = (text: string): string =>
  text.replace(/__gf[pch]__/g, (escape) => escapes[escape as keyof typeof escapes])
/** In a URL, each part between two vertical lines may have a readable text after a comma, which is dropped. */
const decodePart = (text: string): string => decoded(text.split(',')[0]!)

const multiValueOperators = { '=|': '=~', '!=|': '!~' } as const

/**
 * Reads `label|operator|value` from a URL of Grafana. The operators `=|` (one of) and `!=|` (none of) take several
 * values, which become a regular expression. Null for any other text.
 */
export function readFilter(text: string): Filter | null {
  const [label = '', operatorText = '', ...values] = text.split('|').map(decodePart)
  if (label === '' || values.length === 0) return null

  const operator = operators.find((candidate) => candidate === operatorText)
  if (operator !== undefined) return { label, operator, value: values[0]! }

  if (!(operatorText in multiValueOperators)) return null
  const regexOperator = multiValueOperators[operatorText as keyof typeof multiValueOperators]
  return { label, operator: regexOperator, value: values.map(escapedRegex).join('|') }
}

export const printFilter = ({ label, operator, value }: Filter): string =>
  [label, operator, value]
    .map((text) => text.replaceAll('|', '__gfp__').replaceAll(',', '__gfc__').replaceAll('#', '__gfh__'))
    .join('|')

function matcherOf({ label, operator, value }: Filter): string {
  const needsQuotes = !/^[a-zA-Z_]\w*$/.test(label)
  return `${needsQuotes ? JSON.stringify(label) : label}${operator}${JSON.stringify(value)}`
}

/** The filters as matchers of PromQL; '' if there are none. */
export const matchersOf = (filters: readonly string[]): string =>
  filters
    .flatMap((text) => readFilter(text) ?? [])
    .map(matcherOf)
    .join(', ')

/** A PromQL string in any of the three kinds of quotes. */
const stringLiteral = `"(?:[^"\\\\]|\\\\.)*"|'(?:[^'\\\\]|\\\\.)*'|\`[^\`]*\``
/** Finds selectors, in the named groups. The other alternatives consume text that could be mistaken for a selector. */
const tokens = new RegExp(
  [
    // comments and strings
    `#.*|${stringLiteral}`,
    // ranges and numbers
    `\\[(?:${stringLiteral}|[^\\]"'\`])*\\]|\\b\\d[\\w.]*`,
    // lists of labels, which look like metrics
    `\\b(?:by|without|on|ignoring|group_left|group_right)\\s*\\((?:${stringLiteral}|[^)"'\`])*\\)`,
    // the braces of a selector
    `(?<matchers>\\{(?:${stringLiteral}|[^}"'\`])*\\})`,
    // a name. `next` is set if braces follow it, or if it is that of a function or an aggregation
    `(?<name>[a-zA-Z_:][\\w:]*)(?=(?<next>\\s*[({]|\\s+(?:by|without)\\b)?)`,
  ].join('|'),
  'gi',
)
type TokenGroups = Readonly<Partial<Record<'matchers' | 'name' | 'next', string>>>
/** Words that look like the name of a metric. */
const keywords = /^(and|or|unless|atan2|bool|offset|inf|nan|group_left|group_right|anchored|smoothed)$/i

/** Adds matchers to each selector: `up` becomes `up{job="a"}`. @param matchers result of `matchersOf`. */
export function withMatchers(expr: string, matchers: string): string {
  if (matchers === '') return expr
  // The callback's last argument has the named groups
  return expr.replace(tokens, (whole: string, ...replaceArguments: unknown[]) => {
    const { matchers: existing, name, next } = replaceArguments.at(-1) as TokenGroups
    if (existing !== undefined) {
      const inside = existing.slice(1, -1).trimEnd()
      const separator = inside === '' || inside.endsWith(',') ? '' : ', '
      return `{${inside}${separator}${matchers}}`
    }

    const isMetricWithoutBraces = name !== undefined && next === undefined && !keywords.test(name)
    return isMetricWithoutBraces ? `${whole}{${matchers}}` : whole
  })
}

/**
 * An expression with all filters of the page. `scope` has the values of the dashboard's variables. The filters of a row
 * or tab apply only if `sectionVariables` names their variable.
 */
export const filtered = (expr: string, scope: Scope, sectionVariables: readonly string[] = []): string =>
  withMatchers(expr, matchersOf(allFilters(scope, sectionVariables)))
