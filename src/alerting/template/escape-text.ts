// Support for the escaping functions of Go templates: `js`, and the conversion of arguments that it shares with `html`
// and `urlquery`. Source: text/template/funcs.go.
import { sprint } from './print.ts'
import { stringOf } from './value.ts'

const jsForms: Readonly<Record<string, string>> = {
  '\\': '\\\\',
  "'": "\\'",
  '"': '\\"',
  '<': '\\u003C',
  '>': '\\u003E',
  '&': '\\u0026',
  '=': '\\u003D',
}
/** The characters that Go's unicode.IsPrint accepts. They need no escape. */
const goPrintable = /[\p{L}\p{M}\p{N}\p{P}\p{S} ]/u

export function escapeJs(text: string): string {
  return text.replace(/[\\'"<>&=\x00-\x1f]|[^\x00-\x7f]/gu, (char) => {
    const known = jsForms[char]
    if (known !== undefined) return known
    const code = char.codePointAt(0)!
    if (code >= 0x80 && goPrintable.test(char)) return char
    return `\\u${code.toString(16).toUpperCase().padStart(4, '0')}`
  })
}

/** Converts arguments to one text, like fmt.Sprint. A missing value is `<no value>`. */
export function textOfArguments(args: readonly unknown[]): string {
  const only = args.length === 1 ? stringOf(args[0]) : null
  return only ?? sprint(args.map((arg) => (arg === null || arg === undefined ? '<no value>' : arg)))
}
