/**
 * Metrics of the program itself. This file has no clock and no timers, so callers measure durations.
 * `gather` returns families sorted by name, and protocols/exposition writes them. Collectors add metrics that are
 * computed on demand.
 */
export type MetricKind = 'counter' | 'gauge' | 'histogram' | 'summary'
/** `suffix`, such as `_sum`, is appended to the family's name. In `labels`, names and values alternate. */
export type MetricSample = Readonly<{ suffix: string; labels: readonly string[]; value: number }>
export type MetricFamily = Readonly<{ name: string; help: string; kind: MetricKind; samples: readonly MetricSample[] }>

interface Family {
  readonly name: string
  readonly help: string
  readonly kind: MetricKind
  samples(): MetricSample[]
}

/** A family with one sample, for collectors. */
export function singleMetric(
  kind: MetricKind,
  name: string,
  help: string,
  value: number,
  labels: readonly string[] = [],
): MetricFamily {
  return { name, help, kind, samples: [{ suffix: '', labels, value }] }
}

/** The current state of a metric. */
export function familyOf(metric: Family): MetricFamily {
  return { name: metric.name, help: metric.help, kind: metric.kind, samples: metric.samples() }
}

/** Turns label values into the key of a Map. */
function keyOf(values: readonly string[]): string {
  if (values.length <= 1) return values[0] ?? ''
  return JSON.stringify(values)
}

