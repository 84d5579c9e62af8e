// Makes the samples of one series from its chunks in many blocks.
//
//   for each replica: chunks of its blocks ─▶ points, joined with local samples ─▶ gaps filled from the next replica ─▶ resampled
import { firstAtOrBeyond } from '../kernels/counter.ts'
import { firstAfter } from '../kernels/window.ts'
import { forgetResets } from '../model/histogram-reset.ts'
import { moveSample, SampleColumns } from '../model/samples.ts'
import { isStaleAt } from '../model/staleness.ts'
import { copySample } from '../tsdb/chunks/encode.ts'
import { mergeInto } from '../tsdb/query/merged-source.ts'
import type { BlockPart, TimeRange } from './cover.ts'
import { alignToWindows, endAt, joinCounters } from './downsampling/counters.ts'
import type { Aggregate } from './downsampling/downsampled.ts'
import { Spreader, type LookedAt } from './downsampling/spread.ts'
import { Points } from './points.ts'
import { continueCounter } from './replica-counters.ts'
import { chooseRuns, isGapless } from './replicas.ts'

/** What a query does with the samples in a closed range. */
export type SampleUse = TimeRange &
  Readonly<{
    /** Which samples the steps read; null: all, as they are stored. */
    lookedAt: LookedAt | null
    /** Which value of each window is read where samples are downsampled. */
    aggregate: Aggregate
    /** Whether a falling value means a counter reset. */
    isCounter: boolean
  }>

/** The chunks of a series in one part of a block. */
export type Piece = Readonly<{
  part: BlockPart
  /** Equal for the pieces of one server. This server is replica 0. */
  replica: number
  decode(aggregate: Aggregate | 'count', into: SampleColumns): void
}>

export class SeriesSamples {
  readonly #use: SampleUse
  #spreader: Spreader | null = null
  #merged = new Points()
  #spare = new Points()
  readonly #other = new Points()
  readonly #piece = new SampleColumns()

  constructor(use: SampleUse) {
    this.#use = use
  }

  /** @param pieces by replica, then by start. @param local the samples in this server's storage; null if it has none. */
  read(pieces: readonly Piece[], local: SampleColumns | null, into: SampleColumns): void {
    const replicas = [...Map.groupBy(pieces, ({ replica }) => replica).values()]
    if (local !== null && pieces[0]?.replica !== 0) replicas.unshift([])
    const hasReplicas = replicas.length > 1
    this.#readReplica(replicas[0] ?? [], local, hasReplicas, this.#merged)
    for (const replica of replicas.slice(1)) {
      if (isGapless(this.#merged, this.#use)) break
      this.#readReplica(replica, null, hasReplicas, this.#other)
      this.#fillGaps()
    }
    const { lookedAt, aggregate } = this.#use
    const merged = this.#merged
    into.clear()
    if (merged.resolutions === null || lookedAt === null) mergeInto(into, merged.columns)
    else (this.#spreader ??= new Spreader(lookedAt, aggregate === 'counter')).spread(merged, into)
  }

  #readReplica(pieces: readonly Piece[], local: SampleColumns | null, hasReplicas: boolean, into: Points): void {
    const { aggregate, isCounter } = this.#use
    const { columns } = into
    into.clear()
    const coarseEnd = pieces.findLastIndex(({ part }) => part.block.resolutionMs > 0) + 1
    if (aggregate === 'counter') this.#readCounter(pieces.slice(0, coarseEnd), columns)
    else for (const piece of pieces.slice(0, coarseEnd)) this.#append(piece, columns)
    const coarseUntilMs = columns.length > 0 ? columns.times[columns.length - 1]! : -Infinity
    for (const piece of pieces.slice(coarseEnd)) this.#append(piece, columns)
    // Local samples that a downsampled point already stands for would count twice
    if (local !== null) mergeInto(columns, coarseEnd === 0 ? local : this.#after(local, coarseUntilMs))
    if (isCounter && hasReplicas) removeMarkers(columns)
    for (const piece of pieces.slice(0, coarseEnd)) {
      const { startMs, endMs, block } = piece.part
      if (block.resolutionMs === 0) continue
      const from = firstAtOrBeyond(columns.times, 0, columns.length, startMs)
      const to = firstAfter(columns.times, from, columns.length, Math.min(endMs, coarseUntilMs))
      into.setResolution(from, to, block.resolutionMs)
      if (hasReplicas && aggregate !== 'average') this.#weigh(piece, from, to, columns)
    }
    if (aggregate === 'counter') alignToWindows(into)
  }

  #append(piece: Piece, into: SampleColumns): void {
    if (into.length === 0 || piece.part.startMs > into.times[into.length - 1]!) return piece.decode(this.#use.aggregate, into)
    this.#piece.clear()
    piece.decode(this.#use.aggregate, this.#piece)
    mergeInto(into, this.#piece)
  }

  /** Makes one counter without resets, which ends with its true value, so that raw samples can follow. */
  #readCounter(pieces: readonly Piece[], into: SampleColumns): void {
    const all = this.#piece
    all.clear()
    for (const piece of pieces) piece.decode('counter', all)
    if (all.histograms === null) return endAt(into, joinCounters(all, into))
    for (let i = 0; i < all.length; i++) if (into.length === 0 || all.times[i]! > into.times[into.length - 1]!) copySample(all, i, into)
  }

  /** Gives the points [from, to) their numbers of samples, which show the replica that has more of a window. */
  #weigh(piece: Piece, from: number, to: number, columns: SampleColumns): void {
    const counts = this.#piece
    counts.clear()
    piece.decode('count', counts)
    for (let i = from, j = 0; i < to; i++) {
      while (j < counts.length && counts.times[j]! < columns.times[i]!) j++
      columns.weigh(i, j < counts.length && counts.times[j] === columns.times[i] ? counts.values[j]! : 0)
    }
  }

  #after(samples: SampleColumns, timeMs: number): SampleColumns {
    const later = this.#piece
    later.clear()
    for (let i = firstAfter(samples.times, 0, samples.length, timeMs); i < samples.length; i++) copySample(samples, i, later)
    return later
  }

  #fillGaps(): void {
    const runs = chooseRuns(this.#merged, this.#other, this.#use)
    if (!runs.some(({ replica }) => replica === this.#other)) return
    const filled = this.#spare
    filled.clear()
    for (const { replica, from, to } of runs) filled.append(replica, from, to)
    forgetResets(filled.columns, 0)
    if (this.#use.isCounter) continueCounter(filled.columns, runs)
    this.#spare = this.#merged
    this.#merged = filled
  }
}

/** Range functions ignore staleness markers. */
function removeMarkers(columns: SampleColumns): void {
  const { values, bits, length } = columns
  let kept = 0
  for (let i = 0; i < length; i++) if (values[i] === values[i] || !isStaleAt(bits, i)) moveSample(columns, i, kept++)
  columns.length = kept
  if (columns.histograms !== null) columns.histograms.length = kept
}
