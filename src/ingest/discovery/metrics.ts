// The metrics of service discovery, with Prometheus' names.
import { kubernetesMetrics } from './kubernetes/metrics.ts'
import type { MetricsRegistry, Numbers } from '../../core/base/metrics.ts'
import { addTo } from '../../core/base/multi-map.ts'

export type DiscoveryMetrics = ReturnType<typeof discoveryMetrics>

const quantiles = [0.5, 0.9, 0.99]
const refreshBucketsSeconds = [0.01, 0.1, 1, 10]

/**
 * Modification times of files. Several sections may read the same file, whose time is exported until the last of them
 * stops.
 */
class FileTimes {
  readonly #gauge: Numbers
  /** For each path, the sections that read it. A section is represented by any object of its own. */
  readonly #owners = new Map<string, Set<object>>()

  constructor(gauge: Numbers) {
    this.#gauge = gauge
  }

  set(owner: object, path: string, seconds: number): void {
    this.#gauge.labels(path).set(seconds)
    addTo(this.#owners, path, owner)
  }

  remove(owner: object, path: string): void {
    const owners = this.#owners.get(path)
    if (owners === undefined) return
    owners.delete(owner)
    if (owners.size > 0) return
    this.#owners.delete(path)
    this.#gauge.remove(path)
  }

  removeAll(owner: object): void {
    for (const path of this.#owners.keys()) this.remove(owner, path)
  }
}

export function discoveryMetrics(registry: MetricsRegistry) {
  const consulDuration = registry.summary(
    'prometheus_sd_consul_rpc_duration_seconds',
    'The duration of a Consul RPC call in seconds.',
    quantiles,
    ['endpoint', 'call'],
  )
  // Calling `labels` creates the series, so that they are exported before their first use.
  for (const call of ['services', 'service']) consulDuration.labels('catalog', call)
  return {
    discoveredTargets: registry.gauge('prometheus_sd_discovered_targets', 'Current number of discovered targets.', [
      'name',
      'config',
    ]),
    failedConfigs: registry.gauge(
      'prometheus_sd_failed_configs',
      'Current number of service discovery configurations that failed to load.',
      ['name'],
    ),
    receivedUpdates: registry.counter(
      'prometheus_sd_received_updates_total',
      'Total number of update events received from the SD providers.',
      ['name'],
    ),
    updatesDelayed: registry.counter(
      'prometheus_sd_updates_delayed_total',
      "Total number of update events that couldn't be sent immediately.",
      ['name'],
    ),
    updates: registry.counter(
      'prometheus_sd_updates_total',
      'Total number of update events sent to the SD consumers.',
      ['name'],
    ),
    lastUpdate: registry.gauge(
      'prometheus_sd_last_update_timestamp_seconds',
      'Timestamp of the last update sent to the SD consumers.',
      ['name', 'config'],
    ),
    refreshFailures: registry.counter(
      'prometheus_sd_refresh_failures_total',
      'Number of refresh failures for the given SD mechanism.',
      ['mechanism', 'config'],
    ),
    refreshDuration: registry.summary(
      'prometheus_sd_refresh_duration_seconds',
      'The duration of a refresh in seconds for the given SD mechanism.',
      quantiles,
      ['mechanism', 'config'],
    ),
    refreshDurationHistogram: registry.histogram(
      'prometheus_sd_refresh_duration_histogram_seconds',
      'The duration of a refresh for the given SD mechanism.',
      refreshBucketsSeconds,
      ['mechanism'],
    ),
    fileReadErrors: registry.counter('prometheus_sd_file_read_errors_total', 'The number of File-SD read errors.'),
    fileTimes: new FileTimes(
      registry.gauge(
        'prometheus_sd_file_mtime_seconds',
        'Timestamp (mtime) of files read by FileSD. Timestamp is set at read time.',
        ['filename'],
      ),
    ),
    fileWatcherErrors: registry.counter(
      'prometheus_sd_file_watcher_errors_total',
      'The number of File-SD errors caused by filesystem watch failures.',
    ),
    fileScanDuration: registry.summary(
      'prometheus_sd_file_scan_duration_seconds',
      'The duration of the File-SD scan in seconds.',
      quantiles,
    ),
    httpFailures: registry.counter(
      'prometheus_sd_http_failures_total',
      'Number of HTTP service discovery refresh failures.',
    ),
    dnsLookups: registry.counter('prometheus_sd_dns_lookups_total', 'The number of DNS-SD lookups.'),
    kubernetes: kubernetesMetrics(registry),
    consulFailures: registry.counter(
      'prometheus_sd_consul_rpc_failures_total',
      'The number of Consul RPC call failures.',
    ),
    consulDuration,
    nomadFailures: registry.counter(
      'prometheus_sd_nomad_failures_total',
      'Number of nomad service discovery refresh failures.',
    ),
    linodeFailures: registry.counter(
      'prometheus_sd_linode_failures_total',
      'Number of Linode service discovery refresh failures.',
    ),
    azureFailures: registry.counter(
      'prometheus_sd_azure_failures_total',
      'Number of Azure service discovery refresh failures.',
    ),
    azureCacheHits: registry.counter('prometheus_sd_azure_cache_hit_total', 'Number of cache hit during refresh.'),
    zookeeperFailures: registry.counter(
      'prometheus_treecache_zookeeper_failures_total',
      'The total number of ZooKeeper failures.',
    ),
    zookeeperWatchers: registry.gauge(
      'prometheus_treecache_watcher_goroutines',
      'The current number of watched ZooKeeper nodes.',
    ),
    kumaFailures: registry.counter(
      'prometheus_sd_kuma_fetch_failures_total',
      'The number of Kuma MADS fetch call failures.',
    ),
    kumaSkippedUpdates: registry.counter(
      'prometheus_sd_kuma_fetch_skipped_updates_total',
      'The number of Kuma MADS fetch calls that result in no updates to the targets.',
    ),
    kumaDuration: registry.summary(
      'prometheus_sd_kuma_fetch_duration_seconds',
      'The duration of a Kuma MADS fetch call.',
      quantiles,
    ),
    dnsLookupFailures: registry.counter(
      'prometheus_sd_dns_lookup_failures_total',
      'The number of DNS-SD lookup failures.',
    ),
  }
}
