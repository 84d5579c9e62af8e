// Parses `search_expr` of /api/v1/search/*: words joined by AND, OR and NOT, with parentheses and quotes.
// Source: prometheus util/searchexpr.
import { utf8Length } from '../../../core/base/bytes.ts'
import { badRequest } from '../edge/form.ts'
import { quote } from '../../../core/model/labels.ts'
import { termScorer, type Scorer, type SearchTerms } from './search-score.ts'

const bytesMax = 4096
const termsMax = 32
const nestingMax = 16

/** NOT applies only to single words: `NOT (a AND b)` is converted to `NOT a OR NOT b`. */
export type SearchExpression =
  | Readonly<{ kind: 'term'; text: string; isNegated: boolean }>
  | Readonly<{ kind: 'all' | 'any'; left: SearchExpression; right: SearchExpression }>

/** @throws BAD_REQUEST for an invalid expression, and for one that also matches names without any of its words. */
export function parseSearchExpression(text: string): SearchExpression {
  try {
    const expression = new SearchParser(text).parse()
    if (!isAnchored(expression)) throw badRequest('every accepting path must require a positive term')
    return expression
  } catch (thrown) {
    throw badRequest(`invalid search_expr: search expression: ${(thrown as Error).message}`)
  }
}

/** Whether every match contains at least one word of the expression. */
function isAnchored(node: SearchExpression): boolean {
  if (node.kind === 'term') return !node.isNegated
  const left = isAnchored(node.left)
  const right = isAnchored(node.right)
  return node.kind === 'all' ? left || right : left && right
}

type Token = Readonly<{ kind: 'end' | 'term' | 'NOT' | 'AND' | 'OR' | '(' | ')'; text: string; at: number }>

class SearchParser {
  readonly #text: string
  #at = 0
  #terms = 0
  #depth = 0
  #token: Token

  constructor(text: string) {
    const bytes = utf8Length(text)
    if (bytes > bytesMax) throw badRequest(`length ${bytes} exceeds maximum of ${bytesMax} bytes`)
    this.#text = text
    this.#token = this.#next()
  }

  parse(): SearchExpression {
    const expression = this.#either({ isNegated: false })
    if (this.#token.kind !== 'end') throw this.#problem(`unexpected ${described(this.#token)}`)
    return expression
  }

  /** Parses operands that are joined by OR. `isNegated`: an odd number of NOTs applies to them. */
  #either({ isNegated }: Readonly<{ isNegated: boolean }>): SearchExpression {
    let left = this.#both(isNegated)
    while (this.#token.kind === 'OR') {
      this.#token = this.#next()
      left = { kind: isNegated ? 'all' : 'any', left, right: this.#both(isNegated) }
    }
    return left
  }

  /** Parses operands that are joined by AND. */
  #both(isNegated: boolean): SearchExpression {
    let left = this.#single(isNegated)
    while (this.#token.kind === 'AND') {
      this.#token = this.#next()
      left = { kind: isNegated ? 'any' : 'all', left, right: this.#single(isNegated) }
    }
    return left
  }

  /** Parses a word, a negation, or an expression in parentheses. */
  #single(isNegated: boolean): SearchExpression {
    const { kind, text } = this.#token
    if (kind === 'NOT') return this.#nested(() => this.#single(!isNegated))
    if (kind === 'term') {
      this.#token = this.#next()
      return { kind, text, isNegated }
    }
    if (kind !== '(') throw this.#problem(`expected term or (, got ${described(this.#token)}`)
    const inner = this.#nested(() => this.#either({ isNegated }))
    // Read again with the wide type, because the compiler does not know that the call above has changed the token
    const after: Token = this.#token
    if (after.kind !== ')') throw this.#problem(`expected ), got ${described(after)}`)
    this.#token = this.#next()
    return inner
  }

  /** Skips the current token, NOT or `(`, and parses what follows it one level deeper. */
  #nested(parse: () => SearchExpression): SearchExpression {
    if (this.#depth >= nestingMax) throw this.#problem(`nesting depth exceeds maximum of ${nestingMax}`)
    this.#depth++
    this.#token = this.#next()
    const inner = parse()
    this.#depth--
    return inner
  }

