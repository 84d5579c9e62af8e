// The default metrics of a Node process. They have the names that dashboards expect: those of prom-client and of
// Prometheus' own libraries.
import { monitorEventLoopDelay, PerformanceObserver, type PerformanceEntry } from 'node:perf_hooks'
import v8 from 'node:v8'
import type { MetricRegistry } from './client/registry.ts'
import { dataBytes, openFiles, openFilesMax, virtualBytes } from '../core/ports/node/process-facts.ts'

export type DefaultMetricsOptions = Readonly<{
  /** Buckets for the duration of garbage collections. */
  gcDurationBuckets?: readonly number[]
  /** How often the delay of the event loop is measured. Each measurement wakes the process. */
  eventLoopResolutionMs?: number
  /**
   * Adds gauges of prom-client whose names end in `_total`. Some dashboards use them, but `promtool check metrics`
   * complains about them.
   */
  totals?: boolean
}>

/** By Node's number for a kind of garbage collection. */
const gcKinds: Readonly<Record<number, string>> = { 1: 'minor', 4: 'major', 8: 'incremental', 16: 'weakcb' }
/** For each gauge of heap spaces: the word in its name, and its field in V8's statistics. */
const heapSpaceSizes = [
  { name: 'total', field: 'space_size' },
  { name: 'used', field: 'space_used_size' },
  { name: 'available', field: 'space_available_size' },
] as const
const microsecondsPerSecond = 1e6
const nanosecondsPerSecond = 1e9

/**
 * Adds metrics of the process, the event loop, the heap and garbage collection.
 * @returns a function that stops the measurements.
 */
export function collectDefaultMetrics(registry: MetricRegistry, options: DefaultMetricsOptions = {}): () => void {
  const { gcDurationBuckets = [0.001, 0.01, 0.1, 1, 2, 5], eventLoopResolutionMs = 10 } = options
  const gauge = (name: string, help: string, read: () => number): void => {
    registry.gauge({ name, help, collect: (metric) => metric.set(read()) })
  }
  /** A counter that Node has counted since the start of the process. */
  const counter = (name: string, help: string, read: () => number): void => {
    registry.counter({ name, help, collect: (metric) => metric.inc(Math.max(0, read() - metric.get())) })
  }

  const cpu = (): NodeJS.CpuUsage => process.cpuUsage()
  counter(
    'process_cpu_user_seconds_total',
    'Total user CPU time spent in seconds.',
    () => cpu().user / microsecondsPerSecond,
  )
  counter(
    'process_cpu_system_seconds_total',
    'Total system CPU time spent in seconds.',
    () => cpu().system / microsecondsPerSecond,
  )
  counter(
    'process_cpu_seconds_total',
    'Total user and system CPU time spent in seconds.',
    () => (cpu().user + cpu().system) / microsecondsPerSecond,
  )
  const startSeconds = Math.round(performance.timeOrigin) / 1000
  gauge('process_start_time_seconds', 'Start time of the process since unix epoch in seconds.', () => startSeconds)
  gauge('process_resident_memory_bytes', 'Resident memory size in bytes.', () => process.memoryUsage.rss())
  gauge('process_virtual_memory_bytes', 'Virtual memory size in bytes.', virtualBytes)
  gauge('process_heap_bytes', 'Process heap size in bytes.', dataBytes)
  gauge('process_open_fds', 'Number of open file descriptors.', openFiles)
  gauge('process_max_fds', 'Maximum number of open file descriptors.', openFilesMax)

  gauge(
    'nodejs_heap_size_total_bytes',
    'Process heap size from Node.js in bytes.',
    () => process.memoryUsage().heapTotal,
  )
  gauge(
    'nodejs_heap_size_used_bytes',
    'Process heap size used from Node.js in bytes.',
    () => process.memoryUsage().heapUsed,
  )
  gauge('nodejs_external_memory_bytes', 'Node.js external memory size in bytes.', () => process.memoryUsage().external)
  for (const { name, field } of heapSpaceSizes) {
    registry.gauge({
      name: `nodejs_heap_space_size_${name}_bytes`,
      help: `Process heap space size ${name} from Node.js in bytes.`,
      labels: ['space'],
      collect(metric) {
        for (const space of v8.getHeapSpaceStatistics())
          metric.set({ space: space.space_name.replace(/_space$/, '') }, space[field])
      },
    })
  }

  addActiveResources(registry)
  if (options.totals === true) addActiveTotals(gauge)

  // `process.version` is like v24.1.0.
  const [major = '', minor = '', patch = ''] = process.version.slice(1).split('.')
  const version = registry.gauge({
    name: 'nodejs_version_info',
    help: 'Node.js version info.',
    labels: ['version', 'major', 'minor', 'patch'],
  })
  version.set({ version: process.version, major, minor, patch }, 1)

  const stopEventLoopMetrics = addEventLoopMetrics(registry, eventLoopResolutionMs)
  const gcDurations = registry.histogram({
    name: 'nodejs_gc_duration_seconds',
    help: 'Garbage collection duration by kind, one of major, minor, incremental or weakcb.',
    labels: ['kind'],
    buckets: gcDurationBuckets,
  })
  const observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries() as (PerformanceEntry & { detail?: { kind?: number } })[]) {
      const kindNumber = entry.detail?.kind ?? 0
      gcDurations.observe({ kind: gcKinds[kindNumber] ?? 'other' }, entry.duration / 1000)
    }
  })
  observer.observe({ entryTypes: ['gc'] })

  return () => {
    stopEventLoopMetrics()
    observer.disconnect()
  }
}

