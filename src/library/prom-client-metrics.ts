// Counter, Gauge, Histogram and Summary with the arguments, defaults and global registry of prom-client,
// based on the metrics of src/library/client.
import { Desc } from './client/desc.ts'
import { defaultBuckets, HistogramMetric } from './client/histogram-metric.ts'
import type { LabelObject } from './client/label-table.ts'
import type { Metric, MetricContext } from './client/metric.ts'
import { NumberMetric } from './client/number-metric.ts'
import { SummaryMetric } from './client/summary-metric.ts'
import {
  openMetricsContentType,
  register,
  valuesOf,
  type Aggregator,
  type MetricObject,
  type MetricTypeName,
  type Registered,
  type Registry,
} from './prom-client-registry.ts'

export type LabelValues<T extends string> = Partial<Record<T, string | number>>

export interface MetricConfiguration<T extends string, M> {
  name: string
  help: string
  labelNames?: T[] | readonly T[]
  /** The same as labelNames, because prom-client's documentation uses this name in one place. */
  labels?: T[] | readonly T[]
  registers?: Registry[] | undefined
  /** How the values of several processes are combined. Default: `sum`. */
  aggregator?: Aggregator
  /** Updates the metric before it is shown. `this` is the metric. */
  collect?: (this: M) => void | Promise<void>
  enableExemplars?: boolean
}
export type CounterConfiguration<T extends string> = MetricConfiguration<T, Counter<T>>
export type GaugeConfiguration<T extends string> = MetricConfiguration<T, Gauge<T>>
export interface HistogramConfiguration<T extends string> extends MetricConfiguration<T, Histogram<T>> {
  buckets?: readonly number[]
}
export interface SummaryConfiguration<T extends string> extends MetricConfiguration<T, Summary<T>> {
  percentiles?: readonly number[]
  maxAgeSeconds?: number
  ageBuckets?: number
  pruneAgedBuckets?: boolean
  /** Has no effect, because the memory of a summary is limited anyway. */
  compressCount?: number
}
type Exemplar<T extends string> = { labels?: LabelValues<T>; exemplarLabels?: Record<string, string | number> }
export type IncreaseDataWithExemplar<T extends string> = Exemplar<T> & { value?: number }
export type ObserveDataWithExemplar<T extends string> = Exemplar<T> & { value: number }

const context: MetricContext = { nowMs: () => Date.now(), monotonicMs: () => performance.now(), exemplarLabels: null }
const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null

/** As in prom-client, a missing label counts as empty, and not as an error. */
const allowsMissingLabels = true
/** As in prom-client, `_total` is not appended to the name of a counter. */
const keepsExactName = true
const noNativeBuckets = null

/** The base of all four kinds. `T` is the union of the label names, and `I` the type of the wrapped metric. */
abstract class PromMetric<T extends string, I extends Metric> implements Registered {
  readonly name: string
  readonly help: string
  abstract readonly type: MetricTypeName
  readonly labelNames: readonly T[]
  readonly aggregator: Aggregator
  /** The metric of src/library/client that stores the values. */
  readonly instrument: I
  protected readonly hasExemplars: boolean
  /**
   * Called before each scrape. Declared as a method, because a subclass could not define a method in place of a
   * property. It may be assigned as well.
   */
  collect?(): unknown

  constructor(kind: MetricTypeName, config: MetricConfiguration<T, never>, make: (desc: Desc) => I) {
    if (!isObject(config)) throw new TypeError('constructor expected a config object')
    if (!config.help) throw new Error('Missing mandatory help parameter')
    if (!config.name) throw new Error('Missing mandatory name parameter')
    if (config.collect !== undefined && typeof config.collect !== 'function')
      throw new Error('Optional "collect" parameter must be a function')

    this.name = config.name
    this.help = config.help
    this.labelNames = config.labelNames ?? config.labels ?? []
    this.aggregator = config.aggregator ?? 'sum'
    // Assigned only if given, because the property would hide the `collect` method of a subclass
    if (config.collect !== undefined) this.collect = config.collect
    this.hasExemplars = config.enableExemplars ?? false
    const desc = new Desc(kind, { name: config.name, help: config.help, labels: this.labelNames }, keepsExactName)
    this.instrument = make(desc)

    for (const registry of config.registers ?? [register]) {
      if (this.hasExemplars && registry.contentType !== openMetricsContentType)
        throw new TypeError('Exemplars are supported only on OpenMetrics registries')
      registry.registerMetric(this)
    }
  }

