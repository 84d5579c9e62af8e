// What all parts of the PromQL parser share: the tokens with one look ahead, the problems, and the limits of nesting
// and memory.

import { limits } from '../../core/base/limits.ts'
import { compileLimit, memoryExcess } from '../../core/base/memory/client-memory.ts'
import type { Problem, Span } from '../ast.ts'
import { describeToken, type Token, type TokenKind } from '../lex/token.ts'
import { Lexer } from '../lex/lex.ts'

/** Ends the parsing after a problem has been recorded. parse.ts catches this error. */
export class ParseAbort extends Error {}

/** The estimated memory for each token: in the syntax tree, and in the plan or the JSON that is made of the tree. */
const tokenBytes = 600

export class TokenStream {
  readonly problems: Problem[] = []
  /** For error messages about a duration: where it is, and what was expected. */
  durationContext: Readonly<{ context?: string; expected?: string }> = {}
  /** The regular expressions that have been parsed so far. A repeated one counts for less memory (selector.ts). */
  readonly patterns = new Set<string>()
  readonly #lexer: Lexer
  #lookahead: Token | null = null
  #depth = 0
  #memoryBytes = 0

  constructor(text: string) {
    this.#lexer = new Lexer(text)
  }

  /**
   * The next token, without taking it. It is read only when it is needed, so that problems are reported in the same
   * order as in Prometheus.
   */
  peek(): Token {
    if (this.#lookahead === null) {
      this.#lookahead = this.#lexer.next()
      const { kind, from, to, text } = this.#lookahead
      if (kind === 'error') this.problem({ from, to }, text)
    }
    return this.#lookahead
  }

  take(): Token {
    const token = this.peek()
    this.#lookahead = null
    this.reserve(tokenBytes, token)
    return token
  }

  /** Counts memory that the query will take, and ends the parsing if that is too much. */
  reserve(bytes: number, { from, to }: Span): void {
    this.#memoryBytes += bytes
    if (this.#memoryBytes <= compileLimit.bytesMax) return
    this.problem({ from, to }, memoryExcess('the query', compileLimit.bytesMax))
    throw new ParseAbort()
  }

  /** Takes the next token if it is of this kind. */
  takeIf(kind: TokenKind): Token | null {
    return this.peek().kind === kind ? this.take() : null
  }

  problem(span: Span, message: string): void {
    this.problems.push({ span, message })
  }

  /** Ends the parsing with a problem about the next token: `unexpected <op:*> in aggregation, expected …`. */
  unexpected(context?: string, expected?: string): never {
    const token = this.peek()
    // If the lexer found the problem, it has been recorded
    if (token.kind !== 'error') {
      const where = context === undefined ? '' : ` in ${context}`
      const wanted = expected === undefined ? '' : `, expected ${expected}`
      this.problem({ from: token.from, to: token.to }, `unexpected ${describeToken(token)}${where}${wanted}`)
    }
    throw new ParseAbort()
  }

  /** Takes the next token, which must be of this kind. */
  expect(kind: TokenKind, context?: string, expected?: string): Token {
    return this.takeIf(kind) ?? this.unexpected(context, expected)
  }

  /**
   * Ends the parsing if the tree is too high. It is called for each operator of a chain such as `a + b + c`, so that
   * the rest of an overlong chain is not read.
   */
  checkHeight(height: number, span: Span): void {
    if (height <= limits.queryHeightMax) return
    this.problem(span, `query is at least ${height} levels deep, limit is ${limits.queryHeightMax}`)
    throw new ParseAbort()
  }

  /** Runs one level deeper, and ends the parsing if that is too deep. */
  nested<T>(parse: () => T): T {
    this.#depth++
    if (this.#depth > limits.queryDepthMax) {
      const { from, to } = this.peek()
      this.problem({ from, to }, `query is nested more than ${limits.queryDepthMax} levels deep`)
      throw new ParseAbort()
    }
    const result = parse()
    this.#depth--
    return result
  }
}
