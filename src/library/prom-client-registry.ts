// The registry of prom-client. Its metrics are based on src/library/client, with the names and labels that prom-client
// allows.
import { escapeValue, putBytes, TextWriter } from '../../protocols/exposition/text-writer.ts'
import { SampleList } from '../../protocols/exposition/sample-list.ts'
import type { FamilyWriter, RowLabels } from '../../protocols/exposition/family-writer.ts'
import { writeFamilies } from '../../protocols/exposition/write.ts'
import { utf8Bytes } from '../core/base/bytes.ts'
import type { Instrument } from './client/metric.ts'

export type PrometheusContentType = 'text/plain; version=0.0.4; charset=utf-8'
export type OpenMetricsContentType = 'application/openmetrics-text; version=1.0.0; charset=utf-8'
export type RegistryContentType = PrometheusContentType | OpenMetricsContentType
export const prometheusContentType: PrometheusContentType = 'text/plain; version=0.0.4; charset=utf-8'
export const openMetricsContentType: OpenMetricsContentType =
  'application/openmetrics-text; version=1.0.0; charset=utf-8'

export type Aggregator = 'omit' | 'sum' | 'first' | 'min' | 'max' | 'average'
export type MetricTypeName = 'counter' | 'gauge' | 'histogram' | 'summary'
/** A label with a known name may be missing, but every label that exists has a value. */
type ValueLabels<T extends string> = Partial<Record<T, string | number>> & Record<string, string | number>
export type MetricValue<T extends string = string> = { value: number; labels: ValueLabels<T>; metricName?: string }
/** A metric with its values. Also sent between the processes of a cluster. */
export type MetricObject = {
  name: string
  help: string
  type: MetricTypeName
  aggregator: Aggregator
  values: MetricValue[]
}

/** A member of a registry: a metric of this process, or the sum of several processes. */
export interface Registered {
  readonly name: string
  readonly help: string
  readonly type: MetricTypeName
  readonly aggregator: Aggregator
  /** The metric that stores and writes the values; null for a sum of several processes. */
  readonly instrument: Instrument | null
  get(): Promise<MetricObject>
  reset(): void
  /** Calls the `collect` function of the metric. */
  update(): unknown
}

/** A metric of the original prom-client, which a library may have created. Its values are read when they are needed. */
export interface ForeignMetric {
  get(): Promise<unknown>
  reset(): void
}

export class Registry<T extends RegistryContentType = RegistryContentType> {
  static readonly PROMETHEUS_CONTENT_TYPE: PrometheusContentType = prometheusContentType
  static readonly OPENMETRICS_CONTENT_TYPE: OpenMetricsContentType = openMetricsContentType

  readonly #metrics = new Map<string, Registered | (ForeignMetric & { readonly name: string })>()
  #defaultLabels: Record<string, unknown> = {}
  #contentType: RegistryContentType = prometheusContentType
  constructor(contentType: T = prometheusContentType as T) {
    this.setContentType(contentType)
  }

  get contentType(): T {
    return this.#contentType as T
  }
  setContentType(contentType: T): void {
    if (contentType !== prometheusContentType && contentType !== openMetricsContentType) {
      throw new TypeError(`Content type ${String(contentType)} is unsupported`)
    }
    this.#contentType = contentType
  }

