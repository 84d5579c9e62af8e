/**
 * Tracks the context at a position in an HTML document, such as text, an attribute, a URL or a script. The context
 * decides how a value at that position must be escaped.
 * Source of the states and their transitions: Go's html/template (context.go, transition.go).
 */
import { attrContent, isJsType } from './html-attributes.ts'
import { decodeCss, decodeEntities } from './html-decoding.ts'

/**
 * `rcdata` is the content of `<textarea>` and `<title>`. `dead` is never reached, because it follows a `break` or
 * `continue` of the template.
 */
export type HtmlState =
  | 'text'
  | 'tag'
  | 'attrName'
  | 'afterName'
  | 'beforeValue'
  | 'htmlComment'
  | 'rcdata'
  | 'attr'
  | 'url'
  | 'srcset'
  | 'metaContent'
  | 'metaContentUrl'
  | 'js'
  | 'jsDoubleQuoted'
  | 'jsSingleQuoted'
  | 'jsTemplate'
  | 'jsRegexp'
  | 'jsBlockComment'
  | 'jsLineComment'
  | 'jsHtmlOpenComment'
  | 'jsHtmlCloseComment'
  | 'css'
  | 'cssDoubleQuoted'
  | 'cssSingleQuoted'
  | 'cssDoubleQuotedUrl'
  | 'cssSingleQuotedUrl'
  | 'cssUrl'
  | 'cssBlockComment'
  | 'cssLineComment'
  | 'error'
  | 'dead'

export type HtmlContext = Readonly<{
  state: HtmlState
  /** What ends the current attribute value: a quote, or ' ' for a value without quotes. '' outside of a value. */
  delim: '' | '"' | "'" | ' '
  /**
   * The position in a URL: at its start (`none`), before any `?` or `#`, or after one. `unknown` if branches differ.
   */
  urlPart: 'none' | 'preQuery' | 'queryOrFragment' | 'unknown'
  /** Whether a `/` in JavaScript starts a regular expression or divides. */
  jsSlash: 'regexp' | 'divide' | 'unknown'
  /** For each `${` of a JavaScript template around this position, the number of open braces. */
  jsBraces: readonly number[]
  attr: AttrKind
  element: ElementKind
  /** Only in the error state. */
  error: string
  /** Whether `error` is the complete message, to which no position must be added. */
  isErrorComplete?: true
}>
type AttrKind = 'none' | 'script' | 'scriptType' | 'style' | 'url' | 'srcset' | 'metaContent'
type ElementKind = 'none' | 'script' | 'style' | 'textarea' | 'title' | 'meta'

export const textContext: HtmlContext = {
  state: 'text',
  delim: '',
  urlPart: 'none',
  jsSlash: 'regexp',
  jsBraces: [],
  attr: 'none',
  element: 'none',
  error: '',
}

export function errorContext(error: string): HtmlContext {
  return { ...textContext, state: 'error', error }
}

export function sameContext(a: HtmlContext, b: HtmlContext): boolean {
  return contextKey(a) === contextKey(b)
}

export function contextKey({ state, delim, urlPart, jsSlash, jsBraces, attr, element, error }: HtmlContext): string {
  return [state, delim, urlPart, jsSlash, jsBraces.join('-'), attr, element, error].join('|')
}

/** Describes a context for error messages. */
export function describeContext({ state, delim, element }: HtmlContext): string {
  let description: string = state
  if (delim !== '') description += ' in an attribute value'
  if (delim === '"' || delim === "'") description += ` up to ${delim}`
  if (element !== 'none') description += ` of <${element}>`
  return description
}

export function isComment(state: HtmlState): boolean {
  return (
    state === 'htmlComment' ||
    state === 'jsBlockComment' ||
    state === 'jsLineComment' ||
    state === 'jsHtmlOpenComment' ||
    state === 'jsHtmlCloseComment' ||
    state === 'cssBlockComment' ||
    state === 'cssLineComment'
  )
}

export function isScriptLiteral(state: HtmlState): boolean {
  return state === 'jsDoubleQuoted' || state === 'jsSingleQuoted' || state === 'jsTemplate' || state === 'jsRegexp'
}

/**
 * The context in which an inserted value lands. Inside a tag, the value begins an attribute name or an unquoted
 * attribute value; other contexts stay as they are.
 */
export function nudge(current: HtmlContext): HtmlContext {
  switch (current.state) {
    case 'tag':
      return { ...current, state: 'attrName' }
    case 'beforeValue':
      return { ...current, state: valueStates[current.attr], delim: ' ', attr: 'none' }
    case 'afterName':
      return { ...current, state: 'attrName', attr: 'none' }
    default:
      return current
  }
}

