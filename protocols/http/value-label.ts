// Recognizes a common mistake in alerting rules: a label that contains the alert's value. The web application uses this
// too.

/** `$value`, `.Value`, or a pipe into the function `value`. */
const valueReference = /\$value\b|\.Value\b|\|\s*value\b/
/** An action that begins with `if`, `else`, a comment or an assignment, perhaps after the `-` that trims spaces. */
const silentAction = /^-?\s*(if\b|else\b|\/\*|\$\w+\s*:?=)/

/**
 * Whether an action (the text between `{{` and `}}`) prints the value. Comments, assignments and conditions, as in
 * `{{ if gt $value 9.0 }}page{{ end }}`, print nothing.
 */
const printsValue = (action: string): boolean => valueReference.test(action) && !silentAction.test(action)

/** Returns a warning about the first label whose template prints the value; '' if there is none. */
export function valueLabelWarning(labels: Iterable<readonly [name: string, template: string]>): string {
  for (const [name, template] of labels) {
    const [, ...afterOpenings] = template.split('{{')
    const actions = afterOpenings.map((text) => text.split('}}')[0]!)
    if (actions.some(printsValue))
      return `the label ${JSON.stringify(name)} contains the value, so each new value makes a new alert and new series. Make it an annotation`
  }
  return ''
}
