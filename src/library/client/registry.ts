// A registry of metrics. There is no global one: programs pass their registry to the code that needs it.
import { ProtobufWriter } from '../../../protocols/exposition/protobuf-writer.ts'
import { pushTo } from '../../core/base/multi-map.ts'
import { SampleList, type ListedSample } from '../../../protocols/exposition/sample-list.ts'
import { TextWriter } from '../../../protocols/exposition/text-writer.ts'
import { Desc, type MetricOptions } from './desc.ts'
import { gather, isInstrument, type Collector, type Source } from './gather.ts'
import { defaultBuckets, HistogramMetric } from './histogram-metric.ts'
import type { Counter, Gauge, Histogram, Info, StateSet, Summary } from './instruments.ts'
import type { Metric, MetricContext } from './metric.ts'
import { AlreadyRegisteredError, MetricError } from './metric-error.ts'
import { schemaOf, type NativeOptions, type NativeSettings } from './native-buckets.ts'
import { InfoMetric, NumberMetric, StateSetMetric } from './number-metric.ts'
import { SeriesNames } from './series-names.ts'
import { SummaryMetric } from './summary-metric.ts'

export type Format = 'text' | 'openmetrics' | 'protobuf'

export type RegistryOptions = Readonly<{
  /** Prefix for the names of all metrics that are created with this registry. */
  prefix?: string
  /** Labels for all these metrics. */
  labels?: Readonly<Record<string, string>>
}>

/** `collect` updates the metric when its values are requested. It may be asynchronous. */
type Collected<M, L extends readonly string[]> = MetricOptions<L> &
  Readonly<{ collect?: (metric: M, signal: AbortSignal | null) => unknown }>

export type CounterOptions<L extends readonly string[]> = Collected<Counter<L[number]>, L>
export type GaugeOptions<L extends readonly string[]> = Collected<Gauge<L[number]>, L>
export type HistogramOptions<L extends readonly string[]> = MetricOptions<L> &
  Readonly<{
    /** Ascending upper bounds. If only `native` is given, there are none. */
    buckets?: readonly number[]
    /** Exponential buckets, in addition to or instead of classic ones. Prometheus scrapes them as protobuf. */
    native?: boolean | NativeOptions
  }>
export type SummaryOptions<L extends readonly string[]> = MetricOptions<L> &
  Readonly<{
    /**
     * Quantiles with their allowed errors, such as { 0.5: 0.05, 0.99: 0.001 }. Without them, there are only sum and
     * count.
     */
    objectives?: Readonly<Record<number, number>>
    /** The length of the sliding window of the quantiles. `ageBuckets` is the number of steps in which it moves. */
    maxAgeSeconds?: number
    ageBuckets?: number
  }>

export type ExposeOptions = Readonly<{
  format?: Format
  /** Whether OpenMetrics has `_created` series. Protobuf always has these times. */
  createdSeries?: boolean
  signal?: AbortSignal | null
}>
export type Exposition = Readonly<{
  body: Uint8Array
  /** Errors of metrics that are missing in the body. */
  errors: readonly Error[]
}>

/** The buffer for an exposition is a little larger than the last one: by this factor, and by these bytes. */
const bodyGrowthFactor = 1.02
const bodySpareBytes = 256

export class MetricRegistry {
  readonly #context: MetricContext
  readonly #options: RegistryOptions
  /** The registered metrics and collectors. */
  readonly #sources = new Set<Source>()
  /** Described metrics by name, with their sources. */
  readonly #descsByName = new Map<string, { source: Source; desc: Desc }[]>()
  /** Detects families whose series would have the same name. */
  readonly #names = new SeriesNames()
  /** The size of the last exposition in each format, from which the buffer of the next one is sized. */
  readonly #lastBodyBytes: Record<Format, number> = { text: 0, openmetrics: 0, protobuf: 0 }

  constructor(context: MetricContext, options: RegistryOptions = {}) {
    this.#context = context
    this.#options = options
  }

