// A template tag for HTML and XML. It escapes every value that is not itself the result of the tag, so a name or a
// note cannot become markup by a forgotten call.
import { escapeHtml } from '../../../core/base/escapes.ts'

export class Markup {
  readonly text: string

  /** @param text must not come from users. */
  constructor(text: string) {
    this.text = text
  }
}

/** False leaves nothing, for parts that depend on a condition. */
type Value = string | number | false | Markup | readonly Value[]

function print(value: Value): string {
  if (value === false) return ''
  if (value instanceof Markup) return value.text
  return typeof value === 'object' ? value.map(print).join('') : escapeHtml(String(value))
}

/** Drops the indentation of the template's lines. */
export function markup(parts: TemplateStringsArray, ...values: readonly Value[]): Markup {
  return new Markup(parts.map((part, index) => part.replace(/\n +/g, '\n') + print(values[index] ?? false)).join(''))
}
