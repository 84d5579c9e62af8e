// Recognizes a common mistake in alerting rules: a label that contains the alert's value. The web application uses this
// too.

/**
 * Whether an action (the text between `{{` and `}}`) prints the value. Comments, assignments and conditions, as in
 * `{{ if gt $value 9.0 }}page{{ end }}`, print nothing.
 */
const printsValue = (action: string): boolean =>
  /\$value\b|\.Value\b|\|\s*value\b/.test(action) && !/^-?\s*(if\b|else\b|\/\*|\$\w+\s*:?=)/.test(action)

/** Returns a warning about the first such label; '' if there is none. */
export function valueLabelWarning(labels: Iterable<readonly [name: string, template: string]>): string {
  for (const [name, template] of labels) {
    const [, ...actions] = template.split('{{')
    if (actions.some((action) => printsValue(action.split('}}')[0]!)))
      return `the label ${JSON.stringify(name)} contains the value, so each new value makes a new alert and new series. Make it an annotation`
  }
  return ''
}
