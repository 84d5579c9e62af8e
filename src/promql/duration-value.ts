// Evaluates the durations of a query, once its step and range are known.

import type { DurationExpr } from './ast.ts'
import { maxOf, minOf, power } from './operators.ts'

/** Step and range of the query with the duration; both are 0 ms for an instant query. */
export type DurationContext = Readonly<{ stepMs: number; rangeMs: number }>

/** The limit of Go's time.Duration, which counts nanoseconds in 64 bits. */
const secondsMax = 2 ** 63 / 1e9

/**
 * @param allowNegative true for offsets; ranges and steps must be above zero.
 * @returns `ms`: whole milliseconds, rounded towards zero. `problem`: an error text in Prometheus' words, which begins
 * with the position; null if the duration is valid.
 * @see prometheus/promql/durations.go
 */
export function durationValue(
  duration: DurationExpr,
  context: DurationContext,
  allowNegative: boolean,
): { ms: number; problem: string | null } {
  if (duration.kind === 'constant') return { ms: duration.ms, problem: null } // the parser has checked it

  const failed = (why: string, { from, to } = duration.span): { ms: number; problem: string } => ({
    ms: 0,
    problem: `${from}:${to}: ${why}`,
  })
  const value = evaluateSeconds(duration, context)
  if (isFailure(value)) return failed(value.why, value.span)
  if (!Number.isFinite(value)) return failed('duration is NaN or infinite')
  if (value <= 0 && !allowNegative) return failed('duration must be greater than 0')
  if (Math.abs(value) > secondsMax) return failed('duration is out of range')

  const ms = Math.trunc(value * 1000)
  // The comparison turns −0 into 0.
  return { ms: ms === 0 ? 0 : ms, problem: null }
}

/** Whether a duration contains range(). */
export function usesRange(term: DurationExpr): boolean {
  switch (term.kind) {
    case 'constant':
    case 'step':
      return false
    case 'range':
      return true
    case 'paren':
      return usesRange(term.inner)
    case 'unary':
      return usesRange(term.operand)
    default:
      return usesRange(term.left) || usesRange(term.right)
  }
}

type Failure = Readonly<{ why: string; span: DurationExpr['span'] }>

const isFailure = (result: number | Failure): result is Failure => typeof result !== 'number'

/** The value of a term in seconds. */
function evaluateSeconds(term: DurationExpr, context: DurationContext): number | Failure {
  switch (term.kind) {
    case 'constant':
      return term.seconds
    case 'step':
      return context.stepMs / 1000
    case 'range':
      return context.rangeMs / 1000
    case 'paren':
      return evaluateSeconds(term.inner, context)
    case 'unary': {
      const value = evaluateSeconds(term.operand, context)
      if (isFailure(value)) return value
      return term.op === '-' ? -value : value
    }
    default:
      break
  }

  const left = evaluateSeconds(term.left, context)
  const right = evaluateSeconds(term.right, context)
  if (isFailure(left)) return left
  if (isFailure(right)) return right
  if (term.kind !== 'binary') return term.kind === 'minOf' ? minOf(left, right) : maxOf(left, right)
  switch (term.op) {
    case '+':
      return left + right
    case '-':
      return left - right
    case '*':
      return left * right
    case '/':
      return right === 0 ? { why: 'division by zero', span: term.span } : left / right
    case '%':
      return right === 0 ? { why: 'modulo by zero', span: term.span } : left % right
    case '^':
      return power(left, right)
  }
}