  metrics(): Promise<string> {
    return this.#write(this.getMetricsAsArray())
  }
  getSingleMetricAsString(name: string): Promise<string> {
    const metric = this.#metrics.get(name)
    return metric === undefined
      ? Promise.reject(new Error(`There is no metric ${name}`))
      : this.#write([metric as Registered])
  }
  registerMetric(metric: Registered | ForeignMetric): void {
    // The metrics have a name, although prom-client's declarations do not mention it
    const registered = metric as Registered
    const existing = this.#metrics.get(registered.name)
    if (existing !== undefined && existing !== metric)
      throw new Error(`A metric with the name ${registered.name} has already been registered.`)
    this.#metrics.set(registered.name, registered)
  }
  removeSingleMetric(name: string): void {
    this.#metrics.delete(name)
  }
  getSingleMetric(name: string): Registered | undefined {
    return this.#metrics.get(name) as Registered | undefined
  }
  getMetricsAsArray(): Registered[] {
    return [...this.#metrics.values()] as Registered[]
  }
  async getMetricsAsJSON(): Promise<MetricObject[]> {
    const metrics = (await Promise.all(Array.from(this.#metrics.values(), (metric) => metric.get()))) as MetricObject[]
    const defaults = this.#defaultLabels as MetricValue['labels']
    return metrics.map((metric) => ({
      ...metric,
      values: metric.values.map((value) => ({ ...value, labels: { ...defaults, ...value.labels } })),
    }))
  }
  setDefaultLabels(labels: object): void {
    this.#defaultLabels = labels as Record<string, unknown>
  }
  clear(): void {
    this.#metrics.clear()
    this.#defaultLabels = {}
  }
  resetMetrics(): void {
    for (const metric of this.#metrics.values()) metric.reset()
  }

  static merge(registers: readonly Registry[]): Registry {
    const [first] = registers
    if (registers.some(({ contentType }) => contentType !== first!.contentType)) {
      throw new Error('Registers can only be merged if they have the same content type')
    }
    const merged = new Registry(first?.contentType)
    for (const registry of registers) for (const metric of registry.getMetricsAsArray()) merged.registerMetric(metric)
    return merged
  }

  async #write(metrics: readonly Registered[]): Promise<string> {
    // Without an instrument, a metric is a sum of processes (null), or belongs to the original prom-client (undefined)
    const isForeign = ({ instrument }: Registered): boolean => instrument === undefined || instrument === null
    await Promise.all(metrics.map(async (metric) => (isForeign(metric) ? null : metric.update())))

    const openMetrics = this.#contentType === openMetricsContentType
    const out = new TextWriter({ openMetrics, createdSeries: false, bytesExpected: 0 })
    const hasDefaultLabels = Object.keys(this.#defaultLabels).length > 0
    const writer = hasDefaultLabels ? withDefaultLabels(out, this.#defaultLabels) : out
    const foreignMetrics: MetricObject[] = []
    for (const metric of metrics) {
      if (isForeign(metric)) foreignMetrics.push(await metric.get())
      else {
        writer.family(metric.instrument!.desc)
        metric.instrument!.write(writer)
      }
    }

    // Sums of other processes, and metrics of the original prom-client, are lists of samples
    const foreignFamilies = foreignMetrics.map(({ name, help, type, values }) => ({
      name,
      help,
      kind: type,
      samples: values.map(({ metricName = name, labels, value }) => ({
        suffix: metricName.slice(name.length),
        labels: Object.entries({ ...this.#defaultLabels, ...labels }).flatMap(([label, text]) => [label, String(text)]),
        value,
      })),
    }))
    const decoder = new TextDecoder()
    if (foreignFamilies.length === 0) return decoder.decode(out.finish())

    // These lists come first, without OpenMetrics' end marker, which `out` writes
    const foreignBytes = writeFamilies(foreignFamilies, openMetrics ? 'openmetrics' : 'text')
    const foreignText = decoder.decode(foreignBytes).replace(/# EOF\n$/, '')
    return foreignText + decoder.decode(out.finish())
  }
}

/** Adds labels to each series that does not have them. */
function withDefaultLabels(out: TextWriter, defaults: Readonly<Record<string, unknown>>): FamilyWriter {
  const encodedDefaults = Object.entries(defaults).map(([name, value]) => ({
    name,
    text: utf8Bytes(`,${name}="${escapeValue(String(value))}"`),
  }))

  // A row is a series of a metric, and `RowLabels` writes the labels of rows. One wrapper serves all metrics: `wrap`
  // points it at a metric's `RowLabels` just before one of its rows is written.
  let currentRowLabels: RowLabels
  const wrapper: RowLabels = {
    putText(bytes, row) {
      // Names and values alternate.
      const pairs = currentRowLabels.pairs(row)
      for (const { name, text } of encodedDefaults) {
        const hasLabel = pairs.some((label, i) => i % 2 === 0 && label === name && pairs[i + 1] !== '')
        if (!hasLabel) putBytes(bytes, text, 0, text.length)
      }
      currentRowLabels.putText(bytes, row)
    },
    putPairs: (bytes, row) => currentRowLabels.putPairs(bytes, row),
    pairs: (row) => currentRowLabels.pairs(row),
  }
  const wrap = (rowLabels: RowLabels): RowLabels => {
    currentRowLabels = rowLabels
    return wrapper
  }

  return {
    family: (head) => out.family(head),
    number: (rowLabels, row, value, details) => out.number(wrap(rowLabels), row, value, details),
    histogram: (rowLabels, row, histogram) => out.histogram(wrap(rowLabels), row, histogram),
    summary: (rowLabels, row, summary) => out.summary(wrap(rowLabels), row, summary),
    finish: () => out.finish(),
  }
}

/** Values of a metric in the form of `get()`. */
export function valuesOf(instrument: Instrument): MetricValue[] {
  const list = new SampleList()
  list.family(instrument.desc)
  instrument.write(list)
  return list.samples.map(({ family, name, labels, value }) => {
    const labelsByName: Record<string, string> = {}
    for (let i = 0; i < labels.length; i += 2) {
      const labelValue = labels[i + 1]!
      if (labelValue !== '') labelsByName[labels[i]!] = labelValue
    }
    return { value, labels: labelsByName, ...(name !== family.name && { metricName: name }) }
  })
}

export const register: Registry = new Registry()