  update(): unknown {
    return this.collect?.()
  }
  async get(): Promise<MetricObject> {
    await this.update()
    const { name, help, type, aggregator } = this
    return { name, help, type, aggregator, values: valuesOf(this.instrument) }
  }
  reset(): void {
    this.instrument.clear()
  }
  remove(...labels: [LabelValues<T>] | (string | number)[]): void {
    this.instrument.remove(this.labelsOf(labels))
  }
  /** Takes one object with labels, or their values in the order of `labelNames`. */
  protected labelsOf(args: readonly unknown[]): LabelObject {
    if (isObject(args[0])) return args[0] as LabelObject
    if (args.length !== this.labelNames.length) {
      throw new Error(
        `Invalid number of arguments (${args.length}): "${args.join(', ')}" for label names (${this.labelNames.length}): "${this.labelNames.join(', ')}".`,
      )
    }
    return Object.fromEntries(this.labelNames.map((name, i) => [name, args[i] as string]))
  }
  /** Starts a timer, and returns a function that gives the seconds since. */
  protected startSeconds(): () => number {
    const startMs = context.monotonicMs()
    return () => (context.monotonicMs() - startMs) / 1000
  }
}

export class Counter<T extends string = string> extends PromMetric<T, NumberMetric> {
  readonly type = 'counter'
  constructor(config: CounterConfiguration<T>) {
    super('counter', config, (desc) => new NumberMetric(desc, context, allowsMissingLabels))
  }
  inc(labels: LabelValues<T>, value?: number): void
  inc(value?: number): void
  inc(data: IncreaseDataWithExemplar<T>): void
  inc(labelsOrValue?: LabelValues<T> | IncreaseDataWithExemplar<T> | number, value?: number): void {
    if (!this.hasExemplars) return this.instrument.inc(labelsOrValue as LabelObject | number, value)
    // With exemplars, the only argument is an object with labels, value and exemplar.
    const { labels = {}, value: amount = 1, exemplarLabels } = (labelsOrValue ?? {}) as IncreaseDataWithExemplar<T>
    this.instrument.inc(labels as LabelObject, amount, exemplarLabels)
  }
  labels(...labels: [LabelValues<T>] | (string | number)[]): { inc: (value?: number) => void } {
    const series = this.instrument.labels(this.labelsOf(labels)) as Counter.Internal
    return { inc: (value) => series.inc(value) }
  }
}

export class Gauge<T extends string = string> extends PromMetric<T, NumberMetric> {
  readonly type = 'gauge'
  constructor(config: GaugeConfiguration<T>) {
    super('gauge', config, (desc) => new NumberMetric(desc, context, allowsMissingLabels))
  }
  inc(labels: LabelValues<T>, value?: number): void
  inc(value?: number): void
  inc(labelsOrValue?: LabelValues<T> | number, value?: number): void {
    this.instrument.inc(labelsOrValue as LabelObject | number, value)
  }
  dec(labels: LabelValues<T>, value?: number): void
  dec(value?: number): void
  dec(labelsOrValue?: LabelValues<T> | number, value?: number): void {
    this.instrument.dec(labelsOrValue as LabelObject | number, value)
  }
  set(labels: LabelValues<T>, value: number): void
  set(value: number): void
  set(labelsOrValue: LabelValues<T> | number, value?: number): void {
    this.instrument.set(labelsOrValue as LabelObject | number, value)
  }
  setToCurrentTime(labels: LabelValues<T> = {}): void {
    this.instrument.setToCurrentTime(labels as LabelObject)
  }
  startTimer(labels?: LabelValues<T>): (labels?: LabelValues<T>) => number {
    const elapsedSeconds = this.startSeconds()
    return (moreLabels) => {
      const value = elapsedSeconds()
      this.set({ ...labels, ...moreLabels } as LabelValues<T>, value)
      return value
    }
  }
  labels(...labels: [LabelValues<T>] | (string | number)[]): GaugeSeries<T> {
    const fixedLabels = this.labelsOf(labels)
    const series = this.instrument.labels(fixedLabels) as Omit<GaugeSeries<T>, 'startTimer'>
    return {
      inc: (value) => series.inc(value),
      dec: (value) => series.dec(value),
      set: (value) => series.set(value),
      setToCurrentTime: () => series.setToCurrentTime(),
      startTimer: () => this.startTimer(fixedLabels as LabelValues<T>),
    }
  }
}
export type GaugeSeries<T extends string> = {
  inc: (value?: number) => void
  dec: (value?: number) => void
  set: (value: number) => void
  setToCurrentTime: () => void
  startTimer: () => (labels?: LabelValues<T>) => number
}
export type ObserverSeries<T extends string> = {
  observe: (value: number) => void
  startTimer: () => (labels?: LabelValues<T>) => number
}

