// Escapes values for the different positions in an HTML document.
// Source: Go's html/template (html.go, js.go, css.go, url.go).
import { utf8Bytes } from '../../core/base/bytes.ts'
import { escapeHtml, unicodeEscape } from '../../core/base/escapes.ts'
import { textOfArguments } from './escape-text.ts'
import { contextAfter, attrContent, decodeCss, textContext } from './html-context.ts'
import { goJson } from './json.ts'
import { printValue, stringForm } from './print.ts'
import type { SafeKind } from './value.ts'
import { SafeText, TimeValue } from './value.ts'

/** Replaces a value that is not allowed at its position. It is the word that Go uses for this. */
const filtered = 'ZgotmplZ'

export type EscaperName =
  | 'html'
  | 'urlquery'
  | 'htmlEscaper'
  | 'rcdataEscaper'
  | 'attrEscaper'
  | 'nospaceEscaper'
  | 'htmlNameFilter'
  | 'commentEscaper'
  | 'srcsetEscaper'
  | 'urlFilter'
  | 'urlEscaper'
  | 'urlNormalizer'
  | 'jsValEscaper'
  | 'jsStrEscaper'
  | 'jsTmplLitEscaper'
  | 'jsRegexpEscaper'
  | 'cssEscaper'
  | 'cssValueFilter'

