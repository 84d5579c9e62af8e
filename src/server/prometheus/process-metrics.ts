// Metrics of the process, with the names that Prometheus' dashboards use, and of the Node runtime.
import { monitorEventLoopDelay } from 'node:perf_hooks'
import v8 from 'node:v8'
import { singleMetric, type MetricFamily } from '../../core/base/metrics.ts'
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
  const lagSeconds = (nanoseconds: number): number => Math.max(0, nanoseconds / 1e9 - pollEveryMs / 1000)
  delay.enable()
  return () => {
    const cpuMicroseconds = process.cpuUsage()
    const memory = memoryUsage()
    const heap = v8.getHeapStatistics()
    const lag = {
      p50: lagSeconds(delay.percentile(50)),
      p99: lagSeconds(delay.percentile(99)),
      max: lagSeconds(delay.max),
    }
    delay.reset()
    const [receivedBytes, sentBytes] = networkBytes()

    return [
      singleMetric(
        'counter',
        'process_cpu_seconds_total',
        'Total user and system CPU time spent in seconds.',
        (cpuMicroseconds.user + cpuMicroseconds.system) / 1e6,
      ),
      singleMetric('gauge', 'process_resident_memory_bytes', 'Resident memory size in bytes.', memory.rss),
      singleMetric('gauge', 'process_virtual_memory_bytes', 'Virtual memory size in bytes.', virtualBytes()),
      singleMetric(
        'gauge',
        'process_virtual_memory_max_bytes',
        'Maximum amount of virtual memory available in bytes.',
        virtualBytesMax(),
      ),
      singleMetric(
        'counter',
        'process_network_receive_bytes_total',
        'Number of bytes received by the process over the network.',
        receivedBytes,
      ),
      singleMetric(
        'counter',
        'process_network_transmit_bytes_total',
        'Number of bytes sent by the process over the network.',
        sentBytes,
      ),
      singleMetric(
        'gauge',
        'process_start_time_seconds',
        'Start time of the process since unix epoch in seconds.',
        startTimeMs / 1000,
      ),
      singleMetric('gauge', 'process_open_fds', 'Number of open file descriptors.', openFiles()),
      singleMetric('gauge', 'process_max_fds', 'Maximum number of open file descriptors.', openFilesMax()),
      singleMetric(
        'gauge',
        'go_goroutines',
        'Stands for the number of goroutines: resources that keep the event loop alive.',
        process.getActiveResourcesInfo().length,
      ),
      singleMetric(
        'gauge',
        'go_memstats_heap_inuse_bytes',
        'Stands for the bytes of the heap in use: the JavaScript heap of the main thread.',
        heap.used_heap_size,
      ),
      singleMetric(
        'gauge',
        'go_memstats_alloc_bytes',
        'Stands for the bytes allocated and in use: JavaScript heap and array buffers.',
        heap.used_heap_size + memory.arrayBuffers,
      ),
      singleMetric(
        'gauge',
        'nodejs_heap_size_total_bytes',
        'Size of the JavaScript heap of the main thread.',
        heap.total_heap_size,
      ),
      singleMetric(
        'gauge',
        'nodejs_heap_size_used_bytes',
        'Used part of the JavaScript heap of the main thread.',
        heap.used_heap_size,
      ),
      singleMetric(
        'gauge',
        'nodejs_external_memory_bytes',
        'Memory outside the JavaScript heap that JavaScript objects use.',
        heap.external_memory,
      ),
      singleMetric(
        'gauge',
        'nodejs_eventloop_lag_p50_seconds',
        'Median delay of the main event loop since the last scrape.',
        lag.p50,
      ),
      singleMetric(
        'gauge',
        'nodejs_eventloop_lag_p99_seconds',
        '99th percentile of the delay of the main event loop since the last scrape.',
        lag.p99,
      ),
      singleMetric(
        'gauge',
        'nodejs_eventloop_lag_max_seconds',
        'Longest delay of the main event loop since the last scrape.',
        lag.max,
      ),
      infoMetric(
        `${program}_build_info`,
        `A metric with a constant '1' value labeled by version, revision, branch, goversion from which ${program} was built, and the goos and goarch for the build.`,
        {
          branch: build.branch,
          goarch: process.arch,
          goos: process.platform,
          goversion: process.version,
          revision: build.revision,
          tags: 'promhive',
          version: build.version,
        },
      ),
      infoMetric('go_info', 'Information about the runtime environment.', { version: process.version }),
      singleMetric('gauge', 'nodejs_version_info', 'Version of Node.js.', 1, ['version', process.version]),
    ]
  }
}

/** A gauge with the value 1, whose information is in its labels. */
function infoMetric(name: string, help: string, labels: Readonly<Record<string, string>>): MetricFamily {
  return singleMetric('gauge', name, help, 1, Object.entries(labels).flat())
}
