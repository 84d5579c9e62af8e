// The receiver of a simulated hive's remote write. It rejects a whole request that mixes new samples with duplicate or
// late ones, as Prometheus does, so the new samples would be lost. Like Prometheus, it also rejects a request with a
// sample that is an hour behind the newest sample of any series.
import { WriteReceiver } from '../ingest/receiver/remote-write.ts'
import { silentLogger } from '../core/base/logger.ts'
import { MetricsRegistry } from '../core/base/metrics.ts'
import type { Appender } from '../core/model/appender.ts'
import { decodeLabels } from '../core/model/label-bytes.ts'
import type { Labels } from '../core/model/labels.ts'
import { receiverBoundMs } from '../storage/shards/shared/decisions.ts'

type Sample = Readonly<{ series: string; timeMs: number }>

export class Receiver {
  /** By labels, the times of accepted samples. */
  readonly times = new Map<string, Set<number>>()
  /** By labels, the time of the newest accepted sample. */
  readonly #newestMsBySeries = new Map<string, number>()
  /**
   * Describes the refused requests that had duplicate or late samples together with new ones. Without another attempt,
   * the new samples are lost.
   */
  readonly mixed: string[] = []
  /** Number of requests that had only duplicate samples. */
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
    // The server's own receiver decodes the request
    const samples: Sample[] = []
    const receiver = new WriteReceiver({
      appender: collectingAppender(samples),
      accepted: ['prometheus.WriteRequest'],
      metrics: new MetricsRegistry(),
      nowMs: this.#nowMs,
      logger: silentLogger,
      seed: 1,
      typeAndUnitLabels: false,
      startTimestampZeros: false,
    })
    await receiver.receive('prometheus.WriteRequest', body)

    const behindMs = samples.reduce((maxMs, { timeMs }) => Math.max(maxMs, this.newestMs - timeMs), 0)
    if (behindMs > receiverBoundMs) return 400

    const duplicateOrLate = samples.filter(({ series, timeMs }) => timeMs <= (this.#newestMsBySeries.get(series) ?? 0))
    if (duplicateOrLate.length > 0 && duplicateOrLate.length < samples.length) {
      const { series, timeMs } = duplicateOrLate[0]!
      this.mixed.push(
        `${from} sends ${samples.length} samples, ` +
          `${duplicateOrLate.length} of them late or again: ${series} @${timeMs}`,
      )
      return 400
    }
    if (
      duplicateOrLate.length > 0 &&
      duplicateOrLate.every(({ series, timeMs }) => this.times.get(series)!.has(timeMs))
    ) {
      this.repeated++
      return 400
    }

    this.behindMsMax = Math.max(this.behindMsMax, behindMs)
    for (const { series, timeMs } of samples) {
      this.newestMs = Math.max(this.newestMs, timeMs)
      this.#newestMsBySeries.set(series, Math.max(timeMs, this.#newestMsBySeries.get(series) ?? 0))
      const seriesTimes = this.times.get(series)
      if (seriesTimes === undefined) this.times.set(series, new Set([timeMs]))
      else seriesTimes.add(timeMs)
    }
    return 204
  }
}

/** An appender that only adds the float samples to a list. */
function collectingAppender(samples: Sample[]): Appender {
  // The handle of a series is its index here
  const openedSeries: string[] = []
  const open = (labels: Labels): number => {
    openedSeries.push(labels.join())
    return openedSeries.length - 1
  }

  return {
    open,
    openBytes: (bytes) => open(decodeLabels(bytes.slice())),
    isRefused: () => false,
    release: () => {},
    append({ length, handles, times, timeMs }) {
      for (let i = 0; i < length; i++)
        samples.push({ series: openedSeries[handles[i]!]!, timeMs: times?.[i] ?? timeMs })
      return Promise.resolve({ appended: length } as Awaited<ReturnType<Appender['append']>>)
    },
  }
}