  counter<const L extends readonly string[] = []>(options: CounterOptions<L>): Counter<L[number]> {
    const metric = new NumberMetric(this.#createDesc('counter', options), this.#context)
    return this.#add(metric, options.collect)
  }

  gauge<const L extends readonly string[] = []>(options: GaugeOptions<L>): Gauge<L[number]> {
    const metric = new NumberMetric(this.#createDesc('gauge', options), this.#context)
    return this.#add(metric, options.collect)
  }

  histogram<const L extends readonly string[] = []>(options: HistogramOptions<L>): Histogram<L[number]> {
    const native = nativeSettings(options.native)
    const buckets = options.buckets ?? (native === null ? defaultBuckets : [])
    return this.#add(new HistogramMetric(this.#createDesc('histogram', options), this.#context, buckets, native))
  }

  summary<const L extends readonly string[] = []>(options: SummaryOptions<L>): Summary<L[number]> {
    const { objectives = {}, maxAgeSeconds = 600, ageBuckets = 5 } = options
    const sorted = Object.entries(objectives)
      .map(([quantile, error]) => [Number(quantile), error] as const)
      .sort(([a], [b]) => a - b)
    const settings = { objectives: sorted, maxAgeMs: maxAgeSeconds * 1000, ageBuckets }
    return this.#add(new SummaryMetric(this.#createDesc('summary', options), this.#context, settings))
  }

  info<const L extends readonly string[] = []>(options: MetricOptions<L>): Info<L[number]> {
    return this.#add(new InfoMetric(this.#createDesc('info', options), this.#context))
  }

  stateSet<const S extends readonly string[], const L extends readonly string[] = []>(
    options: MetricOptions<L> & Readonly<{ states: S }>,
  ): StateSet<S[number], L[number]> {
    const name = (this.#options.prefix ?? '') + options.name
    // A state set has one more label, which is named after the metric and holds the state
    const desc = this.#createDesc('stateset', { ...options, labels: [...(options.labels ?? []), name] })
    return this.#add(new StateSetMetric(desc, this.#context, options.states))
  }

  /**
   * Adds a collector, or a metric of another registry. Throws AlreadyRegisteredError if it has been registered, and
   * MetricError if it contradicts another metric.
   */
  register<T extends object>(source: T & (Collector | Registrable)): T {
    const typedSource = source as unknown as Source
    const descs = isInstrument(typedSource) ? [typedSource.desc] : [...(typedSource.describe?.() ?? [])]
    if (this.#sources.has(typedSource))
      throw new AlreadyRegisteredError(
        `cannot register ${descs[0]?.name ?? 'a collector'}: it is registered already`,
        source,
      )
    for (const desc of descs) this.#checkConflicts(desc)

    this.#sources.add(typedSource)
    for (const desc of descs) {
      pushTo(this.#descsByName, desc.name, { source: typedSource, desc })
      this.#names.add(desc)
    }
    return source
  }

  /** @returns whether it was registered. */
  unregister(source: Collector | Registrable): boolean {
    const typedSource = source as unknown as Source
    if (!this.#sources.delete(typedSource)) return false
    for (const [name, entries] of this.#descsByName) {
      const remaining = entries.filter((entry) => entry.source !== typedSource)
      if (remaining.length === entries.length) continue
      if (remaining.length > 0) this.#descsByName.set(name, remaining)
      else {
        this.#descsByName.delete(name)
        this.#names.remove(entries[0]!.desc)
      }
    }
    return true
  }

  sources(): Iterable<Source> {
    return this.#sources
  }

  /** Collects and writes all metrics. Never rejects: errors are returned together with the other metrics. */
  async expose({ format = 'text', createdSeries = false, signal = null }: ExposeOptions = {}): Promise<Exposition> {
    const { errors, write } = await gather(this.#sources, signal)
    const bytesExpected = Math.ceil(this.#lastBodyBytes[format] * bodyGrowthFactor) + bodySpareBytes
    const out =
      format === 'protobuf'
        ? new ProtobufWriter(bytesExpected)
        : new TextWriter({ openMetrics: format === 'openmetrics', createdSeries, bytesExpected })
    write(out)
    const body = out.finish()
    this.#lastBodyBytes[format] = body.length
    return { body, errors }
  }

  /** All present values as a list. Rejects if something could not be collected. */
  async samples(): Promise<readonly ListedSample[]> {
    const noSignal = null
    const { errors, write } = await gather(this.#sources, noSignal)
    if (errors.length > 0) throw errors[0]!
    const list = new SampleList()
    write(list)
    return list.samples
  }

  /** The metrics in the text format. Rejects if something could not be collected. */
  async text(): Promise<string> {
    const { body, errors } = await this.expose()
    if (errors.length > 0) throw errors[0]!
    return new TextDecoder().decode(body)
  }

  #createDesc(kind: Desc['kind'], options: MetricOptions): Desc {
    const { prefix = '', labels = {} } = this.#options
    const constLabels = { ...labels, ...options.constLabels }
    return new Desc(kind, { ...options, name: prefix + options.name, constLabels })
  }

  /** Registers a metric, and returns it as its public type `M`. */
  #add<M>(metric: Metric, collect?: (metric: M, signal: AbortSignal | null) => unknown): M {
    const publicMetric = metric as unknown as M
    if (collect !== undefined) metric.refresh = (signal) => collect(publicMetric, signal)
    this.register(metric as unknown as Registrable)
    return publicMetric
  }

  #checkConflicts(desc: Desc): void {
    const others = this.#descsByName.get(desc.name) ?? []
    for (const other of others) {
      const conflict = desc.conflictWith(other.desc)
      if (conflict !== null) throw new MetricError(`cannot register ${desc.name}: ${conflict}`)
      if (other.desc.key === desc.key)
        throw new AlreadyRegisteredError(`cannot register ${desc.name}: it is registered already`, other.source)
    }
    const clash = others.length > 0 ? null : this.#names.clash(desc)
    if (clash !== null) throw new MetricError(`cannot register ${desc.name}: ${clash}`)
  }
}

/** A metric that was created with a registry. The public types of all metrics have `clear` or `set`. */
export type Registrable =
  Readonly<{ clear: (...args: never[]) => void }> | Readonly<{ set: (...args: never[]) => void }>

/** Applies the defaults to the option `native` of a histogram. Returns null if it has no native buckets. */
function nativeSettings(option: boolean | NativeOptions | undefined): NativeSettings | null {
  if (option === undefined || option === false) return null
  const options: NativeOptions = option === true ? {} : option
  const { factor = 1.1, bucketsMax = 160, zeroThreshold = 2 ** -128, resetAfterMs = 0 } = options
  if (!(factor > 1)) throw new MetricError(`cannot make native buckets with the factor ${factor}: it must be above 1`)
  return { schema: schemaOf(factor), bucketsMax, zeroThreshold, resetAfterMs }
}
