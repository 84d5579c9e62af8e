// Finds the metric names in an expression that still contains dashboard variables, which no PromQL parser accepts.

const nameMatchers = /__name__\s*=\s*["']([\w:]+)["']/g
/** Strings in the three kinds of quotes, and comments. */
const stringsAndComments = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`|#.*/g
/** `${name}` and `[[name]]`. */
const enclosedVariables = /\$\{[^}]*\}|\[\[\w+\]\]/g
const plainVariables = /\$\w+/g
const labelMatchers = /\{[^{}]*\}/g
const ranges = /\[[^\]]*\]/g
const groupings = /\b(?:by|without|on|ignoring|group_left|group_right)\s*\([^()]*\)/gi
/** Whole identifiers, except for those that are followed by `(`, as functions are. */
const identifiers = /(?<![\w:])[a-zA-Z_:][\w:]*(?![\w:]*\s*\()/g

const keywords = new Set([
  'and',
  'or',
  'unless',
  'bool',
  'offset',
  'by',
  'without',
  'on',
  'ignoring',
  'group_left',
  'group_right',
  'inf',
  'nan',
  'start',
  'end',
  'atan2',
  'fill',
  'fill_left',
  'fill_right',
  'anchored',
  'smoothed',
])

export function metricsIn(expr: string): ReadonlySet<string> {
  const metrics = new Set<string>()
  for (const [, name] of expr.matchAll(nameMatchers)) metrics.add(name!)

  // Removes all parts with identifiers that are not metrics. Variables become the number 0
  const stripped = expr
    .replace(stringsAndComments, ' ')
    .replace(enclosedVariables, '0')
    .replace(plainVariables, '0')
    .replace(labelMatchers, ' ')
    .replace(ranges, ' ')
    .replace(groupings, ' ')
  for (const [name] of stripped.matchAll(identifiers)) if (!keywords.has(name.toLowerCase())) metrics.add(name)
  return metrics
}

/** The given metrics, the metrics that they are recorded from, and those that are recorded from them. */
export function relatedMetrics(
  metrics: readonly string[],
  recordings: readonly Readonly<{ name: string; query: string }>[],
): ReadonlySet<string> {
  const related = new Set(metrics)
  const rules = recordings.map(({ name, query }) => ({ name, sources: metricsIn(query) }))

  // Adds sources until there are no new ones, because a recording rule may read the results of another one
  let previousSize = 0
  while (previousSize < related.size) {
    previousSize = related.size
    for (const { name, sources } of rules) {
      if (!related.has(name)) continue
      for (const source of sources) related.add(source)
    }
  }

  // Adds the results of the rules that directly read any of the metrics found so far
  const metricsAndSources = new Set(related)
  for (const { name, sources } of rules)
    if ([...sources].some((source) => metricsAndSources.has(source))) related.add(name)
  return related
}
