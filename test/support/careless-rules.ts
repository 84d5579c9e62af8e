/**
 * Mistakes of beginners: a label that changes at every evaluation, and an annotation that lists all series in the alert
 * of each.
 */
export const carelessRules = (selector: string) => [
  { alert: 'Aging', expr: `time() - ${selector}`, labels: { age: '{{ $value }}' } },
  {
    alert: 'Listing',
    expr: selector,
    annotations: { all: `{{ range query \`${selector}\` }}{{ .Labels }} is down\n{{ end }}` },
  },
]
