// Divides the text of a query into tokens. The meaning of a character depends on whether it is outside of all braces
// and brackets, in braces (where all words are label names), or in brackets (which have only durations and arithmetic
// on them).

import { quote } from '../../core/model/labels.ts'
import { describeCodePoint, quoteChar } from './string.ts'
import { keywords, type Token, type TokenKind } from './token.ts'

type Where = 'outside' | 'braces' | 'duration'

/**
 * Reads one token at a time. An `error` or `end` token is repeated for ever.
 * @see prometheus/promql/parser/lex.go: the same tokens and the same error messages
 */
export class Lexer {
  readonly text: string
  #at = 0
  /** The offset at which the current token begins. `#at` is that of the next character. */
  #start = 0
  #where: Where = 'outside'
  /** The number of open parentheses. */
  #parens = 0
  /** Stays true until `]`, although `#where` returns to `outside` after the first number in the brackets. */
  #inBrackets = false
  #sawColon = false
  /**
   * True once a duration was seen in brackets. Prometheus never resets this, so that `[:` in a second range is reported
   * by the parser. Here, `step()` and similar words count as durations too, so that `[step():]` can be read.
   */
  #sawDuration = false
  /** The `end` or `error` token, once it has been read. */
  #last: Token | null = null

  constructor(text: string) {
    this.text = text
  }

