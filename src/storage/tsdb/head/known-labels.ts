// Caches the label sets of series that queries have returned. A later query gets the same objects. This saves making
// them, and lets it reuse the texts that are cached for these objects (src/core/model/label-texts.ts).
import { labelTexts } from '../../../core/model/label-texts.ts'
import type { Labels } from '../../../core/model/labels.ts'

/** The part of Head that is used here. */
type Series = Readonly<{ seriesRemoved: number; labels(series: number): Labels }>

/** Number of label sets that are kept. More series than this should be read with `Head.labels`. */
export const knownLabelsMax = 1 << 14
/**
 * The memory of a kept set besides its strings: two entries of Maps and an array, and a pointer for each name and
 * value.
 */
const setBytes = { fixed: 128, perText: 8 }

export class KnownLabels {
  readonly #head: Series
  readonly #sets = new Map<number, Labels>()
  /** The head's count of removed series. The cache is emptied when it changes, because their numbers are used again. */
  #seriesRemoved = 0
  #bytes = 0

  constructor(head: Series) {
    this.#head = head
  }

  of(series: number): Labels {
    const { seriesRemoved } = this.#head
    const isFull = this.#sets.size > knownLabelsMax || this.#bytes > labelTexts.bytesMax
    if (this.#seriesRemoved !== seriesRemoved || isFull) {
      this.#bytes = 0
      this.#sets.clear()
      labelTexts.clear()
      this.#seriesRemoved = seriesRemoved
    }

    const cached = this.#sets.get(series)
    if (cached !== undefined) return cached

    const labels = this.#head.labels(series)
    this.#sets.set(series, labels)
    this.#bytes += setBytes.fixed + labels.length * setBytes.perText
    // Says that several responses will use this set, so that its texts are worth caching
    labelTexts.expect(labels)
    return labels
  }
}
