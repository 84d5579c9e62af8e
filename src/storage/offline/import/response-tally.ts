// Decides whether a response without an end marker is complete, from a repeat that was requested in two halves of time.
//
// The halves usually have the same number of samples. But a source that deduplicates returns the last sample of each
// interval within the request, so the older half may end with one more sample of each series. That never changes a
// series' newest sample, whereas a response that is cut off always lacks the newest sample of some series.
import { crc32c } from '../../../core/base/crc32c.ts'
import type { Labels } from '../../../core/model/labels.ts'
import type { SampleColumns } from '../../../core/model/samples.ts'

export class ResponseTally {
  /** The samples within the requested range. */
  samples = 0
  /** The newest time of each series, by a checksum of its labels, which takes far less memory than they do. */
  readonly #newestMs = new Map<number, number>()

  /** @param columns as received: the source may have kept a sample just after the range instead of one within it. */
  noteNewest(labels: Labels, { times, length }: SampleColumns): void {
    const checksum = crc32c(Buffer.from(labels.join('\0'))) | 0
    let newestMs = this.#newestMs.get(checksum) ?? -Infinity
    for (let i = 0; i < length; i++) newestMs = Math.max(newestMs, times[i]!)
    this.#newestMs.set(checksum, newestMs)
  }

  isConfirmedBy(repeat: ResponseTally): boolean {
    const surplus = repeat.samples - this.samples
    if (surplus === 0) return true
    if (surplus < 0 || surplus > this.#newestMs.size) return false
    return repeat.#newestMs.entries().every(([checksum, newestMs]) => this.#newestMs.get(checksum) === newestMs)
  }
}
