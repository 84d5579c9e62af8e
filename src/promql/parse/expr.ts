// The grammar of expressions: binary operators by precedence, signs, modifiers, calls, aggregations, literals.
//
// Precedence, from lowest to highest:
//
//   or
//   and unless
//   == != < <= > >= </ >/
//   + -
//   * / % atan2 bitand bitor bitxor     and a sign, so that -2^2 is -(2^2)
//   ^                                   right-associative
//   [ ] offset @ anchored smoothed      which follow an expression

import { quote } from '../../core/model/labels.ts'
import type { Aggregate, AggregateOp, Binary, BinaryOp, Call, Expr, PromqlFeatures, VectorMatching } from '../ast.ts'
import { functionSignatures } from '../functions/signatures.ts'
import { unquoteString } from '../lex/string.ts'
import { canBeMetricName, isAggregate, type Token, type TokenKind } from '../lex/token.ts'
import { numberLiteral } from './duration.ts'
import { parseAt, parseBrackets, parseExtension, parseOffset } from './modifier.ts'
import { parseGrouping, parseSelector } from './selector.ts'
import type { TokenStream } from './tokens.ts'

const precedences: ReadonlyMap<TokenKind, number> = new Map<TokenKind, number>([
  ['or', 1], ['and', 2], ['unless', 2],
  ['==', 3], ['!=', 3], ['<', 3], ['<=', 3], ['>', 3], ['>=', 3], ['</', 3], ['>/', 3],
  ['+', 4], ['-', 4], ['*', 5], ['/', 5], ['%', 5], ['atan2', 5], ['bitand', 5], ['bitor', 5], ['bitxor', 5], ['^', 6],
]) // prettier-ignore
const belowAllOperators = 0
/** The precedence of a sign, the same as that of `*`. */
const signPrecedence = 5

const aggregatesWithParam: ReadonlySet<string> = new Set([
  'topk',
  'bottomk',
  'count_values',
  'quantile',
  'limitk',
  'limit_ratio',
])
const experimentalAggregates: ReadonlySet<string> = new Set(['limitk', 'limit_ratio'])

export class ExprParser {
  readonly #tokens: TokenStream
  readonly #features: PromqlFeatures
  /** Number of aggregations around the current position. Inside one, error messages say "in aggregation". */
  #aggregationDepth = 0

  constructor(tokens: TokenStream, features: PromqlFeatures) {
    this.#tokens = tokens
    this.#features = features
  }

  /** Parses an expression whose operators have a higher precedence than `above`. */
  parse(above = belowAllOperators): Expr {
    let left = this.#operand()
    for (let height = 1; ; height++) {
      this.#tokens.checkHeight(height, left.span)
      const operator = this.#tokens.peek()
      const precedence = precedences.get(operator.kind)
      if (precedence === undefined || precedence <= above) return left
      this.#tokens.take()
      const { returnBool, matching } = this.#modifiers()
      // ^ is right-associative, so its right side may have further ^
      const rightAbove = operator.kind === '^' ? precedence - 1 : precedence
      const right = this.#tokens.nested(() => this.parse(rightAbove))
      left = this.#binary(operator, left, right, returnBool, matching)
    }
  }

