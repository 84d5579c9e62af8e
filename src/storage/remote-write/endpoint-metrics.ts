// Updates the series that belong to one remote-write endpoint, and removes them with it. metrics.ts registers the
// metric families. In a hive, each storage shard has its own sender with its own EndpointMetrics, so several instances
// may share the series of one endpoint name and URL. An entry is a sample, exemplar or histogram.
import type { WriteBatch } from '../../../protocols/bus/batch-parts.ts'
import type { Numbers } from '../../core/base/metrics.ts'
import { byKind, type DropReason, type RemoteWriteMetrics, type SampleCounts, type SampleKind } from './metrics.ts'

/** One series of a family of counters or gauges. */
type Series = ReturnType<Numbers['labels']>

const kinds = ['samples', 'exemplars', 'histograms'] as const

const metadataFields = ['type', 'unit', 'help'] as const
/** Each metadata field is either sent or not. */
const fieldCombinations = 2 ** metadataFields.length

/** Prometheus' names for its types of records. */
const recordTypes = ['series', 'samples', 'exemplars', 'histogram_samples'] as const

/** The metrics of one endpoint. */
export class EndpointMetrics {
  /** The metric families that all endpoints share. */
  readonly families: RemoteWriteMetrics
  readonly pending: Readonly<Record<SampleKind, Series>>
  readonly #name: string
  readonly #url: string
  readonly #total: Readonly<Record<SampleKind, Series>>
  readonly #dropped = new Map<DropReason, Readonly<Record<SampleKind, Series>>>()
  /** The entries read from the log, by all senders with this name and URL together. */
  readonly #readCounts: Record<SampleKind, number>
  /** Counters in the order of `recordTypes`. */
  readonly #recordCounters: readonly Series[]
  /** Counters for type, unit and help of samples, then of histograms. */
  readonly #metadataCounters: readonly Series[]
  /** This sender's part of gauges that several senders share. */
  readonly #shares = new Map<Numbers, number>()

  // write-shard-count.ts chooses the number of parallel senders from the next three fields, and resets them.
  /** The samples and histograms that were accepted or rejected. */
  sentCount = 0
  /** The time that it took to send them. */
  sendingMs = 0
  droppedByRelabeling = 0

  /** The time of the newest sample that was sent; 0 if there is none. */
  highestSentMs = 0
  /** Whether a request was refused, even a repeated one, whose samples the receiver may have. */
  hasRejected = false

  /**
   * @param isVersion2 true for remote write 2.0, which counts samples with metadata. Version 1 counts separately sent
   * metadata.
   */
  constructor(families: RemoteWriteMetrics, name: string, url: string, isVersion2 = false) {
    this.families = families
    this.#name = name
    this.#url = url
    this.#readCounts = families.addSender(name, url)
    this.pending = byKind((kind) => families.pending[kind].labels(name, url))
    this.#total = byKind((kind) => families.total[kind].labels(name, url))

    // `labels` creates a series, so that it is exposed as 0 before its first change
    for (const kind of kinds) {
      families.failed[kind].labels(name, url)
      families.retried[kind].labels(name, url)
    }
    for (const family of [families.bytes, families.enqueueRetries, families.denied]) family.labels(name, url)

    if (isVersion2) {
      const { samples, histograms } = families.withMetadata
      this.#metadataCounters = [samples, histograms].flatMap((family) =>
        metadataFields.map((field) => family.labels(name, url, field)),
      )
    } else {
      const { metadata, metadataFailed, metadataRetried, metadataBytes } = families
      for (const family of [metadata, metadataFailed, metadataRetried, metadataBytes]) family.labels(name, url)
      this.#metadataCounters = []
    }

