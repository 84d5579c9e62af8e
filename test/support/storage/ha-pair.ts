// What the two servers of an HA pair send when they scrape one target: each at its own offset, with scrapes that take
// some time, and with queues that flush at intervals. All series of the target are counters whose value is the time at
// which it was read.
import type { Rng } from '../../../src/core/base/rng.ts'

export type Fault = Readonly<{
  replica: number
  /**
   * `down`: scrapes nothing. `held`: sends its backlog afterwards. `blind`: cannot reach the target, and sends
   * staleness markers.
   */
  kind: 'down' | 'held' | 'blind'
  fromMs: number
  toMs: number
}>
/** `value` is null for a staleness marker. */
export type SentSample = Readonly<{
  atMs: number
  replica: number
  series: number
  timeMs: number
  value: number | null
}>

/** The samples of replicas 1 and 2 in [0, endMs), in the order of their arrival. */
export function pairSamples(
  rng: Rng,
  { stepMs, endMs, series, faults = [] as readonly Fault[], flushMs = 5_000 },
): SentSample[] {
  const out: SentSample[] = []
  for (const replica of [1, 2]) {
    const during = (kind: Fault['kind'], timeMs: number) =>
      faults.find(
        (fault) => fault.replica === replica && fault.kind === kind && fault.fromMs <= timeMs && timeMs < fault.toMs,
      )
    const queues = Array.from({ length: series }, () => ({ offsetMs: rng.below(flushMs), lastMs: 0 }))
    let hasEnded = true
    for (let timeMs = rng.below(stepMs); timeMs < endMs; timeMs += stepMs) {
      if (during('down', timeMs)) continue
      const isBlind = during('blind', timeMs) !== undefined
      if (isBlind && hasEnded) continue
      hasEnded = isBlind
      const readMs = timeMs + rng.below(Math.min(2_000, stepMs * 0.4))
      const held = during('held', readMs)
      // a backlog is sent twenty times as fast as it has grown
      const readyMs = held === undefined ? readMs : held.toMs + (readMs - held.fromMs) / 20
      queues.forEach((queue, i) => {
        queue.lastMs = Math.max(
          queue.lastMs,
          Math.ceil((readyMs - queue.offsetMs) / flushMs) * flushMs + queue.offsetMs,
        )
        out.push({ atMs: queue.lastMs, replica, series: i, timeMs, value: isBlind ? null : readMs })
      })
    }
  }
  return out.sort((a, b) => a.atMs - b.atMs)
}

/** Faults one after the other, so that one replica always works. The last one ends well before `endMs`. */
export function pairFaults(rng: Rng, stepMs: number, endMs: number): Fault[] {
  const faults: Fault[] = []
  const restMs = 6 * stepMs + 40_000
  for (let fromMs = restMs; ;) {
    const toMs = fromMs + stepMs + rng.below(10 * stepMs + 60_000)
    if (toMs + restMs > endMs) return faults
    faults.push({ replica: 1 + rng.below(2), kind: (['down', 'held', 'blind'] as const)[rng.below(3)], fromMs, toMs })
    fromMs = toMs + restMs
  }
}

/** How often a stored series falls, and its longest distance between two samples. */
export function flawsOf(samples: readonly Readonly<{ timeMs: number; value: number | null }>[]) {
  const numbers = samples.filter(({ value }) => value !== null)
  return {
    resets: numbers.filter(({ value }, i) => i > 0 && value < numbers[i - 1].value).length,
    markers: samples.length - numbers.length,
    gapMs: Math.max(...numbers.slice(1).map(({ timeMs }, i) => timeMs - numbers[i].timeMs)),
  }
}
