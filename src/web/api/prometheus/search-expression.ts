// Parses `search_expr` of /api/v1/search/*: words joined by AND, OR and NOT, with parentheses and quotes.
// Source: prometheus util/searchexpr.
import { utf8Length } from '../../../core/base/bytes.ts'
import { badRequest } from '../edge/form.ts'
import { quote } from '../../../core/model/labels.ts'
import { termScorer, type Scorer, type SearchTerms } from './search-score.ts'

const bytesMax = 4096
const termsMax = 32
const nestingMax = 16

/**
 * `all` stands for AND, and `any` for OR. NOT applies only to single words: `NOT (a AND b)` is converted to
 * `NOT a OR NOT b`.
 */
export type SearchExpression =
  | Readonly<{ kind: 'term'; text: string; isNegated: boolean }>
  | Readonly<{ kind: 'all' | 'any'; left: SearchExpression; right: SearchExpression }>

/** @throws BAD_REQUEST for an invalid expression, and for one that also matches names without any of its words. */
export function parseSearchExpression(text: string): SearchExpression {
  try {
    const expression = new SearchParser(text).parse()
    if (!requiresAWord(expression)) throw badRequest('every accepting path must require a positive term')
    return expression
  } catch (thrown) {
    throw badRequest(`invalid search_expr: search expression: ${(thrown as Error).message}`)
  }
}

/** Whether every match contains at least one word of the expression. */
function requiresAWord(node: SearchExpression): boolean {
  if (node.kind === 'term') return !node.isNegated
  const left = requiresAWord(node.left)
  const right = requiresAWord(node.right)
  return node.kind === 'all' ? left || right : left && right
}

type Token = Readonly<{ kind: 'end' | 'term' | 'NOT' | 'AND' | 'OR' | '(' | ')'; text: string; start: number }>

const whitespace: ReadonlySet<string | undefined> = new Set(' \t\n\r')

class SearchParser {
  readonly #text: string
  #offset = 0
  #termCount = 0
  #depth = 0
  #token: Token

  constructor(text: string) {
    const bytes = utf8Length(text)
    if (bytes > bytesMax) throw badRequest(`length ${bytes} exceeds maximum of ${bytesMax} bytes`)
    this.#text = text
    this.#token = this.#readToken()
  }

  parse(): SearchExpression {
    const expression = this.#parseOr({ isNegated: false })
    if (this.#token.kind !== 'end') throw this.#syntaxError(`unexpected ${describeToken(this.#token)}`)
    return expression
  }

  /** Parses operands that are joined by OR. `isNegated`: an odd number of NOTs applies to them. */
  #parseOr({ isNegated }: Readonly<{ isNegated: boolean }>): SearchExpression {
    let left = this.#parseAnd(isNegated)
    while (this.#token.kind === 'OR') {
      this.#token = this.#readToken()
      left = { kind: isNegated ? 'all' : 'any', left, right: this.#parseAnd(isNegated) }
    }
    return left
  }

  /** Parses operands that are joined by AND. */
  #parseAnd(isNegated: boolean): SearchExpression {
    let left = this.#parseOperand(isNegated)
    while (this.#token.kind === 'AND') {
      this.#token = this.#readToken()
      left = { kind: isNegated ? 'any' : 'all', left, right: this.#parseOperand(isNegated) }
    }
    return left
  }

  /** Parses a word, a negation, or an expression in parentheses. */
  #parseOperand(isNegated: boolean): SearchExpression {
    const { kind, text } = this.#token
    if (kind === 'NOT') return this.#parseNested(() => this.#parseOperand(!isNegated))
    if (kind === 'term') {
      this.#token = this.#readToken()
      return { kind, text, isNegated }
    }
    if (kind !== '(') throw this.#syntaxError(`expected term or (, got ${describeToken(this.#token)}`)
    const inner = this.#parseNested(() => this.#parseOr({ isNegated }))
    // Read again with the wide type, because the compiler does not know that the call above has changed the token
    const closingToken: Token = this.#token
    if (closingToken.kind !== ')') throw this.#syntaxError(`expected ), got ${describeToken(closingToken)}`)
    this.#token = this.#readToken()
    return inner
  }

  /** Skips the current token, NOT or `(`, and parses what follows it one level deeper. */
  #parseNested(parse: () => SearchExpression): SearchExpression {
    if (this.#depth >= nestingMax) throw this.#syntaxError(`nesting depth exceeds maximum of ${nestingMax}`)
    this.#depth++
    this.#token = this.#readToken()
    const inner = parse()
    this.#depth--
    return inner
  }

