// Keeps the samples from before the trial that rules read. They do not change, and the window of a rule only moves forward, so Prometheus
// gets one request for each selector instead of one for each evaluation.
import type { ReadQuery } from '../../../protocols/remote/read.ts'
import { Cancel } from '../../base/cancel.ts'
import { PromhiveError } from '../../base/errors.ts'
import { matchersKey } from '../../model/matcher.ts'
import { every, type Clock } from '../../ports/clock.ts'
import { flattenSeries } from '../../query/remote-read/flat-series.ts'
import type { FlatSeries } from '../../storage/shared/query-protocol.ts'
import { hasCode, sampleCount, type PrometheusSamples } from './samples.ts'

type Entry = {
  readonly startMs: number
  readonly endMs: number
  readonly series: Promise<FlatSeries>
  bytes: number
  usedMs: number
}

const bytesMax = 256 << 20
const seriesBytes = 200
const idleMsMax = 150_000
/** The window of a rule with an offset ends before the trial began, and will need the samples that follow. */
const aheadMs = 900_000

export class PastCache {
  readonly #samples: Pick<PrometheusSamples, 'read'>
  readonly #clock: Clock
  readonly #untilMs: number
  readonly #entries = new Map<string, Entry>()

  constructor(samples: Pick<PrometheusSamples, 'read'>, untilMs: number, clock: Clock) {
    this.#samples = samples
    this.#untilMs = untilMs
    this.#clock = clock
    every(clock, idleMsMax / 5, () => {
      for (const [key, { usedMs }] of this.#entries) if (clock.monotonicMs() - usedMs > idleMsMax) this.#entries.delete(key)
    })
  }

  /** The result may also have samples outside of the range. */
  read({ matchers, startMs, endMs: wantedEndMs }: ReadQuery): Promise<FlatSeries> {
    const endMs = Math.min(wantedEndMs, this.#untilMs)
    // Windows of other lengths or offsets have their own entries, so that one that is too large does not fail the others
    const key = `${matchersKey(matchers)} ${Math.round(Math.log2(wantedEndMs - startMs + 1))} ${Math.floor((this.#untilMs - endMs) / aheadMs)}`
    let entry = this.#entries.get(key)
    if (entry === undefined || entry.startMs > startMs || entry.endMs < endMs)
      entry = this.#load(key, { matchers, startMs, endMs: Math.min(endMs + aheadMs, this.#untilMs) })
    entry.usedMs = this.#clock.monotonicMs()
    return entry.series
  }

  #load(key: string, query: ReadQuery): Entry {
    const load = async (): Promise<FlatSeries> => {
      const series = await this.#samples.read(query, new Cancel())
      const bytes = 16 * sampleCount(series) + seriesBytes * series.length
      if (this.#entries.values().reduce((sum, one) => sum + one.bytes, bytes) > bytesMax)
        throw new PromhiveError('TOO_LARGE', `a trial keeps at most ${bytesMax >> 20} MiB of earlier samples for its rules`)
      entry.bytes = bytes
      return flattenSeries(series)
    }
    const entry: Entry = { ...query, series: load(), bytes: 0, usedMs: 0 }
    this.#entries.set(key, entry)
    // What is too large stays so, and must not be requested at every evaluation
    entry.series.catch((thrown: unknown) => hasCode(thrown, 'TOO_LARGE') || this.#entries.delete(key))
    return entry
  }
}
