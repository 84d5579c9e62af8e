// Resolves the `@` modifiers, offsets and duration expressions of a query to milliseconds.
import { PromhiveError } from '../../core/base/errors.ts'
import type { AtModifier, DurationExpr, VectorSelector } from '../ast.ts'
import { durationValue, usesRange, type DurationContext } from '../duration-value.ts'
import type { Grid } from '../leaf/leaf.ts'
import type { TimesOfQuery } from '../info-reference.ts'

type QueryRange = Readonly<{ startMs: number; endMs: number; stepMs: number }>
/**
 * The times that a selector reads. `firstMs` and `lastMs` are those of the first and the last step. Without `@`,
 * `shiftMs` is the offset and `fixedMs` is null. With `@`, every step reads `fixedMs`, which includes the offset.
 */
export type SelectorTimes = Readonly<{ shiftMs: number; fixedMs: number | null; firstMs: number; lastMs: number }>

/** The times of a selector with `@`. */
export function fixedTimes(fixedMs: number): SelectorTimes {
  return { shiftMs: 0, fixedMs, firstMs: fixedMs, lastMs: fixedMs }
}

/** The times of a selector without `@`. `grid` has the times at which the selector is evaluated. */
export function offsetTimes(offsetMs: number, grid: Grid): SelectorTimes {
  const firstMs = grid.startMs - offsetMs
  const lastMs = firstMs + Math.max(0, grid.steps - 1) * grid.stepMs
  return { shiftMs: offsetMs, fixedMs: null, firstMs, lastMs }
}

export class QueryTimes implements TimesOfQuery {
  readonly #range: QueryRange
  readonly #durations: DurationContext
  /** Whether a method has returned an absolute time: the query uses `@`, `start()` or `end()`. */
  hasReturnedTime = false
  /** Whether a method has returned a value that depends on the length of the query's range: it uses `range()`. */
  hasReturnedRange = false

  constructor({ startMs, endMs, stepMs }: QueryRange) {
    // A step of 0 means an instant query.
    this.#range = { startMs, endMs: stepMs === 0 ? startMs : endMs, stepMs }
    this.#durations = { stepMs, rangeMs: this.#range.endMs - startMs }
  }

  /** Throws PROMQL_PARSE with the position, as Prometheus does. */
  durationMs(duration: DurationExpr, { mayBeNegative = true } = {}): number {
    const { ms, problem } = durationValue(duration, this.#durations, mayBeNegative)
    if (problem !== null) throw new PromhiveError('PROMQL_PARSE', problem)
    this.hasReturnedRange ||= usesRange(duration)
    return ms
  }

  ofSelector(expr: VectorSelector, grid: Grid): SelectorTimes {
    const offsetMs = expr.offset === null ? 0 : this.durationMs(expr.offset)
    return this.shifted(expr.at, offsetMs, grid)
  }

  /** The times for a grid of steps with this `@` (null for none) and this offset in milliseconds. */
  shifted(at: AtModifier | null, offsetMs: number, grid: Grid): SelectorTimes {
    return at === null ? offsetTimes(offsetMs, grid) : fixedTimes(this.atMs(at) - offsetMs)
  }

  atMs(at: AtModifier): number {
    this.hasReturnedTime = true
    if (at.kind === 'time') return at.timeMs
    return at.kind === 'start' ? this.#range.startMs : this.#range.endMs
  }

  /** The value of `start()`, `end()`, `range()` or `step()`, in seconds. */
  secondsOf(func: string): number {
    const { startMs, endMs } = this.#range
    this.hasReturnedTime ||= func === 'start' || func === 'end'
    this.hasReturnedRange ||= func === 'range'
    if (func === 'start') return startMs / 1000
    if (func === 'end') return endMs / 1000
    if (func === 'range') return (endMs - startMs) / 1000
    return startMs === endMs ? 0 : this.#range.stepMs / 1000
  }
}
