// Knows which handles of a target belong to the same series, for jobs with `track_timestamps_staleness`.
//
// A handle can end while its series continues under another: after a reload, or if relabelling merges several lines. Usually the storage
// rejects the staleness marker of such a handle, because the series has a sample at the time of the scrape. But a sample with its own
// timestamp is older, so the marker would be stored. It would hide the series, and the next samples would be out of order.
import type { Appender, SeriesHandle } from '../model/appender.ts'
import { decodeLabels } from '../model/label-bytes.ts'
import type { Labels } from '../model/labels.ts'
import { isStale, isStaleAt } from '../model/staleness.ts'
import type { BatchBuilder } from './batch.ts'
import { labelsIdentity } from './identity.ts'

export class SeriesIdentities {
  /** Records the series that are opened through it. */
  readonly appender: Appender
  readonly #byHandle = new Map<SeriesHandle, number>()

  constructor(appender: Appender) {
    const record = (handle: SeriesHandle, labels: Labels): SeriesHandle => {
      this.#byHandle.set(handle, labelsIdentity(labels))
      return handle
    }
    this.appender = {
      open: (labels, isExempt) => record(appender.open(labels, isExempt), labels),
      openBytes: (bytes) => record(appender.openBytes(bytes), decodeLabels(bytes)),
      isRefused: (handle) => appender.isRefused(handle),
      append: (batch) => appender.append(batch),
      release: (handle) => {
        this.#byHandle.delete(handle)
        appender.release(handle)
      },
    }
  }

  /** Removes the staleness markers of series that have a sample in `scraped`. Both may be the same batch. */
  dropContinued(markers: BatchBuilder, scraped: BatchBuilder): void {
    const ended = new Set<number | undefined>()
    forEachHandle(markers, 'markers', (handle) => ended.add(this.#byHandle.get(handle)))
    if (ended.size === 0) return
    forEachHandle(scraped, 'samples', (handle) => ended.delete(this.#byHandle.get(handle)))
    markers.dropMarkers((handle) => this.#byHandle.has(handle) && !ended.has(this.#byHandle.get(handle)))
  }
}

function forEachHandle(batch: BatchBuilder, kind: 'markers' | 'samples', each: (handle: SeriesHandle) => void): void {
  const wantsMarkers = kind === 'markers'
  for (let i = 0; i < batch.length; i++) if (isStaleAt(batch.bits, i) === wantsMarkers) each(batch.handles[i]!)
  for (const { handle, histogram } of batch.histograms) if (isStale(histogram.sum) === wantsMarkers) each(handle)
}
