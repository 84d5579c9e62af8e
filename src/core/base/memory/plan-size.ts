// Estimates what the plan of a query takes while it runs. The parser limits one query, but only the edge sees all that
// run together.
import { limits } from '../limits.ts'
import { expansionBytes } from './regex-size.ts'

/** An operator with the selector that may follow it, in the syntax tree, the plan and the orders for the shards. */
const operandBytes = 6_000
/** Strings are matched so that their content is skipped. */
const stringOrOperator =
  /"[^"\\]*(?:\\.[^"\\]*)*"?|'[^'\\]*(?:\\.[^'\\]*)*'?|`[^`]*`?|([-+*/%^<>]|[=!]=|\b(?:and|or|unless|atan2)\b)/gis

/** 0 for a text that the parser refuses for its length. */
export function planBytes(query: string): number {
  if (query.length > limits.queryBytesMax) return 0
  let bytes = expansionBytes(query)
  for (const [, operator] of query.matchAll(stringOrOperator)) if (operator !== undefined) bytes += operandBytes
  return bytes
}