  next(): Token {
    if (this.#last !== null) return this.#last
    const token = this.#read()
    if (token.kind === 'end' || token.kind === 'error') this.#last = token
    return token
  }

  #read(): Token {
    const text = this.text
    for (;;) {
      while (this.#at < text.length && isSpace(text.charCodeAt(this.#at))) this.#at++
      this.#start = this.#at
      if (text[this.#at] !== '#' || this.#where === 'duration') break
      while (this.#at < text.length && text[this.#at] !== '\n' && text[this.#at] !== '\r') this.#at++
    }
    const char = this.#pop()
    if (this.#where === 'braces') return this.#inBraces(char)
    if (this.#where === 'duration') return this.#inDuration(char)
    return this.#outside(char)
  }

  /** Takes the next character (code point), or returns null at the end. */
  #pop(): string | null {
    if (this.#at >= this.text.length) return null
    const char = String.fromCodePoint(this.text.codePointAt(this.#at)!)
    this.#at += char.length
    return char
  }

  /** Takes the next character if it is the wanted one. */
  #accept(wanted: string): boolean {
    if (this.text[this.#at] !== wanted) return false
    this.#at++
    return true
  }

  #token(kind: TokenKind): Token {
    return { kind, from: this.#start, to: this.#at, text: this.text.slice(this.#start, this.#at) }
  }

  /** An error token that begins at `from`. It is the last token. */
  #error(message: string, from = this.#start): Token {
    return { kind: 'error', from, to: this.text.length, text: message }
  }

  #outside(char: string | null): Token {
    switch (char) {
      case null:
        if (this.#parens !== 0) return this.#error('unclosed left parenthesis')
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
        if (this.text[this.#at] === '~') return this.#error(`unexpected character after '=': '~'`)
        return this.#token('=')
      case '!': {
        if (this.#accept('=')) return this.#token('!=')
        return this.#error(`unexpected character after '!': ${quoteChar(this.#pop())}`)
      }
      case '<':
        return this.#token(this.#accept('=') ? '<=' : this.#accept('/') ? '</' : '<')
      case '>':
        return this.#token(this.#accept('=') ? '>=' : this.#accept('/') ? '>/' : '>')
      case '(':
        this.#parens++
        return this.#token('(')
      case ')':
        if (--this.#parens < 0) return this.#error(`unexpected right parenthesis ')'`, this.#at)
        return this.#token(')')
      case '{':
        this.#where = 'braces'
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
        return this.#string(char)
      default:
        break
    }
    if (isDigit(char) || (char === '.' && isDigit(this.text[this.#at]))) return this.#numberOrDuration()
    if (char === ':' || isNameStart(char)) return this.#inBrackets ? this.#wordInBrackets(char) : this.#word()
    return this.#error(`unexpected character: ${quoteChar(char)}`)
  }

  #openBracket(): Token {
    if (this.#inBrackets) return this.#error(`unexpected left bracket '['`)
    this.#inBrackets = true
    this.#sawColon = false
    this.#where = 'duration'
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

  #inDuration(char: string | null): Token {
    switch (char) {
      case null:
        return this.#error('unexpected end of input in duration expression')
      case ']':
        this.#inBrackets = false
        this.#sawColon = false
        this.#where = 'outside'
        return this.#token(']')
      case ':':
        if (!this.#sawDuration) return this.#error('unexpected colon before duration in duration expression', this.#at)
        if (this.#sawColon) return this.#error('unexpected repeated colon in duration expression', this.#at)
        this.#sawColon = true
        return this.#token(':')
      case '(':
        this.#parens++
        return this.#token('(')
      case ')':
        if (--this.#parens < 0) return this.#error(`unexpected right parenthesis ')'`, this.#at)
        return this.#token(')')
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
    if (isDigit(char) || (char === '.' && isDigit(this.text[this.#at]))) {
      this.#sawDuration = true
      this.#where = 'outside' // after the first duration, only words are special in brackets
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
    const from = this.#at
    while (isAlpha(this.text[this.#at])) this.#at++
    const kind = keywords.get(this.text.slice(this.#start, this.#at).toLowerCase())
    if (kind === 'step()' || kind === 'range()' || kind === 'max_of()' || kind === 'min_of()') return this.#token(kind)
    this.#at = from
    return null
  }

  #inBraces(char: string | null): Token {
    switch (char) {
      case null:
        return this.#error('unexpected end of input inside braces')
      case ',':
        return this.#token(',')
      case '"':
      case "'":
      case '`':
        return this.#string(char)
      case '=':
        return this.#token(this.#accept('~') ? '=~' : '=')
      case '!': {
        if (this.#accept('~')) return this.#token('!~')
        if (this.#accept('=')) return this.#token('!=')
        return this.#error(`unexpected character after '!' inside braces: ${quoteChar(this.#pop())}`)
      }
      case '{':
        return this.#error(`unexpected left brace '{'`)
      case '}':
        this.#where = 'outside'
        return this.#token('}')
      default:
        break
    }
    if (!isNameStart(char)) return this.#error(`unexpected character inside braces: ${quoteChar(char)}`)
    this.#skipName()
    return this.#token('identifier')
  }

  #string(open: string): Token {
    for (;;) {
      const char = this.#pop()
      if (char === open) return this.#token('string')
      if (char === null) return this.#error(open === '`' ? 'unterminated raw string' : 'unterminated quoted string')
      if (char === '\n' && open !== '`') return this.#error('unterminated quoted string')
      if (char === '\ufffd' || !char.isWellFormed()) return this.#error('invalid UTF-8 rune')
      if (char === '\\' && open !== '`') {
        const problem = this.#escape(open)
        if (problem !== null) return this.#error(problem)
      }
    }
  }

  /** Reads the escape after a backslash. @returns an error message, or null. */
  #escape(open: string): string | null {
    const kind = this.#pop()
    if (kind === null) return 'escape sequence not terminated'
    if (kind === open || 'abfnrtv\\'.includes(kind)) return null
    const isOctal = kind >= '0' && kind <= '7'
    const count = isOctal ? 3 : { x: 2, u: 4, U: 8 }[kind]
    if (count === undefined) return `unknown escape sequence ${describeCodePoint(kind)}`
    let value = isOctal ? Number(kind) : 0
    for (let i = isOctal ? 1 : 0; i < count; i++) {
      const digit = this.#pop()
      if (digit === null) return 'escape sequence not terminated'
      if (!(isOctal ? /^[0-7]$/ : /^[0-9a-fA-F]$/).test(digit))
        return `illegal character ${describeCodePoint(digit)} in escape sequence`
      value = value * (isOctal ? 8 : 16) + parseInt(digit, 16)
    }
    const most = kind === 'u' || kind === 'U' ? 0x10ffff : 255
    return value > most || (value >= 0xd800 && value < 0xe000)
      ? 'escape sequence is an invalid Unicode code point'
      : null
  }

  #numberOrDuration(): Token {
    this.#at = this.#start
    if (this.#scanNumber()) return this.#token('number')
    if (this.#scanDuration()) return this.#token('duration')
    return this.#error(`bad number or duration syntax: ${quote(this.text.slice(this.#start, this.#at))}`)
  }

  /**
   * Takes digits, one dot, one exponent, and underscores. The parser checks whether they are a number.
   * @returns false if they cannot be one; the position is then behind the first wrong character.
   */
  #scanNumber(): boolean {
    const text = this.text
    const from = this.#at
    let isDigitHere = isDigit
    if (this.#accept('0') && (this.#accept('x') || this.#accept('X'))) {
      this.#accept('_')
      isDigitHere = isHexDigit
    }
    let sawDot = false
    let sawExponent = false
    // As in Prometheus, a dot at the start does not count, and the first hexadecimal digit is never an exponent
    this.#accept('.')
    if (isDigitHere(text[this.#at])) this.#at++
    for (;;) {
      const c = text[this.#at]
      if (c === '.') {
        this.#at++
        if (sawDot) return false
        sawDot = true
        if (this.#accept('_') || this.#accept('.')) return false
        if (isDigitHere === isHexDigit) return false // no fractions in hexadecimal
      } else if (c === 'e' || c === 'E') {
        this.#at++
        if (sawExponent) return false
        sawExponent = true
        if (text[this.#at] === '+' || text[this.#at] === '-') this.#at++
        if (!this.#digitMayFollow()) return false
      } else if (c === '_') {
        this.#at++
        if (!this.#digitMayFollow()) return false
      } else if (isDigitHere(c)) {
        while (isDigitHere(text[this.#at])) this.#at++
      } else break
    }
    return this.#at > from && !isAlphaNumeric(text[this.#at])
  }

  /**
   * Checks the character after an exponent or underscore: it must not be the end or one of `._eE`.
   * A wrong character is consumed, so that the error message includes it.
   */
  #digitMayFollow(): boolean {
    const c = this.text[this.#at]
    if (c === undefined || !'._eE'.includes(c)) return c !== undefined
    this.#at++
    return false
  }

  /** Reads the unit after the first number of a duration, and further numbers with units. */
  #scanDuration(): boolean {
    if (!this.#acceptUnit('smhdwy')) return false
    while (isDigit(this.text[this.#at])) {
      while (isDigit(this.text[this.#at])) this.#at++
      if (!this.#acceptUnit('smhdw')) return false // only the first unit can be y
    }
    if (!isAlphaNumeric(this.text[this.#at])) return true
    this.#at++ // the message includes the wrong character
    return false
  }

  #acceptUnit(units: string): boolean {
    const c = this.text[this.#at]
    if (c === undefined || !units.includes(c)) return false
    this.#at++
    this.#accept('s') // for ms; wrong units such as hs are found when the duration is parsed
    return true
  }

  #word(): Token {
    do this.#skipName()
    while (this.#accept(':'))
    const word = this.text.slice(this.#start, this.#at)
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
      const char = text[this.#at]
      if (isAlphaNumeric(char) || char === '.') this.#at++
      else if (char === undefined || char < '\x80') return
      else {
        const letter = String.fromCodePoint(text.codePointAt(this.#at)!)
        if (!isNameStart(letter)) return
        this.#at += letter.length
      }
    }
  }

  #parenthesisFollows(): boolean {
    let at = this.#at
    while (at < this.text.length && isSpace(this.text.charCodeAt(at))) at++
    return this.text[at] === '('
  }
}

function isSpace(code: number): boolean {
  return code === 0x20 || code === 0x09 || code === 0x0a || code === 0x0d
}

function isDigit(c: string | undefined): boolean {
  return c !== undefined && c >= '0' && c <= '9' && c.length === 1
}

function isHexDigit(c: string | undefined): boolean {
  return isDigit(c) || (c !== undefined && c.length === 1 && ((c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F')))
}

function isAlpha(c: string | undefined): boolean {
  return c !== undefined && c.length === 1 && (c === '_' || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'))
}

/** Whether a name that begins with this character needs no quotes: an underscore or a letter of any script. */
export function isNameStart(char: string): boolean {
  return isAlpha(char) || (char >= '\x80' && /^\p{L}$/u.test(char))
}

function isAlphaNumeric(c: string | undefined): boolean {
  return isAlpha(c) || isDigit(c)
}
