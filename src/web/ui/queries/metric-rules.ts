// The rules that a user can copy to store less of some metrics.

const escapeRegex = (text: string): string => text.replace(/[\\.+*?()|[\]{}^$]/g, '\\$&')

/**
 * The `metric_relabel_configs` of a scrape job that drop these metrics.
 * @param job restricts the rule to series with this value of the label `job`; '' for all series.
 */
export function dropRule(metrics: readonly string[], job = ''): string {
  const names = metrics.map(escapeRegex).join('|')
  const labels = job === '' ? '__name__' : 'job, __name__'
  const regex = job === '' ? names : `${escapeRegex(job)};(${names})`
  // The regex is quoted as JSON, which is valid YAML. Unquoted, a name such as `on` or `null` would not be a string
  return [
    'metric_relabel_configs:',
    `  - source_labels: [${labels}]`,
    `    regex: ${JSON.stringify(regex)}`,
    '    action: drop',
  ].join('\n')
}

/** An item for the list of retention rules that keeps these metrics for some days. */
export function retentionRule(metrics: readonly string[], days: number): string {
  const selector = `{__name__=~${JSON.stringify(metrics.map(escapeRegex).join('|'))}}`
  return [`  - match: '${selector.replaceAll("'", "''")}'`, `    time: ${days}d`].join('\n')
}
