// The syntax of variables and times in dashboards. The web application evaluates it, and the server uses it to
// report unsupported syntax in a dashboard.

/** `$name`, `[[name:format]]` or `${name.field:format}`. */
export const variableReference = /\$(\w+)|\[\[(\w+?)(?::(\w+))?\]\]|\$\{(\w+)(?:\.([^:^}]+))?(?::([^}]+))?\}/g

export const variableFormats = [
  'csv', 'customqueryparam', 'date', 'distributed', 'doublequote', 'glob', 'html', 'join', 'json', 'lucene',
  'percentencode', 'pipe', 'queryparam', 'raw', 'regex', 'singlequote', 'sqlstring', 'text', 'uriencode',
] as const // prettier-ignore
export type VariableFormat = (typeof variableFormats)[number]

/** What may follow `now`, such as `-1d/d`. */
export const dateMath = /^([-+]\d*f?[smhdwMQy]|\/1?([smhdwM]|f?[Qy]))*$/

/** The supported tokens of Moment.js' date formats, and its escaped texts. */
export const dateTokens = /\[[^\]]*\]|\\.|YYYY|YY?|Q|M{1,4}|Do|DD?|d{1,4}|E|HH?|hh?|mm?|ss?|S{1,3}|[AaXx]|ZZ?/g

/** False for formats with weeks, days of the year, eras, names of zones or localized parts. */
export const isDateFormat = (format: string): boolean =>
  !/[wWgGeLlkNyz]|DDD|[MQd]o|S{4}|Y{5}/.test(format.replace(/\[[^\]]*\]|\\./g, ''))
