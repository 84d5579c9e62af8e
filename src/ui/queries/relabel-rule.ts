/** The `metric_relabel_configs` of a scrape job that drop these metrics. */
export function dropRule(metrics: readonly string[]): string {
  const regex = metrics.map((name) => name.replace(/[\\.+*?()|[\]{}^$]/g, '\\$&')).join('|')
  // A string of JSON is also one of YAML, where a bare name such as `on` or `null` would be another value
  return ['metric_relabel_configs:', '  - source_labels: [__name__]', `    regex: ${JSON.stringify(regex)}`, '    action: drop'].join('\n')
}
