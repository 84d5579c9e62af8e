// `promhive/prom-client`: code for prom-client works after changing the import.
// docs/reference/client.md lists the differences.
import { isLegacyMetricName } from '../core/model/labels.ts'
import { MetricRegistry } from './client/registry.ts'
import type { Instrument } from './client/metric.ts'
import { collectDefaultMetrics as collect } from './default-metrics.ts'
import type { Counter, Gauge, Histogram, Summary } from './prom-client-metrics.ts'
import {
  register,
  valuesOf,
  type Aggregator,
  type MetricObject,
  type MetricTypeName,
  type MetricValue,
  type Registry,
  type RegistryContentType,
} from './prom-client-registry.ts'

export { exponentialBuckets, linearBuckets } from './client/histogram-metric.ts'
export { AggregatorRegistry } from './prom-client-cluster.ts'
export {
  Counter,
  Gauge,
  Histogram,
  Summary,
  type CounterConfiguration,
  type GaugeConfiguration,
  type HistogramConfiguration,
  type IncreaseDataWithExemplar,
  type LabelValues,
  type MetricConfiguration,
  type ObserveDataWithExemplar,
  type SummaryConfiguration,
} from './prom-client-metrics.ts'
export { Pushgateway } from './prom-client-pushgateway.ts'
export {
  openMetricsContentType,
  prometheusContentType,
  prometheusContentType as contentType,
  register,
  Registry,
  type Aggregator,
  type MetricObject,
  type MetricValue,
  type OpenMetricsContentType,
  type PrometheusContentType,
  type RegistryContentType,
} from './prom-client-registry.ts'

// Types with the names in prom-client's declarations
export type Metric<T extends string = string> = Counter<T> | Gauge<T> | Summary<T> | Histogram<T>
export type MetricType = MetricTypeName
export type MetricObjectWithValues<V extends MetricValue = MetricValue> = Omit<MetricObject, 'values'> & { values: V[] }
export type MetricValueWithName<T extends string> = MetricValue<T>
export type Collector = () => void
export type CollectFunction<T> = (this: T) => void | Promise<void>
export type DefaultMetricsCollectorConfiguration<T extends RegistryContentType = RegistryContentType> =
  DefaultMetricsConfiguration<T>
export type Charset = 'utf-8'
export type PrometheusMIME = 'text/plain'
export type PrometheusMetricsVersion = '0.0.4'
export type OpenMetricsMIME = 'application/openmetrics-text'
export type OpenMetricsVersion = '1.0.0'

export function validateMetricName(name: string): boolean {
  return isLegacyMetricName(name)
}

export type DefaultMetricsConfiguration<T extends RegistryContentType = RegistryContentType> = {
  register?: Registry<T>
  prefix?: string
  gcDurationBuckets?: number[]
  eventLoopMonitoringPrecision?: number
  labels?: object
}

/** Default metrics whose sum or average over the workers of a cluster has no meaning. */
const aggregators: Readonly<Record<string, Aggregator>> = {
  process_start_time_seconds: 'omit',
  nodejs_version_info: 'first',
  nodejs_eventloop_lag_min_seconds: 'min',
  nodejs_eventloop_lag_max_seconds: 'max',
}

const noSignal = null

// Exported as `collectDefaultMetrics`.
function addDefaultMetrics<T extends RegistryContentType>(config: DefaultMetricsConfiguration<T> = {}): void {
  const { prefix = '', labels = {}, gcDurationBuckets, eventLoopMonitoringPrecision } = config
  const constLabels = Object.fromEntries(Object.entries(labels).map(([name, value]) => [name, String(value)]))
  const clientRegistry = new MetricRegistry(
    { nowMs: () => Date.now(), monotonicMs: () => performance.now(), exemplarLabels: null },
    { prefix, labels: constLabels },
  )
  collect(clientRegistry, {
    totals: true,
    ...(gcDurationBuckets !== undefined && { gcDurationBuckets }),
    ...(eventLoopMonitoringPrecision !== undefined && { eventLoopResolutionMs: eventLoopMonitoringPrecision }),
  })

  // The metrics were created in a registry of src/library/client. Each is now wrapped for prom-client's registry.
  for (const source of clientRegistry.sources()) {
    const instrument = source as Instrument
    const { name, help, kind } = instrument.desc
    const type = kind as MetricTypeName
    const usualAggregator = name.includes('_eventloop_lag_') ? 'average' : 'sum'
    const aggregator = aggregators[name.slice(prefix.length)] ?? usualAggregator
    const update = (): unknown => instrument.refresh?.(noSignal)

    const targetRegistry = config.register ?? register
    targetRegistry.registerMetric({
      name,
      help,
      type,
      aggregator,
      instrument,
      update,
      async get() {
        await update()
        return { name, help, type, aggregator, values: valuesOf(instrument) }
      },
      // These metrics are updated with each scrape anyway
      reset: () => {},
    })
    if (!addDefaultMetrics.metricsList.includes(name)) addDefaultMetrics.metricsList.push(name)
  }
}
/** Names of the metrics that have been added. */
addDefaultMetrics.metricsList = [] as string[]

export { addDefaultMetrics as collectDefaultMetrics }
