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
  /** Number of series that had been removed when the first set was kept. Numbers of removed series are used again. */
  #removed = 0
  #bytes = 0

  constructor(head: Series) {
    this.#head = head
  }

  of(series: number): Labels {
    const { seriesRemoved } = this.#head
    if (this.#removed !== seriesRemoved || this.#sets.size > knownLabelsMax || this.#bytes > labelTexts.bytesMax) {
      this.#bytes = 0
      this.#sets.clear()
      labelTexts.clear()
      this.#removed = seriesRemoved
    }
    const known = this.#sets.get(series)
    if (known !== undefined) return known
    const labels = this.#head.labels(series)
    this.#sets.set(series, labels)
    this.#bytes += setBytes.fixed + labels.length * setBytes.perText
    // Says that several responses will use this set, so that its texts are worth caching
    labelTexts.expect(labels)
    return labels
  }
}
