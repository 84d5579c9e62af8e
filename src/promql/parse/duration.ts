// Parses durations in ranges, steps and offsets: literals, arithmetic, step(), range(), min_of() and max_of().

import { parseDuration } from '../../core/model/duration.ts'
import { goFloatProblem, parseGoFloat, parseGoInteger } from '../../core/model/number-text.ts'
import type { DurationExpr, NumberLiteral, Span } from '../ast.ts'
import type { Token } from '../lex/token.ts'
import type { TokenStream } from './tokens.ts'

type Constant = Extract<DurationExpr, { kind: 'constant' }>
type Operator = '+' | '-' | '*' | '/' | '%' | '^'

const precedences: Readonly<Record<string, number>> = { '+': 1, '-': 1, '*': 2, '/': 2, '%': 2, '^': 3 }
const belowAllOperators = 0
/** A sign applies to a power as a whole, but only to the first factor of a product. */
const signPrecedence = 2

/** The limit of Go's time.Duration, which counts nanoseconds in 64 bits. */
const durationSecondsMax = 2 ** 63 / 1e9

/** Converts a NUMBER or DURATION token to a literal, and records a problem if there is one. */
export function numberLiteral(tokens: TokenStream, token: Token): NumberLiteral {
  const span = { from: token.from, to: token.to }
  if (token.kind === 'duration') {
    const { ms, problem } = parseDuration(token.text)
    if (problem !== null) tokens.problem(span, problem)
    return { kind: 'number', span, value: ms / 1000, isDuration: true }
  }
  const value = parseGoInteger(token.text) ?? parseGoFloat(token.text)
  if (value === null) tokens.problem(span, `error parsing number: ${goFloatProblem(token.text)}`)
  return { kind: 'number', span, value: value ?? 0, isDuration: false }
}

/** Parses the duration in brackets. A constant must be above zero. */
export function parsePositiveDuration(tokens: TokenStream): DurationExpr {
  const duration = parseExpression(tokens)
  if (duration.kind === 'constant' && !(duration.seconds > 0)) {
    tokens.problem(duration.span, 'duration must be greater than 0')
    return { ...duration, seconds: 0, ms: 0 }
  }
  return duration
}

/**
 * Parses the duration behind `offset`. A sign belongs only to the next literal, call or parenthesis:
 * `foo offset -2^2` is `(foo offset -2)^2`.
 * A parenthesis without a sign continues as an expression, as in Prometheus' grammar: in `foo offset (5m) + x`,
 * the plus belongs to the offset.
 */
export function parseOffsetDuration(tokens: TokenStream): DurationExpr {
  const first = tokens.peek()
  switch (first.kind) {
    case 'number':
    case 'duration':
      return parseLiteral(tokens)
    case 'step()':
    case 'range()':
    case 'min_of()':
    case 'max_of()':
      return parseCall(tokens)
    case '+':
    case '-': {
      tokens.take()
      const next = tokens.peek()
      if (next.kind === '(') return applySign(tokens, first, parseParen(tokens))
      if (next.kind === 'number' || next.kind === 'duration') return parseSignedLiteral(tokens, first)
      if (isCall(next)) {
        const operand = parseCall(tokens)
        return { kind: 'unary', span: { from: first.from, to: operand.span.to }, op: first.kind, operand }
      }
      return continueExpression(tokens, applySign(tokens, first, parseFactor(tokens)))
    }
    case '(':
      return parseExpression(tokens)
    default:
      return failUnexpected(tokens)
  }
}

/** Parses an expression whose operators have a higher precedence than `above`. */
function parseExpression(tokens: TokenStream, above = belowAllOperators): DurationExpr {
  return continueExpression(tokens, parseFactor(tokens), above)
}

/** Continues an expression with the following operators whose precedence is higher than `above`. */
function continueExpression(tokens: TokenStream, first: DurationExpr, above = belowAllOperators): DurationExpr {
  let left = first
  for (let height = 1; ; height++) {
    tokens.checkHeight(height, left.span)
    const sign = tokens.peek()
    const precedence = precedences[sign.kind]
    if (precedence === undefined || precedence <= above) return left
    tokens.take()
    // ^ is right-associative
    const right = tokens.nested(() => parseExpression(tokens, sign.kind === '^' ? precedence - 1 : precedence))
    left = combine(tokens, sign, left, right)
  }
}

function combine(tokens: TokenStream, sign: Token, left: DurationExpr, right: DurationExpr): DurationExpr {
  const op = sign.kind as Operator
  if ((op === '/' || op === '%') && right.kind === 'constant' && right.seconds === 0) {
    tokens.problem({ from: sign.from, to: sign.to }, op === '/' ? 'division by zero' : 'modulo by zero')
  }
  return { kind: 'binary', span: { from: left.span.from, to: right.span.to }, op, left, right }
}