export const escapers: Readonly<Record<EscaperName, (value: unknown) => string>> = {
  html: (value) => escapeHtml(textOfArguments([value])),
  urlquery: (value) =>
    encodeURIComponent(textOfArguments([value]).toWellFormed())
      .replace(/[!'()*]/g, percent)
      .replaceAll('%20', '+'),
  htmlEscaper: (value) => (kindOf(value) === 'HTML' ? textOf(value) : replace(textOf(value), htmlForms)),
  rcdataEscaper: (value) => replace(textOf(value), kindOf(value) === 'HTML' ? htmlFormsNoAmp : htmlForms),
  attrEscaper: (value) =>
    kindOf(value) === 'HTML' ? replace(stripTags(textOf(value)), htmlFormsNoAmp) : replace(textOf(value), htmlForms),
  nospaceEscaper(value) {
    const text = textOf(value)
    if (text === '') return filtered
    return replace(
      kindOf(value) === 'HTML' ? stripTags(text) : text,
      kindOf(value) === 'HTML' ? nospaceFormsNoAmp : nospaceForms,
    )
  },
  htmlNameFilter(value) {
    const text = textOf(value)
    if (kindOf(value) === 'HTMLAttr') return text
    const name = text.toLowerCase()
    return /^[0-9a-z]+$/.test(name) && attrContent(name) === 'plain' ? name : filtered
  },
  commentEscaper: () => '',
  srcsetEscaper(value) {
    const text = textOf(value)
    if (kindOf(value) === 'Srcset') return text
    if (kindOf(value) === 'URL') return processUrl(text, { keepReserved: true }).replaceAll(',', '%2c')
    return text.split(',').map(srcsetElement).join(',')
  },
  urlFilter(value) {
    const text = textOf(value)
    return kindOf(value) === 'URL' || isSafeUrl(text) ? text : `#${filtered}`
  },
  urlEscaper: (value) => processUrl(textOf(value), { keepReserved: kindOf(value) === 'URL' }),
  urlNormalizer: (value) => processUrl(textOf(value), { keepReserved: true }),
  jsValEscaper: jsValue,
  jsStrEscaper: (value) => replace(textOf(value), kindOf(value) === 'JSStr' ? jsFormsNoBackslash : jsForms),
  jsTmplLitEscaper: (value) => replace(textOf(value), jsTemplateForms),
  // An empty regular expression is written as `(?:)`, because `//` would begin a comment
  jsRegexpEscaper: (value) => replace(textOf(value), jsRegexpForms) || '(?:)',
  cssEscaper(value) {
    const text = textOf(value)
    return text.replace(/[\0\t\n\f\r"&'()+/:;<>\\{}]/g, (char, at: number) => {
      if (char === '\\') return '\\\\'
      // A space ends the escape if the next character could belong to it
      return `\\${char.charCodeAt(0).toString(16)}${/^(?:$|[0-9a-fA-F\t\n\f\r ])/.test(text.slice(at + 1, at + 2)) ? ' ' : ''}`
    })
  },
  cssValueFilter(value) {
    if (kindOf(value) === 'CSS') return textOf(value)
    const decoded = decodeCss(textOf(value))
    if (/[\0"'()/;@[\\\]`{}<>]|--/.test(decoded)) return filtered
    const word = decoded.replace(/[^-\w]/g, '').toLowerCase()
    return word.includes('expression') || word.includes('mozbinding') ? filtered : decoded
  },
}

function percent(char: string): string {
  return `%${char.charCodeAt(0).toString(16).toUpperCase()}`
}

/** The kind of content as which a value is marked safe, for example by `safeHtml`; null for an ordinary value. */
function kindOf(value: unknown): SafeKind | null {
  return value instanceof SafeText ? value.kind : null
}

/** Converts a value to a text. A missing value is an empty text. */
function textOf(value: unknown): string {
  if (value === null || value === undefined) return ''
  return value instanceof SafeText ? value.text : printValue(value)
}

/** An escaping table: `chars` matches the characters to escape, and `form` gives the replacement of each. */
type Forms = Readonly<{ chars: RegExp; form: (char: string) => string }>

/** Builds an escaping table from fixed replacements. Characters that match `others` are replaced by `other`. */
function forms(
  table: Readonly<Record<string, string>>,
  others: RegExp | null = null,
  other: (char: string) => string = (char) => char,
): Forms {
  const listed = Object.keys(table)
    .map((char) => `\\u{${char.codePointAt(0)!.toString(16)}}`)
    .join('')
  const chars = new RegExp(others === null ? `[${listed}]` : `[${listed}]|${others.source}`, 'gu')
  return { chars, form: (char) => table[char] ?? other(char) }
}

function replace(text: string, { chars, form }: Forms): string {
  return text.replace(chars, form)
}

const htmlTable = { '\0': '\ufffd', '"': '&#34;', "'": '&#39;', '+': '&#43;', '<': '&lt;', '>': '&gt;' }
const htmlForms = forms({ ...htmlTable, '&': '&amp;' })
const htmlFormsNoAmp = forms(htmlTable)
const nospaceTable = {
  ...htmlTable,
  '\0': '&#xfffd;',
  '\t': '&#9;',
  '\n': '&#10;',
  '\v': '&#11;',
  '\f': '&#12;',
  '\r': '&#13;',
  ' ': '&#32;',
  '=': '&#61;',
  '`': '&#96;',
}
const nonCharacter = /[\ufdd0-\ufdef\ufff0-\uffff]/
const asEntity = (char: string): string => `&#x${char.codePointAt(0)!.toString(16)};`
const nospaceForms = forms({ ...nospaceTable, '&': '&amp;' }, nonCharacter, asEntity)
const nospaceFormsNoAmp = forms(nospaceTable, nonCharacter, asEntity)

const controls = /[\x00-\x1f\u2028\u2029]/
const jsNoBackslashTable = {
  '\t': '\\t',
  '\n': '\\n',
  '\f': '\\f',
  '\r': '\\r',
  '"': '\\u0022',
  '`': '\\u0060',
  '&': '\\u0026',
  "'": '\\u0027',
  '+': '\\u002b',
  '/': '\\/',
  '<': '\\u003c',
  '>': '\\u003e',
}
const jsTable = { ...jsNoBackslashTable, '\\': '\\\\' }
const jsForms = forms(jsTable, controls, unicodeEscape)
const jsFormsNoBackslash = forms(jsNoBackslashTable, controls, unicodeEscape)
const jsTemplateForms = forms({ ...jsTable, $: '\\u0024', '{': '\\u007b', '}': '\\u007d' }, controls, unicodeEscape)
const jsRegexpForms = forms(
  {
    '\t': '\\t',
    '\n': '\\n',
    '\f': '\\f',
    '\r': '\\r',
    '"': '\\u0022',
    $: '\\$',
    '&': '\\u0026',
    "'": '\\u0027',
    '(': '\\(',
    ')': '\\)',
    '*': '\\*',
    '+': '\\u002b',
    '-': '\\-',
    '.': '\\.',
    '/': '\\/',
    '<': '\\u003c',
    '>': '\\u003e',
    '?': '\\?',
    '[': '\\[',
    '\\': '\\\\',
    ']': '\\]',
    '^': '\\^',
    '{': '\\{',
    '|': '\\|',
    '}': '\\}',
  },
  controls,
  unicodeEscape,
)

/** The text of an HTML fragment, without its tags. */
function stripTags(html: string): string {
  if (!/[<]/.test(html)) return html
  let out = ''
  let c = textContext
  let sawTag = false
  for (let i = 0; i < html.length;) {
    const { context, read } = contextAfter(c, html.slice(i))
    const end = i + read
    if (c.state === 'text' || c.state === 'rcdata') {
      // If a tag or comment has begun, the text ends at its `<`
      const open = context.state === c.state ? -1 : html.lastIndexOf('<', end - 1)
      out += html.slice(i, open < i ? end : open)
    } else sawTag = true
    if (context.state === 'error') break
    c = context
    i = end
  }
  return sawTag ? out : html
}

function isSafeUrl(text: string): boolean {
  const colon = text.indexOf(':')
  const scheme = text.slice(0, colon)
  return colon === -1 || scheme.includes('/') || /^(?:http|https|mailto)$/i.test(scheme)
}

/**
 * Percent-encodes characters that a URL cannot have. `keepReserved` keeps punctuation, and characters that are encoded
 * already.
 */
function processUrl(text: string, { keepReserved }: Readonly<{ keepReserved: boolean }>): string {
  const kept = keepReserved ? /[!#$&*+,/:;=?@[\]\-._~a-zA-Z0-9]/ : /[-._~a-zA-Z0-9]/
  if (!/[^-._~a-zA-Z0-9]/.test(text)) return text
  let out = ''
  for (let i = 0; i < text.length; i++) {
    const char = text[i]!
    if (kept.test(char) || (keepReserved && /^%[0-9a-fA-F]{2}/.test(text.slice(i, i + 3)))) {
      out += char
      continue
    }
    const whole = String.fromCodePoint(text.codePointAt(i)!)
    for (const byte of utf8Bytes(whole)) out += `%${byte.toString(16).padStart(2, '0')}`
    i += whole.length - 1
  }
  return out
}

/** Escapes one entry of a `srcset`: a URL, followed by a size such as `2x`. */
function srcsetElement(text: string): string {
  const found = /^([\t\n\f\r ]*)([^\t\n\f\r ]*)([\t\n\f\r a-zA-Z0-9]*)$/.exec(text)
  if (found === null || !isSafeUrl(found[2]!)) return `#${filtered}`
  return found[1]! + processUrl(found[2]!, { keepReserved: true }) + found[3]!
}

/** A JavaScript expression for the value: JSON, with spaces around it if it could join a neighbouring word. */
function jsValue(value: unknown): string {
  if (value instanceof SafeText && value.kind === 'JS') return value.text
  if (value instanceof SafeText && value.kind === 'JSStr') return `"${value.text}"`
  const json = goJson(
    typeof value === 'object' && value !== null && !(value instanceof TimeValue) ? (stringForm(value) ?? value) : value,
  )
  if (typeof json !== 'string') return ` /* ${json.error} */null `
  const text = json.replaceAll('\u2028', '\\u2028').replaceAll('\u2029', '\\u2029')
  return /^[$\w]|[$\w]$/.test(text) ? ` ${text} ` : text
}