  #binary(operator: Token, left: Expr, right: Expr, returnBool: boolean, matching: VectorMatching): Binary {
    const span = { from: left.span.from, to: right.span.to }
    if (!this.#features.binopFillModifiers && (matching.fillLeft !== null || matching.fillRight !== null)) {
      this.#tokens.problem(span, 'binop fill modifiers are experimental and not enabled')
    }
    // checkExpr removes the matching if it has no meaning
    return { kind: 'binary', span, op: operator.kind as BinaryOp, left, right, returnBool, matching }
  }

  /** Parses `bool on (a) group_left (b) fill (0)`, in this order, between an operator and its right side. */
  #modifiers(): { returnBool: boolean; matching: VectorMatching } {
    const tokens = this.#tokens
    const returnBool = tokens.takeIf('bool') !== null
    let cardinality: VectorMatching['cardinality'] = 'one-to-one'
    let labels: string[] = []
    let include: string[] = []
    const matchingWord = tokens.takeIf('on') ?? tokens.takeIf('ignoring')
    if (matchingWord !== null) {
      labels = parseGrouping(tokens).labels
      const group = tokens.takeIf('group_left') ?? tokens.takeIf('group_right')
      if (group !== null) {
        cardinality = group.kind === 'group_left' ? 'many-to-one' : 'one-to-many'
        // The list of labels is optional. If neither it nor an expression follows, `parseGrouping` reports the problem.
        if (tokens.peek().kind === '(' || !startsExpr(tokens.peek().kind)) include = parseGrouping(tokens).labels
      }
    }
    const fills = this.#fills()
    return { returnBool, matching: { cardinality, labels, on: matchingWord?.kind === 'on', include, ...fills } }
  }

  #fills(): { fillLeft: number | null; fillRight: number | null } {
    const tokens = this.#tokens
    if (tokens.takeIf('fill') !== null) {
      const value = this.#fillValue()
      return { fillLeft: value, fillRight: value }
    }
    let fillLeft: number | null = null
    let fillRight: number | null = null
    for (;;) {
      if (fillLeft === null && tokens.takeIf('fill_left') !== null) fillLeft = this.#fillValue()
      else if (fillRight === null && tokens.takeIf('fill_right') !== null) fillRight = this.#fillValue()
      else return { fillLeft, fillRight }
    }
  }

  #fillValue(): number {
    const tokens = this.#tokens
    this.#expect('(')
    const sign = tokens.takeIf('-') ?? tokens.takeIf('+')
    const number = tokens.takeIf('number') ?? this.#expect('duration')
    const { value } = numberLiteral(tokens, number)
    this.#expect(')')
    return sign?.kind === '-' ? -value : value
  }

  /** Parses a primary expression with the signs before it and the modifiers behind it. */
  #operand(): Expr {
    const tokens = this.#tokens
    const sign = tokens.takeIf('-') ?? tokens.takeIf('+')
    if (sign !== null) {
      const expr = tokens.nested(() => this.parse(signPrecedence))
      const span = { from: sign.from, to: expr.span.to }
      if (expr.kind === 'number') return { ...expr, span, value: sign.kind === '-' ? -expr.value : expr.value }
      return { kind: 'unary', span, op: sign.kind as '-' | '+', expr }
    }

    let expr = this.#primary()
    let height = 1
    for (;;) {
      switch (tokens.peek().kind) {
        case '[':
          expr = parseBrackets(tokens, expr)
          height++
          tokens.checkHeight(height, expr.span)
          break
        case 'offset':
          expr = parseOffset(tokens, expr)
          break
        case '@':
          expr = parseAt(tokens, expr)
          break
        case 'anchored':
        case 'smoothed':
          expr = parseExtension(tokens, expr)
          break
        default:
          return expr
      }
    }
  }

  #primary(): Expr {
    const tokens = this.#tokens
    const first = tokens.peek()
    const span = { from: first.from, to: first.to }
    switch (first.kind) {
      case 'number':
      case 'duration':
        return numberLiteral(tokens, tokens.take())
      case 'string':
        return { kind: 'string', span, value: unquoteString(tokens.take().text) }
      case '{':
        return parseSelector(tokens, null)
      case '(': {
        tokens.take()
        const expr = tokens.nested(() => this.parse())
        const close = this.#expect(')')
        return { kind: 'paren', span: { from: first.from, to: close.to }, expr }
      }
      default:
        break
    }

    if (!canBeMetricName(first.kind)) return this.#unexpected()
    tokens.take()
    const next = tokens.peek().kind
    const continuesAggregate = next === '(' || next === 'by' || next === 'without'
    if (isAggregate(first.kind) && continuesAggregate) return this.#aggregate(first)
    // Keywords such as `start` and `step` have kinds that end in `()`, and are functions too.
    const mayBeFunction = first.kind === 'identifier' || first.kind.endsWith('()')
    if (mayBeFunction && next === '(') return this.#call(first)
    return parseSelector(tokens, first)
  }

  #call(name: Token): Call {
    const span = { from: name.from, to: name.to }
    const { args, to } = this.#arguments()
    const signature = functionSignatures.get(name.text)
    if (signature === undefined) this.#tokens.problem(span, `unknown function with name ${quote(name.text)}`)
    else if (signature.experimental && !this.#features.experimentalFunctions) {
      this.#tokens.problem(span, `function ${quote(name.text)} is not enabled`)
    }
    return { kind: 'call', span: { from: name.from, to }, func: name.text, args }
  }

  /** Parses a list in parentheses. `to` is the offset behind it. */
  #arguments(): { args: Expr[]; to: number } {
    const tokens = this.#tokens
    this.#expect('(')
    const args: Expr[] = []
    const immediateClose = tokens.takeIf(')')
    if (immediateClose !== null) return { args, to: immediateClose.to }
    args.push(tokens.nested(() => this.parse()))
    for (;;) {
      const comma = tokens.takeIf(',')
      if (comma === null) return { args, to: this.#expect(')').to }
      if (startsExpr(tokens.peek().kind)) args.push(tokens.nested(() => this.parse()))
      else tokens.problem({ from: comma.from, to: comma.to }, 'trailing commas not allowed in function call args')
    }
  }

  /** Parses `sum by (a) (x)`, `sum(x) by (a)` or `topk(5, x)`. */
  #aggregate(name: Token): Expr {
    const tokens = this.#tokens
    this.#aggregationDepth++
    let grouping = this.#grouping()
    const { args, to } = this.#arguments()
    this.#aggregationDepth--
    let end = to
    if (grouping === null) {
      grouping = this.#grouping()
      end = grouping?.to ?? to
    }

    const span = { from: name.from, to: end }
    const op = name.kind as AggregateOp
    const hasParam = aggregatesWithParam.has(op)
    const expectedArgCount = hasParam ? 2 : 1
    if (args.length === 0) tokens.problem(span, 'no arguments for aggregate expression provided')
    else if (experimentalAggregates.has(op) && !this.#features.experimentalFunctions) {
      tokens.problem(
        span,
        `${op}() is experimental and must be enabled with --enable-feature=promql-experimental-functions`,
      )
    } else if (args.length !== expectedArgCount) {
      const counts = `expected ${expectedArgCount}, got ${args.length}`
      tokens.problem(span, `wrong number of arguments for aggregate expression provided, ${counts}`)
    }

    // If the argument is missing, a problem has been recorded above, and any placeholder will do
    const expr = args[expectedArgCount - 1] ?? { kind: 'number', span, value: NaN, isDuration: false }
    const param = hasParam ? (args[0] ?? expr) : null
    const node: Aggregate = {
      kind: 'aggregate',
      span,
      op,
      param,
      expr,
      grouping: grouping?.labels ?? [],
      without: grouping?.without ?? false,
    }
    return node
  }

  #grouping(): { labels: string[]; without: boolean; to: number } | null {
    const tokens = this.#tokens
    const word = tokens.takeIf('by') ?? tokens.takeIf('without')
    if (word === null) return null
    const { labels, to } = parseGrouping(tokens)
    return { labels, without: word.kind === 'without', to }
  }

  #expect(kind: TokenKind): Token {
    return this.#tokens.takeIf(kind) ?? this.#unexpected()
  }

  #unexpected(): never {
    return this.#aggregationDepth > 0 ? this.#tokens.unexpected('aggregation') : this.#tokens.unexpected()
  }
}

/** Whether an expression can begin with this token. */
function startsExpr(kind: TokenKind): boolean {
  return canBeMetricName(kind) || ['number', 'duration', 'string', '(', '{', '+', '-', 'error'].includes(kind)
}
