// Converts the YAML that go-yaml accepts, which reads Prometheus' files, to text that a YAML 1.2 parser accepts.
// go-yaml is less strict about values of several lines: items in brackets and the lines of a quoted text need no
// indentation, and tabs may be between them. Comments need no space before them, and there are more line ends than LF.
// So a scanner with go-yaml's rules finds the tokens, and writes each text and each bracketed collection of several
// lines on a single line. Everything else is unchanged, and every offset can be converted to one in the original.
//
//   targets: [              targets: [ 'a:1', 'b:1' ]
//   'a:1', # first    ──▶
//   'b:1'
//   ]
//
// Source: go.yaml.in/yaml v2 and v3, scannerc.go (their scanners differ in comments alone).
import type { Steps } from '../base/steps.ts'

export type StrictYaml = Readonly<{
  text: string
  /** Converts an offset in `text` to one in the original. */
  originalAt(at: number): number
  /**
   * Explanations for errors that the parser may report in less clear words. They are used only if the parser reports an
   * error.
   */
  doubts: readonly Doubt[]
  /** The quoted texts that do not end in their first line, which may lack their closing quote. */
  longQuotes: readonly Span[]
  /** Whether the text is one document without anchors, aliases and tags, and was converted to its end. */
  isSimple: boolean
}>

type Span = Readonly<{ start: number; end: number }>

/** `certain`: go-yaml reports an error here, too. */
export type Doubt = Readonly<{ at: number; message: string; certain: boolean }>

const tokensPerStep = 2_000

export function* strictYaml(original: string): Steps<StrictYaml> {
  // The line ends CR of old Macs and NEL of mainframes are replaced by LF, which has the same length, so offsets do not
  // change
  const source = /[\r\u0085]/.test(original) ? original.replace(/\r(?!\n)|\u0085/g, '\n') : original
  const rewriting = new Rewriting(source)
  const scanner = new Scanner(source, rewriting)
  for (let tokens = 1; scanner.next(); tokens++) if (tokens % tokensPerStep === 0) yield
  return { ...rewriting.finish(), doubts: scanner.doubts, longQuotes: scanner.longQuotes, isSimple: scanner.isSimple }
}

/** A copy of a text in which some parts are replaced, from start to end. */
class Rewriting {
  readonly #source: string
  readonly #parts: string[] = []
  /** For each replacement: its end in the new text, and its start and end in the original. */
  readonly #newEnds: number[] = []
  readonly #oldStarts: number[] = []
  readonly #oldEnds: number[] = []
  /** The offset in the original up to which `#parts` covers it. */
  #copied = 0
  /** The length of the new text so far. */
  #length = 0

  constructor(source: string) {
    this.#source = source
  }
  replace(from: number, to: number, by: string): void {
    this.#parts.push(this.#source.slice(this.#copied, from), by)
    this.#length += from - this.#copied + by.length
    this.#copied = to
    this.#newEnds.push(this.#length)
    this.#oldStarts.push(from)
    this.#oldEnds.push(to)
  }
  finish(): Pick<StrictYaml, 'text' | 'originalAt'> {
    if (this.#parts.length === 0) return { text: this.#source, originalAt: (at) => at }
    this.#parts.push(this.#source.slice(this.#copied))
    const text = this.#parts.join('')
    return { text, originalAt: (at) => this.#originalAt(at) }
  }
  #originalAt(at: number): number {
    let low = 0
    let high = this.#newEnds.length
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.#newEnds[middle]! <= at) low = middle + 1
      else high = middle
    }
    const behind = low === 0 ? at : this.#oldEnds[low - 1]! + at - this.#newEnds[low - 1]!
    return low === this.#oldStarts.length ? behind : Math.min(behind, this.#oldStarts[low]!)
  }
}

const lineEnd = /[\r\n\u0085\u2028\u2029]/