/** Parses an operand with its signs, whose precedence is higher than that of * but lower than that of ^. */
function parseFactor(tokens: TokenStream): DurationExpr {
  const first = tokens.peek()
  if (first.kind === '+' || first.kind === '-') {
    tokens.take()
    const operand = tokens.nested(() => parseExpression(tokens, signPrecedence))
    return applySign(tokens, first, operand)
  }
  if (first.kind === '(') return parseParen(tokens)
  if (first.kind === 'number' || first.kind === 'duration') return parseLiteral(tokens)
  return isCall(first) ? parseCall(tokens) : failUnexpected(tokens)
}

function parseParen(tokens: TokenStream): DurationExpr {
  const open = tokens.expect('(')
  const inner = tokens.nested(() => parseExpression(tokens))
  const close = tokens.takeIf(')') ?? failUnexpected(tokens)
  const span = { from: open.from, to: close.to }
  return inner.kind === 'paren' ? { ...inner, span } : { kind: 'paren', span, inner }
}

function isCall({ kind }: Token): boolean {
  return kind === 'step()' || kind === 'range()' || kind === 'min_of()' || kind === 'max_of()'
}

function parseCall(tokens: TokenStream): DurationExpr {
  const name = tokens.take()
  if (tokens.takeIf('(') === null) failUnexpected(tokens)
  /** Takes the closing parenthesis, and returns the position of the whole call. */
  const finishCall = (): Span => {
    const close = tokens.takeIf(')') ?? failUnexpected(tokens)
    return { from: name.from, to: close.to }
  }
  if (name.kind === 'step()') return { kind: 'step', span: finishCall() }
  if (name.kind === 'range()') return { kind: 'range', span: finishCall() }

  const left = tokens.nested(() => parseExpression(tokens))
  if (tokens.takeIf(',') === null) failUnexpected(tokens)
  const right = tokens.nested(() => parseExpression(tokens))
  return { kind: name.kind === 'min_of()' ? 'minOf' : 'maxOf', span: finishCall(), left, right }
}

function parseLiteral(tokens: TokenStream): Constant {
  const number = numberLiteral(tokens, tokens.take())
  return checkedConstant(tokens, number.span, number.span, number.value, number.isDuration)
}

/** A literal with a sign in front. If the number is out of range, the problem has the position of the sign. */
function parseSignedLiteral(tokens: TokenStream, sign: Token): Constant {
  const { span, value, isDuration } = numberLiteral(tokens, tokens.take())
  const seconds = sign.kind === '-' ? -value : value
  return checkedConstant(
    tokens,
    { from: sign.from, to: span.to },
    { from: sign.from, to: sign.to },
    seconds,
    isDuration,
  )
}

/** A constant. If it exceeds what Go's time.Duration can hold, records a problem at `problemSpan`. */
function checkedConstant(
  tokens: TokenStream,
  span: Span,
  problemSpan: Span,
  seconds: number,
  isDuration: boolean,
): Constant {
  if (Math.abs(seconds) > durationSecondsMax) {
    tokens.problem(problemSpan, 'duration out of range')
    return { kind: 'constant', span, ms: 0, seconds: 0, isDuration: false }
  }
  return { kind: 'constant', span, ms: wholeMs(seconds), seconds, isDuration }
}

/**
 * Seconds as milliseconds. Like Prometheus, cuts off fractions of a millisecond, but not those that are rounding
 * errors. NaN gives 0.
 */
function wholeMs(seconds: number): number {
  const magnitude = Math.abs(seconds)
  const nearestMs = Math.round(magnitude * 1000)
  const isWholeMs = nearestMs / 1000 === magnitude
  const nanoseconds = Math.round(magnitude * 1e9)
  const ms = isWholeMs ? nearestMs : Math.trunc(nanoseconds / 1e6)
  if (ms === 0 || Number.isNaN(ms)) return 0
  return seconds < 0 ? -ms : ms
}

/** Applies a sign to an operand. A constant stays a constant. */
function applySign(tokens: TokenStream, sign: Token, operand: DurationExpr): DurationExpr {
  const span = { from: sign.from, to: operand.span.to }
  if (operand.kind === 'constant') {
    const seconds = sign.kind === '-' ? -operand.seconds : operand.seconds
    return checkedConstant(tokens, span, { from: sign.from, to: sign.to }, seconds, operand.isDuration)
  }
  return sign.kind === '-' ? { kind: 'unary', span, op: '-', operand } : operand
}

/** Ends the parsing. The caller has set the context for the message: in brackets or behind an offset. */
function failUnexpected(tokens: TokenStream): never {
  const { context, expected } = tokens.durationContext
  return tokens.unexpected(context, expected)
}
