// The syntax of variables and times in dashboards. The web application evaluates it, and the server uses it to
// report unsupported syntax in a dashboard.

/**
 * Matches a reference to a variable, in one of three forms. Field and format are optional.
 *
 *   $name                   group 1
 *   [[name:format]]         groups 2 and 3
 *   ${name.field:format}    groups 4, 5 and 6
 */
export const variableReference = /\$(\w+)|\[\[(\w+?)(?::(\w+))?\]\]|\$\{(\w+)(?:\.([^:^}]+))?(?::([^}]+))?\}/g

export const variableFormats = [
  'csv', 'customqueryparam', 'date', 'distributed', 'doublequote', 'glob', 'html', 'join', 'json', 'lucene',
  'percentencode', 'pipe', 'queryparam', 'raw', 'regex', 'singlequote', 'sqlstring', 'text', 'uriencode',
] as const // prettier-ignore
export type VariableFormat = (typeof variableFormats)[number]

/**
 * What may follow `now`, such as `-1d/d`: any number of shifts (`-1d`) and roundings (`/d`). The units reach from `s`
 * to `y`, where `M` is a month and `Q` a quarter. An `f` before the unit makes it fiscal.
 */
export const dateMath = /^([-+]\d*f?[smhdwMQy]|\/1?([smhdwM]|f?[Qy]))*$/

/** The supported tokens of Moment.js' date formats, such as `YYYY`. It also matches what `escapedText` does. */
export const dateTokens = /\[[^\]]*\]|\\.|YYYY|YY?|Q|M{1,4}|Do|DD?|d{1,4}|E|HH?|hh?|mm?|ss?|S{1,3}|[AaXx]|ZZ?/g

/** Text that a format prints as it is: anything in brackets, or one character after a backslash. */
const escapedText = /\[[^\]]*\]|\\./g
/** The tokens for weeks, days of the year, eras, names of zones, localized parts and the like. */
const unsupportedToken = /[wWgGeLlkNyz]|DDD|[MQd]o|S{4}|Y{5}/

/** Whether the web application supports all tokens of a date format. */
export const isDateFormat = (format: string): boolean => !unsupportedToken.test(format.replace(escapedText, ''))