function isLineEnd(char: string | undefined): boolean {
  return char === '\n' || char === '\r' || char === '\u0085' || char === '\u2028' || char === '\u2029'
}
function isBlank(char: string | undefined): boolean {
  return char === ' ' || char === '\t'
}
function isBlankOrEnd(char: string | undefined): boolean {
  return char === undefined || isBlank(char) || isLineEnd(char)
}

/** Whether a character is a space that YAML does not accept as one. Text copied from web pages may have such spaces. */
function isOddSpace(char: string | undefined): boolean {
  return char === '\u00a0' || char === '\u202f' || char === '\u3000'
}

/** The position after the line end at `at`, which may be CR and LF together. */
function afterLineEnd(text: string, at: number): number {
  return text[at] === '\r' && text[at + 1] === '\n' ? at + 2 : at + 1
}

/** The value of a line end: LF, except for the two line separators of Unicode. */
function lineEndValue(char: string): string {
  return char === '\u2028' || char === '\u2029' ? char : '\n'
}

/**
 * Folds text of several lines: removes spaces around line ends, replaces a single line end by a space,
 * and keeps all but the first of several line ends.
 */
class Folded {
  text = ''
  #blanks = ''
  /** The first line end since the last character: '' if there is none, and `escaped` if it follows a backslash. */
  #firstEnd = ''
  #moreEnds = ''

