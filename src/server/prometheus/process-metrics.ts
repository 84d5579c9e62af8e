// Metrics of the process, with the names that Prometheus' dashboards use, and of the Node runtime.
import { monitorEventLoopDelay } from 'node:perf_hooks'
import v8 from 'node:v8'
import { singleMetric, type MetricFamily, type MetricKind } from '../../core/base/metrics.ts'
import {
  memoryUsage,
  networkBytes,
  openFiles,
  openFilesMax,
  virtualBytes,
  virtualBytesMax,
} from '../../core/ports/node/process-facts.ts'

export type BuildNames = Readonly<{ version: string; revision: string; branch: string }>

/**
 * Interval of the timer that measures how late the event loop is. It is long, because waking up is most of what an idle
 * process does.
 */
const pollEveryMs = 1000

/** @param program the program's name for its build information: the first word of `prometheus_build_info`. */
export function processMetrics(
  startTimeMs: number,
  build: BuildNames,
  program: 'prometheus' | 'alertmanager' | 'pushgateway' = 'prometheus',
): () => MetricFamily[] {
  const delay = monitorEventLoopDelay({ resolution: pollEveryMs })
  // Node reports the whole time between two calls of the timer, so its interval is subtracted
  const late = (nanoseconds: number): number => Math.max(0, nanoseconds / 1e9 - pollEveryMs / 1000)
  delay.enable()
  return () => {
    const usage = process.cpuUsage()
    const memory = memoryUsage()
    const heap = v8.getHeapStatistics()
    const loop = { p50: late(delay.percentile(50)), p99: late(delay.percentile(99)), max: late(delay.max) }
    delay.reset()
    const [received, sent] = networkBytes()
    const rows: [MetricKind, string, string, number][] = [
      [
        'counter',
        'process_cpu_seconds_total',
        'Total user and system CPU time spent in seconds.',
        (usage.user + usage.system) / 1e6,
      ],
      ['gauge', 'process_resident_memory_bytes', 'Resident memory size in bytes.', memory.rss],
      ['gauge', 'process_virtual_memory_bytes', 'Virtual memory size in bytes.', virtualBytes()],
      [
        'gauge',
        'process_virtual_memory_max_bytes',
        'Maximum amount of virtual memory available in bytes.',
        virtualBytesMax(),
      ],
      [
        'counter',
        'process_network_receive_bytes_total',
        'Number of bytes received by the process over the network.',
        received,
      ],
      [
        'counter',
        'process_network_transmit_bytes_total',
        'Number of bytes sent by the process over the network.',
        sent,
      ],
      [
        'gauge',
        'process_start_time_seconds',
        'Start time of the process since unix epoch in seconds.',
        startTimeMs / 1000,
      ],
      ['gauge', 'process_open_fds', 'Number of open file descriptors.', openFiles()],
      ['gauge', 'process_max_fds', 'Maximum number of open file descriptors.', openFilesMax()],
      [
        'gauge',
        'go_goroutines',
        'Stands for the number of goroutines: resources that keep the event loop alive.',
        process.getActiveResourcesInfo().length,
      ],
      [
        'gauge',
        'go_memstats_heap_inuse_bytes',
        'Stands for the bytes of the heap in use: the JavaScript heap of the main thread.',
        heap.used_heap_size,
      ],
      [
        'gauge',
        'go_memstats_alloc_bytes',
        'Stands for the bytes allocated and in use: JavaScript heap and array buffers.',
        heap.used_heap_size + memory.arrayBuffers,
      ],
      [
        'gauge',
        'nodejs_heap_size_total_bytes',
        'Size of the JavaScript heap of the main thread.',
        heap.total_heap_size,
      ],
      [
        'gauge',
        'nodejs_heap_size_used_bytes',
        'Used part of the JavaScript heap of the main thread.',
        heap.used_heap_size,
      ],
      [
        'gauge',
        'nodejs_external_memory_bytes',
        'Memory outside the JavaScript heap that JavaScript objects use.',
        heap.external_memory,
      ],
      [
        'gauge',
        'nodejs_eventloop_lag_p50_seconds',
        'Median delay of the main event loop since the last scrape.',
        loop.p50,
      ],
      [
        'gauge',
        'nodejs_eventloop_lag_p99_seconds',
        '99th percentile of the delay of the main event loop since the last scrape.',
        loop.p99,
      ],
      [
        'gauge',
        'nodejs_eventloop_lag_max_seconds',
        'Longest delay of the main event loop since the last scrape.',
        loop.max,
      ],
    ]
    return [
      ...rows.map(([kind, name, help, value]): MetricFamily => singleMetric(kind, name, help, value)),
      constant(
        `${program}_build_info`,
        `A metric with a constant '1' value labeled by version, revision, branch, goversion from which ${program} was built, and the goos and goarch for the build.`,
        [
          'branch',
          build.branch,
          'goarch',
          process.arch,
          'goos',
          process.platform,
          'goversion',
          process.version,
          'revision',
          build.revision,
          'tags',
          'promhive',
          'version',
          build.version,
        ],
      ),
      constant('go_info', 'Information about the runtime environment.', ['version', process.version]),
      constant('nodejs_version_info', 'Version of Node.js.', ['version', process.version]),
    ]
  }
}

/** A gauge with the value 1. In `labels`, names and values alternate. */
function constant(name: string, help: string, labels: readonly string[]): MetricFamily {
  return singleMetric('gauge', name, help, 1, labels)
}
