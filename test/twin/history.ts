// The samples that the twin test sends by remote write: a day or more of targets that come and go, all drawn from a
// seed.
import type { Rng } from '../../src/core/base/rng.ts'
import { staleNaN } from '../../src/core/model/staleness.ts'
import { compressed, encodeV1, withStaleMarkers, type WireSeries } from '../support/remote-write.ts'

export const minute = 60_000
export const hour = 60 * minute
/**
 * Time range of one round of requests. It is less than the hour by which a sample may be older than those of other
 * series.
 */
export const stepMs = 30 * minute

export type Size = Readonly<{ series: number; samples: number; hours: number }>
type Kind = 'counter' | 'gauge' | 'constant' | 'bucket' | 'late' | 'native' | 'native gauge' | 'native custom'
type Lifetime = Readonly<{ fromMs: number; untilMs: number; intervalMs: number }>
export type Series = Lifetime & {
  readonly labels: Readonly<Record<string, string>>
  readonly kind: Kind
  nextMs: number
  value: number
  buckets: number[]
  isSent: boolean
}

const jobs = ['api', 'web', 'db']
/** Values that need escaping, several bytes for a character, or more than one byte for their length. */
const paths = ['/', '/login', '/a "b"\\c', '/größe/日本', `/${'long/'.repeat(60)}`]
const customBuckets = -53

export class History {
  readonly series: Series[] = []
  readonly startMs: number
  readonly endMs: number
  /** All samples before this time have been sent, except late ones. */
  sentUntilMs: number
  samples = 0
  readonly #rng: Rng
  #late: WireSeries[] = []

  /** @param isVersion3 whether the reference takes histograms with custom buckets. */
  constructor(rng: Rng, size: Size, endMs: number, isVersion3: boolean) {
    this.#rng = rng
    this.endMs = endMs
    this.sentUntilMs = this.startMs = endMs - size.hours * hour
    this.#addSingles()
    this.#addQueried(size, isVersion3)
    this.#addPods(size)
  }