    this.#recordCounters = recordTypes.map((type) => families.recordsRead.labels(name, type))
    for (const family of Object.values(families.watcher)) family.labels(name)
    families.highestSent.labels(name, url)
    families.highestRead.labels(name, url)
    families.duration.labels(name, url)
    this.countDropped({ samples: 0, exemplars: 0, histograms: 0 }, 'too_old')
  }

  /** Whether samples wait because the endpoint denies requests (post.ts). */
  get isDenied(): boolean {
    return this.#shares.get(this.families.denied) === 1
  }

  set isDenied(isDenied: boolean) {
    this.setShare(this.families.denied, Number(isDenied))
  }

  /** This endpoint's series of a metric family. */
  series(family: Numbers): Series {
    return family.labels(this.#name, this.#url)
  }

  /** Sets this sender's part of a gauge. In a hive, the gauge shows the sum over the senders of several shards. */
  setShare(gauge: Numbers, value: number): void {
    this.series(gauge).inc(value - (this.#shares.get(gauge) ?? 0))
    this.#shares.set(gauge, value)
  }

  /**
   * Counts entries that were read from the log. All endpoints read the same entries, so the total is that of the most
   * advanced endpoint.
   */
  countRead(kind: SampleKind, count: number): void {
    const total = this.families.read[kind]
    this.#readCounts[kind] += count
    if (this.#readCounts[kind] > total.value) total.set(this.#readCounts[kind])
  }

  /** Counts a record of the log as several of Prometheus' records, one for each type that it contains. */
  countRecord({ announcements, length: floatCount, exemplars, histograms }: WriteBatch): void {
    const [withSeries, withFloats, withExemplars, withHistograms] = this.#recordCounters
    if (announcements.length > 0) withSeries!.inc()
    if (floatCount > 0) withFloats!.inc()
    if (exemplars.length > 0) withExemplars!.inc()
    if (histograms.length > 0) withHistograms!.inc()
  }

  countUnreadableRecord(): void {
    this.families.watcher.decodeFailures.labels(this.#name).inc()
  }

  /** Sets the number of the segment that is being read. */
  showSegment(segment: number): void {
    this.families.segment.labels(this.#name).set(segment)
  }

  countDropped(counts: SampleCounts, reason: DropReason): void {
    const counters = this.#dropped.getOrInsertComputed(reason, () =>
      byKind((kind) => this.families.dropped[kind].labels(this.#name, this.#url, reason)),
    )
    for (const kind of kinds) counters[kind].inc(counts[kind])
    if (reason === 'dropped_series') this.droppedByRelabeling += counts.samples + counts.histograms
  }

  /** Counts an attempt to send a request, successful or not. */
  countAttempt(tookMs: number, bytes: number): void {
    this.families.duration.labels(this.#name, this.#url).observe(tookMs / 1000)
    this.series(this.families.bytes).inc(bytes)
  }

  /**
   * Counts the metadata of a request, whether or not it succeeds.
   * @param countsByFields how many entries were sent with each combination of fields. An index has a bit for each of
   * `metadataFields`. All combinations for samples come first, and then those for histograms.
   */
  countMetadata(countsByFields: Uint32Array): void {
    for (const [i, counter] of this.#metadataCounters.entries()) {
      const fieldBit = 1 << (i % metadataFields.length)
      const isForSamples = i < metadataFields.length
      const firstIndex = isForSamples ? 0 : fieldCombinations

      // The counter of one field gets the sum over all combinations that include the field
      let count = 0
      for (let combination = 1; combination < fieldCombinations; combination++)
        if ((combination & fieldBit) !== 0) count += countsByFields[firstIndex + combination]!
      counter.inc(count)
    }
  }

  countAccepted(counts: SampleCounts, newestMs: number, tookMs: number): void {
    for (const kind of kinds) this.#total[kind].inc(counts[kind])
    this.sentCount += counts.samples + counts.histograms
    this.sendingMs += tookMs

    if (newestMs <= this.highestSentMs) return
    this.highestSentMs = newestMs
    const highestSent = this.series(this.families.highestSent)
    if (newestMs / 1000 > highestSent.value) highestSent.set(newestMs / 1000)
  }

  /** Counts entries that were rejected permanently. The total of sent entries includes them. */
  countRejected(counts: SampleCounts, tookMs: number): void {
    for (const kind of kinds) {
      this.#total[kind].inc(counts[kind])
      this.series(this.families.failed[kind]).inc(counts[kind])
    }
    this.sentCount += counts.samples + counts.histograms
    this.sendingMs += tookMs
  }

  countRetried(counts: SampleCounts): void {
    for (const kind of kinds) this.series(this.families.retried[kind]).inc(counts[kind])
  }

  /** Must be called when the endpoint has been removed. */
  remove(): void {
    const { families } = this
    const name = this.#name
    const url = this.#url
    for (const gauge of this.#shares.keys()) this.setShare(gauge, 0)

    // The series stay while the sender of another shard of the hive uses them
    const wasLastSender = families.removeSender(name, url)
    if (!wasLastSender) return

    for (const kind of kinds) {
      for (const familyByKind of [families.total, families.failed, families.retried, families.pending])
        familyByKind[kind].remove(name, url)
      for (const reason of this.#dropped.keys()) families.dropped[kind].remove(name, url, reason)
    }

    const labeledByNameAndUrl = [
      families.metadata,
      families.metadataFailed,
      families.metadataRetried,
      families.enqueueRetries,
      families.highestRead,
      families.highestSent,
      families.capacity,
      families.shards,
      families.shardsMax,
      families.shardsMin,
      families.shardsDesired,
      families.bytes,
      families.metadataBytes,
      families.samplesPerSend,
      families.denied,
    ]
    for (const family of labeledByNameAndUrl) family.remove(name, url)
    for (const family of Object.values(families.withMetadata))
      for (const field of metadataFields) family.remove(name, url, field)
    families.duration.remove(name, url)
    families.segment.remove(name)
    for (const type of recordTypes) families.recordsRead.remove(name, type)
    for (const family of Object.values(families.watcher)) family.remove(name)
  }
}
