// Binary operators on single samples. Source: prometheus promql/engine.go scalarBinop and vectorElemBinop.
import { counterReset, type Histogram } from '../core/model/histogram.ts'
import {
  add,
  compact,
  divide,
  equals,
  multiply,
  subtract,
  withCounterReset,
} from '../core/model/histogram-arithmetic.ts'
import { trimHistogram } from '../core/model/histogram-trim.ts'
import type { Annotations } from './annotations.ts'
import type { BinaryOp, Span } from './ast.ts'
import { executionError } from './budget.ts'

/** Go's math.Pow: 1 to any power and −1 to ±Inf are 1, where JavaScript says NaN. */
export function power(base: number, exponent: number): number {
  if (base === 1) return 1
  if (base === -1 && (exponent === Infinity || exponent === -Infinity)) return 1
  return base ** exponent
}

const wordRange = 2 ** 32

/**
 * Applies the operator to the bits of whole numbers that a float holds exactly, in two halves, because JavaScript's
 * operators work on 32 bits. Gives NaN for all other numbers.
 */
function bitwise(op: 'bitand' | 'bitor' | 'bitxor'): (a: number, b: number) => number {
  // `>>> 0` makes the result unsigned
  const applyToWords = (a: number, b: number): number => {
    if (op === 'bitand') return (a & b) >>> 0
    if (op === 'bitor') return (a | b) >>> 0
    return (a ^ b) >>> 0
  }
  return (a, b) => {
    if (a < 0 || b < 0 || !Number.isSafeInteger(a) || !Number.isSafeInteger(b)) return NaN
    const high = applyToWords(Math.floor(a / wordRange), Math.floor(b / wordRange))
    const low = applyToWords(a % wordRange, b % wordRange)
    return high * wordRange + low
  }
}

const comparisonOps: ReadonlySet<string> = new Set(['==', '!=', '>', '<', '>=', '<='])

export function isSetOperator(op: BinaryOp): boolean {
  return op === 'and' || op === 'or' || op === 'unless'
}

export function isComparison(op: BinaryOp): boolean {
  return comparisonOps.has(op)
}

/** Whether the result has another meaning than the operands, so that it loses its name. */
export function changesMetric(op: BinaryOp): boolean {
  return (
    op === '+' ||
    op === '-' ||
    op === '*' ||
    op === '/' ||
    op === '%' ||
    op === '^' ||
    op === 'atan2' ||
    op.startsWith('bit')
  )
}

/** The operator for two scalars. Comparisons give 0 or 1. */
export function scalarOperation(op: BinaryOp): (a: number, b: number) => number {
  switch (op) {
    case '+':
      return (a, b) => a + b
    case '-':
      return (a, b) => a - b
    case '*':
      return (a, b) => a * b
    case '/':
      return (a, b) => a / b
    case '%':
      return (a, b) => a % b
    case '^':
      return power
    case 'atan2':
      return Math.atan2
    case 'bitand':
    case 'bitor':
    case 'bitxor':
      return bitwise(op)
    case '==':
      return (a, b) => (a === b ? 1 : 0)
    case '!=':
      return (a, b) => (a !== b ? 1 : 0)
    case '>':
      return (a, b) => (a > b ? 1 : 0)
    case '<':
      return (a, b) => (a < b ? 1 : 0)
    case '>=':
      return (a, b) => (a >= b ? 1 : 0)
    case '<=':
      return (a, b) => (a <= b ? 1 : 0)
    case '</':
    case '>/':
      throw executionError(`operator "${op}" not allowed for Scalar operations`)
    default:
      throw new Error(`BUG: operator ${op} is not for scalars`)
  }
}

/** The result of an operation with a histogram; null if there is none. `keep` is false only if a comparison fails. */
export type HistogramOutcome = Readonly<{ histogram: Histogram; keep: boolean }> | null

/**
 * An operation with a histogram on at least one side. A side's histogram is null if that side is a float.
 * For incompatible types, there is no result and an info; for incompatible buckets, a warning. `</` and `>/` trim a
 * histogram's buckets at the float.
 */
export function histogramOperation(
  op: BinaryOp,
  leftFloat: number,
  left: Histogram | null,
  rightFloat: number,
  right: Histogram | null,
  span: Span,
  annotations: Annotations,
): HistogramOutcome {
  if (left !== null && right !== null) {
    switch (op) {
      case '+':
      case '-': {
        const operation = op === '+' ? 'addition' : 'subtraction'
        const combined = op === '+' ? add(left, right) : subtract(left, right)
        if (combined === null) {
          annotations.incompatibleBuckets(op, span)
          return null
        }
        if (combined.resetCollision) {
          annotations.resetCollision(operation, span) // and no result, as in Prometheus
          return null
        }
        if (combined.boundsReconciled) annotations.boundsReconciled(operation, span)
        const result = compact(combined.result)
        return { histogram: op === '+' ? result : withCounterReset(result, counterReset.gauge), keep: true }
      }
      case '==':
        return { histogram: left, keep: equals(left, right) }
      case '!=':
        return { histogram: left, keep: !equals(left, right) }
      default:
        annotations.incompatibleTypes('histogram', op, 'histogram', span)
        return null
    }
  }

  if (left !== null) {
    switch (op) {
      case '*':
        return { histogram: compact(multiply(left, rightFloat)), keep: true }
      case '/':
        return { histogram: compact(divide(left, rightFloat)), keep: true }
      case '</':
      case '>/':
        return { histogram: trimHistogram(left, rightFloat, op === '</'), keep: true }
      default:
        annotations.incompatibleTypes('histogram', op, 'float', span)
        return null
    }
  }

  if (op === '*') return { histogram: compact(multiply(right!, leftFloat)), keep: true }
  annotations.incompatibleTypes('float', op, 'histogram', span)
  return null
}

/**
 * max_of and min_of, as functions and in durations. Like max and min over series, they give NaN only if both sides are
 * NaN.
 */
export function maxOf(a: number, b: number): number {
  return a < b || Number.isNaN(a) ? b : a
}

export function minOf(a: number, b: number): number {
  return a > b || Number.isNaN(a) ? b : a
}
