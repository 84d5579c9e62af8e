// Support for the escaping functions of Go templates: `js`, and the conversion of arguments that it shares with `html`
// and `urlquery`. Source: text/template/funcs.go.
import { sprint } from './print.ts'
import { stringOf } from './value.ts'

const jsEscapes: Readonly<Record<string, string>> = {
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

/** The keys of `jsEscapes`, control characters, and everything outside of ASCII. */
const mayNeedEscape = /[\\'"<>&=\x00-\x1f]|[^\x00-\x7f]/gu

export function escapeJs(text: string): string {
  return text.replace(mayNeedEscape, (char) => {
    const escape = jsEscapes[char]
    if (escape !== undefined) return escape
    const code = char.codePointAt(0)!
    const isAscii = code < 0x80
    if (!isAscii && goPrintable.test(char)) return char
    return `\\u${code.toString(16).toUpperCase().padStart(4, '0')}`
  })
}

/** Converts arguments to one text, like fmt.Sprint. A missing value is `<no value>`. */
export function textOfArguments(args: readonly unknown[]): string {
  const soleText = args.length === 1 ? stringOf(args[0]) : null
  return soleText ?? sprint(args.map((arg) => (arg === null || arg === undefined ? '<no value>' : arg)))
}
