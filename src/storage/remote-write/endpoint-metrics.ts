// Updates the series that belong to one remote-write endpoint, and removes them with it. metrics.ts registers the
// metrics. A row is a metric's series for one endpoint name and URL. In a hive, each storage shard has its own sender
// with its own EndpointMetrics, so several instances may share a row. An entry is a sample, exemplar or histogram.
import type { WriteBatch } from '../../../protocols/bus/batch-parts.ts'
import type { Numbers } from '../../core/base/metrics.ts'
import { byKind, type DropReason, type RemoteWriteMetrics, type SampleCounts, type SampleKind } from './metrics.ts'

type Row = ReturnType<Numbers['labels']>

const kinds = ['samples', 'exemplars', 'histograms'] as const
const metadataFields = ['type', 'unit', 'help'] as const

/** Prometheus' names for its types of records. */
const recordTypes = ['series', 'samples', 'exemplars', 'histogram_samples'] as const

/** The metrics of one endpoint. */
export class EndpointMetrics {
  readonly all: RemoteWriteMetrics
  readonly pending: Readonly<Record<SampleKind, Row>>
  readonly #nameAndUrl: readonly [name: string, url: string]
  readonly #total: Readonly<Record<SampleKind, Row>>
  readonly #dropped = new Map<DropReason, Readonly<Record<SampleKind, Row>>>()
  /** The entries read from the log, by all senders of this row together. */
  readonly #read: Record<SampleKind, number>
  /** Counters in the order of `recordTypes`. */
  readonly #records: readonly Row[]
  /** Counters for type, unit and help of samples, then of histograms. */
  readonly #described: readonly Row[]
  /** This endpoint's part of gauges that several endpoints share. */
  readonly #shares = new Map<Numbers, number>()
  /**
   * The endpoint chooses its number of parallel senders from these fields. `out`: samples and histograms that were sent
   * or rejected. `outMs`: the time this took. `droppedByRules`: those dropped by relabeling.
   */
  out = 0
  outMs = 0
  droppedByRules = 0
  /** The time of the newest sample that was sent; 0 if there is none. */
  highestSentMs = 0

  /**
   * @param isVersion2 true for remote write 2.0, which counts samples with metadata. Version 1 counts separately sent
   * metadata.
   */
  constructor(all: RemoteWriteMetrics, name: string, url: string, isVersion2 = false) {
    this.all = all
    this.#nameAndUrl = [name, url]
    this.#read = all.begin(name, url)
    this.pending = byKind((kind) => all.pending[kind].labels(name, url))
    this.#total = byKind((kind) => all.total[kind].labels(name, url))

    // `labels` creates a series, so that it is exposed as 0 before its first change
    for (const kind of kinds) {
      all.failed[kind].labels(name, url)
      all.retried[kind].labels(name, url)
    }
    for (const one of [all.bytes, all.enqueueRetries]) one.labels(name, url)
    if (!isVersion2)
      for (const one of [all.metadata, all.metadataFailed, all.metadataRetried, all.metadataBytes])
        one.labels(name, url)
    this.#described = isVersion2
      ? [all.described.samples, all.described.histograms].flatMap((one) =>
          metadataFields.map((field) => one.labels(name, url, field)),
        )
      : []
    this.#records = recordTypes.map((type) => all.recordsRead.labels(name, type))
    for (const one of Object.values(all.watcher)) one.labels(name)
    all.highestSent.labels(name, url)
    all.highestRead.labels(name, url)
    all.duration.labels(name, url)
    this.drop({ samples: 0, exemplars: 0, histograms: 0 }, 'too_old')
  }