  #next(): Token {
    const text = this.#text
    // Skips whitespace. 'end' is only a text that is not whitespace, so that the loop stops at the end
    while (' \t\n\r'.includes(text[this.#at] ?? 'end')) this.#at++
    const at = this.#at
    const first = text[at]
    if (first === undefined) return { kind: 'end', text: '', at }
    if (first === '(' || first === ')') {
      this.#at++
      return { kind: first, text: first, at }
    }
    const token = first === '"' ? this.#quoted(at) : this.#bare(at)
    if (token.kind === 'term' && ++this.#terms > termsMax)
      throw this.#problem(`term count exceeds maximum of ${termsMax}`, at)
    return token
  }

  #bare(at: number): Token {
    const word = /^[^ \t\n\r()]+/.exec(this.#text.slice(at))?.[0] ?? this.#text[at]!
    const quoteAt = word.indexOf('"')
    if (quoteAt >= 0) throw this.#problem('unexpected quote', at + quoteAt)
    this.#at = at + word.length
    const keyword = word.toUpperCase()
    return { kind: keyword === 'NOT' || keyword === 'AND' || keyword === 'OR' ? keyword : 'term', text: word, at }
  }

  /** Within quotes, `\` is only valid before another `\` or a quote. */
  #quoted(at: number): Token {
    let value = ''
    for (let i = at + 1; i < this.#text.length; i++) {
      const sign = this.#text[i]!
      if (sign === '"') {
        if (value === '') throw this.#problem('empty quoted term', at)
        this.#at = i + 1
        return { kind: 'term', text: value, at }
      }
      if (sign !== '\\') value += sign
      else {
        const escaped = this.#text[++i]
        if (escaped === undefined) break
        if (escaped !== '"' && escaped !== '\\') throw this.#problem('invalid escape', i - 1)
        value += escaped
      }
    }
    throw this.#problem('unterminated quoted term', at)
  }

  #problem(what: string, at = this.#token.at): Error {
    return badRequest(`${what} at position ${utf8Length(this.#text.slice(0, at))}`)
  }
}

function described({ kind, text }: Token): string {
  if (kind === 'end') return 'end of expression'
  return kind === 'term' ? `term ${quote(text)}` : kind
}

/**
 * At index n, the best sum of scores among the alternatives that are satisfied with n words, not counting negated ones;
 * -1 if there is no such alternative.
 */
type ScoreSums = Float64Array

/**
 * Scores a value by the alternative of the expression that it satisfies best: the mean score of the alternative's
 * words. Negated words must be absent from the value, and do not contribute to the score.
 */
export function expressionScorer(expression: SearchExpression, search: Omit<SearchTerms, 'terms'>): Scorer {
  const match = compile(expression, search)
  return (value) => {
    const found = match(search.caseSensitive ? value : value.toLowerCase())
    let best: number | null = null
    for (let count = 1; count < found.length; count++)
      if (found[count]! >= 0) best = Math.max(best ?? 0, found[count]! / count)
    return best
  }
}

function compile(node: SearchExpression, search: Omit<SearchTerms, 'terms'>): (value: string) => ScoreSums {
  if (node.kind === 'term') {
    const word = search.caseSensitive ? node.text : node.text.toLowerCase()
    // A satisfied negation uses no word, and has the sum 0 at index 0. A matching word has its score at index 1
    const accepted = Float64Array.of(0)
    if (node.isNegated) return (value) => (value.includes(word) ? noMatch : accepted)
    const score = termScorer(word, search)
    return (value) => {
      const given = score(value)
      return given === null ? noMatch : Float64Array.of(-1, given)
    }
  }
  const left = compile(node.left, search)
  const right = compile(node.right, search)
  if (node.kind === 'any') {
    return (value) => {
      const a = left(value)
      const b = right(value)
      const [short, long] = a.length < b.length ? [a, b] : [b, a]
      return long.map((sum, count) => Math.max(sum, short[count] ?? -1))
    }
  }
  return (value) => {
    const a = left(value)
    if (a.length === 0) return noMatch
    const b = right(value)
    if (b.length === 0) return noMatch
    // AND: each alternative on the left joins each one on the right, so their counts of words and their sums add up
    const out = new Float64Array(a.length + b.length - 1).fill(-1)
    for (let i = 0; i < a.length; i++) {
      if (a[i]! < 0) continue
      for (let j = 0; j < b.length; j++) if (b[j]! >= 0) out[i + j] = Math.max(out[i + j]!, a[i]! + b[j]!)
    }
    return out
  }
}

const noMatch: ScoreSums = new Float64Array(0)
