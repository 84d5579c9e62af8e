// Filters that users add to all queries of a dashboard ("ad hoc filters"). Their forms in a URL and in PromQL.
import { escapedRegex } from '../../alerts/matchers.ts'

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
