// Adds the ad hoc filters of a dashboard as matchers to every selector of an expression.
import { matchersOf } from './filters.ts'
import { allFilters, type Scope } from './variables.ts'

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
