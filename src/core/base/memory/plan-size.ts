// Estimates the memory of a query's plan while the query runs. The parser limits each query alone. This estimate lets
// the HTTP server limit the sum over all running requests.
import { limits } from '../limits.ts'
import { expansionBytes } from './regex-size.ts'

/** Memory of one operator and the selector after it: in the syntax tree, the plan and the requests to the shards. */
const operandBytes = 6_000
/**
 * Matches a string in double quotes, single quotes or backticks, or else captures a binary operator. Strings are
 * matched so that operators in them are skipped.
 */
const stringOrOperator =
  /"[^"\\]*(?:\\.[^"\\]*)*"?|'[^'\\]*(?:\\.[^'\\]*)*'?|`[^`]*`?|([-+*/%^<>]|[=!]=|\b(?:and|or|unless|atan2)\b)/gis

/** 0 for a text that the parser refuses for its length. */
export function planBytes(query: string): number {
  if (query.length > limits.queryBytesMax) return 0
  // The sum starts with the memory that repetitions and Unicode classes add to the query's regular expressions
  let bytes = expansionBytes(query)
  for (const [, operator] of query.matchAll(stringOrOperator)) if (operator !== undefined) bytes += operandBytes
  return bytes
}