  /**
   * Metrics of one series, with which most targets begin. The first long posting list of a shard is then that of the
   * common label.
   */
  #addSingles(): void {
    const life = { fromMs: this.startMs, untilMs: Infinity, intervalMs: 5 * minute }
    for (let i = 0; i < 30; i++) this.#add('gauge', `runtime_${i}`, { job: 'api' }, life)
  }

  /** The metrics that the random queries name. Their intervals are short enough for ranges of a few minutes. */
  #addQueried({ samples }: Size, isVersion3: boolean): void {
    const rng = this.#rng
    const more = Array.from({ length: Math.floor(samples / 40_000) }, (_, i) => `host-${i}`)
    for (const job of jobs) {
      for (const instance of ['a', 'b', 'c', ...more]) {
        const life = {
          fromMs: this.startMs,
          untilMs: Infinity,
          intervalMs: instance.length === 1 ? minute / 2 : 2 * minute,
        }
        const labels = { job, instance, ...(rng.chance(0.7) && { env: rng.chance(0.5) ? 'prod' : 'dev' }) }
        this.#add('counter', 'requests_total', labels, life)
        this.#add('gauge', 'memory', labels, life)
        if (instance === 'a') this.#add('constant', 'limits', { job, zone: rng.chance(0.5) ? 'x' : 'y' }, life)
        if (job === 'db' || instance === 'c') continue
        const slower = { ...life, intervalMs: life.intervalMs * 2 }
        this.#add('native', 'latency', { job, instance, unit: 's' }, slower)
        if (instance.length > 1) continue
        this.#add('native gauge', 'sizes', { job, instance, unit: 's' }, slower)
        if (isVersion3) this.#add('native custom', 'classic', { job, instance, unit: 's' }, slower)
      }
    }
  }

  /** Most series belong to pods. Some run all day, and the others for up to four hours. */
  #addPods(size: Size): void {
    const rng = this.#rng
    const spanMs = this.endMs - this.startMs
    const lastingShare = Math.min(0.3, 3000 / size.series)
    const meanLifeMs = lastingShare * spanMs + (1 - lastingShare) * 2 * hour
    const intervalMs = Math.ceil((size.series * meanLifeMs) / (size.samples / 2) / minute) * minute
    for (let pod = 0; this.series.length < size.series; pod++) {
      const isLasting = rng.chance(lastingShare)
      const fromMs = this.startMs + (isLasting ? 0 : rng.below(spanMs / minute) * minute)
      const life = { fromMs, untilMs: isLasting ? Infinity : fromMs + (10 + rng.below(220)) * minute, intervalMs }
      const labels = {
        job: `service-${Math.floor(rng.next() ** 2 * 12)}`,
        pod: `pod-${pod}`,
        zone: `zone-${rng.below(3)}`,
      }
      for (const path of paths.slice(rng.below(paths.length)))
        for (const code of ['200', '500']) this.#add('counter', 'http_requests_total', { ...labels, path, code }, life)
      for (const le of ['0.1', '0.5', '2.5', '+Inf'])
        this.#add('bucket', 'duration_seconds_bucket', { ...labels, le }, life)
      this.#add('counter', 'duration_seconds_sum', labels, life)
      this.#add('constant', 'pod_info', { ...labels, version: `1.${rng.below(40)}` }, life)
      this.#add('gauge', `gauge_${rng.below(8)}`, labels, life)
      if (rng.chance(0.3)) this.#add('native', 'pod_latency', labels, life)
      if (rng.chance(0.3))
        this.#add('late', 'queue_length', labels, { ...life, intervalMs: Math.min(intervalMs, 10 * minute) })
    }
  }

  #add(kind: Kind, name: string, labels: Record<string, string>, life: Lifetime): void {
    // Prometheus 2 and 3 differ on samples at the very start of a range, and questions are asked at whole seconds
    const nextMs = life.fromMs + (labels['le'] === undefined ? this.#rng.below(20) * 1000 : 0) + 300
    const value = this.#rng.below(100)
    this.series.push({
      ...life,
      kind,
      labels: { __name__: name, app: 'shop', ...labels },
      nextMs,
      value,
      buckets: [],
      isSent: false,
    })
  }

  /** The bodies of the requests for the next step. They begin with the samples that the previous step has held back. */
  *nextStep(): Generator<Uint8Array> {
    const untilMs = (this.sentUntilMs += stepMs)
    let request = this.#late
    this.#late = []
    for (const series of this.series) {
      if (series.nextMs >= untilMs) continue
      if (request.length >= 2000) {
        yield compressed(withStaleMarkers(encodeV1(request)))
        request = []
      }
      request.push(this.#advance(series, untilMs))
    }
    yield compressed(withStaleMarkers(encodeV1(request)))
  }

  #advance(series: Series, untilMs: number): WireSeries {
    const rng = this.#rng
    const labels = Object.entries(series.labels).sort(([a], [b]) => (a < b ? -1 : 1))
    const samples = []
    const histograms = []
    const exemplars = []
    const late = []
    while (series.nextMs < untilMs) {
      const hasEnded = series.nextMs >= series.untilMs
      const isStale = hasEnded || (series.isSent && series.kind !== 'bucket' && rng.chance(0.005))
      const timeMs = series.nextMs + (series.kind !== 'bucket' && rng.chance(0.2) ? rng.below(200) - 100 : 0)
      series.nextMs = hasEnded ? Infinity : series.nextMs + series.intervalMs * (isStale ? 1 + rng.below(8) : 1)
      if (series.kind.startsWith('native'))
        histograms.push(isStale ? { timeMs, sum: staleNaN } : this.#histogram(series, timeMs))
      else if (isStale) samples.push([staleNaN, timeMs])
      else {
        const sample = [(series.value = this.#nextValue(series, timeMs)), timeMs]
        // Only a sample with a later one in the same step is sure to arrive out of order
        if (series.kind === 'late' && series.nextMs < untilMs && rng.chance(0.4)) late.push(sample)
        else samples.push(sample)
        if (series.labels['__name__'] === 'requests_total' && rng.chance(0.02))
          exemplars.push({ labels: [['trace_id', rng.below(2 ** 30).toString(16)]], value: rng.next(), timeMs })
      }
      series.isSent = true
      this.samples++
    }
    if (late.length > 0) this.#late.push({ labels, samples: late })
    return { labels, samples, histograms, exemplars }
  }

  #nextValue({ kind, value, labels, fromMs }: Series, timeMs: number): number {
    const rng = this.#rng
    if (kind === 'counter') return rng.chance(0.01) ? rng.below(5) : value + rng.next() * 20
    if (kind === 'constant') return rng.chance(0.02) ? rng.next() * 50 : value
    if (kind === 'bucket')
      return Math.floor(((timeMs - fromMs) / 1000) * (labels['le'] === '+Inf' ? 3 : Number(labels['le'])))
    return rng.next() * 200 - 100
  }

  /** Counters are sometimes reset, and then have another number of buckets and another schema. */
  #histogram(series: Series, timeMs: number) {
    const rng = this.#rng
    const isCustom = series.kind === 'native custom'
    if (series.buckets.length === 0 || rng.chance(0.01)) {
      series.buckets = new Array(isCustom ? 4 : 2 + rng.below(4)).fill(0)
      series.value = rng.below(3)
    } else if (!isCustom && series.buckets.length < 10 && rng.next() < 0.01) series.buckets.push(0)
    const isGauge = series.kind === 'native gauge'
    const counts = (series.buckets = series.buckets.map((count) => (isGauge ? 0 : count) + rng.below(6)))
    const total = counts.reduce((sum, count) => sum + count, 0)
    return {
      timeMs,
      countInt: total,
      sum: total * 1.5,
      ...(isCustom
        ? { schema: customBuckets, customValues: [0.25, 0.5, 1] }
        : { schema: series.value, zeroThreshold: 0.001 }),
      positiveSpans: [[0, counts.length]],
      positiveDeltas: counts.map((count, i) => count - (i === 0 ? 0 : counts[i - 1])),
      resetHint: isGauge ? 3 : 0,
    }
  }
}
