// Divides the text of a query into tokens. The meaning of a character depends on whether it is outside of all braces
// and brackets, in braces (where all words are label names), or in brackets (which have only durations and arithmetic
// on them).

import { quote } from '../../core/model/labels.ts'
import { describeCodePoint, quoteChar } from './string.ts'
import { keywords, type Token, type TokenKind } from './token.ts'

type Mode = 'outside' | 'braces' | 'duration'

/** The number of hexadecimal digits after `\x`, `\u` and `\U`. */
const hexDigitsByEscape: Readonly<Record<string, number>> = { x: 2, u: 4, U: 8 }
const octalEscapeDigits = 3
const codePointMax = 0x10ffff
const byteMax = 255

/**
 * Reads one token at a time. An `error` or `end` token is repeated for ever.
 * @see prometheus/promql/parser/lex.go: the same tokens and the same error messages
 */
export class Lexer {
  readonly text: string
  /** The offset of the next character. */
  #offset = 0
  #tokenStart = 0
  #mode: Mode = 'outside'
  #openParens = 0
  /** Stays true until `]`, although `#mode` returns to `outside` after the first number in the brackets. */
  #inBrackets = false
  #sawColon = false
  /**
   * True once a duration was seen in brackets. Prometheus never resets this, so that `[:` in a second range is reported
   * by the parser. Here, `step()` and similar words count as durations too, so that `[step():]` can be read.
   */
  #sawDuration = false
  /** The `end` or `error` token, once it has been read. */
  #finalToken: Token | null = null

  constructor(text: string) {
    this.text = text
  }

