/**
 * Divides a Go text/template into tokens: text outside of `{{ }}`, and operators, names and literals inside. Lexing
 * stops at the first error, which becomes the last token. Messages are those of Go's text/template/parse, because users
 * see them in promtool and in alerts.
 */

/** `char` is other punctuation, such as a comma, while `charConstant` is a quoted character such as `'a'`. */
export type TokenKind =
  | 'error'
  | 'bool'
  | 'char'
  | 'charConstant'
  | 'complex'
  | '='
  | ':='
  | 'eof'
  | 'field'
  | 'identifier'
  | '{{'
  | '('
  | 'number'
  | '|'
  | 'rawString'
  | '}}'
  | ')'
  | 'space'
  | 'string'
  | 'text'
  | 'variable'
  | 'dot'
  | 'keyword'

/** `from`: UTF-16 offset; `line`: 1-based, of the first character; `text`: as written, or the message of an error. */
export type Token = Readonly<{ kind: TokenKind; from: number; text: string; line: number }>

const keywords = new Set([
  'block',
  'break',
  'continue',
  'define',
  'else',
  'end',
  'if',
  'nil',
  'range',
  'template',
  'with',
])
const alphaNumeric = /[\p{L}\p{Nd}_]/u
const spaces = new Set([' ', '\t', '\r', '\n'])
const isSpace = (char: string | undefined): boolean => char !== undefined && spaces.has(char)
const isDigit = (char: string | undefined): boolean => char !== undefined && char >= '0' && char <= '9'

// A trim mark, as in `{{- ` and ` -}}`, removes the white space outside of the braces
const bracesLength = '{{'.length
const bracesWithTrimMarkLength = '{{- '.length

const hexNumber = /0[xX][0-9a-fA-F_]*(?:\.[0-9a-fA-F_]*)?(?:[pP][+-]?[0-9_]*)?/
const octalNumber = /0[oO][0-7_]*(?:\.[0-7_]*)?/
const binaryNumber = /0[bB][01_]*(?:\.[01_]*)?/
const decimalNumber = /[0-9_]*(?:\.[0-9_]*)?(?:[eE][+-]?[0-9_]*)?/
const unsignedNumber = [hexNumber, octalNumber, binaryNumber, decimalNumber].map(({ source }) => source).join('|')
/** What looks like a number, possibly an imaginary one. literals.ts checks whether it is valid. */
const numberShape = new RegExp(`[+-]?(?:${unsignedNumber})i?`, 'y')

export function lex(input: string): Token[] {
  return new Lexer(input).run()
}

class Lexer {
  readonly #input: string
  readonly #tokens: Token[] = []
  #position = 0
  /** Where the current token begins. */
  #start = 0
  /** Line of `#start`. */
  #line = 1
  /** Position of the first newline that has not been counted. */
  #nextNewlineOffset: number
  /** The number of open parentheses in the current action, which is the text between `{{` and `}}`. */
  #openParens = 0

  constructor(input: string) {
    this.#input = input
    this.#nextNewlineOffset = nextNewline(input, 0)
  }

  run(): Token[] {
    while (this.#lexText()) {
      const isValid = this.#lexAction()
      if (!isValid) break
    }
    return this.#tokens
  }

