// Caches the metadata that remote write 2.0 sends with each series: the type, help and unit of its metric, as reported
// by targets. An unknown name triggers a refresh. Refreshes back off, because some series never have metadata, such as
// rule results and `up`.
import type { MetricType } from '../../core/model/metadata.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { SentMetadata } from '../../../protocols/remote/write-encode.ts'
import { nextWaitMs } from '../../core/base/back-off.ts'

/** The suffixes that series may have in addition to their family's name. */
const suffixes: Readonly<Record<string, readonly MetricType[]>> = {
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
const keptMs = 10 * 60_000
/**
 * How long after the start targets may still lack their first scrape: the default scrape interval, plus discovery and a
 * slow scrape.
 */
const firstScrapeMs = 90_000

export type SeriesMetadataDependencies = Readonly<{
  metadata: () => Promise<readonly SentMetadata[]>
  clock: Clock
  /** The maximum time between two refreshes while there are unknown names. */
  everyMs: number
}>

export class SeriesMetadata {
  readonly #deps: SeriesMetadataDependencies
  readonly #known = new Map<string, SentMetadata>()
  /** The time of the last report for each family. */
  readonly #reportedMs = new Map<string, number>()
  /** The monotonic time at which the last refresh ended. */
  #askedMs = -Infinity
  /** The pause before an unknown name triggers the next refresh. */
  #waitMs = 500
  #asking: Promise<void> | null = null
  /** The start time of the last successful refresh. */
  #knownMs = -Infinity
  readonly #startedMs: number
  /** The monotonic time by which all targets are taken to have been scraped. */
  readonly #scrapedMs: number

  constructor(deps: SeriesMetadataDependencies) {
    this.#deps = deps
    this.#startedMs = deps.clock.nowMs()
    this.#scrapedMs = deps.clock.monotonicMs() + firstScrapeMs
  }

  /** The metadata for a series with this name; null if it is not known yet, or doesn't exist. */
  readonly of = (name: string): SentMetadata | null => {
    const known = this.#known.get(name) ?? this.#family(name)
    if (known === null) this.#request()
    return known
  }

  #family(name: string): SentMetadata | null {
    const cut = name.lastIndexOf('_')
    const types = cut > 0 ? suffixes[name.slice(cut)] : undefined
    const family = types === undefined ? undefined : this.#known.get(name.slice(0, cut))
    return family !== undefined && types!.includes(family.type) ? family : null
  }

  /**
   * Whether metadata for a record of this time may still arrive, because it predates the start and targets have yet to
   * be scraped.
   */
  mayLack(appendedMs: number): boolean {
    return appendedMs < this.#startedMs && this.#deps.clock.monotonicMs() < this.#scrapedMs
  }

  /**
   * Refreshes the cache unless it is newer than this wall-clock time. Waits so as to refresh at most once per second.
   */
  async since(appendedMs: number): Promise<void> {
    const { clock } = this.#deps
    if (this.#knownMs > appendedMs) return
    await this.#asking
    if (this.#knownMs > appendedMs) return
    const leftMs = this.#askedMs + 1000 - clock.monotonicMs()
    if (leftMs > 0) await clock.sleep(leftMs)
    await this.#requestNow()
  }

  #request(): void {
    if (this.#asking === null && this.#deps.clock.monotonicMs() - this.#askedMs >= this.#waitMs) void this.#requestNow()
  }

  #requestNow(): Promise<void> {
    const { metadata, clock, everyMs } = this.#deps
    const startedMs = clock.nowMs()
    const done = (): void => {
      this.#asking = null
      this.#askedMs = clock.monotonicMs()
      this.#waitMs = nextWaitMs(this.#waitMs, everyMs)
    }
    this.#asking ??= metadata().then((all) => {
      for (const one of all) {
        this.#known.set(one.family, one)
        this.#reportedMs.set(one.family, startedMs)
      }
      for (const [family, reportedMs] of this.#reportedMs) {
        if (startedMs - reportedMs <= keptMs) continue
        this.#known.delete(family)
        this.#reportedMs.delete(family)
      }
      this.#knownMs = startedMs
      done()
    }, done)
    return this.#asking
  }
}