/** Adds a gauge that counts the resources keeping the event loop alive, by type. */
function addActiveResources(registry: MetricRegistry): void {
  const countByType = (): Map<string, number> => {
    const counts = new Map<string, number>()
    for (const type of process.getActiveResourcesInfo()) counts.set(type, (counts.get(type) ?? 0) + 1)
    return counts
  }
  registry.gauge({
    name: 'nodejs_active_resources',
    help: 'Number of active resources that are currently keeping the event loop alive, grouped by async resource type.',
    labels: ['type'],
    collect(metric) {
      metric.clear()
      for (const [type, count] of countByType()) metric.set({ type }, count)
    },
  })
}

function addActiveTotals(gauge: (name: string, help: string, read: () => number) => void): void {
  // These two lists are not documented, so they may disappear
  const internals = process as unknown as Record<string, (() => unknown[]) | undefined>
  const { _getActiveHandles: getHandles, _getActiveRequests: getRequests } = internals
  gauge(
    'nodejs_active_resources_total',
    'Total number of active resources.',
    () => process.getActiveResourcesInfo().length,
  )
  if (getHandles !== undefined)
    gauge('nodejs_active_handles_total', 'Total number of active handles.', () => getHandles.call(process).length)
  if (getRequests !== undefined)
    gauge('nodejs_active_requests_total', 'Total number of active requests.', () => getRequests.call(process).length)
}

/** Returns a function that stops the measurement. */
function addEventLoopMetrics(registry: MetricRegistry, resolutionMs: number): () => void {
  const delay = monitorEventLoopDelay({ resolution: resolutionMs })
  delay.enable()
  // Measured since the last scrape, in nanoseconds
  const readersByStatistic: Readonly<Record<string, () => number>> = {
    min: () => delay.min,
    max: () => delay.max,
    mean: () => delay.mean,
    stddev: () => delay.stddev,
    p50: () => delay.percentile(50),
    p90: () => delay.percentile(90),
    p99: () => delay.percentile(99),
  }
  const gauges = Object.entries(readersByStatistic).map(([name, read]) => {
    const gauge = registry.gauge({
      name: `nodejs_eventloop_lag_${name}_seconds`,
      help: `Event loop delay since the last scrape: ${name}.`,
    })
    return { gauge, read }
  })
  registry.gauge({
    name: 'nodejs_eventloop_lag_seconds',
    help: 'Lag of event loop in seconds.',
    // This collector also sets the gauges above, so that they are all read before the reset
    async collect(metric) {
      for (const { gauge, read } of gauges) gauge.set(delay.count === 0 ? 0 : read() / nanosecondsPerSecond)
      delay.reset()
      const startMs = performance.now()
      await new Promise((resolve) => setImmediate(resolve))
      metric.set((performance.now() - startMs) / 1000)
    },
  })
  return () => delay.disable()
}
