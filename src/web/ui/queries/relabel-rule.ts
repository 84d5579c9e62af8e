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