/** Lets the methods of a series work without `this`, as they do in prom-client. */
function withBoundMethods<T extends string>(series: ObserverSeries<T>): ObserverSeries<T> {
  return { observe: (value) => series.observe(value), startTimer: () => series.startTimer() }
}

export class Histogram<T extends string = string> extends PromMetric<T, HistogramMetric> {
  readonly type = 'histogram'
  constructor(config: HistogramConfiguration<T>) {
    super(
      'histogram',
      config,
      (desc) =>
        new HistogramMetric(desc, context, config.buckets ?? defaultBuckets, noNativeBuckets, allowsMissingLabels),
    )
  }
  observe(value: number): void
  observe(labels: LabelValues<T>, value: number): void
  observe(data: Exemplar<T> & { value?: number }): void
  observe(labelsOrValue: LabelValues<T> | Exemplar<T> | number, value?: number): void {
    if (!this.hasExemplars) return this.instrument.observe(labelsOrValue as LabelObject | number, value)
    const data = (isObject(labelsOrValue) ? labelsOrValue : { value: labelsOrValue }) as ObserveDataWithExemplar<T>
    this.instrument.observe((data.labels ?? {}) as LabelObject, data.value!, data.exemplarLabels)
  }
  startTimer(
    labels?: LabelValues<T>,
    exemplarLabels?: Record<string, string | number>,
  ): (labels?: LabelValues<T>, exemplarLabels?: Record<string, string | number>) => number {
    const elapsedSeconds = this.startSeconds()
    return (moreLabels, moreExemplarLabels) => {
      const value = elapsedSeconds()
      const exemplar = { ...exemplarLabels, ...moreExemplarLabels }
      this.instrument.observe(
        { ...labels, ...moreLabels } as LabelObject,
        value,
        this.hasExemplars ? exemplar : undefined,
      )
      return value
    }
  }
  zero(labels: LabelValues<T>): void {
    this.instrument.remove(labels as LabelObject)
    this.instrument.zero(labels as LabelObject)
  }
  labels(...labels: [LabelValues<T>] | (string | number)[]): ObserverSeries<T> {
    return withBoundMethods(this.instrument.labels(this.labelsOf(labels)) as ObserverSeries<T>)
  }
}

/** The allowed error of a quantile: large in the middle to keep a summary small, and small for the outer quantiles. */
const allowedError = (quantile: number): number => Math.min(quantile, 1 - quantile) / 10

export class Summary<T extends string = string> extends PromMetric<T, SummaryMetric> {
  readonly type = 'summary'
  constructor(config: SummaryConfiguration<T>) {
    const {
      percentiles = [0.01, 0.05, 0.5, 0.9, 0.95, 0.99, 0.999],
      maxAgeSeconds,
      ageBuckets,
      pruneAgedBuckets = false,
    } = config
    const objectives = [...percentiles]
      .sort((a, b) => a - b)
      .map((quantile) => [quantile, allowedError(quantile)] as const)
    // Without a window, the quantiles are those of all observations since the start.
    const hasWindow = maxAgeSeconds !== undefined && ageBuckets !== undefined
    const settings = {
      objectives,
      maxAgeMs: hasWindow ? maxAgeSeconds * 1000 : Infinity,
      ageBuckets: hasWindow ? ageBuckets : 1,
      removesIdle: pruneAgedBuckets,
    }
    super('summary', config, (desc) => new SummaryMetric(desc, context, settings, allowsMissingLabels))
  }
  observe(value: number): void
  observe(labels: LabelValues<T>, value: number): void
  observe(labelsOrValue: LabelValues<T> | number, value?: number): void {
    this.instrument.observe(labelsOrValue as LabelObject | number, value)
  }
  startTimer(labels?: LabelValues<T>): (labels?: LabelValues<T>) => number {
    return this.instrument.startTimer(labels as LabelObject) as (labels?: LabelValues<T>) => number
  }
  labels(...labels: [LabelValues<T>] | (string | number)[]): ObserverSeries<T> {
    return withBoundMethods(this.instrument.labels(this.labelsOf(labels)) as ObserverSeries<T>)
  }
}

// Types with the names in prom-client's declarations
export declare namespace Counter {
  interface Internal {
    inc: (value?: number) => void
  }
}
export declare namespace Gauge {
  type Internal<T extends string> = GaugeSeries<T>
}
export declare namespace Histogram {
  type Internal<T extends string> = ObserverSeries<T>
  interface Config {
    buckets?: number[]
  }
}
export declare namespace Summary {
  type Internal<T extends string> = ObserverSeries<T>
  interface Config {
    percentiles?: number[]
  }
}
