// The public types of the metrics. `L` is the union of a metric's label names, so that the compiler checks them.
//
// `Labeled<L, Rest>` is a list of arguments: the labels if the metric has any, and then `Rest`.
import type { Labeled, LabelValues } from './desc.ts'
import type { LabelValue } from './label-table.ts'

/** Labels such as `{ trace_id: '…' }`, which identify one of the counted events. */
export type ExemplarLabels = Readonly<Record<string, LabelValue>>

interface Series<L extends string> {
  /** Removes a series. @returns whether it existed. */
  remove(...args: Labeled<L, []>): boolean
  /** Removes all series, or those with the given labels. A metric without labels is reset to 0. */
  clear(labels?: Partial<LabelValues<L>>): void
}

export interface Counter<L extends string = never> extends Series<L> {
  /** Adds 1, or a number that is not negative. */
  inc(...args: Labeled<L, [by?: number, exemplar?: ExemplarLabels]>): void
  /** The current value; NaN if there is no such series. */
  get(...args: Labeled<L, []>): number
  /** Returns the counter with some labels fixed. Updates are fastest if all labels are fixed. */
  labels<K extends L>(labels: LabelValues<K>): Counter<Exclude<L, K>>
}

export interface Gauge<L extends string = never> extends Series<L> {
  set(...args: Labeled<L, [value: number]>): void
  inc(...args: Labeled<L, [by?: number]>): void
  dec(...args: Labeled<L, [by?: number]>): void
  /** Sets the gauge to the time in seconds since 1970. */
  setToCurrentTime(...args: Labeled<L, []>): void
  get(...args: Labeled<L, []>): number
  labels<K extends L>(labels: LabelValues<K>): Gauge<Exclude<L, K>>
}

/** The methods that histograms and summaries have in common. */
interface Observer<L extends string> extends Series<L> {
  /**
   * Starts a timer. The returned function takes the remaining labels, observes the duration, and returns it in seconds.
   */
  startTimer<K extends L = never>(labels?: LabelValues<K>): (...args: Labeled<Exclude<L, K>, []>) => number
  get(...args: Labeled<L, []>): Readonly<{ count: number; sum: number }>
}

export interface Histogram<L extends string = never> extends Observer<L> {
  observe(...args: Labeled<L, [value: number, exemplar?: ExemplarLabels]>): void
  /** Creates a series before the first observation, so that Prometheus sees it start at 0. */
  zero(...args: Labeled<L, []>): void
  labels<K extends L>(labels: LabelValues<K>): Histogram<Exclude<L, K>>
}

export interface Summary<L extends string = never> extends Observer<L> {
  observe(...args: Labeled<L, [value: number]>): void
  labels<K extends L>(labels: LabelValues<K>): Summary<Exclude<L, K>>
}

/** A series with the constant value 1, whose labels have the information. */
export interface Info<L extends string = never> {
  /** Replaces the previous information. */
  set(...args: Labeled<L, []>): void
}

/** A set of states, with a series for each: 1 for the present states, 0 for the others. */
export interface StateSet<S extends string, L extends string = never> {
  /** Sets a single state, or each state by its name. States that are not named are set to 0. */
  set(...args: Labeled<L, [state: S | Readonly<Partial<Record<S, boolean>>>]>): void
}
