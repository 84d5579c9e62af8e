// Escapes values for the different positions in an HTML document.
// Source: Go's html/template (html.go, js.go, css.go, url.go).
import { utf8Bytes } from '../../core/base/bytes.ts'
import { escapeHtml, percentEncode, unicodeEscape } from '../../core/base/escapes.ts'
import { textOfArguments } from './escape-text.ts'
import { attrContent } from './html-attributes.ts'
import { contextAfter, tagStart, textContext } from './html-context.ts'
import { decodeCss } from './html-decoding.ts'
import { goJson } from './json.ts'
import { printValue, stringForm } from './print.ts'
import type { SafeKind } from './value.ts'
import { SafeText, TimeValue } from './value.ts'

/** Replaces a value that is not allowed at its position. It is the word that Go uses for this. */
const unsafeMark = 'ZgotmplZ'

/**
 * Go's names. `html` and `urlquery` are the functions that templates can also call. `rcdata` is the content of
 * `<textarea>` and `<title>`, and `nospace` is an attribute value without quotes.
 */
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
      .replace(/[!'()*]/g, percentEncode)
      .replaceAll('%20', '+'),
  htmlEscaper: (value) => (safeKind(value) === 'HTML' ? toText(value) : replace(toText(value), htmlEscapes)),
  rcdataEscaper: (value) => replace(toText(value), safeKind(value) === 'HTML' ? htmlEscapesNoAmp : htmlEscapes),
  attrEscaper: (value) =>
    safeKind(value) === 'HTML'
      ? replace(stripTags(toText(value)), htmlEscapesNoAmp)
      : replace(toText(value), htmlEscapes),
  nospaceEscaper(value) {
    const text = toText(value)
    if (text === '') return unsafeMark
    return safeKind(value) === 'HTML' ? replace(stripTags(text), nospaceEscapesNoAmp) : replace(text, nospaceEscapes)
  },
  htmlNameFilter(value) {
    const text = toText(value)
    if (safeKind(value) === 'HTMLAttr') return text
    const name = text.toLowerCase()
    return /^[0-9a-z]+$/.test(name) && attrContent(name) === 'plain' ? name : unsafeMark
  },
  commentEscaper: () => '',
  srcsetEscaper(value) {
    const text = toText(value)
    if (safeKind(value) === 'Srcset') return text
    if (safeKind(value) === 'URL') return processUrl(text, { keepReserved: true }).replaceAll(',', '%2c')
    return text.split(',').map(escapeSrcsetEntry).join(',')
  },
  urlFilter(value) {
    const text = toText(value)
    return safeKind(value) === 'URL' || isSafeUrl(text) ? text : `#${unsafeMark}`
  },
  urlEscaper: (value) => processUrl(toText(value), { keepReserved: safeKind(value) === 'URL' }),
  urlNormalizer: (value) => processUrl(toText(value), { keepReserved: true }),
  jsValEscaper: jsValue,
  jsStrEscaper: (value) => replace(toText(value), safeKind(value) === 'JSStr' ? jsEscapesNoBackslash : jsEscapes),
  jsTmplLitEscaper: (value) => replace(toText(value), jsTemplateEscapes),
  // An empty regular expression is written as `(?:)`, because `//` would begin a comment
  jsRegexpEscaper: (value) => replace(toText(value), jsRegexpEscapes) || '(?:)',
  cssEscaper(value) {
    const text = toText(value)
    return text.replace(cssSpecialChars, (char, offset: number) => {
      if (char === '\\') return '\\\\'
      // A space ends the escape if the next character could belong to it
      const next = text[offset + 1]
      const needsSpace = next === undefined || hexDigitOrSpace.test(next)
      return `\\${char.charCodeAt(0).toString(16)}${needsSpace ? ' ' : ''}`
    })
  },
  cssValueFilter(value) {
    if (safeKind(value) === 'CSS') return toText(value)
    const decoded = decodeCss(toText(value))
    if (unsafeInCssValue.test(decoded)) return unsafeMark
    // These two words run scripts in old browsers
    const word = decoded.replace(/[^-\w]/g, '').toLowerCase()
    return word.includes('expression') || word.includes('mozbinding') ? unsafeMark : decoded
  },
}

const cssSpecialChars = /[\0\t\n\f\r"&'()+/:;<>\\{}]/g
const hexDigitOrSpace = /[0-9a-fA-F\t\n\f\r ]/
const unsafeInCssValue = /[\0"'()/;@[\\\]`{}<>]|--/

/** The kind of content as which a value is marked safe, for example by `safeHtml`; null for an ordinary value. */
function safeKind(value: unknown): SafeKind | null {
  return value instanceof SafeText ? value.kind : null
}

/** Converts a value to a text. A missing value is an empty text. */
function toText(value: unknown): string {
  if (value === null || value === undefined) return ''
  return value instanceof SafeText ? value.text : printValue(value)
}

/** `chars` matches the characters to escape, and `escape` gives the replacement of each. */
type Escapes = Readonly<{ chars: RegExp; escape: (char: string) => string }>

/** The characters in `table` get its fixed replacements. Those that only match `otherChars` go to `escapeOther`. */
function compileEscapes(
  table: Readonly<Record<string, string>>,
  otherChars: RegExp | null = null,
  escapeOther: (char: string) => string = (char) => char,
): Escapes {
  const listed = Object.keys(table)
    .map((char) => `\\u{${char.codePointAt(0)!.toString(16)}}`)
    .join('')
  const chars = new RegExp(otherChars === null ? `[${listed}]` : `[${listed}]|${otherChars.source}`, 'gu')
  return { chars, escape: (char) => table[char] ?? escapeOther(char) }
}

function replace(text: string, { chars, escape }: Escapes): string {
  return text.replace(chars, escape)
}

// The variants `NoAmp` and `NoBackslash` are for values that are marked safe, whose own escapes must stay as they are

const htmlTable = { '\0': '\ufffd', '"': '&#34;', "'": '&#39;', '+': '&#43;', '<': '&lt;', '>': '&gt;' }
const htmlEscapes = compileEscapes({ ...htmlTable, '&': '&amp;' })
const htmlEscapesNoAmp = compileEscapes(htmlTable)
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
const nospaceEscapes = compileEscapes({ ...nospaceTable, '&': '&amp;' }, nonCharacter, asEntity)
const nospaceEscapesNoAmp = compileEscapes(nospaceTable, nonCharacter, asEntity)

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
const jsEscapes = compileEscapes(jsTable, controls, unicodeEscape)
const jsEscapesNoBackslash = compileEscapes(jsNoBackslashTable, controls, unicodeEscape)
const jsTemplateEscapes = compileEscapes(
  { ...jsTable, $: '\\u0024', '{': '\\u007b', '}': '\\u007d' },
  controls,
  unicodeEscape,
)
const jsRegexpEscapes = compileEscapes(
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
  if (!html.includes('<')) return html
  let out = ''
  let current = textContext
  let sawTag = false
  for (let i = 0; i < html.length;) {
    const { context, consumed } = contextAfter(current, html.slice(i))
    const end = i + consumed
    if (current.state === 'text' || current.state === 'rcdata') {
      // If a tag or comment has begun, the text ends at its `<`
      const hasLeftText = context.state !== current.state
      out += html.slice(i, hasLeftText ? tagStart(html, i, end) : end)
    } else sawTag = true
    if (context.state === 'error') break
    current = context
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
  const isAllUnreserved = !/[^-._~a-zA-Z0-9]/.test(text)
  if (isAllUnreserved) return text

  const allowed = keepReserved ? /[!#$&*+,/:;=?@[\]\-._~a-zA-Z0-9]/ : /[-._~a-zA-Z0-9]/
  const isEncodedAt = (offset: number): boolean => /^%[0-9a-fA-F]{2}/.test(text.slice(offset, offset + 3))
  let out = ''
  for (let i = 0; i < text.length; i++) {
    const char = text[i]!
    if (allowed.test(char) || (keepReserved && isEncodedAt(i))) {
      out += char
      continue
    }
    const character = String.fromCodePoint(text.codePointAt(i)!)
    for (const byte of utf8Bytes(character)) out += `%${byte.toString(16).padStart(2, '0')}`
    i += character.length - 1
  }
  return out
}

/** Escapes one entry of a `srcset`: a URL, followed by a size such as `2x`. */
function escapeSrcsetEntry(text: string): string {
  const found = /^([\t\n\f\r ]*)([^\t\n\f\r ]*)([\t\n\f\r a-zA-Z0-9]*)$/.exec(text)
  const [, leadingSpace, url, size] = found ?? []
  if (url === undefined || !isSafeUrl(url)) return `#${unsafeMark}`
  return leadingSpace! + processUrl(url, { keepReserved: true }) + size!
}

/** A JavaScript expression for the value: JSON, with spaces around it if it could join a neighbouring word. */
function jsValue(value: unknown): string {
  if (value instanceof SafeText && value.kind === 'JS') return value.text
  if (value instanceof SafeText && value.kind === 'JSStr') return `"${value.text}"`

  // A value with a String method is written as that text. A time has its own form in JSON.
  const mayUseString = typeof value === 'object' && value !== null && !(value instanceof TimeValue)
  const stringResult = mayUseString ? stringForm(value) : null
  const json = goJson(stringResult ?? value)
  if (json.problem !== null) return ` /* ${json.problem} */null `
  const text = json.value.replaceAll('\u2028', '\\u2028').replaceAll('\u2029', '\\u2029')
  return /^[$\w]|[$\w]$/.test(text) ? ` ${text} ` : text
}