/** The metrics of a family, its children, by their label values. Each is created when it is first used. */
class LabelledMetrics<T> {
  readonly names: readonly string[]
  readonly #children = new Map<string, { labels: readonly string[]; child: T }>()
  readonly #create: () => T
  constructor(names: readonly string[], create: () => T) {
    this.names = names
    this.#create = create
    // A metric without labels is exposed from the start, before its first use
    if (names.length === 0) this.getOrCreate([])
  }
  getOrCreate(values: readonly string[]): T {
    const key = keyOf(values)
    const existing = this.#children.get(key)
    if (existing !== undefined) return existing.child
    if (values.length !== this.names.length)
      throw new Error(`BUG: ${values.length} label values for ${this.names.join()}`)
    const created = { labels: this.names.flatMap((name, i) => [name, values[i]!]), child: this.#create() }
    this.#children.set(key, created)
    return created.child
  }
  remove(values: readonly string[]): void {
    this.#children.delete(keyOf(values))
  }
  clear(): void {
    this.#children.clear()
  }
  all(): Iterable<{ labels: readonly string[]; child: T }> {
    return this.#children.values()
  }
}

class NumberValue {
  value = 0
  inc(by = 1): void {
    this.value += by
  }
  set(value: number): void {
    this.value = value
  }
}

/** A counter or gauge. `labels(...)` returns the metric with these label values. */
export class Numbers implements Family {
  readonly name: string
  readonly help: string
  readonly kind: MetricKind
  readonly #children: LabelledMetrics<NumberValue>
  constructor(kind: 'counter' | 'gauge', name: string, help: string, labels: readonly string[]) {
    this.kind = kind
    this.name = name
    this.help = help
    this.#children = new LabelledMetrics(labels, () => new NumberValue())
  }
  labels(...values: string[]): NumberValue {
    return this.#children.getOrCreate(values)
  }
  inc(by = 1): void {
    this.#children.getOrCreate([]).inc(by)
  }
  set(value: number): void {
    this.#children.getOrCreate([]).set(value)
  }
  get value(): number {
    return this.#children.getOrCreate([]).value
  }
  remove(...values: string[]): void {
    this.#children.remove(values)
  }
  clear(): void {
    this.#children.clear()
  }
  samples(): MetricSample[] {
    return Array.from(this.#children.all(), ({ labels, child }) => ({ suffix: '', labels, value: child.value }))
  }
}

/** A family of metrics that take observations. */
abstract class ObservationFamily<T extends Readonly<{ observe: (value: number) => void }>> implements Family {
  abstract readonly kind: MetricKind
  readonly name: string
  readonly help: string
  protected readonly children: LabelledMetrics<T>
  constructor(name: string, help: string, labels: readonly string[], create: () => T) {
    this.name = name
    this.help = help
    this.children = new LabelledMetrics(labels, create)
  }
  labels(...values: string[]): T {
    return this.children.getOrCreate(values)
  }
  observe(value: number): void {
    this.children.getOrCreate([]).observe(value)
  }
  remove(...values: string[]): void {
    this.children.remove(values)
  }
  abstract samples(): MetricSample[]
}

class Buckets {
  /** The label sets of the buckets, including `le`. Null until the metric is first gathered. */
  labels: readonly (readonly string[])[] | null = null
  /** The cumulative count for each of `bounds`. That of `+Inf` is `count`. */
  readonly counts: Float64Array
  readonly bounds: readonly number[]
  sum = 0
  count = 0
  constructor(bounds: readonly number[]) {
    this.bounds = bounds
    this.counts = new Float64Array(bounds.length)
  }
  observe(value: number): void {
    this.sum += value
    this.count++
    for (let i = 0; i < this.bounds.length; i++) if (value <= this.bounds[i]!) this.counts[i]!++
  }
}

export class HistogramMetric extends ObservationFamily<Buckets> {
  readonly kind = 'histogram'
  readonly #bounds: readonly number[]
  constructor(name: string, help: string, bounds: readonly number[], labels: readonly string[]) {
    super(name, help, labels, () => new Buckets(bounds))
    this.#bounds = bounds
  }
  samples(): MetricSample[] {
    const out: MetricSample[] = []
    for (const { labels, child } of this.children.all()) {
      child.labels ??= [...this.#bounds.map(printBound), '+Inf'].map((bound) => [...labels, 'le', bound])
      // The last bucket, `+Inf`, has no entry in `counts`
      child.labels.forEach((bucketLabels, i) =>
        out.push({ suffix: '_bucket', labels: bucketLabels, value: child.counts[i] ?? child.count }),
      )
      out.push({ suffix: '_sum', labels, value: child.sum }, { suffix: '_count', labels, value: child.count })
    }
    return out
  }
}

/** Quantiles over the last observations. A ring limits the memory, and needs no clock. */
class RecentObservations {
  readonly ring = new Float64Array(512)
  sum = 0
  count = 0
  observe(value: number): void {
    this.ring[this.count % this.ring.length] = value
    this.sum += value
    this.count++
  }
  quantiles(wanted: readonly number[]): number[] {
    const sorted = this.ring.slice(0, Math.min(this.count, this.ring.length)).sort()
    return wanted.map((quantile) => {
      const nearestRank = Math.max(0, Math.ceil(quantile * sorted.length) - 1)
      return sorted[Math.min(sorted.length - 1, nearestRank)] ?? NaN
    })
  }
}

export class SummaryMetric extends ObservationFamily<RecentObservations> {
  readonly kind = 'summary'
  readonly #quantiles: readonly number[]
  constructor(name: string, help: string, quantiles: readonly number[], labels: readonly string[]) {
    super(name, help, labels, () => new RecentObservations())
    this.#quantiles = quantiles
  }
  samples(): MetricSample[] {
    const out: MetricSample[] = []
    for (const { labels, child } of this.children.all()) {
      const values = child.quantiles(this.#quantiles)
      this.#quantiles.forEach((q, i) =>
        out.push({ suffix: '', labels: [...labels, 'quantile', String(q)], value: values[i]! }),
      )
      out.push({ suffix: '_sum', labels, value: child.sum }, { suffix: '_count', labels, value: child.count })
    }
    return out
  }
}

/** Pads an exponent to two digits, as Go does: `1e-7` becomes `1e-07`. */
function printBound(bound: number): string {
  return String(bound).replace(/e(?<sign>[+-])(?<digit>\d)$/, 'e$<sign>0$<digit>')
}

type Collector = () => MetricFamily[] | Promise<MetricFamily[]>

/** A registry of metrics. Each process has one; tests create their own. */
export class MetricsRegistry {
  readonly #families = new Map<string, Family>()
  readonly #collectors: Collector[] = []
  /** The families that each collector has returned to `collected`. */
  readonly #namesByCollector = new Map<Collector, ReadonlySet<string>>()
  #add<T extends Family>(family: T): T {
    if (this.#families.has(family.name)) throw new Error(`BUG: metric ${family.name} registered twice`)
    this.#families.set(family.name, family)
    return family
  }
  counter(name: string, help: string, labels: readonly string[] = []): Numbers {
    return this.#add(new Numbers('counter', name, help, labels))
  }
  gauge(name: string, help: string, labels: readonly string[] = []): Numbers {
    return this.#add(new Numbers('gauge', name, help, labels))
  }
  histogram(name: string, help: string, bounds: readonly number[], labels: readonly string[] = []): HistogramMetric {
    return this.#add(new HistogramMetric(name, help, bounds, labels))
  }
  summary(name: string, help: string, quantiles: readonly number[], labels: readonly string[] = []): SummaryMetric {
    return this.#add(new SummaryMetric(name, help, quantiles, labels))
  }
  /** Adds a function that computes families on demand, for example with data from storage workers. */
  collect(collector: Collector): void {
    this.#collectors.push(collector)
  }
  /** All registered families in the order of registration, without those of collectors. */
  families(): MetricFamily[] {
    return Array.from(this.#families.values(), familyOf)
  }
  /** The samples of a registered family; undefined if there is none of this name. */
  samplesOf(name: string): readonly MetricSample[] | undefined {
    return this.#families.get(name)?.samples()
  }
  /** Some families of collectors. A collector that has none of them at the first call does not run again. */
  async collected(names: ReadonlySet<string>): Promise<MetricFamily[]> {
    const needed = this.#collectors.filter((collector) => !this.#namesByCollector.get(collector)?.isDisjointFrom(names))
    const results = needed.map(async (collector) => {
      const families = await collector()
      this.#namesByCollector.set(collector, new Set(families.map(({ name }) => name)))
      return families.filter(({ name }) => names.has(name))
    })
    return (await Promise.all(results)).flat()
  }
  /** All families. Those with the same name are joined. */
  async gather(): Promise<MetricFamily[]> {
    // Collectors come first, because they may also set registered metrics
    const collected = await Promise.all(this.#collectors.map(async (collector) => collector()))
    const byName = new Map(this.families().map((family) => [family.name, family]))
    for (const family of collected.flat()) {
      const existing = byName.get(family.name)
      byName.set(
        family.name,
        existing === undefined ? family : { ...existing, samples: [...existing.samples, ...family.samples] },
      )
    }
    return [...byName.values()].sort((a, b) => (a.name < b.name ? -1 : 1))
  }
}