  next(): Token {
    if (this.#finalToken !== null) return this.#finalToken
    const token = this.#read()
    if (token.kind === 'end' || token.kind === 'error') this.#finalToken = token
    return token
  }

  #read(): Token {
    const text = this.text
    // Skip spaces, and comments from `#` to the end of the line
    for (;;) {
      while (this.#offset < text.length && isSpace(text.charCodeAt(this.#offset))) this.#offset++
      this.#tokenStart = this.#offset
      if (text[this.#offset] !== '#' || this.#mode === 'duration') break
      while (this.#offset < text.length && text[this.#offset] !== '\n' && text[this.#offset] !== '\r') this.#offset++
    }

    const char = this.#takeChar()
    if (this.#mode === 'braces') return this.#readInBraces(char)
    if (this.#mode === 'duration') return this.#readInDuration(char)
    return this.#readOutside(char)
  }

  /** Takes the next character (code point), or returns null at the end. */
  #takeChar(): string | null {
    if (this.#offset >= this.text.length) return null
    const char = String.fromCodePoint(this.text.codePointAt(this.#offset)!)
    this.#offset += char.length
    return char
  }

  /** Takes the next character if it is the wanted one. */
  #accept(wanted: string): boolean {
    if (this.text[this.#offset] !== wanted) return false
    this.#offset++
    return true
  }

  #token(kind: TokenKind): Token {
    return { kind, from: this.#tokenStart, to: this.#offset, text: this.text.slice(this.#tokenStart, this.#offset) }
  }

  /** An error token that begins at `from`. It is the last token. */
  #error(message: string, from = this.#tokenStart): Token {
    return { kind: 'error', from, to: this.text.length, text: message }
  }

  #readOutside(char: string | null): Token {
    switch (char) {
      case null:
        if (this.#openParens !== 0) return this.#error('unclosed left parenthesis')
        return this.#inBrackets ? this.#error('unclosed left bracket') : this.#token('end')
      case ',':
      case '*':
      case '/':
      case '%':
      case '+':
      case '-':
      case '^':
      case '@':
        return this.#token(char)
      case '=':
        if (this.#accept('=')) return this.#token('==')
        if (this.text[this.#offset] === '~') return this.#error(`unexpected character after '=': '~'`)
        return this.#token('=')
      case '!': {
        if (this.#accept('=')) return this.#token('!=')
        return this.#error(`unexpected character after '!': ${quoteChar(this.#takeChar())}`)
      }
      case '<':
        if (this.#accept('=')) return this.#token('<=')
        return this.#token(this.#accept('/') ? '</' : '<')
      case '>':
        if (this.#accept('=')) return this.#token('>=')
        return this.#token(this.#accept('/') ? '>/' : '>')
      case '(':
        this.#openParens++
        return this.#token('(')
      case ')':
        return this.#closeParen()
      case '{':
        this.#mode = 'braces'
        return this.#token('{')
      case '[':
        return this.#openBracket()
      case ']':
        if (!this.#inBrackets) return this.#error(`unexpected right bracket ']'`)
        this.#inBrackets = false
        return this.#token(']')
      case '"':
      case "'":
      case '`':
        return this.#readString(char)
      default:
        break
    }
    if (this.#startsNumber(char)) return this.#numberOrDuration()
    if (char === ':' || isNameStart(char)) return this.#inBrackets ? this.#wordInBrackets(char) : this.#readWord()
    return this.#error(`unexpected character: ${quoteChar(char)}`)
  }

  /** Whether the character that was just taken begins a number. */
  #startsNumber(char: string): boolean {
    return isDigit(char) || (char === '.' && isDigit(this.text[this.#offset]))
  }

  #closeParen(): Token {
    this.#openParens--
    return this.#openParens < 0 ? this.#error(`unexpected right parenthesis ')'`, this.#offset) : this.#token(')')
  }

  #openBracket(): Token {
    if (this.#inBrackets) return this.#error(`unexpected left bracket '['`)
    this.#inBrackets = true
    this.#sawColon = false
    this.#mode = 'duration'
    return this.#token('[')
  }

  /** Reads what follows the first number in brackets: a colon, or `step()` and similar words. */
  #wordInBrackets(char: string): Token {
    if (char === ':') {
      if (this.#sawColon) return this.#error(`unexpected colon ':'`)
      this.#sawColon = true
      return this.#token(':')
    }
    return this.#durationWord(char) ?? this.#error(`unexpected character: ${quoteChar(char)}, expected ':'`)
  }

  #readInDuration(char: string | null): Token {
    switch (char) {
      case null:
        return this.#error('unexpected end of input in duration expression')
      case ']':
        this.#inBrackets = false
        this.#sawColon = false
        this.#mode = 'outside'
        return this.#token(']')
      case ':':
        if (!this.#sawDuration)
          return this.#error('unexpected colon before duration in duration expression', this.#offset)
        if (this.#sawColon) return this.#error('unexpected repeated colon in duration expression', this.#offset)
        this.#sawColon = true
        return this.#token(':')
      case '(':
        this.#openParens++
        return this.#token('(')
      case ')':
        return this.#closeParen()
      case '+':
      case '-':
      case '*':
      case '/':
      case '%':
      case '^':
      case ',':
        return this.#token(char)
      default:
        break
    }
    if (this.#startsNumber(char)) {
      this.#sawDuration = true
      this.#mode = 'outside' // after the first duration, only words are special in brackets
      return this.#numberOrDuration()
    }
    const word = this.#durationWord(char)
    if (word === null) return this.#error(`unexpected character in duration expression: ${quoteChar(char)}`)
    this.#sawDuration = true
    return word
  }

  /** `step`, `range`, `max_of` or `min_of`; null for any other word. */
  #durationWord(char: string): Token | null {
    if (!isAlpha(char)) return null
    const from = this.#offset
    while (isAlpha(this.text[this.#offset])) this.#offset++
    const kind = keywords.get(this.text.slice(this.#tokenStart, this.#offset).toLowerCase())
    if (kind === 'step()' || kind === 'range()' || kind === 'max_of()' || kind === 'min_of()') return this.#token(kind)
    this.#offset = from
    return null
  }

  #readInBraces(char: string | null): Token {
    switch (char) {
      case null:
        return this.#error('unexpected end of input inside braces')
      case ',':
        return this.#token(',')
      case '"':
      case "'":
      case '`':
        return this.#readString(char)
      case '=':
        return this.#token(this.#accept('~') ? '=~' : '=')
      case '!': {
        if (this.#accept('~')) return this.#token('!~')
        if (this.#accept('=')) return this.#token('!=')
        return this.#error(`unexpected character after '!' inside braces: ${quoteChar(this.#takeChar())}`)
      }
      case '{':
        return this.#error(`unexpected left brace '{'`)
      case '}':
        this.#mode = 'outside'
        return this.#token('}')
      default:
        break
    }
    if (!isNameStart(char)) return this.#error(`unexpected character inside braces: ${quoteChar(char)}`)
    this.#skipName()
    return this.#token('identifier')
  }

  #readString(quoteMark: string): Token {
    for (;;) {
      const char = this.#takeChar()
      if (char === quoteMark) return this.#token('string')
      if (char === null)
        return this.#error(quoteMark === '`' ? 'unterminated raw string' : 'unterminated quoted string')
      if (char === '\n' && quoteMark !== '`') return this.#error('unterminated quoted string')
      if (char === '\ufffd' || !char.isWellFormed()) return this.#error('invalid UTF-8 rune')
      if (char === '\\' && quoteMark !== '`') {
        const problem = this.#readEscape(quoteMark)
        if (problem !== null) return this.#error(problem)
      }
    }
  }

  /** Reads the escape after a backslash. @returns an error message, or null. */
  #readEscape(quoteMark: string): string | null {
    const kind = this.#takeChar()
    if (kind === null) return 'escape sequence not terminated'
    if (kind === quoteMark || 'abfnrtv\\'.includes(kind)) return null

    const isOctal = kind >= '0' && kind <= '7'
    const digitCount = isOctal ? octalEscapeDigits : hexDigitsByEscape[kind]
    if (digitCount === undefined) return `unknown escape sequence ${describeCodePoint(kind)}`
    const radix = isOctal ? 8 : 16
    const validDigit = isOctal ? /^[0-7]$/ : /^[0-9a-fA-F]$/

    // In an octal escape, `kind` is already the first digit
    let digits = isOctal ? kind : ''
    while (digits.length < digitCount) {
      const digit = this.#takeChar()
      if (digit === null) return 'escape sequence not terminated'
      if (!validDigit.test(digit)) return `illegal character ${describeCodePoint(digit)} in escape sequence`
      digits += digit
    }

    const value = parseInt(digits, radix)
    const valueMax = kind === 'u' || kind === 'U' ? codePointMax : byteMax
    const isSurrogate = value >= 0xd800 && value < 0xe000
    return value > valueMax || isSurrogate ? 'escape sequence is an invalid Unicode code point' : null
  }

  #numberOrDuration(): Token {
    this.#offset = this.#tokenStart
    if (this.#scanNumber()) return this.#token('number')
    if (this.#scanDuration()) return this.#token('duration')
    return this.#error(`bad number or duration syntax: ${quote(this.text.slice(this.#tokenStart, this.#offset))}`)
  }

  /**
   * Takes digits, one dot, one exponent, and underscores. The parser checks whether they are a number.
   * @returns false if they cannot be one; the position is then behind the first wrong character.
   */
  #scanNumber(): boolean {
    const text = this.text
    const from = this.#offset
    const isHex = this.#accept('0') && (this.#accept('x') || this.#accept('X'))
    if (isHex) this.#accept('_')
    const isValidDigit = isHex ? isHexDigit : isDigit

    let sawDot = false
    let sawExponent = false
    // As in Prometheus, a dot at the start does not count, and the first hexadecimal digit is never an exponent
    this.#accept('.')
    if (isValidDigit(text[this.#offset])) this.#offset++
    for (;;) {
      const char = text[this.#offset]
      if (char === '.') {
        this.#offset++
        if (sawDot) return false
        sawDot = true
        if (this.#accept('_') || this.#accept('.')) return false
        if (isHex) return false // no fractions in hexadecimal
      } else if (char === 'e' || char === 'E') {
        this.#offset++
        if (sawExponent) return false
        sawExponent = true
        if (text[this.#offset] === '+' || text[this.#offset] === '-') this.#offset++
        if (!this.#digitMayFollow()) return false
      } else if (char === '_') {
        this.#offset++
        if (!this.#digitMayFollow()) return false
      } else if (isValidDigit(char)) {
        while (isValidDigit(text[this.#offset])) this.#offset++
      } else break
    }
    return this.#offset > from && !isAlphaNumeric(text[this.#offset])
  }

  /**
   * Checks the character after an exponent or underscore: it must not be the end or one of `._eE`.
   * A wrong character is consumed, so that the error message includes it.
   */
  #digitMayFollow(): boolean {
    const char = this.text[this.#offset]
    if (char === undefined) return false
    if (!'._eE'.includes(char)) return true
    this.#offset++
    return false
  }

  /** Reads the unit after the first number of a duration, and further numbers with units. */
  #scanDuration(): boolean {
    if (!this.#acceptUnit('smhdwy')) return false
    while (isDigit(this.text[this.#offset])) {
      while (isDigit(this.text[this.#offset])) this.#offset++
      if (!this.#acceptUnit('smhdw')) return false // only the first unit can be y
    }
    if (!isAlphaNumeric(this.text[this.#offset])) return true
    this.#offset++ // the message includes the wrong character
    return false
  }

  #acceptUnit(units: string): boolean {
    const char = this.text[this.#offset]
    if (char === undefined || !units.includes(char)) return false
    this.#offset++
    this.#accept('s') // for ms; wrong units such as hs are found when the duration is parsed
    return true
  }

  #readWord(): Token {
    do this.#skipName()
    while (this.#accept(':'))
    const word = this.text.slice(this.#tokenStart, this.#offset)
    const lower = word.toLowerCase()
    if (lower === 'inf' || lower === 'nan') return this.#token('number')
    const keyword = keywords.get(lower)
    if (keyword === undefined) return this.#token(word.includes(':') ? 'metric identifier' : 'identifier')
    // `fill` is a new keyword that may be used as a metric name, so it is only a keyword before a parenthesis
    if (keyword.startsWith('fill') && !this.#parenthesisFollows()) return this.#token('identifier')
    return this.#token(keyword)
  }

  /** Skips the rest of a name: letters of any script, digits and dots. */
  #skipName(): void {
    const { text } = this
    for (;;) {
      const char = text[this.#offset]
      if (isAlphaNumeric(char) || char === '.') this.#offset++
      else if (char === undefined || isAscii(char)) return
      else {
        const letter = String.fromCodePoint(text.codePointAt(this.#offset)!)
        if (!isNameStart(letter)) return
        this.#offset += letter.length
      }
    }
  }

  #parenthesisFollows(): boolean {
    let offset = this.#offset
    while (offset < this.text.length && isSpace(this.text.charCodeAt(offset))) offset++
    return this.text[offset] === '('
  }
}

function isSpace(code: number): boolean {
  // Space, tab, line feed and carriage return
  return code === 0x20 || code === 0x09 || code === 0x0a || code === 0x0d
}

function isAscii(char: string): boolean {
  return char < '\x80'
}

function isDigit(char: string | undefined): boolean {
  return char !== undefined && char >= '0' && char <= '9' && char.length === 1
}

function isHexDigit(char: string | undefined): boolean {
  if (char === undefined || char.length !== 1) return false
  return isDigit(char) || (char >= 'a' && char <= 'f') || (char >= 'A' && char <= 'F')
}

function isAlpha(char: string | undefined): boolean {
  if (char === undefined || char.length !== 1) return false
  return char === '_' || (char >= 'a' && char <= 'z') || (char >= 'A' && char <= 'Z')
}

/** Whether a name that begins with this character needs no quotes: an underscore or a letter of any script. */
export function isNameStart(char: string): boolean {
  return isAlpha(char) || (!isAscii(char) && /^\p{L}$/u.test(char))
}

function isAlphaNumeric(char: string | undefined): boolean {
  return isAlpha(char) || isDigit(char)
}
