// Collects the pieces of each series, which arrive from many blocks in any order, and packs them so that threads can share them.
import type { Histogram } from '../model/histogram.ts'
import { labelsKey, type Labels } from '../model/labels.ts'
import { SampleColumns } from '../model/samples.ts'
import { endAt, joinCounters } from './downsampling/counters.ts'
import { chosen } from './replicas.ts'
import { thinOut, type LookedAt } from './thinning.ts'
import { mergeInto } from '../tsdb/query/merged-source.ts'

/** One series; its columns may lie in memory that threads share. */
export type HistorySeries = Readonly<{
  labels: Labels
  times: Float64Array
  values: Float64Array
  histograms: readonly (Histogram | null)[] | null
  /** How many scraped samples each sample stands for; null: one. */
  weights: Float64Array | null
}>

/** The samples of one series in one block. */
type Piece = Readonly<{
  startMs: number
  times: Float64Array
  bits: Uint32Array
  histograms: (Histogram | null)[] | null
  weights: Float64Array | null
  /** Whether the values continue to grow over counter resets, as in downsampled blocks. */
  isAddedUp: boolean
  /** Which replica wrote the piece, if several servers scrape the same targets. */
  replica: number
}>

export class GatheredSeries {
  readonly #series = new Map<string, { labels: Labels; pieces: Piece[] }>()
  /** Number of samples in all pieces. */
  samples = 0

  /** Copies the samples into the series with these labels. */
  add(
    labels: Labels,
    replica: number,
    startMs: number,
    { length, times, bits, histograms, weights }: SampleColumns,
    isAddedUp = false,
  ): void {
    const key = labelsKey(labels)
    let series = this.#series.get(key)
    if (series === undefined) this.#series.set(key, (series = { labels, pieces: [] }))
    if (length === 0) return
    this.samples += length
    series.pieces.push({
      startMs,
      times: times.slice(0, length),
      bits: bits.slice(0, length * 2),
      histograms,
      weights: weights?.slice(0, length) ?? null,
      isAddedUp,
      replica,
    })
  }

  get size(): number {
    return this.#series.size
  }

  labels(): Labels[] {
    return Array.from(this.#series.values(), ({ labels }) => labels)
  }

  /**
   * Of samples with the same time, the one from the block that begins last is kept.
   * @param lookedAt the samples that the query reads; if several replicas have written a series, other samples are dropped after merging.
   */
  packed(lookedAt: LookedAt | null): HistorySeries[] {
    const all = new Float64Array(new SharedArrayBuffer(this.samples * 16))
    let at = 0
    const out: HistorySeries[] = []
    for (const { labels, pieces } of this.#series.values()) {
      if (pieces.length === 0) continue
      const byReplica = [...Map.groupBy(pieces, ({ replica }) => replica).entries()].sort(([a], [b]) => a - b)
      const whole = byReplica.map(([, theirs]) => joinPieces(theirs)).reduce(chosen)
      if (byReplica.length > 1 && lookedAt !== null) thinOut(whole, lookedAt)
      const { length, histograms, weights } = whole
      const times = all.subarray(at, at + length)
      const values = all.subarray(at + length, at + length * 2)
      times.set(whole.times.subarray(0, length))
      // copied as bits, because copying them as floats could change staleness markers
      new Uint32Array(values.buffer, values.byteOffset, length * 2).set(whole.bits.subarray(0, length * 2))
      at += length * 2
      out.push({ labels, times, values, histograms: histograms?.slice(0, length) ?? null, weights: weights?.slice(0, length) ?? null })
    }
    return out
  }
}

const part = new SampleColumns()

/** All samples that one server has written of a series. */
function joinPieces(pieces: Piece[]): SampleColumns {
  const whole = new SampleColumns()
  pieces.sort((a, b) => a.startMs - b.startMs)
  if (pieces.some(({ isAddedUp, histograms }) => isAddedUp && histograms === null)) endAt(whole, joinCounters(filled(part, pieces), whole))
  else for (const one of filled(part, pieces)) mergeInto(whole, one)
  return whole
}

/** Yields the pieces one by one, each copied into the same columns. */
function* filled(columns: SampleColumns, pieces: readonly Piece[]): Generator<SampleColumns> {
  for (const { times, bits, histograms, weights } of pieces) {
    columns.clear()
    columns.reserve(times.length)
    columns.times.set(times)
    columns.bits.set(bits)
    columns.length = times.length
    columns.histograms = histograms
    columns.weights = weights
    yield columns
  }
}
