// Knows which handles belong to the same series, so that only series that have really ended get a staleness marker.
//
// A handle can end while its series continues under another: after a reload, if the target changes its format or the
// order of its labels, or if relabelling merges several lines. A marker would then conflict with the sample of the same
// scrape. If that sample has an older timestamp of its own, the marker would even hide it, and the next samples would
// be out of order.
// A handle is the number that the appender returns when a series is opened. Opening equal labels twice gives two
// handles.
import { ByteWriter } from '../../core/base/bytes.ts'
import { growTo } from '../../core/base/grow-column.ts'
import type { Steps } from '../../core/base/steps.ts'
import type { Appender, SeriesHandle } from '../../core/model/appender.ts'
import { encodeLabels, hashRange } from '../../core/model/label-bytes.ts'
import { isStale, isStaleAt } from '../../core/model/staleness.ts'
import type { BatchBuilder } from './batch.ts'

/** Samples that are looked up in one step. */
const stepLength = 1 << 15

const byAppender = new WeakMap<Appender, SeriesIdentities>()

export class SeriesIdentities {
  /** Records the series that are opened through it. */
  readonly appender: Appender
  /** Two hashes of the stored labels for each handle. */
  #hashes = new Uint32Array(0)

  /** All targets share one column, because their handles are interleaved. */
  static of(appender: Appender, hashSeed: number): SeriesIdentities {
    if (!byAppender.has(appender)) byAppender.set(appender, new SeriesIdentities(appender, hashSeed))
    return byAppender.get(appender)!
  }

  private constructor(appender: Appender, hashSeed: number) {
    const encoded = new ByteWriter(1024)
    const record = (handle: SeriesHandle): SeriesHandle => {
      if (handle * 2 + 2 > this.#hashes.length) this.#hashes = growTo(this.#hashes, handle * 3 + 1024)
      this.#hashes[handle * 2] = hashRange(encoded.view, 0, encoded.length, hashSeed)
      // The second hash starts a byte later, because some collisions of words do not depend on the seed
      this.#hashes[handle * 2 + 1] = hashRange(encoded.view, 1, encoded.length, ~hashSeed)
      return handle
    }
    this.appender = {
      open: (labels, isExempt) => {
        encoded.length = 0
        encodeLabels(labels, encoded)
        return record(appender.open(labels, isExempt))
      },
      openBytes: (bytes) => {
        encoded.length = 0
        encoded.raw(bytes)
        return record(appender.openBytes(bytes))
      },
      isRefused: (handle) => appender.isRefused(handle),
      append: (batch) => appender.append(batch),
      release: (handle) => appender.release(handle),
    }
  }

  /**
   * Removes the staleness markers of series that have a sample in the batch.
   * @param tracksTimestamps whether a sample with its own timestamp continues a series too.
   */
  *dropContinued(batch: BatchBuilder, tracksTimestamps: boolean): Steps {
    // `hasEnded` says whether the batch has any staleness marker.
    if (!batch.hasEnded) return
    const { length, handles, bits, times, histograms } = batch
    const entries = length + histograms.length
    const isMarker = (i: number): boolean =>
      i < length ? isStaleAt(bits, i) : isStale(histograms[i - length]!.histogram.sum)
    let markers = 0
    for (let i = 0; i < entries; i++) if (isMarker(i)) markers++
    if (markers === entries) return
    const ended = new Uint32Array(2 ** Math.ceil(Math.log2(markers * 2 + 256)))
    const isContinued = new Uint8Array(ended.length)
    // The first pass enters the series with markers into the hash table `ended`. The second flags those with a sample.
    for (const wantsMarkers of [true, false]) {
      for (let i = 0; i < entries; i++) {
        if (i % stepLength === stepLength - 1) yield
        if (isMarker(i) !== wantsMarkers) continue
        const sample = i < length ? null : histograms[i - length]!
        const handle = sample?.handle ?? handles[i]!
        const slot = this.#slotOf(ended, handle)
        if (wantsMarkers) ended[slot] = handle + 1
        else if (tracksTimestamps || (sample?.timeMs ?? times?.[i] ?? batch.timeMs) === batch.timeMs)
          isContinued[slot] = 1
      }
    }
    batch.drop((isStaleMarker, handle) => isStaleMarker && isContinued[this.#slotOf(ended, handle)] === 1)
  }

  /** In a hash table of handles plus one: the slot of this series, or the empty one where it belongs. */
  #slotOf(table: Uint32Array, handle: SeriesHandle): number {
    const hashes = this.#hashes
    const mask = table.length - 1
    for (let slot = hashes[handle * 2]! & mask; ; slot = (slot + 1) & mask) {
      const other = table[slot]! - 1
      if (other < 0 || (hashes[other * 2] === hashes[handle * 2] && hashes[other * 2 + 1] === hashes[handle * 2 + 1]))
        return slot
    }
  }
}
