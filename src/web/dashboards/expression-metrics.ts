// Finds the metric names in an expression that still contains dashboard variables, which no PromQL parser accepts.

const groupings = /\b(?:by|without|on|ignoring|group_left|group_right)\s*\([^()]*\)/gi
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
  const found = new Set<string>()
  for (const [, name] of expr.matchAll(/__name__\s*=\s*["']([\w:]+)["']/g)) found.add(name!)
  // Removes strings and comments, turns variables into the number 0, and then removes matchers, ranges and groupings
  const bare = expr
    .replace(/"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`|#.*/g, ' ')
    .replace(/\$\{[^}]*\}|\[\[\w+\]\]/g, '0')
    .replace(/\$\w+/g, '0')
    .replace(/\{[^{}]*\}/g, ' ')
    .replace(/\[[^\]]*\]/g, ' ')
    .replace(groupings, ' ')
  // Each remaining identifier is a metric, unless it is a keyword or is followed by `(`, like a function
  for (const [name] of bare.matchAll(/(?<![\w:])[a-zA-Z_:][\w:]*(?![\w:]*\s*\()/g))
    if (!keywords.has(name.toLowerCase())) found.add(name)
  return found
}

/** The given metrics, the metrics that they are recorded from, and those that are recorded from them. */
export function relatedMetrics(
  metrics: readonly string[],
  recordings: readonly Readonly<{ name: string; query: string }>[],
): ReadonlySet<string> {
  const related = new Set(metrics)
  const known = recordings.map(({ name, query }) => ({ name, sources: metricsIn(query) }))
  // a recording rule may read the results of another one
  for (let before = 0; before < related.size;) {
    before = related.size
    for (const { name, sources } of known) if (related.has(name)) for (const source of sources) related.add(source)
  }
  const asked = new Set(related)
  for (const { name, sources } of known) if ([...sources].some((source) => asked.has(source))) related.add(name)
  return related
}
