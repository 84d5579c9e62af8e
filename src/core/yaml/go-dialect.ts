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
// YAML calls the style within brackets and braces "flow", and the style with indentation "block". A plain scalar has no
// quotes.
//
// Source: go.yaml.in/yaml v2 and v3, scannerc.go (their scanners differ in comments alone).
import type { Steps } from '../base/steps.ts'

export type StrictYaml = Readonly<{
  text: string
  /** Converts an offset in `text` to one in the original. */
  originalAt(at: number): number
  /**
   * Likely mistakes, which the parser may report in less clear words. They are used only if the parser reports an
   * error.
   */
  suspicions: readonly Suspicion[]
  /** The quoted texts that do not end in their first line, which may lack their closing quote. */
  longQuotes: readonly Span[]
  /** Whether the text is one document without anchors, aliases and tags, and was converted to its end. */
  isSimple: boolean
}>

type Span = Readonly<{ start: number; end: number }>

/** `at` is an offset in the original. `certain`: go-yaml reports an error here, too. */
export type Suspicion = Readonly<{ at: number; message: string; certain: boolean }>

const tokensPerStep = 2_000

/** Converts a text in steps, between which other work can run. */
export function* strictYaml(original: string): Steps<StrictYaml> {
  // The line ends CR of old Macs and NEL of mainframes are replaced by LF, which has the same length, so offsets do not
  // change
  const source = /[\r\u0085]/.test(original) ? original.replace(/\r(?!\n)|\u0085/g, '\n') : original
  const rewriting = new Rewriting(source)
  const scanner = new Scanner(source, rewriting)
  for (let tokenCount = 1; scanner.next(); tokenCount++) if (tokenCount % tokensPerStep === 0) yield
  return {
    ...rewriting.finish(),
    suspicions: scanner.suspicions,
    longQuotes: scanner.longQuotes,
    isSimple: scanner.isSimple,
  }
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
  #copiedUntil = 0
  /** The length of the new text so far. */
  #newLength = 0

  constructor(source: string) {
    this.#source = source
  }

  replace(from: number, to: number, replacement: string): void {
    this.#parts.push(this.#source.slice(this.#copiedUntil, from), replacement)
    this.#newLength += from - this.#copiedUntil + replacement.length
    this.#copiedUntil = to
    this.#newEnds.push(this.#newLength)
    this.#oldStarts.push(from)
    this.#oldEnds.push(to)
  }

  finish(): Pick<StrictYaml, 'text' | 'originalAt'> {
    if (this.#parts.length === 0) return { text: this.#source, originalAt: (at) => at }
    this.#parts.push(this.#source.slice(this.#copiedUntil))
    const text = this.#parts.join('')
    return { text, originalAt: (at) => this.#originalAt(at) }
  }

  #originalAt(at: number): number {
    // A binary search for the number of replacements that end at or before `at`
    let low = 0
    let high = this.#newEnds.length
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.#newEnds[middle]! <= at) low = middle + 1
      else high = middle
    }

    const previous = low - 1
    const shift = low === 0 ? 0 : this.#oldEnds[previous]! - this.#newEnds[previous]!
    // An offset within a replacement must not pass the start of what it has replaced
    const hasNext = low < this.#oldStarts.length
    return hasNext ? Math.min(at + shift, this.#oldStarts[low]!) : at + shift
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

function endsQuotedWord(char: string | undefined, quote: string): boolean {
  return isBlankOrEnd(char) || char === quote || char === '\\'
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
class FoldedText {
  text = ''
  #blanks = ''
  /** The first line end since the last character: '' if there is none, or `escapedLineEnd` after a backslash. */
  #firstLineEnd = ''
  #laterLineEnds = ''

  add(part: string): void {
    this.flush()
    this.text += part
  }

  addBlank(char: string): void {
    if (this.#firstLineEnd === '') this.#blanks += char
  }

  addLineEnd(char: string): void {
    if (this.#firstLineEnd === '') this.#firstLineEnd = lineEndValue(char)
    else this.#laterLineEnds += lineEndValue(char)
  }

  /** Reads a line end after a backslash. It is ignored, and so are the spaces that follow it. */
  addEscapedLineEnd(): void {
    this.flush()
    this.#firstLineEnd = escapedLineEnd
  }

  /** Writes the spaces and line ends since the last character. */
  flush(): void {
    if (this.#firstLineEnd === '') this.text += this.#blanks
    else if (this.#firstLineEnd === escapedLineEnd) this.text += this.#laterLineEnds
    else if (this.#firstLineEnd !== '\n') this.text += this.#firstLineEnd + this.#laterLineEnds
    else this.text += this.#laterLineEnds === '' ? ' ' : this.#laterLineEnds
    this.#blanks = ''
    this.#firstLineEnd = ''
    this.#laterLineEnds = ''
  }
}
const escapedLineEnd = '\\'

const suspicionsMax = 1000
const oddSpaceMessage = 'found a no-break space where a space is meant'
const endsPlainInFlow = new Set([',', '?', '[', ']', '{', '}'])
/** `---` and `...` */
const documentMarkLength = 3
/** As YAML demands, a key must be in the same line as its colon, and at most this far before it. */
const keyLengthMax = 1024
/** The indentation outside of all block collections. */
const topLevelIndent = -1
/**
 * `|` or `>`, then a chomping indicator and an indentation in either order, and a comment. Chomping says what becomes
 * of the final line ends: `-` removes all, `+` keeps all, and otherwise one is kept.
 */
const blockHeader = /^[|>](?:([+-])([1-9])?|([1-9])([+-])?)?[ \t]*(?:#[^\r\n\u0085\u2028\u2029]*)?/
const blockHeaderLengthMax = 4096
const unknownIndent = 0

type KeyPosition = Readonly<{ line: number; at: number; column: number }>

/**
 * Finds the tokens like go-yaml. If it finds an error, it leaves the rest of the text to the parser, which then reports
 * the error.
 */
class Scanner {
  readonly suspicions: Suspicion[] = []
  readonly longQuotes: Span[] = []
  isSimple = true
  readonly #text: string
  readonly #rewriting: Rewriting
  #hasBegun = false
  #offset = 0
  #line = 0
  #lineStart = 0
  /** Columns of the enclosing block collections, the innermost last. */
  readonly #indents: number[] = []
  /** The number of open brackets and braces. */
  #flowLevel = 0
  /** Whether a key may begin here. */
  #isKeyAllowed = true
  /** The value that becomes a key if a `:` follows, outside of brackets. */
  #possibleKey: KeyPosition | null = null

  constructor(text: string, rewriting: Rewriting) {
    this.#text = text
    this.#rewriting = rewriting
  }

  /** Reads one token. Returns false at the end of the text, and at an error. */
  next(): boolean {
    if (!this.#skipToToken()) return false
    const isValid = this.#readToken()
    this.isSimple &&= isValid
    this.#hasBegun = true
    return isValid
  }

  get #column(): number {
    return this.#offset - this.#lineStart
  }

  get #indent(): number {
    return this.#indents.at(-1) ?? topLevelIndent
  }

  #addSuspicion(at: number, message: string, { certain = false } = {}): void {
    if (this.suspicions.length < suspicionsMax || certain) this.suspicions.push({ at, message, certain })
  }

  #passLineEnd(): void {
    this.#offset = afterLineEnd(this.#text, this.#offset)
    this.#lineStart = this.#offset
    this.#line++
  }

  #isDocumentMark(): boolean {
    const text = this.#text
    const offset = this.#offset
    if (offset !== this.#lineStart) return false
    const hasMark = text.startsWith('---', offset) || text.startsWith('...', offset)
    return hasMark && isBlankOrEnd(text[offset + documentMarkLength])
  }

  /** Skips spaces, comments and line ends. Returns false at the end of the text. */
  #skipToToken(): boolean {
    const text = this.#text
    const from = this.#offset
    const inFlow = this.#flowLevel > 0
    let hasJoinedLines = false
    for (;;) {
      while (isBlank(text[this.#offset])) this.#offset++
      if (text[this.#offset] === '#') {
        const start = this.#offset
        const length = text.slice(start).search(lineEnd)
        this.#offset = length === -1 ? text.length : start + length
        const lacksSpaceBefore = start > 0 && !isBlankOrEnd(text[start - 1])
        if (!inFlow && lacksSpaceBefore) this.#rewriting.replace(start, start, ' ')
      }
      const char = text[this.#offset]
      if (!isLineEnd(char)) break
      const end = this.#offset
      this.#passLineEnd()
      if (inFlow) hasJoinedLines = true
      else {
        this.#isKeyAllowed = true
        if (char === '\u2028' || char === '\u2029') this.#rewriting.replace(end, this.#offset, '\n')
      }
    }
    if (this.#offset >= text.length) return false

    const isFirstInLine = from <= this.#lineStart
    if (!inFlow && isFirstInLine && text.slice(this.#lineStart, this.#offset).includes('\t'))
      this.#addSuspicion(this.#lineStart, 'found a tab character in the indentation: use spaces')
    if (hasJoinedLines) this.#rewriting.replace(from, this.#offset, ' ')
    return true
  }

  /** Returns false if go-yaml would stop with an error. */
  #readToken(): boolean {
    const text = this.#text
    const char = text[this.#offset]!
    const next = text[this.#offset + 1]
    const inFlow = this.#flowLevel > 0
    if (!inFlow) while (this.#indent > this.#column) this.#indents.pop()

    // A directive, such as `%YAML 1.1`
    if (this.#offset === this.#lineStart && char === '%') {
      while (this.#offset < text.length && !isLineEnd(text[this.#offset])) this.#offset++
      return true
    }
    if (this.#isDocumentMark()) {
      if (inFlow) return false
      if (this.#hasBegun) this.isSimple = false
      this.#indents.length = 0
      this.#isKeyAllowed = false
      this.#offset += documentMarkLength
      return true
    }

    switch (char) {
      case '[':
      case '{':
        this.#notePossibleKey()
        this.#flowLevel++
        this.#isKeyAllowed = true
        this.#offset++
        return true
      case ']':
      case '}':
        if (!inFlow) return false
        this.#flowLevel--
        this.#isKeyAllowed = false
        this.#offset++
        return true
      case ',':
        this.#isKeyAllowed = true
        this.#offset++
        return inFlow
      case '-':
        if (!isBlankOrEnd(next)) break
        return this.#readIndicator()
      case '?':
        if (!inFlow && !isBlankOrEnd(next)) break
        return this.#readIndicator()
      case ':':
        if (!inFlow && !isBlankOrEnd(next)) break
        return this.#readColon()
      case '&':
      case '*':
      case '!':
        this.#readAnchorOrTag(char)
        return true
      case '|':
      case '>':
        return !inFlow && this.#readBlockScalar(char === '|' ? 'literal' : 'folded')
      case "'":
      case '"': {
        this.#notePossibleKey()
        this.#isKeyAllowed = false
        const start = this.#offset
        const line = this.#line
        const isValid = this.#readQuoted(char)
        if (!isValid || this.#line !== line) this.longQuotes.push({ start, end: this.#offset })
        return isValid
      }
      case '%':
      case '@':
      case '`':
        this.#addSuspicion(this.#offset, `found character '${char}' that cannot start any token`, { certain: true })
        return false
    }
    this.#notePossibleKey()
    this.#isKeyAllowed = false
    return this.#readPlain()
  }

  /** Reads an anchor (`&`), an alias (`*`) or a tag (`!`). */
  #readAnchorOrTag(indicator: string): void {
    const text = this.#text
    const inFlow = this.#flowLevel > 0
    this.isSimple = false
    this.#notePossibleKey()
    this.#isKeyAllowed = false
    while (!isBlankOrEnd(text[this.#offset])) {
      if (inFlow && /[,[\]{}]/.test(text[this.#offset]!)) break
      this.#offset++
    }

    // A colon after the name of an anchor does not belong to the name
    if (indicator !== '!' && text[this.#offset - 1] === ':') {
      this.#offset--
      this.#rewriting.replace(this.#offset, this.#offset, ' ')
    }
  }

  /** Notes that the token at this position becomes a key if a `:` follows. */
  #notePossibleKey(): void {
    if (this.#flowLevel === 0 && this.#isKeyAllowed)
      this.#possibleKey = { line: this.#line, at: this.#offset, column: this.#column }
  }

  /** Begins a block collection at this column, if that is indented more than the current one. */
  #openBlock(column: number): void {
    if (this.#flowLevel === 0 && this.#indent < column) this.#indents.push(column)
  }

  /** Reads `-` or `?`. */
  #readIndicator(): boolean {
    this.#openBlock(this.#column)
    this.#possibleKey = null
    this.#isKeyAllowed = true
    this.#offset++
    return true
  }

  #readColon(): boolean {
    if (this.#flowLevel === 0) {
      const key = this.#possibleKey
      const hasKey = key !== null && key.line === this.#line && this.#offset - key.at <= keyLengthMax
      this.#openBlock(hasKey ? key.column : this.#column)
      this.#possibleKey = null
      this.#isKeyAllowed = !hasKey
    } else this.#isKeyAllowed = false
    this.#offset++
    return true
  }

  #readQuoted(quote: string): boolean {
    const text = this.#text
    const isSingleQuoted = quote === "'"
    const start = this.#offset
    this.#offset++
    const firstLine = this.#line
    const value = new FoldedText()
    // Whether the text has an escape that YAML 1.2 lacks, so that it must be rewritten even if it has one line
    let needsRewriting = false

    for (;;) {
      if (this.#isDocumentMark()) return false
      const char = text[this.#offset]
      if (char === undefined) return false
      if (isBlank(char)) {
        value.addBlank(char)
        this.#offset++
      } else if (isLineEnd(char)) {
        value.addLineEnd(char)
        this.#passLineEnd()
      } else if (isSingleQuoted && char === "'" && text[this.#offset + 1] === "'") {
        value.add("'")
        this.#offset += 2
      } else if (char === quote) {
        value.flush()
        this.#offset++
        break
      } else if (char !== '\\' || isSingleQuoted) {
        const wordStart = this.#offset
        this.#offset++
        while (!endsQuotedWord(text[this.#offset], quote)) this.#offset++
        value.add(text.slice(wordStart, this.#offset))
      } else if (isLineEnd(text[this.#offset + 1])) {
        value.addEscapedLineEnd()
        this.#offset++
        this.#passLineEnd()
      } else {
        // Escapes are kept, because the replacement is in double quotes, too. But YAML 1.2 has no \'
        const isQuote = text[this.#offset + 1] === "'"
        needsRewriting ||= isQuote
        value.add(isQuote ? "'" : text.slice(this.#offset, this.#offset + 2))
        this.#offset += 2
      }
    }

    const hasSeveralLines = this.#line !== firstLine
    if (hasSeveralLines && this.#isBeforeColon()) return false
    if (needsRewriting || hasSeveralLines) {
      const oneLine = isSingleQuoted ? JSON.stringify(value.text) : `"${value.text.replaceAll('\n', '\\n')}"`
      this.#rewriting.replace(start, this.#offset, oneLine)
    }
    return true
  }

  #readPlain(): boolean {
    const text = this.#text
    const inFlow = this.#flowLevel > 0
    const start = this.#offset
    const firstLine = this.#line
    const value = new FoldedText()
    if (isOddSpace(text[start])) this.#addSuspicion(start, oddSpaceMessage)
    // The position after the last word. The scanner looks further, and then returns to this position
    let end = { at: this.#offset, line: this.#line, lineStart: this.#lineStart }
    let hasPassedLineEnd = false

    while (!this.#isDocumentMark() && text[this.#offset] !== '#') {
      const from = this.#offset
      // Reads a word
      for (; !isBlankOrEnd(text[this.#offset]); this.#offset++) {
        const char = text[this.#offset]!
        if (char === ':') {
          if (isOddSpace(text[this.#offset + 1])) this.#addSuspicion(this.#offset + 1, oddSpaceMessage)
          if (isBlankOrEnd(text[this.#offset + 1])) break
        } else if (inFlow && endsPlainInFlow.has(char)) break
      }
      if (this.#offset > from) {
        value.add(text.slice(from, this.#offset))
        end = { at: this.#offset, line: this.#line, lineStart: this.#lineStart }
      }
      if (this.#offset >= text.length || !isBlankOrEnd(text[this.#offset])) break

      // Reads the spaces and line ends after the word
      for (let char = text[this.#offset]; char !== undefined && isBlankOrEnd(char); char = text[this.#offset]) {
        if (isBlank(char)) {
          value.addBlank(char)
          this.#offset++
        } else {
          value.addLineEnd(char)
          this.#passLineEnd()
          hasPassedLineEnd = true
        }
      }
      if (!inFlow && this.#column <= this.#indent) break
    }

    if (end.at === start) return false
    this.#offset = end.at
    this.#line = end.line
    this.#lineStart = end.lineStart
    if (hasPassedLineEnd) this.#isKeyAllowed = true
    if (end.line === firstLine) return true
    if (this.#isBeforeColon()) return false
    this.#rewriting.replace(start, end.at, JSON.stringify(value.text))
    return true
  }

  /**
   * Whether a colon follows. A key of several lines is invalid, and must not become valid by being written on one line.
   */
  #isBeforeColon(): boolean {
    let at = this.#offset
    while (isBlank(this.#text[at])) at++
    return this.#text[at] === ':' && (this.#flowLevel > 0 || isBlankOrEnd(this.#text[at + 1]))
  }

  /** Reads `|` (literal) or `>` (folded) with the lines that belong to it. */
  #readBlockScalar(style: 'literal' | 'folded'): boolean {
    const text = this.#text
    const start = this.#offset
    // Only go-yaml accepts a header that is not indented more than its key, so the replacement gets a space
    const padding = this.#column === this.#indent ? ' ' : ''

    const [header, chompFirst, indentSecond, indentFirst, chompSecond] = blockHeader.exec(
      text.slice(start, start + blockHeaderLengthMax),
    )!
    const chomp = chompFirst ?? chompSecond
    const relativeIndent = indentFirst ?? indentSecond
    this.#offset += header.length
    // Only a very long comment may go on after the matched header
    while (this.#offset < text.length && !isLineEnd(text[this.#offset])) {
      if (!header.includes('#')) return false
      this.#offset++
    }
    if (this.#offset < text.length) this.#passLineEnd()
    let indent = relativeIndent === undefined ? unknownIndent : Math.max(this.#indent, 0) + Number(relativeIndent)

    /** The line ends of the empty lines since the last line with text. */
    let emptyLines = ''
    // Skips empty lines. If the header gave no indentation, takes it from the first line with text. Returns false if
    // there are tabs in the indentation
    const skipEmptyLines = (): boolean => {
      let widestIndent = 0
      for (;;) {
        while (text[this.#offset] === ' ' && (indent === unknownIndent || this.#column < indent)) this.#offset++
        widestIndent = Math.max(widestIndent, this.#column)
        if (text[this.#offset] === '\t' && (indent === unknownIndent || this.#column < indent)) return false
        const char = text[this.#offset]
        if (!isLineEnd(char)) break
        emptyLines += lineEndValue(char!)
        this.#passLineEnd()
      }
      if (indent === unknownIndent) indent = Math.max(widestIndent, this.#indent + 1, 1)
      return true
    }
    if (!skipEmptyLines()) return false

    let value = ''
    let lastLineEnd = ''
    let wasIndented = false
    while (this.#column === indent && this.#offset < text.length) {
      const isIndented = isBlank(text[this.#offset])
      // Folding replaces a single line end by a space, except next to a line that is indented further
      const isFolded = style === 'folded' && lastLineEnd === '\n' && !wasIndented && !isIndented
      if (!isFolded) value += lastLineEnd
      else if (emptyLines === '') value += ' '
      value += emptyLines
      emptyLines = ''
      wasIndented = isIndented

      const from = this.#offset
      while (this.#offset < text.length && !isLineEnd(text[this.#offset])) this.#offset++
      value += text.slice(from, this.#offset)
      lastLineEnd = this.#offset < text.length ? lineEndValue(text[this.#offset]!) : ''
      if (this.#offset < text.length) this.#passLineEnd()
      if (!skipEmptyLines()) return false
    }

    if (chomp !== '-') value += lastLineEnd
    if (chomp === '+') value += emptyLines
    if (this.#offset < text.length || lastLineEnd !== '') this.#offset = this.#lineStart
    this.#possibleKey = null
    this.#isKeyAllowed = true
    this.#rewriting.replace(start, this.#offset, `${padding}${JSON.stringify(value)}\n`)
    return true
  }
}