  /** Counts the newlines before `offset`. Offsets only grow, so each newline is counted once. */
  #countLines(offset: number): void {
    while (this.#nextNewlineOffset < offset) {
      this.#line++
      this.#nextNewlineOffset = nextNewline(this.#input, this.#nextNewlineOffset + 1)
    }
  }

  /** Makes a token from the text up to the current position. */
  #emit(kind: TokenKind): void {
    this.#tokens.push({
      kind,
      from: this.#start,
      text: this.#input.slice(this.#start, this.#position),
      line: this.#line,
    })
    this.#discard()
  }

  /** Drops the text up to the current position, without making a token of it. */
  #discard(): void {
    this.#countLines(this.#position)
    this.#start = this.#position
  }

  #fail(message: string): false {
    this.#tokens.push({ kind: 'error', from: this.#start, text: message, line: this.#line })
    return false
  }

  #isAt(text: string, offset = this.#position): boolean {
    return this.#input.startsWith(text, offset)
  }

  /** The code point at the current position; undefined at the end. */
  #peek(): string | undefined {
    const code = this.#input.codePointAt(this.#position)
    return code === undefined ? undefined : String.fromCodePoint(code)
  }

  /** Whether ` -}}` follows. */
  #isAtTrimmingEnd(): boolean {
    return isSpace(this.#input[this.#position]) && this.#isAt('-}}', this.#position + 1)
  }

  #skipSpaces(): void {
    while (isSpace(this.#input[this.#position])) this.#position++
  }

  /** Reads text up to `{{` or the end. Returns false at the end or after an error. */
  #lexText(): boolean {
    for (;;) {
      const open = this.#input.indexOf('{{', this.#position)
      if (open === -1) {
        this.#position = this.#input.length
        if (this.#position > this.#start) this.#emit('text')
        this.#tokens.push({ kind: 'eof', from: this.#position, text: 'EOF', line: this.#line })
        return false
      }

      const trimsBefore = this.#isAt('{{-', open) && isSpace(this.#input[open + '{{-'.length])
      let end = open
      if (trimsBefore) while (end > this.#start && isSpace(this.#input[end - 1])) end--
      this.#position = end
      if (end > this.#start) this.#emit('text')
      this.#position = open
      this.#discard()

      const contentStart = open + (trimsBefore ? bracesWithTrimMarkLength : bracesLength)
      if (!this.#isAt('/*', contentStart)) {
        this.#position = open + bracesLength
        this.#emit('{{')
        this.#position = contentStart
        this.#discard()
        return true
      }

      // A comment gives no tokens, and the text continues after it
      this.#position = contentStart
      this.#discard()
      const close = this.#input.indexOf('*/', contentStart + '/*'.length)
      if (close === -1) return this.#fail('unclosed comment')
      this.#position = close + '*/'.length
      const trimsAfter = this.#isAtTrimmingEnd()
      if (!trimsAfter && !this.#isAt('}}')) return this.#fail('comment ends before closing delimiter')
      this.#position += trimsAfter ? bracesWithTrimMarkLength : bracesLength
      if (trimsAfter) this.#skipSpaces()
      this.#discard()
    }
  }

  /** Reads an action with its right delimiter. Returns false after an error. */
  #lexAction(): boolean {
    this.#openParens = 0
    for (;;) {
      const trimsAfter = this.#isAtTrimmingEnd()
      if (trimsAfter || this.#isAt('}}')) {
        if (this.#openParens > 0) return this.#fail('unclosed left paren')
        if (trimsAfter) {
          this.#position += ' -'.length
          this.#discard()
        }
        this.#position += bracesLength
        this.#emit('}}')
        if (trimsAfter) {
          this.#skipSpaces()
          this.#discard()
        }
        return true
      }
      if (!this.#lexToken()) return false
    }
  }

  /** Reads one token within an action. Returns false after an error. */
  #lexToken(): boolean {
    const char = this.#peek()
    if (char === undefined) return this.#fail('unclosed action')
    if (isSpace(char)) {
      // The last space may belong to ` -}}`
      while (isSpace(this.#input[this.#position]) && !this.#isAtTrimmingEnd()) this.#position++
      this.#emit('space')
      return true
    }
    const next = this.#input[this.#position + 1]
    switch (char) {
      case '=':
      case '|':
        this.#position++
        this.#emit(char)
        return true
      case ':':
        if (next !== '=') return this.#fail('expected :=')
        this.#position += 2
        this.#emit(':=')
        return true
      case '(':
        this.#openParens++
        this.#position++
        this.#emit('(')
        return true
      case ')':
        this.#openParens--
        if (this.#openParens < 0) return this.#fail('unexpected right paren')
        this.#position++
        this.#emit(')')
        return true
      case '"':
        return this.#lexQuoted('"', 'string', 'unterminated quoted string')
      case "'":
        return this.#lexQuoted("'", 'charConstant', 'unterminated character constant')
      case '`': {
        const close = this.#input.indexOf('`', this.#position + 1)
        if (close === -1) return this.#fail('unterminated raw quoted string')
        this.#position = close + 1
        this.#emit('rawString')
        return true
      }
      case '$':
        this.#position++
        return this.#lexName('variable')
      case '.':
        if (isDigit(next)) return this.#lexNumber()
        this.#position++
        if (!this.#isAtTerminator()) return this.#lexName('field')
        this.#emit('dot')
        return true
    }
    if (char === '+' || char === '-' || isDigit(char)) return this.#lexNumber()
    if (alphaNumeric.test(char)) return this.#lexName('identifier')
    const isPrintableAscii = char > ' ' && char <= '~'
    if (isPrintableAscii) {
      this.#position++
      this.#emit('char')
      return true
    }
    return this.#fail(`unrecognized character in action: ${describe(char)}`)
  }

  #lexQuoted(quote: string, kind: TokenKind, unterminated: string): boolean {
    for (let i = this.#position + 1; i < this.#input.length; i++) {
      const char = this.#input[i]
      if (char === '\n') break
      if (char === '\\') {
        i++
        if (this.#input[i] === '\n') break
      } else if (char === quote) {
        this.#position = i + 1
        this.#emit(kind)
        return true
      }
    }
    return this.#fail(unterminated)
  }

  /** Reads `$name`, `.name` or a plain word. A leading `$` or `.` has been read. */
  #lexName(kind: 'variable' | 'field' | 'identifier'): boolean {
    for (let char = this.#peek(); char !== undefined && alphaNumeric.test(char); char = this.#peek())
      this.#position += char.length
    if (!this.#isAtTerminator()) return this.#fail(`bad character ${describe(this.#peek()!)}`)
    const word = this.#input.slice(this.#start, this.#position)
    if (kind !== 'identifier') this.#emit(kind)
    else if (keywords.has(word)) this.#emit('keyword')
    else this.#emit(word === 'true' || word === 'false' ? 'bool' : 'identifier')
    return true
  }

  #isAtTerminator(): boolean {
    const char = this.#peek()
    return char === undefined || isSpace(char) || '.,|:()'.includes(char) || this.#isAt('}}')
  }

  #lexNumber(): boolean {
    const failSyntax = (): false =>
      this.#fail(`bad number syntax: ${quoteForMessage(this.#input.slice(this.#start, this.#position))}`)
    if (!this.#scanNumber()) return failSyntax()
    // A sign directly after a number begins the imaginary part of a complex one, such as `1+2i`
    const sign = this.#peek()
    if (sign !== '+' && sign !== '-') {
      this.#emit('number')
      return true
    }
    if (!this.#scanNumber() || this.#input[this.#position - 1] !== 'i') return failSyntax()
    this.#emit('complex')
    return true
  }

  /** Advances over a hexadecimal, octal, binary or decimal number. Returns false if a letter or digit follows it. */
  #scanNumber(): boolean {
    numberShape.lastIndex = this.#position
    numberShape.exec(this.#input)
    this.#position = numberShape.lastIndex
    const next = this.#peek()
    if (next === undefined || !alphaNumeric.test(next)) return true
    this.#position += next.length
    return false
  }
}

function nextNewline(text: string, from: number): number {
  const offset = text.indexOf('\n', from)
  return offset === -1 ? Infinity : offset
}

/** Formats a character like Go's %#U: `U+0026 '&'`. */
function describe(char: string): string {
  const code = char.codePointAt(0)!
  const hex = `U+${code.toString(16).toUpperCase().padStart(4, '0')}`
  const isPrintable = /[\p{L}\p{M}\p{N}\p{P}\p{S} ]/u.test(char)
  return isPrintable ? `${hex} '${char}'` : hex
}

function quoteForMessage(text: string): string {
  return `"${text}"`
}