  /** This endpoint's row of a metric. */
  of(metric: Numbers): Row {
    return metric.labels(...this.#nameAndUrl)
  }

  /**
   * Sets this endpoint's part of a gauge. In a hive, the senders of several shards share a row, which contains their
   * sum.
   */
  share(metric: Numbers, value: number): void {
    this.of(metric).inc(value - (this.#shares.get(metric) ?? 0))
    this.#shares.set(metric, value)
  }

  /**
   * Counts entries that were read from the log. All endpoints read the same entries, so the total is that of the most
   * advanced endpoint.
   */
  read(kind: SampleKind, count: number): void {
    const all = this.all.read[kind]
    this.#read[kind] += count
    if (this.#read[kind] > all.value) all.set(this.#read[kind])
  }

  /** Counts a record of the log as several of Prometheus' records, one for each type that it contains. */
  readRecord({ announcements, length, exemplars, histograms }: WriteBatch): void {
    const [series, samples, withExemplars, withHistograms] = this.#records
    if (announcements.length > 0) series!.inc()
    if (length > 0) samples!.inc()
    if (exemplars.length > 0) withExemplars!.inc()
    if (histograms.length > 0) withHistograms!.inc()
  }

  failedToRead(): void {
    this.all.watcher.decodeFailures.labels(this.#nameAndUrl[0]).inc()
  }

  /** Sets the number of the segment that is being read. */
  showSegment(segment: number): void {
    this.all.segment.labels(this.#nameAndUrl[0]).set(segment)
  }

  drop(counts: SampleCounts, reason: DropReason): void {
    let cells = this.#dropped.get(reason)
    if (cells === undefined) {
      cells = byKind((kind) => this.all.dropped[kind].labels(...this.#nameAndUrl, reason))
      this.#dropped.set(reason, cells)
    }
    for (const kind of kinds) cells[kind].inc(counts[kind])
    if (reason === 'dropped_series') this.droppedByRules += counts.samples + counts.histograms
  }

  /** Counts an attempt, successful or not. */
  sent(tookMs: number, bytes: number): void {
    this.all.duration.labels(...this.#nameAndUrl).observe(tookMs / 1000)
    this.of(this.all.bytes).inc(bytes)
  }

  /**
   * Counts the metadata of a request, whether or not it succeeds.
   * @param described counts by the set of fields that were sent (bit 0: type, 1: unit, 2: help): eight entries for
   * samples, then eight for histograms.
   */
  describe(described: Uint32Array): void {
    for (const [i, cell] of this.#described.entries()) {
      // The counter of one field gets the sum over all sets that include the field
      const bit = 1 << (i % 3)
      const first = i < 3 ? 0 : 8
      let count = 0
      for (let fields = 1; fields < 8; fields++) if ((fields & bit) !== 0) count += described[first + fields]!
      cell.inc(count)
    }
  }

  succeeded(counts: SampleCounts, newestMs: number, tookMs: number): void {
    for (const kind of kinds) this.#total[kind].inc(counts[kind])
    this.out += counts.samples + counts.histograms
    this.outMs += tookMs

    if (newestMs <= this.highestSentMs) return
    this.highestSentMs = newestMs
    const row = this.of(this.all.highestSent)
    if (newestMs / 1000 > row.value) row.set(newestMs / 1000)
  }

  /** Counts entries that were rejected permanently. The total of sent entries includes them. */
  failed(counts: SampleCounts, tookMs: number): void {
    for (const kind of kinds) {
      this.#total[kind].inc(counts[kind])
      this.of(this.all.failed[kind]).inc(counts[kind])
    }
    this.out += counts.samples + counts.histograms
    this.outMs += tookMs
  }

  retry(counts: SampleCounts): void {
    for (const kind of kinds) this.of(this.all.retried[kind]).inc(counts[kind])
  }

  /** Must be called when the endpoint has been removed. */
  remove(): void {
    const { all } = this
    const [name, url] = this.#nameAndUrl
    for (const metric of this.#shares.keys()) this.share(metric, 0)
    // The series stay while another sender of the hive's shards uses them
    if (!all.end(name, url)) return

    for (const kind of kinds) {
      for (const metric of [all.total, all.failed, all.retried, all.pending]) metric[kind].remove(name, url)
      for (const reason of this.#dropped.keys()) all.dropped[kind].remove(name, url, reason)
    }
    const own = [
      all.metadata,
      all.metadataFailed,
      all.metadataRetried,
      all.enqueueRetries,
      all.highestRead,
      all.highestSent,
      all.capacity,
      all.shards,
      all.shardsMax,
      all.shardsMin,
      all.shardsDesired,
      all.bytes,
      all.metadataBytes,
      all.samplesPerSend,
    ]
    for (const metric of own) metric.remove(name, url)
    for (const one of Object.values(all.described)) for (const field of metadataFields) one.remove(name, url, field)
    all.duration.remove(name, url)
    all.segment.remove(name)
    for (const type of recordTypes) all.recordsRead.remove(name, type)
    for (const one of Object.values(all.watcher)) one.remove(name)
  }
}
