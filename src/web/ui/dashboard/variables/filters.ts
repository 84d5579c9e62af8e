// Filters that users add to all queries of a dashboard ("ad hoc filters"). Each becomes a matcher in every selector.
import { escapedRegex } from '../../alerts/matchers.ts'
import { allFilters, type Scope } from './variables.ts'

export const operators = ['=', '!=', '=~', '!~'] as const
export type Filter = Readonly<{ label: string; operator: (typeof operators)[number]; value: string }>

/** Grafana's escapes for the separators of a filter in a URL. */
const escapes = { __gfp__: '|', __gfc__: ',', __gfh__: '#' } as const
const decoded = (text: string): string =>
  text.replace(/__gf[pch]__/g, (escape) => escapes[escape as keyof typeof escapes])
/** In an address, each part between two vertical lines may have a readable text after a comma. */
const part = (text: string): string => decoded(text.split(',')[0]!)

/**
 * Reads `label|operator|value` from a URL of Grafana. The operators `=|` (one of) and `!=|` (none of) take several
 * values, which become a regular expression. Null for any other text.
 */
export function readFilter(text: string): Filter | null {
  const [label = '', given = '', ...values] = text.split('|').map(part)
  if (label === '' || values.length === 0) return null

  const multiValueOperators = { '=|': '=~', '!=|': '!~' } as const
  const operator = operators.find((one) => one === given)
  if (operator !== undefined) return { label, operator, value: values[0]! }
  return given in multiValueOperators
    ? {
        label,
        operator: multiValueOperators[given as keyof typeof multiValueOperators],
        value: values.map(escapedRegex).join('|'),
      }
    : null
}

export const printFilter = ({ label, operator, value }: Filter): string =>
  [label, operator, value]
    .map((text) => text.replaceAll('|', '__gfp__').replaceAll(',', '__gfc__').replaceAll('#', '__gfh__'))
    .join('|')

const matcherOf = ({ label, operator, value }: Filter): string =>
  `${/^[a-zA-Z_]\w*$/.test(label) ? label : JSON.stringify(label)}${operator}${JSON.stringify(value)}`

/** The filters as matchers of PromQL; '' if there are none. */
export const matchersOf = (filters: readonly string[]): string =>
  filters
    .flatMap((text) => readFilter(text) ?? [])
    .map(matcherOf)
    .join(', ')

/** A PromQL string in any of the three kinds of quotes. */
const quoted = `"(?:[^"\\\\]|\\\\.)*"|'(?:[^'\\\\]|\\\\.)*'|\`[^\`]*\``
/** Finds selectors, in the named groups. The other alternatives consume text that could be mistaken for a selector. */
const pieces = new RegExp(
  [
    // comments and strings
    `#.*|${quoted}`,
    // ranges and numbers
    `\\[(?:${quoted}|[^\\]"'\`])*\\]|\\b\\d[\\w.]*`,
    // lists of labels, which look like metrics
    `\\b(?:by|without|on|ignoring|group_left|group_right)\\s*\\((?:${quoted}|[^)"'\`])*\\)`,
    `(?<matchers>\\{(?:${quoted}|[^}"'\`])*\\})`,
    // If a name is followed by braces, the matcher is added to them. A name before a parenthesis is a function
    `(?<name>[a-zA-Z_:][\\w:]*)(?=(?<next>\\s*[({]|\\s+(?:by|without)\\b)?)`,
  ].join('|'),
  'gi',
)
const keywords = /^(and|or|unless|atan2|bool|offset|inf|nan|group_left|group_right|anchored|smoothed)$/i

/** Adds matchers to each selector: `up` becomes `up{job="a"}`. @param matchers result of `matchersOf`. */
export function withMatchers(expr: string, matchers: string): string {
  if (matchers === '') return expr
  // The callback's last argument has the named groups
  return expr.replace(pieces, (whole: string, ...rest: unknown[]) => {
    const {
      matchers: existing,
      name,
      next,
    } = rest.at(-1) as Readonly<Partial<Record<'matchers' | 'name' | 'next', string>>>
    if (existing !== undefined) {
      const inside = existing.slice(1, -1).trimEnd()
      return `{${inside}${inside === '' || inside.endsWith(',') ? '' : ', '}${matchers}}`
    }
    return name === undefined || next !== undefined || keywords.test(name) ? whole : `${whole}{${matchers}}`
  })
}

/**
 * An expression with all filters of the page. `scope` has the values of the dashboard's variables. The filters of a row
 * or tab apply only if `sectionVariables` names their variable.
 */
export const filtered = (expr: string, scope: Scope, sectionVariables: readonly string[] = []): string =>
  withMatchers(expr, matchersOf(allFilters(scope, sectionVariables)))