/** The state in which the value of each kind of attribute begins. */
const valueStates: Readonly<Record<AttrKind, HtmlState>> = {
  none: 'attr',
  script: 'js',
  scriptType: 'attr',
  style: 'css',
  url: 'url',
  srcset: 'srcset',
  metaContent: 'metaContent',
}

/** The context after a prefix of a text, and the length of that prefix. */
type Step = Readonly<{ context: HtmlContext; consumed: number }>
/** How much of a text an error message quotes. */
const excerptLength = 32
/** By the value's `delim`. */
const valueEnds = { ' ': /[ \t\n\f\r>]/, '"': /"/, "'": /'/ }

const errorStep = (error: string, text: string): Step => ({ context: errorContext(error), consumed: text.length })

/**
 * Reads a prefix of the text, and returns the context after it. `consumed` is the prefix's length, and is 0 only if the
 * state has changed.
 */
export function contextAfter(current: HtmlContext, text: string): Step {
  if (current.delim === '') {
    const end = elementEnd(current, text)
    if (end === 0) return { context: textContext, consumed: 0 }
    return transition(current, text.slice(0, end))
  }

  // The position is within an attribute value
  const delimOffset = text.search(valueEnds[current.delim])
  const end = delimOffset === -1 ? text.length : delimOffset
  const value = text.slice(0, end)
  if (current.delim === ' ') {
    const [badChar] = /["'<=`]/.exec(value) ?? []
    if (badChar !== undefined)
      return errorStep(`${JSON.stringify(badChar)} in unquoted attr: ${JSON.stringify(value)}`, text)
  }

  if (delimOffset === -1) {
    // Still inside of the attribute value. The browser decodes its entities before it interprets the value
    let context = current
    for (let rest = decodeEntities(text); rest !== '';) {
      const step = transition(context, rest)
      context = step.context
      rest = rest.slice(step.consumed)
    }
    return { context, consumed: text.length }
  }

  // A `<script>` whose `type` is not JavaScript has ordinary content
  const isScriptType = current.state === 'attr' && current.element === 'script' && current.attr === 'scriptType'
  const element = isScriptType && !isJsType(value) ? 'none' : current.element
  const context: HtmlContext = { ...textContext, state: 'tag', element }
  return { context, consumed: current.delim === ' ' ? end : end + 1 }
}

/** The offset of the last `<` in a range of a text, where a tag or comment has begun; `end` if there is none. */
export function tagStart(text: string, start: number, end: number): number {
  const offset = text.lastIndexOf('<', end - 1)
  return offset < start ? end : offset
}

/** End of the current element's content; `text.length` if it does not end. */
function elementEnd(current: HtmlContext, text: string): number {
  if (current.element === 'none') return text.length
  if (current.element === 'script' && (isScriptLiteral(current.state) || isComment(current.state))) return text.length
  const name = current.element === 'meta' ? '' : current.element
  const offset = text.search(new RegExp(`</${name}[> \\t\\n\\f/]`, 'i'))
  return offset === -1 ? text.length : offset
}

/** Reads the text up to the first change of the state. */
function transition(current: HtmlContext, text: string): Step {
  const unchanged = { context: current, consumed: text.length }
  switch (current.state) {
    case 'text':
      return afterText(current, text)
    case 'tag':
      return afterTag(current, text)
    case 'attrName': {
      const end = attrNameEnd(text)
      if (end === null) return badAttrName(text)
      return { context: end === text.length ? current : { ...current, state: 'afterName' }, consumed: end }
    }
    case 'afterName': {
      const offset = skipSpace(text)
      if (offset === text.length) return unchanged
      return text[offset] === '='
        ? { context: { ...current, state: 'beforeValue' }, consumed: offset + 1 }
        : { context: { ...current, state: 'tag' }, consumed: offset }
    }
    case 'beforeValue': {
      const offset = skipSpace(text)
      if (offset === text.length) return unchanged
      const quote = text[offset]
      const delim = quote === '"' || quote === "'" ? quote : ' '
      return {
        context: { ...current, state: valueStates[current.attr], delim },
        consumed: delim === ' ' ? offset : offset + 1,
      }
    }
    case 'htmlComment': {
      const end = text.indexOf('-->')
      return end === -1 ? unchanged : { context: textContext, consumed: end + '-->'.length }
    }
    case 'url':
    case 'srcset':
      return { context: afterUrl(current, text), consumed: text.length }
    case 'metaContent': {
      const found = /url[ \t\n\f\r]*=/i.exec(text)
      return found === null
        ? unchanged
        : { context: { ...current, state: 'metaContentUrl' }, consumed: found.index + found[0].length }
    }
    case 'metaContentUrl': {
      const end = text.indexOf(';')
      return end === -1 ? unchanged : { context: { ...current, state: 'metaContent' }, consumed: end + 1 }
    }
    case 'js':
      return afterJs(current, text)
    case 'jsTemplate':
      return afterJsTemplate(current, text)
    case 'jsDoubleQuoted':
    case 'jsSingleQuoted':
    case 'jsRegexp':
      return afterJsLiteral(current, text)
    case 'jsBlockComment':
    case 'cssBlockComment': {
      const end = text.indexOf('*/')
      const state = current.state === 'jsBlockComment' ? 'js' : 'css'
      return end === -1 ? unchanged : { context: { ...current, state }, consumed: end + '*/'.length }
    }
    case 'jsLineComment':
    case 'jsHtmlOpenComment':
    case 'jsHtmlCloseComment': {
      const end = text.search(/[\n\r\u2028\u2029]/)
      return end === -1 ? unchanged : { context: { ...current, state: 'js' }, consumed: end }
    }
    case 'cssLineComment': {
      const end = text.search(/[\n\f\r]/)
      return end === -1 ? unchanged : { context: { ...current, state: 'css' }, consumed: end }
    }
    case 'css':
      return afterCss(current, text)
    case 'cssDoubleQuoted':
    case 'cssSingleQuoted':
    case 'cssDoubleQuotedUrl':
    case 'cssSingleQuotedUrl':
    case 'cssUrl':
      return afterCssString(current, text)
    default:
      return unchanged
  }
}

function skipSpace(text: string, from = 0): number {
  let offset = from
  while (offset < text.length && ' \t\n\f\r'.includes(text[offset]!)) offset++
  return offset
}

const tagName = /[a-zA-Z](?:[a-zA-Z0-9]|[:-](?=[a-zA-Z0-9])[a-zA-Z0-9])*/y
const specialElements: ReadonlySet<string> = new Set(['script', 'style', 'textarea', 'title', 'meta'])
/** The state in which the content of each kind of element begins. */
const contentStates: Readonly<Record<ElementKind, HtmlState>> = {
  none: 'text',
  script: 'js',
  style: 'css',
  textarea: 'rcdata',
  title: 'rcdata',
  meta: 'text',
}

function afterText(current: HtmlContext, text: string): Step {
  for (let from = 0; ;) {
    const open = text.indexOf('<', from)
    if (open === -1 || open + 1 === text.length) return { context: current, consumed: text.length }
    if (text.startsWith('<!--', open))
      return { context: { ...textContext, state: 'htmlComment' }, consumed: open + '<!--'.length }

    const isEndTag = text[open + 1] === '/'
    const start = open + (isEndTag ? '</' : '<').length
    if (start === text.length) return { context: current, consumed: text.length }
    tagName.lastIndex = start
    const [writtenName] = tagName.exec(text) ?? []
    if (writtenName !== undefined) {
      const name = writtenName.toLowerCase()
      const element = !isEndTag && specialElements.has(name) ? (name as ElementKind) : 'none'
      return { context: { ...textContext, state: 'tag', element }, consumed: start + writtenName.length }
    }
    from = start
  }
}

function afterTag(current: HtmlContext, text: string): Step {
  const offset = skipSpace(text)
  if (offset === text.length) return { context: current, consumed: text.length }
  if (text[offset] === '>') {
    // `<meta>` has no content
    const element = current.element === 'meta' ? 'none' : current.element
    return { context: { ...textContext, state: contentStates[current.element], element }, consumed: offset + 1 }
  }

  const length = attrNameEnd(text.slice(offset))
  if (length === null) return badAttrName(text, offset)
  if (length === 0)
    return errorStep(`expected space, attr name, or end of tag, but got ${JSON.stringify(text.slice(offset))}`, text)
  const name = text.slice(offset, offset + length).toLowerCase()
  const end = offset + length
  return {
    context: {
      ...textContext,
      state: end === text.length ? 'attrName' : 'afterName',
      element: current.element,
      attr: attrOf(current.element, name),
    },
    consumed: end,
  }
}

function attrOf(element: ElementKind, name: string): AttrKind {
  if (element === 'script' && name === 'type') return 'scriptType'
  if (element === 'meta' && name === 'content') return 'metaContent'
  const kind = attrContent(name)
  return kind === 'url' || kind === 'style' || kind === 'script' || kind === 'srcset' ? kind : 'none'
}

/** End of an attribute name; null if it has an invalid character. */
function attrNameEnd(text: string): number | null {
  const offset = text.search(/[ \t\n\f\r=>'"<]/)
  if (offset === -1) return text.length
  return /['"<]/.test(text[offset]!) ? null : offset
}

function badAttrName(text: string, from = 0): Step {
  const [badChar] = /['"<]/.exec(text.slice(from))!
  return errorStep(`${JSON.stringify(badChar)} in attribute name: ${quoteExcerpt(text, from)}`, text)
}

const quoteExcerpt = (text: string, from: number): string => JSON.stringify(text.slice(from, from + excerptLength))

function afterUrl(current: HtmlContext, text: string): HtmlContext {
  if (/[#?]/.test(text)) return { ...current, urlPart: 'queryOrFragment' }
  return current.urlPart === 'none' && skipSpace(text) < text.length ? { ...current, urlPart: 'preQuery' } : current
}

function afterJs(current: HtmlContext, text: string): Step {
  // The first character that may begin a literal or a comment, or that is a brace
  const offset = text.search(/["`'/{}<\-#]/)
  if (offset === -1)
    return { context: { ...current, jsSlash: slashAfter(text, current.jsSlash) }, consumed: text.length }
  const jsSlash = slashAfter(text.slice(0, offset), current.jsSlash)
  const updated: HtmlContext = { ...current, jsSlash }
  const next = text[offset + 1]
  switch (text[offset]) {
    case '"':
      return { context: { ...updated, state: 'jsDoubleQuoted', jsSlash: 'regexp' }, consumed: offset + 1 }
    case "'":
      return { context: { ...updated, state: 'jsSingleQuoted', jsSlash: 'regexp' }, consumed: offset + 1 }
    case '`':
      return { context: { ...updated, state: 'jsTemplate', jsSlash: 'regexp' }, consumed: offset + 1 }
    case '/':
      if (next === '/') return { context: { ...updated, state: 'jsLineComment' }, consumed: offset + 2 }
      if (next === '*') return { context: { ...updated, state: 'jsBlockComment' }, consumed: offset + 2 }
      if (jsSlash === 'regexp') return { context: { ...updated, state: 'jsRegexp' }, consumed: offset + 1 }
      if (jsSlash === 'divide') return { context: { ...updated, jsSlash: 'regexp' }, consumed: offset + 1 }
      return errorStep(`'/' could start a division or regexp: ${quoteExcerpt(text, offset)}`, text)
    case '<':
      if (text.startsWith('<!--', offset))
        return { context: { ...updated, state: 'jsHtmlOpenComment' }, consumed: offset + '<!--'.length }
      break
    case '-':
      if (text.startsWith('-->', offset))
        return { context: { ...updated, state: 'jsHtmlCloseComment' }, consumed: offset + '-->'.length }
      break
    case '#':
      if (next === '!') return { context: { ...updated, state: 'jsLineComment' }, consumed: offset + 2 }
      break
    case '{':
    case '}': {
      const context: HtmlContext = { ...updated, jsSlash: 'regexp' }
      const openBefore = current.jsBraces.at(-1)
      if (openBefore === undefined) return { context, consumed: offset + 1 }

      const outerCounts = current.jsBraces.slice(0, -1)
      const openAfter = text[offset] === '{' ? openBefore + 1 : openBefore - 1
      if (openAfter >= 0)
        return { context: { ...context, jsBraces: [...outerCounts, openAfter] }, consumed: offset + 1 }
      // This `}` closes the `${`, and returns to the template literal
      return { context: { ...updated, state: 'jsTemplate', jsBraces: outerCounts }, consumed: offset + 1 }
    }
  }
  return { context: updated, consumed: offset + 1 }
}

const trailingJsSpace = /[\f\n\r\t\v \u00a0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000\ufeff]+$/
/** After these words, a `/` starts a regular expression. */
const regexpKeywords = new Set(
  'break case continue delete do else finally in instanceof return throw try typeof void'.split(' '),
)

/**
 * Whether a `/` after this JavaScript starts a regular expression.
 * Decided by the last word or character; `before` if there is only white space.
 */
function slashAfter(text: string, before: HtmlContext['jsSlash']): HtmlContext['jsSlash'] {
  const code = text.replace(trailingJsSpace, '')
  const last = code.at(-1)
  if (last === undefined) return before
  if (last === '+' || last === '-') {
    // An operand may end with x++ or x--, but not with a single + or -
    let count = 1
    while (code.at(-1 - count) === last) count++
    return count % 2 === 1 ? 'regexp' : 'divide'
  }
  if (last === '.') {
    const endsNumber = code.length > 1 && /[0-9]/.test(code.at(-2)!)
    return endsNumber ? 'divide' : 'regexp'
  }
  if (',<>=*%&|^?!~([:;{}'.includes(last)) return 'regexp'
  const [lastWord] = /[$0-9A-Z_a-z]*$/.exec(code)!
  return regexpKeywords.has(lastWord) ? 'regexp' : 'divide'
}

const unfinishedEscape = (language: 'JS' | 'CSS', text: string): Step =>
  errorStep(`unfinished escape sequence in ${language} string: ${JSON.stringify(text)}`, text)

function afterJsTemplate(current: HtmlContext, text: string): Step {
  for (let i = 0; i < text.length; i++) {
    const char = text[i]
    if (char === '\\') {
      i++
      if (i === text.length) return unfinishedEscape('JS', text)
    } else if (char === '$' && text[i + 1] === '{')
      return { context: { ...current, state: 'js', jsBraces: [...current.jsBraces, 0] }, consumed: i + 2 }
    else if (char === '`') return { context: { ...current, state: 'js' }, consumed: i + 1 }
  }
  return { context: current, consumed: text.length }
}

function afterJsLiteral(current: HtmlContext, text: string): Step {
  const isRegexp = current.state === 'jsRegexp'
  const quote = current.state === 'jsDoubleQuoted' ? '"' : "'"
  const closer = isRegexp ? '/' : quote
  let inCharset = false
  for (let i = 0; i < text.length; i++) {
    const char = text[i]
    if (char === '\\') {
      i++
      if (i === text.length) return unfinishedEscape('JS', text)
    } else if (isRegexp && char === '[') inCharset = true
    else if (isRegexp && char === ']') inCharset = false
    else if (char === closer && !inCharset) {
      // The slash of `</script` does not end a regular expression
      const surroundings = text.slice(Math.max(0, i - 1), i + '/script'.length)
      if (isRegexp && /^<\/script/i.test(surroundings)) continue
      return { context: { ...current, state: 'js', jsSlash: 'divide' }, consumed: i + 1 }
    }
  }
  if (inCharset) return errorStep(`unfinished JS regexp charset: ${JSON.stringify(text)}`, text)
  return { context: current, consumed: text.length }
}

/** Matches CSS that ends with the whole word `url`. */
const endsWithUrl = /(?:^|[^-\w\u0080-\uffff])url[ \t\n\f\r]*$/i

function afterCss(current: HtmlContext, text: string): Step {
  for (let i = 0; i < text.length; i++) {
    const char = text[i]
    if (char === '"') return { context: { ...current, state: 'cssDoubleQuoted' }, consumed: i + 1 }
    if (char === "'") return { context: { ...current, state: 'cssSingleQuoted' }, consumed: i + 1 }
    if (char === '/' && text[i + 1] === '/')
      return { context: { ...current, state: 'cssLineComment' }, consumed: i + 2 }
    if (char === '/' && text[i + 1] === '*')
      return { context: { ...current, state: 'cssBlockComment' }, consumed: i + 2 }
    if (char === '(' && endsWithUrl.test(text.slice(0, i))) {
      const offset = skipSpace(text, i + 1)
      if (text[offset] === '"') return { context: { ...current, state: 'cssDoubleQuotedUrl' }, consumed: offset + 1 }
      if (text[offset] === "'") return { context: { ...current, state: 'cssSingleQuotedUrl' }, consumed: offset + 1 }
      return { context: { ...current, state: 'cssUrl' }, consumed: offset }
    }
  }
  return { context: current, consumed: text.length }
}

function afterCssString(current: HtmlContext, text: string): Step {
  const quote = current.state.startsWith('cssDouble') ? /"/ : /'/
  const closer = current.state === 'cssUrl' ? /[\t\n\f\r )]/ : quote
  for (let i = 0; i < text.length; i++) {
    if (text[i] === '\\') {
      i++
      if (i === text.length) return unfinishedEscape('CSS', text)
    } else if (closer.test(text[i]!))
      return { context: { ...afterUrl(current, decodeCss(text.slice(0, i + 1))), state: 'css' }, consumed: i + 1 }
  }
  return { context: afterUrl(current, decodeCss(text)), consumed: text.length }
}
