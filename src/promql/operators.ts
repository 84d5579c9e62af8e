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
  if (base === 1 || (base === -1 && (exponent === Infinity || exponent === -Infinity))) return 1
  return base ** exponent
}

/**
 * Applies the operator to the bits of whole numbers that a float holds exactly, in two halves, because JavaScript's
 * operators work on 32 bits. Gives NaN for all other numbers.
 */
function bitwise(op: 'bitand' | 'bitor' | 'bitxor'): (a: number, b: number) => number {
  const half = (a: number, b: number): number => (op === 'bitand' ? a & b : op === 'bitor' ? a | b : a ^ b) >>> 0
  return (a, b) => {
    if (!(a >= 0 && b >= 0 && Number.isSafeInteger(a) && Number.isSafeInteger(b))) return NaN
    return half(Math.floor(a / 2 ** 32), Math.floor(b / 2 ** 32)) * 2 ** 32 + half(a % 2 ** 32, b % 2 ** 32)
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
 * An operation with a histogram on at least one side. `a` and `b` are null if that side is a float.
 * For incompatible types, there is no result and an info; for incompatible buckets, a warning. `</` and `>/` trim a
 * histogram's buckets at the float.
 */
export function histogramOperation(
  op: BinaryOp,
  aFloat: number,
  a: Histogram | null,
  bFloat: number,
  b: Histogram | null,
  span: Span,
  annotations: Annotations,
): HistogramOutcome {
  if (a !== null && b !== null) {
    switch (op) {
      case '+':
      case '-': {
        const operation = op === '+' ? 'addition' : 'subtraction'
        const combined = op === '+' ? add(a, b) : subtract(a, b)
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
        return { histogram: a, keep: equals(a, b) }
      case '!=':
        return { histogram: a, keep: !equals(a, b) }
      default:
        annotations.incompatibleTypes('histogram', op, 'histogram', span)
        return null
    }
  }
  if (a !== null) {
    switch (op) {
      case '*':
        return { histogram: compact(multiply(a, bFloat)), keep: true }
      case '/':
        return { histogram: compact(divide(a, bFloat)), keep: true }
      case '</':
      case '>/':
        return { histogram: trimHistogram(a, bFloat, op === '</'), keep: true }
      default:
        annotations.incompatibleTypes('histogram', op, 'float', span)
        return null
    }
  }
  if (op === '*') return { histogram: compact(multiply(b!, aFloat)), keep: true }
  annotations.incompatibleTypes('float', op, 'histogram', span)
  return null
}

/**
 * max_of and min_of, as functions and in durations. Like max and min over series, they give NaN only if both sides are
 * NaN.
 */
export function maxOf(a: number, b: number): number {
  return a < b || a !== a ? b : a
}
export function minOf(a: number, b: number): number {
  return a > b || a !== a ? b : a
}
