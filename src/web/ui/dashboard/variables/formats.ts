// The formats of variables, such as `${pods:csv}` or `${__to:date:YYYY-MM}`.
import type { VariableFormat } from '../../../../../protocols/http/dashboards/syntax.ts'
import { dateText } from '../../time/date-format.ts'

/** `isList`: the variable can have several values, which some formats show even for one. */
export type Values = Readonly<{ name: string; values: readonly string[]; isList: boolean }>
type Format = (variable: Values, parameters: readonly string[]) => string

/** Also encodes the reserved characters of RFC 3986 that JavaScript leaves as they are. */
const encodeReserved = (encoded: string): string =>
  encoded.replace(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`)
const encodeComponent = (text: string): string => encodeReserved(encodeURIComponent(text))
const braced = ({ values, isList }: Values): string => (isList ? `{${values.join()}}` : values.join())
const entities: Readonly<Record<string, string>> = { '&': 'amp', '<': 'lt', '>': 'gt', '"': 'quot', "'": '#39' }

/** The characters that get a backslash in a regular expression between slashes, and in a query for Lucene. */
const specialInRegex = /[\\^$*+?.()|[\]{}/]/g
const specialInLucene = /[-!*+=<>\s&|()[\]{}^~?:\\/"]/g

/** Writes `key=value` for each value. The key is the variable's name by default, and values may get a prefix. */
const asParameters: Format = ({ name, values }, [key, prefix = '']) =>
  values.map((value) => `${encodeComponent(key || name)}=${encodeComponent(prefix + value)}`).join('&')

/** By Grafana's names. `parameters` are the parts after the format's name, separated by colons. */
export const formats: Readonly<Record<Exclude<VariableFormat, 'text'>, Format>> = {
  raw: ({ values }) => values.join(),
  csv: ({ values }) => values.join(),
  pipe: ({ values }) => values.join('|'),
  join: ({ values }, [separator]) => values.join(separator),
  distributed: ({ name, values }) => values.join(`,${name}=`),
  glob: (variable) => braced({ ...variable, isList: variable.values.length > 1 }),
  json: ({ values, isList }) => (isList ? JSON.stringify(values) : values.join()),
  html: ({ values }) => values.join(', ').replace(/[&<>"']/g, (character) => `&${entities[character]!};`),
  doublequote: ({ values }) => values.map((value) => `"${value.replaceAll('"', '\\"')}"`).join(),
  singlequote: ({ values }) => values.map((value) => `'${value.replaceAll("'", "\\'")}'`).join(),
  sqlstring: ({ values }) => values.map((value) => `'${value.replaceAll("'", "''").replaceAll('"', '\\"')}'`).join(),
  percentencode: (variable) => encodeComponent(braced(variable)),
  uriencode: (variable) => encodeReserved(encodeURI(braced(variable))),
  queryparam: (variable) => asParameters(variable, [`var-${variable.name}`]),
  customqueryparam: asParameters,
  regex({ values }) {
    const escaped = values.map((value) => value.replace(specialInRegex, '\\$&'))
    return escaped.length === 1 ? escaped[0]! : `(${escaped.join('|')})`
  },
  lucene({ values, isList }) {
    const escaped = values.map((value) =>
      Number.isNaN(Number(value)) ? value.replace(specialInLucene, '\\$&') : value,
    )
    return isList ? `("${escaped.join('" OR "')}")` : escaped.join()
  },
  date({ values }, parameters) {
    const ms = Number.parseInt(values.join())
    const pattern = parameters.join(':') || 'iso'
    if (pattern === 'iso') return new Date(ms).toJSON() ?? 'NaN'
    if (pattern === 'ms') return String(ms)
    if (pattern === 'seconds') return String(Math.round(ms / 1000))
    return dateText(ms, pattern)
  },
}
