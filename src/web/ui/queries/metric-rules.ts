// The rules that a user can copy to store less of some metrics.
const escaped = (text: string): string => text.replace(/[\\.+*?()|[\]{}^$]/g, '\\$&')

/**
 * The `metric_relabel_configs` of a scrape job that drop these metrics.
 * @param job only with this label `job`; '' for any.
 */
export function dropRule(metrics: readonly string[], job = ''): string {
  const names = metrics.map(escaped).join('|')
  const [labels, regex] = job === '' ? ['__name__', names] : ['job, __name__', `${escaped(job)};(${names})`]
  // A string of JSON is also one of YAML, where a bare name such as `on` or `null` would be another value
  return [
    'metric_relabel_configs:',
    `  - source_labels: [${labels}]`,
    `    regex: ${JSON.stringify(regex)}`,
    '    action: drop',
  ].join('\n')
}

/** An item for the list of retention rules that keeps these metrics for some days. */
export function retentionRule(metrics: readonly string[], days: number): string {
  const selector = `{__name__=~${JSON.stringify(metrics.map(escaped).join('|'))}}`
  return [`  - match: '${selector.replaceAll("'", "''")}'`, `    time: ${days}d`].join('\n')
}
