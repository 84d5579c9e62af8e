import { messageOf } from '../../core/base/errors.ts'
import type { TargetGroup } from '../../core/model/target-group.ts'
import type { Timer } from '../../core/ports/clock.ts'
import { wholeSection, type DiscoveryPorts, type Mechanism } from './mechanism.ts'

/**
 * A mechanism that refreshes its targets at the start and then every `intervalMs`.
 * A failed refresh is counted, and the last targets are kept.
 * Refreshes never overlap: if one takes longer than the interval, the next follows immediately.
 * `name` is the mechanism and `config` its scrape job or alertmanager entry, as labels of the metrics.
 */
export function refreshing(
  options: Readonly<{
    name: string
    config: string
    intervalMs: number
    refresh: (signal: AbortSignal) => Promise<readonly TargetGroup[]>
  }>,
  ports: DiscoveryPorts,
): Mechanism {
  const stopController = new AbortController()
  let timer: Timer | null = null
  const { clock, log, metrics, trouble } = ports
  const { name, config, intervalMs } = options
  return {
    start(emit) {
      // Calling `labels` creates the series, so that they are exported before the first refresh ends.
      metrics.refreshFailures.labels(name, config)
      metrics.refreshDuration.labels(name, config)
      metrics.refreshDurationHistogram.labels(name)

      const runRefresh = async (): Promise<void> => {
        const startedMs = clock.monotonicMs()
        let groups: readonly TargetGroup[] | null = null
        let failure: string | null = null
        try {
          groups = await options.refresh(stopController.signal)
        } catch (thrown) {
          failure = messageOf(thrown)
        }
        if (stopController.signal.aborted) return // its metrics have been removed

        const durationMs = clock.monotonicMs() - startedMs
        metrics.refreshDuration.labels(name, config).observe(durationMs / 1000)
        metrics.refreshDurationHistogram.labels(name).observe(durationMs / 1000)
        timer = clock.after(Math.max(0, intervalMs - durationMs), () => void runRefresh())
        // Shows the failure on the status pages, or clears it if it is null.
        trouble(wholeSection, failure)
        if (failure !== null) {
          metrics.refreshFailures.labels(name, config).inc()
          log.error({ discovery: name, config, err: failure }, 'Unable to refresh target groups')
        } else if (groups !== null) emit(groups)
      }
      void runRefresh()
    },
    stop() {
      stopController.abort()
      timer?.cancel()
    },
  }
}