  #readToken(): Token {
    const text = this.#text
    while (whitespace.has(text[this.#offset])) this.#offset++

    const start = this.#offset
    const firstChar = text[start]
    if (firstChar === undefined) return { kind: 'end', text: '', start }
    if (firstChar === '(' || firstChar === ')') {
      this.#offset++
      return { kind: firstChar, text: firstChar, start }
    }

    const token = firstChar === '"' ? this.#readQuoted(start) : this.#readWord(start)
    if (token.kind === 'term') {
      this.#termCount++
      if (this.#termCount > termsMax) throw this.#syntaxError(`term count exceeds maximum of ${termsMax}`, start)
    }
    return token
  }

  #readWord(start: number): Token {
    // A word ends at whitespace or a parenthesis
    const [word = this.#text[start]!] = /^[^ \t\n\r()]+/.exec(this.#text.slice(start)) ?? []
    const quoteIndex = word.indexOf('"')
    if (quoteIndex >= 0) throw this.#syntaxError('unexpected quote', start + quoteIndex)
    this.#offset = start + word.length
    const keyword = word.toUpperCase()
    const isOperator = keyword === 'NOT' || keyword === 'AND' || keyword === 'OR'
    return { kind: isOperator ? keyword : 'term', text: word, start }
  }

  /** Within quotes, `\` is only valid before another `\` or a quote. */
  #readQuoted(start: number): Token {
    let value = ''
    for (let i = start + 1; i < this.#text.length; i++) {
      const char = this.#text[i]!
      if (char === '"') {
        if (value === '') throw this.#syntaxError('empty quoted term', start)
        this.#offset = i + 1
        return { kind: 'term', text: value, start }
      }
      if (char !== '\\') value += char
      else {
        i++
        const escaped = this.#text[i]
        if (escaped === undefined) break
        if (escaped !== '"' && escaped !== '\\') throw this.#syntaxError('invalid escape', i - 1)
        value += escaped
      }
    }
    throw this.#syntaxError('unterminated quoted term', start)
  }

  #syntaxError(message: string, start = this.#token.start): Error {
    return badRequest(`${message} at position ${utf8Length(this.#text.slice(0, start))}`)
  }
}

function describeToken({ kind, text }: Token): string {
  if (kind === 'end') return 'end of expression'
  return kind === 'term' ? `term ${quote(text)}` : kind
}

/**
 * How well a value satisfies an expression. An alternative is one way to satisfy it: `a AND (b OR c)` has the two
 * alternatives `a AND b` and `a AND c`. Index n has the best sum of scores among the satisfied alternatives with n
 * words, not counting negated words, or `noAlternative` if there is none.
 */
type ScoreSums = Float64Array

const noAlternative = -1
const noMatch: ScoreSums = new Float64Array(0)

/**
 * Scores a value by the alternative of the expression that it satisfies best: the mean score of the alternative's
 * words. Negated words must be absent from the value, and do not contribute to the score.
 */
export function expressionScorer(expression: SearchExpression, search: Omit<SearchTerms, 'terms'>): Scorer {
  const scoreSums = compile(expression, search)
  return (value) => {
    const sums = scoreSums(search.caseSensitive ? value : value.toLowerCase())
    let best: number | null = null
    for (let wordCount = 1; wordCount < sums.length; wordCount++) {
      const sum = sums[wordCount]!
      if (sum >= 0) best = Math.max(best ?? 0, sum / wordCount)
    }
    return best
  }
}

function compile(node: SearchExpression, search: Omit<SearchTerms, 'terms'>): (value: string) => ScoreSums {
  if (node.kind === 'term') {
    const word = search.caseSensitive ? node.text : node.text.toLowerCase()
    // A satisfied negation uses no word, and has the sum 0 at index 0. A matching word has its score at index 1
    const satisfiedNegation = Float64Array.of(0)
    if (node.isNegated) return (value) => (value.includes(word) ? noMatch : satisfiedNegation)
    const score = termScorer(word, search)
    return (value) => {
      const termScore = score(value)
      return termScore === null ? noMatch : Float64Array.of(noAlternative, termScore)
    }
  }

  const left = compile(node.left, search)
  const right = compile(node.right, search)
  if (node.kind === 'any') {
    // OR: for each number of words, the better side counts
    return (value) => {
      const a = left(value)
      const b = right(value)
      const [short, long] = a.length < b.length ? [a, b] : [b, a]
      return long.map((sum, wordCount) => Math.max(sum, short[wordCount] ?? noAlternative))
    }
  }

  // AND: each alternative on the left joins each one on the right, so their counts of words and their sums add up
  return (value) => {
    const leftSums = left(value)
    if (leftSums.length === 0) return noMatch
    const rightSums = right(value)
    if (rightSums.length === 0) return noMatch

    const sums = new Float64Array(leftSums.length + rightSums.length - 1).fill(noAlternative)
    for (let leftWords = 0; leftWords < leftSums.length; leftWords++) {
      const leftSum = leftSums[leftWords]!
      if (leftSum < 0) continue
      for (let rightWords = 0; rightWords < rightSums.length; rightWords++) {
        const rightSum = rightSums[rightWords]!
        const words = leftWords + rightWords
        if (rightSum >= 0) sums[words] = Math.max(sums[words]!, leftSum + rightSum)
      }
    }
    return sums
  }
}
