// Joins expressions to one query, so that the number of the overview's requests does not depend on the number of its
// rows.
import { escapedRegex } from '../../alerts/matchers.ts'

/** The label that says which expression a series of the result comes from. */
export const tag = 'promhive_expression'

/** Labels the results of each expression with its name. */
export const combined = (expressions: Readonly<Record<string, string>>): string =>
  Object.entries(expressions)
    .map(([name, expr]) => `label_replace(${expr}, "${tag}", ${JSON.stringify(escapeDollars(name))}, "", "")`)
    .join(' or ')

/** Doubles each `$`, which `label_replace` would otherwise expand. In `replaceAll`, `$$` stands for one `$`. */
const escapeDollars = (text: string): string => text.replaceAll('$', '$$$$')

/** A matcher for these values. They are sorted, so that a new order of rows causes no request. */
export const anyOf = (label: string, values: readonly string[]): string =>
  `${label}=~${JSON.stringify([...new Set(values)].sort().map(escapedRegex).join('|'))}`
