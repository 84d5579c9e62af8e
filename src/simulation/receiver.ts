// The receiver of a simulated hive's remote write. It rejects a whole request that mixes new samples with duplicate or
// late ones, as Prometheus does, so the new samples would be lost. Like Prometheus, it also rejects a request with a
// sample that is an hour behind the newest sample of any series.
import { WriteReceiver } from '../ingest/receiver/remote-write.ts'
import { silentLogger } from '../core/base/logger.ts'
import { MetricsRegistry } from '../core/base/metrics.ts'
import type { Appender } from '../core/model/appender.ts'
import { decodeLabels } from '../core/model/label-bytes.ts'
import { receiverBoundMs } from '../storage/shards/shared/decisions.ts'

export class Receiver {
  /** By labels, the times of accepted samples. */
  readonly times = new Map<string, Set<number>>()
  /** By labels, the time of the newest accepted sample. */
  readonly #newest = new Map<string, number>()
  /**
   * Refused requests that had known or late samples together with new ones. Without another attempt, the new samples
   * are lost.
   */
  readonly mixed: string[] = []
  /** Number of requests that had only known samples. */
  repeated = 0
  /** The time of the newest accepted sample. */
  newestMs = -Infinity
  /** The most that an accepted sample was behind the newest one. */
  behindMsMax = 0

  readonly #nowMs: () => number

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  /** Takes a request, and returns the status of the response. */
  async take(body: Uint8Array, from: string): Promise<number> {
    // The real receiver decodes the request into this appender, which only collects the samples. A handle is an index
    // into `names`
    const names: string[] = []
    const samples: [series: string, timeMs: number][] = []
    const appender: Appender = {
      open: (labels) => names.push(labels.join()) - 1,
      openBytes: (bytes) => names.push(decodeLabels(bytes.slice()).join()) - 1,
      isRefused: () => false,
      release: () => {},
      append({ length, handles, times, timeMs }) {
        for (let i = 0; i < length; i++) samples.push([names[handles[i]!]!, times?.[i] ?? timeMs])
        return Promise.resolve({ appended: length } as Awaited<ReturnType<Appender['append']>>)
      },
    }
    const receiver = new WriteReceiver({
      appender,
      accepted: ['prometheus.WriteRequest'],
      metrics: new MetricsRegistry(),
      nowMs: this.#nowMs,
      logger: silentLogger,
      seed: 1,
      typeAndUnitLabels: false,
      startTimestampZeros: false,
    })
    await receiver.receive('prometheus.WriteRequest', body)
    const behindMs = samples.reduce((most, [, timeMs]) => Math.max(most, this.newestMs - timeMs), 0)
    if (behindMs > receiverBoundMs) return 400
    const old = samples.filter(([series, timeMs]) => timeMs <= (this.#newest.get(series) ?? 0))
    if (old.length > 0 && old.length < samples.length) {
      this.mixed.push(
        `${from} sends ${samples.length} samples, ${old.length} of them late or again: ${old[0]!.join(' @')}`,
      )
      return 400
    }
    if (old.length > 0 && old.every(([series, timeMs]) => this.times.get(series)!.has(timeMs))) {
      this.repeated++
      return 400
    }
    this.behindMsMax = Math.max(this.behindMsMax, behindMs)
    for (const [series, timeMs] of samples) {
      this.newestMs = Math.max(this.newestMs, timeMs)
      this.#newest.set(series, Math.max(timeMs, this.#newest.get(series) ?? 0))
      const known = this.times.get(series)
      if (known === undefined) this.times.set(series, new Set([timeMs]))
      else known.add(timeMs)
    }
    return 204
  }
}
