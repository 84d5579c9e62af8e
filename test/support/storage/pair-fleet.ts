// What the two servers of an HA pair send of a fleet of pods. Each has its own scrape offsets, and divides its series
// among queues that flush at different times. Pods come and go, and change their version.
import type { Rng } from '../../../src/core/base/rng.ts'
import { staleNaN } from '../../../src/core/model/staleness.ts'
import { compressed, encodeV1, withStaleMarkers } from '../remote-write.ts'
import type { Fault } from './ha-pair.ts'

/** `series` is `name pod` or `name pod version`; `value` is null for a staleness marker. */
export type FleetSample = Readonly<{ series: string; timeMs: number; value: number | null }>
export type FleetRequest = Readonly<{ atMs: number; replica: number; samples: FleetSample[] }>

/** These pods exist all the time. */
export const steadyPods = ['p0', 'p1']
const flushMs = 5_000

/**
 * The requests of replicas 1 and 2, in the order of their arrival. `read_ms` and the native histogram `latency` count
 * milliseconds.
 */
export function fleetRequests(rng: Rng, { stepMs, endMs, queues, faults = [] as readonly Fault[] }): FleetRequest[] {
  const pods = Array.from({ length: 6 }, (_, i) => {
    const fromMs = i < steadyPods.length ? -Infinity : endMs / 3 + rng.below(endMs / 3)
    const changesMs = [0]
    while (changesMs.at(-1) < endMs) changesMs.push(changesMs.at(-1) + 2 * stepMs + rng.below(3 * stepMs))
    return { pod: `p${i}`, fromMs, toMs: fromMs < 0 ? Infinity : fromMs + rng.below(6 * stepMs), changesMs }
  })
  const requests = new Map<string, FleetRequest>()
  for (const replica of [1, 2]) {
    const during = (kind, timeMs) =>
      faults.find((one) => one.replica === replica && one.kind === kind && one.fromMs <= timeMs && timeMs < one.toMs)
    const offsetsMs = Array.from({ length: queues }, () => rng.below(flushMs))
    const queueOf = new Map<string, number>()
    const send = (sample: FleetSample, readyMs: number): void => {
      if (!queueOf.has(sample.series)) queueOf.set(sample.series, rng.below(queues))
      const offsetMs = offsetsMs[queueOf.get(sample.series)]
      const atMs = Math.ceil(((during('held', readyMs)?.toMs ?? readyMs) - offsetMs) / flushMs) * flushMs + offsetMs
      const key = `${replica} ${atMs}`
      if (!requests.has(key)) requests.set(key, { atMs, replica, samples: [] })
      requests.get(key).samples.push(sample)
    }
    for (const { pod, fromMs, toMs, changesMs } of pods) {
      let previous = {}
      for (let timeMs = rng.below(stepMs); timeMs < endMs; timeMs += stepMs) {
        const readMs = timeMs + rng.below(Math.min(2_000, stepMs * 0.3))
        const version = changesMs.findLastIndex((atMs) => atMs <= readMs)
        let current: object = {
          [`read_ms ${pod}`]: readMs,
          [`latency ${pod}`]: readMs,
          [`pod_info ${pod} ${version}`]: 1,
          [`up ${pod}`]: 1,
        }
        if (during('blind', timeMs)) current = { [`up ${pod}`]: 0 }
        if (timeMs < fromMs || timeMs >= toMs) current = {}
        if (during('down', timeMs)) current = previous = {}
        for (const series of Object.keys({ ...previous, ...current }))
          send({ series, timeMs, value: current[series] ?? null }, readMs)
        previous = current
      }
    }
  }
  return [...requests.values()].sort((a, b) => a.atMs - b.atMs)
}

/** The body of a request of remote write 1.0. */
export function fleetBody({ replica, samples }: FleetRequest, startMs: number, more = {}): Uint8Array {
  const all = samples.map(({ series, timeMs, value }) => {
    const [name, instance, version] = series.split(' ')
    const labels = Object.entries({
      __name__: name,
      __replica__: `r${replica}`,
      instance,
      ...(version && { version }),
      ...more,
    })
    if (name !== 'latency' || value === null) return { labels, samples: [[value ?? staleNaN, startMs + timeMs]] }
    return { labels, histograms: [{ timeMs: startMs + timeMs, countInt: value, zeroCountInt: value, sum: value }] }
  })
  return compressed(withStaleMarkers(encodeV1(all)))
}

/** Series of the storage in the form in which they were sent, except those that have only a staleness marker. */
export function fleetSamples(stored, startMs: number): FleetSample[] {
  return stored.flatMap(({ labels, times, values }) => {
    if (values.every(Number.isNaN)) return []
    const series = labels.filter((_, i) => i % 2 === 1).join(' ')
    return Array.from(times, (timeMs: number, i) => ({
      series,
      timeMs: timeMs - startMs,
      value: Number.isNaN(values[i]) ? null : values[i],
    }))
  })
}

/** The times in a range at which a pod has no version, or more than one, for longer than a millisecond. */
export function miscounts(samples: readonly FleetSample[], pod: string, fromMs: number, toMs: number): string[] {
  const infos = samples
    .filter(({ series }) => series.startsWith(`pod_info ${pod} `))
    .sort((a, b) => a.timeMs - b.timeMs)
  const live = new Set<string>()
  const found = []
  for (const [i, { series, timeMs, value }] of infos.entries()) {
    live[value === null ? 'delete' : 'add'](series)
    const forMs = (infos[i + 1]?.timeMs ?? Infinity) - timeMs
    if (live.size !== 1 && forMs > 1 && timeMs >= fromMs && timeMs < toMs)
      found.push(`${pod} counts ${live.size} at ${timeMs} for ${forMs}`)
  }
  return found
}