  add(part: string): void {
    this.settle()
    this.text += part
  }
  blank(char: string): void {
    if (this.#firstEnd === '') this.#blanks += char
  }
  lineEnd(char: string): void {
    if (this.#firstEnd === '') this.#firstEnd = lineEndValue(char)
    else this.#moreEnds += lineEndValue(char)
  }
  /** Reads a line end after a backslash. It is ignored, and so are the spaces that follow it. */
  escapedLineEnd(): void {
    this.settle()
    this.#firstEnd = escaped
  }
  /** Writes the spaces and line ends since the last character. */
  settle(): void {
    if (this.#firstEnd === '') this.text += this.#blanks
    else if (this.#firstEnd === escaped) this.text += this.#moreEnds
    else if (this.#firstEnd !== '\n') this.text += this.#firstEnd + this.#moreEnds
    else this.text += this.#moreEnds === '' ? ' ' : this.#moreEnds
    this.#blanks = this.#firstEnd = this.#moreEnds = ''
  }
}
const escaped = '\\'

const doubtsMax = 1000
const oddSpace = 'found a no-break space where a space is meant'
const endsPlainInFlow = new Set([',', '?', '[', ']', '{', '}'])

type SimpleKey = Readonly<{ line: number; at: number; column: number }>

/**
 * Finds the tokens like go-yaml. If it finds an error, it leaves the rest of the text to the parser, which then reports
 * the error.
 */
class Scanner {
  readonly doubts: Doubt[] = []
  readonly longQuotes: Span[] = []
  isSimple = true
  readonly #text: string
  readonly #out: Rewriting
  #hasBegun = false
  #at = 0
  #line = 0
  #lineStart = 0
  /** Columns of the enclosing block collections, the innermost last. */
  readonly #indents: number[] = []
  /** The number of open brackets and braces. YAML calls the style within them "flow". */
  #flowLevel = 0
  /** Whether a key may begin here. */
  #keyAllowed = true
  /** The value that becomes a key if a `:` follows, outside of brackets. */
  #key: SimpleKey | null = null

  constructor(text: string, out: Rewriting) {
    this.#text = text
    this.#out = out
  }

  /** Reads one token. Returns false at the end of the text, and at an error. */
  next(): boolean {
    if (!this.#toToken()) return false
    const isValid = this.#token()
    this.isSimple &&= isValid
    this.#hasBegun = true
    return isValid
  }

  get #column(): number {
    return this.#at - this.#lineStart
  }
  get #indent(): number {
    return this.#indents.at(-1) ?? -1
  }
  #doubt(at: number, message: string, { certain = false } = {}): void {
    if (this.doubts.length < doubtsMax || certain) this.doubts.push({ at, message, certain })
  }
  #newLine(): void {
    this.#at = afterLineEnd(this.#text, this.#at)
    this.#lineStart = this.#at
    this.#line++
  }
  #isDocumentMark(): boolean {
    const text = this.#text
    const at = this.#at
    return (
      at === this.#lineStart && (text.startsWith('---', at) || text.startsWith('...', at)) && isBlankOrEnd(text[at + 3])
    )
  }

  /** Skips spaces, comments and line ends. Returns false at the end of the text. */
  #toToken(): boolean {
    const text = this.#text
    const from = this.#at
    const inFlow = this.#flowLevel > 0
    let joined = false
    for (;;) {
      while (isBlank(text[this.#at])) this.#at++
      if (text[this.#at] === '#') {
        const start = this.#at
        const length = text.slice(start).search(lineEnd)
        this.#at = length === -1 ? text.length : start + length
        if (!inFlow && start > 0 && !isBlankOrEnd(text[start - 1])) this.#out.replace(start, start, ' ')
      }
      const char = text[this.#at]
      if (!isLineEnd(char)) break
      const end = this.#at
      this.#newLine()
      if (inFlow) joined = true
      else {
        this.#keyAllowed = true
        if (char === '\u2028' || char === '\u2029') this.#out.replace(end, this.#at, '\n')
      }
    }
    if (this.#at >= text.length) return false
    if (!inFlow && from <= this.#lineStart && text.slice(this.#lineStart, this.#at).includes('\t'))
      this.#doubt(this.#lineStart, 'found a tab character in the indentation: use spaces')
    if (joined) this.#out.replace(from, this.#at, ' ')
    return true
  }

  /** Reads one token. @returns false if go-yaml would stop with an error. */
  #token(): boolean {
    const text = this.#text
    const char = text[this.#at]!
    const next = text[this.#at + 1]
    const inFlow = this.#flowLevel > 0
    if (!inFlow) while (this.#indent > this.#column) this.#indents.pop()
    if (this.#at === this.#lineStart && char === '%') {
      while (this.#at < text.length && !isLineEnd(text[this.#at])) this.#at++
      return true
    }
    if (this.#isDocumentMark()) {
      if (inFlow) return false
      if (this.#hasBegun) this.isSimple = false
      this.#indents.length = 0
      this.#keyAllowed = false
      this.#at += 3
      return true
    }
    switch (char) {
      case '[':
      case '{':
        this.#mayBeKey()
        this.#flowLevel++
        this.#keyAllowed = true
        this.#at++
        return true
      case ']':
      case '}':
        if (!inFlow) return false
        this.#flowLevel--
        this.#keyAllowed = false
        this.#at++
        return true
      case ',':
        this.#keyAllowed = true
        this.#at++
        return inFlow
      case '-':
        if (!isBlankOrEnd(next)) break
        return this.#indicator()
      case '?':
        if (!inFlow && !isBlankOrEnd(next)) break
        return this.#indicator()
      case ':':
        if (!inFlow && !isBlankOrEnd(next)) break
        return this.#value()
      case '&':
      case '*':
      case '!':
        this.isSimple = false
        this.#mayBeKey()
        this.#keyAllowed = false
        while (!isBlankOrEnd(text[this.#at]) && !(inFlow && /[,[\]{}]/.test(text[this.#at]!))) this.#at++
        // A colon after the name of an anchor does not belong to the name
        if (char !== '!' && text[this.#at - 1] === ':') this.#out.replace(--this.#at, this.#at, ' ')
        return true
      case '|':
      case '>':
        return !inFlow && this.#blockScalar(char === '|')
      case "'":
      case '"': {
        this.#mayBeKey()
        this.#keyAllowed = false
        const start = this.#at
        const line = this.#line
        const isValid = this.#quoted(char)
        if (!isValid || this.#line !== line) this.longQuotes.push({ start, end: this.#at })
        return isValid
      }
      case '%':
      case '@':
      case '`':
        this.#doubt(this.#at, `found character '${char}' that cannot start any token`, { certain: true })
        return false
    }
    this.#mayBeKey()
    this.#keyAllowed = false
    return this.#plain()
  }

  /** Notes that the token at this position becomes a key if a `:` follows. */
  #mayBeKey(): void {
    if (this.#flowLevel === 0 && this.#keyAllowed) this.#key = { line: this.#line, at: this.#at, column: this.#column }
  }
  /** Begins a block collection at this column, if that is indented more than the current one. */
  #open(column: number): void {
    if (this.#flowLevel === 0 && this.#indent < column) this.#indents.push(column)
  }
  /** Reads `-` or `?`. */
  #indicator(): boolean {
    this.#open(this.#column)
    this.#key = null
    this.#keyAllowed = true
    this.#at++
    return true
  }
  /** Reads `:`. As YAML demands, its key must be in the same line, and at most 1,024 characters before it. */
  #value(): boolean {
    if (this.#flowLevel === 0) {
      const key = this.#key
      const known = key !== null && key.line === this.#line && this.#at - key.at <= 1024
      this.#open(known ? key.column : this.#column)
      this.#key = null
      this.#keyAllowed = !known
    } else this.#keyAllowed = false
    this.#at++
    return true
  }

  #quoted(quote: string): boolean {
    const text = this.#text
    const start = this.#at++
    const firstLine = this.#line
    const value = new Folded()
    // Whether the text has an escape that YAML 1.2 lacks, so that it must be rewritten even if it has one line
    let respell = false
    for (;;) {
      if (this.#isDocumentMark()) return false
      const char = text[this.#at]
      if (char === undefined) return false
      if (isBlank(char)) {
        value.blank(char)
        this.#at++
      } else if (isLineEnd(char)) {
        value.lineEnd(char)
        this.#newLine()
      } else if (char === quote && !(quote === "'" && text[this.#at + 1] === "'")) {
        value.settle()
        this.#at++
        break
      } else if (char === "'" && quote === "'") {
        value.add("'")
        this.#at += 2
      } else if (char !== '\\' || quote === "'") {
        const from = this.#at++
        while (
          this.#at < text.length &&
          !isBlankOrEnd(text[this.#at]) &&
          text[this.#at] !== quote &&
          text[this.#at] !== '\\'
        )
          this.#at++
        value.add(text.slice(from, this.#at))
      } else if (isLineEnd(text[this.#at + 1])) {
        value.escapedLineEnd()
        this.#at++
        this.#newLine()
      } else {
        // Escapes are kept, because the replacement is in double quotes, too. But YAML 1.2 has no \'
        const isQuote = text[this.#at + 1] === "'"
        respell ||= isQuote
        value.add(isQuote ? "'" : text.slice(this.#at, this.#at + 2))
        this.#at += 2
      }
    }
    if (this.#line !== firstLine && this.#isKey()) return false
    if (respell || this.#line !== firstLine) {
      this.#out.replace(
        start,
        this.#at,
        quote === "'" ? JSON.stringify(value.text) : `"${value.text.replaceAll('\n', '\\n')}"`,
      )
    }
    return true
  }

  #plain(): boolean {
    const text = this.#text
    const inFlow = this.#flowLevel > 0
    const start = this.#at
    const firstLine = this.#line
    const value = new Folded()
    if (isOddSpace(text[start])) this.#doubt(start, oddSpace)
    let end = { at: this.#at, line: this.#line, lineStart: this.#lineStart }
    // Whether a line end was passed
    let broken = false
    while (!this.#isDocumentMark() && text[this.#at] !== '#') {
      const from = this.#at
      for (let char = text[this.#at]; !isBlankOrEnd(char); char = text[++this.#at]) {
        if (char === ':' && isOddSpace(text[this.#at + 1])) this.#doubt(this.#at + 1, oddSpace)
        if (char === ':' ? isBlankOrEnd(text[this.#at + 1]) : inFlow && endsPlainInFlow.has(char!)) break
      }
      if (this.#at > from) {
        value.add(text.slice(from, this.#at))
        end = { at: this.#at, line: this.#line, lineStart: this.#lineStart }
      }
      if (this.#at >= text.length || !isBlankOrEnd(text[this.#at])) break
      for (let char = text[this.#at]; char !== undefined && isBlankOrEnd(char); char = text[this.#at]) {
        if (isBlank(char)) {
          value.blank(char)
          this.#at++
        } else {
          value.lineEnd(char)
          this.#newLine()
          broken = true
        }
      }
      if (!inFlow && this.#column <= this.#indent) break
    }
    if (end.at === start) return false
    this.#at = end.at
    this.#line = end.line
    this.#lineStart = end.lineStart
    if (broken) this.#keyAllowed = true
    if (end.line === firstLine) return true
    if (this.#isKey()) return false
    this.#out.replace(start, end.at, JSON.stringify(value.text))
    return true
  }

  /**
   * Whether a colon follows. A key of several lines is invalid, and must not become valid by being written on one line.
   */
  #isKey(): boolean {
    let at = this.#at
    while (isBlank(this.#text[at])) at++
    return this.#text[at] === ':' && (this.#flowLevel > 0 || isBlankOrEnd(this.#text[at + 1]))
  }

  /** Reads `|` or `>` with the lines that belong to it. */
  #blockScalar(literal: boolean): boolean {
    const text = this.#text
    const start = this.#at
    const atIndent = this.#column === this.#indent // the text is not indented more than its key, which only go-yaml accepts
    const header = /^[|>](?:([+-])([1-9])?|([1-9])([+-])?)?[ \t]*(?:#[^\r\n\u0085\u2028\u2029]*)?/.exec(
      text.slice(start, start + 4096),
    )!
    const chomp = header[1] ?? header[4] ?? ''
    const increment = Number(header[2] ?? header[3] ?? 0)
    this.#at += header[0].length
    while (this.#at < text.length && !isLineEnd(text[this.#at])) {
      if (!header[0].includes('#')) return false
      this.#at++
    }
    if (this.#at < text.length) this.#newLine()
    // 0 means that the indentation is not known yet
    let indent = increment === 0 ? 0 : Math.max(this.#indent, 0) + increment

    /** The line ends of the empty lines since the last line with text. */
    let emptyLines = ''
    // Skips empty lines. If the header gave no indentation, takes it from the first line with text. Returns false if
    // there are tabs in the indentation
    const skipEmpty = (): boolean => {
      let widest = 0
      for (;;) {
        while ((indent === 0 || this.#column < indent) && text[this.#at] === ' ') this.#at++
        widest = Math.max(widest, this.#column)
        if ((indent === 0 || this.#column < indent) && text[this.#at] === '\t') return false
        const char = text[this.#at]
        if (!isLineEnd(char)) break
        emptyLines += lineEndValue(char!)
        this.#newLine()
      }
      if (indent === 0) indent = Math.max(widest, this.#indent + 1, 1)
      return true
    }
    if (!skipEmpty()) return false
    let value = ''
    let lastEnd = ''
    let wasIndented = false
    while (this.#column === indent && this.#at < text.length) {
      const isIndented = isBlank(text[this.#at])
      if (!literal && !wasIndented && !isIndented && lastEnd === '\n') value += emptyLines === '' ? ' ' : ''
      else value += lastEnd
      value += emptyLines
      emptyLines = ''
      wasIndented = isIndented
      const from = this.#at
      while (this.#at < text.length && !isLineEnd(text[this.#at])) this.#at++
      value += text.slice(from, this.#at)
      lastEnd = this.#at < text.length ? lineEndValue(text[this.#at]!) : ''
      if (this.#at < text.length) this.#newLine()
      if (!skipEmpty()) return false
    }
    if (chomp !== '-') value += lastEnd
    if (chomp === '+') value += emptyLines
    if (this.#at < text.length || lastEnd !== '') this.#at = this.#lineStart
    this.#key = null
    this.#keyAllowed = true
    this.#out.replace(start, this.#at, `${atIndent ? ' ' : ''}${JSON.stringify(value)}\n`)
    return true
  }
}
