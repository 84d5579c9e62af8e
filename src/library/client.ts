// `promhive/client`: metrics for any program. Loads no code of the server. These exports are the public interface.
import { MetricRegistry, type RegistryOptions } from './client/registry.ts'

/** The part of OpenTelemetry's `trace` (from `@opentelemetry/api`) that is needed for exemplars. */
export type Tracing = Readonly<{
  getActiveSpan():
    Readonly<{ spanContext(): Readonly<{ traceId: string; spanId: string; traceFlags: number }> }> | undefined
}>

/** Contains metrics and collectors, and writes their values. There is no global registry. */
export class Registry extends MetricRegistry {
  /** @param options with `trace` of OpenTelemetry, counters and histograms store traces as exemplars. */
  constructor(options: RegistryOptions & Readonly<{ trace?: Tracing }> = {}) {
    const { trace } = options
    super(
      {
        nowMs: () => Date.now(),
        monotonicMs: () => performance.now(),
        exemplarLabels: trace === undefined ? null : () => spanLabels(trace),
      },
      options,
    )
  }
}

/** The bit of `traceFlags` that is set for sampled traces. */
const sampledFlag = 1

function spanLabels(trace: Tracing): readonly string[] | null {
  const span = trace.getActiveSpan()?.spanContext()
  // A trace that is not sampled cannot be looked up, so it makes no exemplar.
  if (span === undefined || (span.traceFlags & sampledFlag) === 0) return null
  return ['trace_id', span.traceId, 'span_id', span.spanId]
}

export {
  ConstDesc as Desc,
  type ConstHistogram,
  type ConstKind,
  type ConstMetric,
  type ConstSummary,
} from './client/const-metric.ts'
export { fqName, type LabelValues, type MetricOptions } from './client/desc.ts'
export type { Collector } from './client/gather.ts'
export { defaultBuckets, exponentialBuckets, linearBuckets } from './client/histogram-metric.ts'
export type { Counter, ExemplarLabels, Gauge, Histogram, Info, StateSet, Summary } from './client/instruments.ts'
export type { LabelValue } from './client/label-table.ts'
export { AlreadyRegisteredError, MetricError } from './client/metric-error.ts'
export type { NativeOptions } from './client/native-buckets.ts'
export type {
  CounterOptions,
  ExposeOptions,
  Exposition,
  Format,
  GaugeOptions,
  HistogramOptions,
  RegistryOptions,
  SummaryOptions,
} from './client/registry.ts'
