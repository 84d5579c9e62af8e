// Caches the metadata that remote write 2.0 sends with each series: the type, help and unit of its metric, as reported
// by targets. An unknown name triggers a refresh. Refreshes back off, because some series never have metadata, such as
// rule results and `up`.
import type { MetricType } from '../../core/model/metadata.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { SentMetadata } from '../../../protocols/remote/write-encode.ts'
import { nextWaitMs } from '../../core/base/back-off.ts'

/** The suffixes that a series may add to the name of its metric family, each with the types that use it. */
const typesBySuffix: Readonly<Record<string, readonly MetricType[]>> = {
  _total: ['counter'],
  _bucket: ['histogram', 'gaugehistogram'],
  _sum: ['histogram', 'summary'],
  _count: ['histogram', 'summary'],
  _created: ['counter', 'histogram', 'summary'],
  _gsum: ['gaugehistogram'],
  _gcount: ['gaugehistogram'],
  _info: ['info'],
}

/**
 * How long metadata is kept after its last report. The staleness markers of a metric are sent after targets stop
 * reporting it.
 */
const retainedMs = 10 * 60_000
/**
 * How long after the start targets may still lack their first scrape: the default scrape interval, plus discovery and a
 * slow scrape.
 */
const firstScrapeMs = 90_000
const firstBackOffMs = 500
/** The least time between two refreshes that `refreshIfOlderThan` causes. */
const refreshPauseMs = 1000

export type SeriesMetadataDependencies = Readonly<{
  metadata: () => Promise<readonly SentMetadata[]>
  clock: Clock
  /** The maximum time between two refreshes while there are unknown names. */
  everyMs: number
}>

export class SeriesMetadata {
  readonly #deps: SeriesMetadataDependencies
  readonly #byFamily = new Map<string, SentMetadata>()
  /** The time of the last report for each family. */
  readonly #reportedMs = new Map<string, number>()
  /** The monotonic time at which the last refresh ended. */
  #refreshEndedMs = -Infinity
  /** The pause before an unknown name triggers the next refresh. */
  #backOffMs = firstBackOffMs
  #runningRefresh: Promise<void> | null = null
  /** The wall time at which the last successful refresh began. */
  #currentAsOfMs = -Infinity
  readonly #startedMs: number
  /** The monotonic time by which all targets are taken to have been scraped. */
  readonly #allScrapedAtMs: number

  constructor(deps: SeriesMetadataDependencies) {
    this.#deps = deps
    this.#startedMs = deps.clock.nowMs()
    this.#allScrapedAtMs = deps.clock.monotonicMs() + firstScrapeMs
  }

  /** The metadata for a series with this name. If none is known, returns null, and may begin a refresh. */
  readonly get = (name: string): SentMetadata | null => {
    const metadata = this.#byFamily.get(name) ?? this.#findBySuffix(name)
    if (metadata === null) this.#refreshUnlessRecent()
    return metadata
  }

  /** Finds the family `x` of a series such as `x_bucket`. */
  #findBySuffix(name: string): SentMetadata | null {
    const suffixStart = name.lastIndexOf('_')
    if (suffixStart <= 0) return null
    const types = typesBySuffix[name.slice(suffixStart)]
    if (types === undefined) return null

    const family = this.#byFamily.get(name.slice(0, suffixStart))
    return family !== undefined && types.includes(family.type) ? family : null
  }

  /**
   * Whether the metadata for a log record that was written at this time may still arrive. It may if the record predates
   * the start of this cache, and targets have yet to be scraped.
   */
  mayStillArrive(appendedMs: number): boolean {
    return appendedMs < this.#startedMs && this.#deps.clock.monotonicMs() < this.#allScrapedAtMs
  }

  /** Refreshes the cache unless it is newer than this wall time. */
  async refreshIfOlderThan(timeMs: number): Promise<void> {
    const { clock } = this.#deps
    if (this.#currentAsOfMs > timeMs) return
    await this.#runningRefresh
    if (this.#currentAsOfMs > timeMs) return

    const remainingMs = this.#refreshEndedMs + refreshPauseMs - clock.monotonicMs()
    if (remainingMs > 0) await clock.sleep(remainingMs)
    await this.#refresh()
  }

  #refreshUnlessRecent(): void {
    if (this.#runningRefresh !== null) return
    if (this.#deps.clock.monotonicMs() - this.#refreshEndedMs >= this.#backOffMs) void this.#refresh()
  }

  #refresh(): Promise<void> {
    const { metadata, clock, everyMs } = this.#deps
    const startedMs = clock.nowMs()
    const finish = (): void => {
      this.#runningRefresh = null
      this.#refreshEndedMs = clock.monotonicMs()
      this.#backOffMs = nextWaitMs(this.#backOffMs, everyMs)
    }

    this.#runningRefresh ??= metadata().then((entries) => {
      for (const entry of entries) {
        this.#byFamily.set(entry.family, entry)
        this.#reportedMs.set(entry.family, startedMs)
      }
      for (const [family, reportedMs] of this.#reportedMs) {
        if (startedMs - reportedMs <= retainedMs) continue
        this.#byFamily.delete(family)
        this.#reportedMs.delete(family)
      }
      this.#currentAsOfMs = startedMs
      finish()
    }, finish)
    return this.#runningRefresh
  }
}
