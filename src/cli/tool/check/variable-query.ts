// Finds the PromQL in the query of a dashboard's variable, which has functions of Grafana's own around it.

/** Of `label_values(selector, label)`, `label_names(selector)` and `query_result(expression)`. */
const argumentPatterns = [/^label_values\s*\((.*),[^,]*\)$/s, /^label_names\s*\((.*)\)$/s, /^query_result\s*\((.*)\)$/s]
/** `label_values(label)` and `metrics(pattern)`. */
const withoutExpression = /^(?:label_values|metrics)\s*\(.*\)$/s

/** Null if the query has none. Any text without these functions is a selector. */
export function expressionOfVariable(query: string): string | null {
  const text = query.trim()
  const [argument] = argumentPatterns.flatMap((pattern) => pattern.exec(text)?.[1] ?? [])
  if (argument === undefined && withoutExpression.test(text)) return null

  const expression = (argument ?? text).trim()
  const selectsAll = expression === '' || expression === '{}'
  return selectsAll ? null : expression
}
