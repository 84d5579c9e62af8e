// Writes samples of the past as blocks, in Prometheus' format. Source: prometheus cmd/promtool/backfill.go.
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { compareLabels, type Labels } from '../../../core/model/labels.ts'
import type { SampleColumns } from '../../../core/model/samples.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { newCompaction, type BlockMeta } from '../../tsdb/block/meta.ts'
import { BlockWriter } from '../../tsdb/block/writer.ts'
import { encodeChunks } from '../../tsdb/chunks/encode.ts'
import { blockRanges } from '../../tsdb/compact/plan.ts'
import { inOrder } from '../database.ts'

const defaultBlockMs = 2 * 3_600_000

export type BackfillOptions = Readonly<{
  outputDirectory: string
  /** --max-block-duration; 0 = two hours. */
  maxBlockMs: number
  /** Makes blocks of exactly `maxBlockMs` (at least two hours), even if Prometheus never uses that length. */
  asGiven?: boolean
}>

export type BackfillDependencies = Readonly<{
  disk: Disk
  newUlid(): string
  /** Series number `position` of `count` has been added to the block that begins at `minTimeMs`. */
  onSeries(minTimeMs: number, position: number, count: number): void
  onBlock?(meta: BlockMeta): void
}>

/** A series with its samples in the given order. */
export type BackfillSeries = { readonly labels: Labels; readonly columns: SampleColumns }

/** Writes samples as blocks of the same length, one for each range with samples. */
export class BackfillBlocks {
  readonly written: BlockMeta[] = []
  readonly blockMs: number
  readonly #options: BackfillOptions
  readonly #deps: BackfillDependencies

  constructor(options: BackfillOptions, deps: BackfillDependencies) {
    this.#options = options
    this.#deps = deps
    this.blockMs =
      options.asGiven === true ? Math.max(defaultBlockMs, options.maxBlockMs) : compatibleBlockMs(options.maxBlockMs)
  }

  /** Samples may be in any order. Among samples with the same time, the first one counts. */
  write(series: readonly BackfillSeries[]): void {
    // `at` is the index of the series' first sample that is not written yet. Each round below writes one block
    const sorted = series.map(({ labels, columns }) => ({ labels, columns: inOrder(columns), at: 0 }))
    sorted.sort((a, b) => compareLabels(a.labels, b.labels))
    for (;;) {
      let first = Infinity
      for (const { columns, at } of sorted) if (at < columns.length) first = Math.min(first, columns.times[at]!)
      if (first === Infinity) return
      const end = (Math.floor(first / this.blockMs) + 1) * this.blockMs
      this.#writeUntil(sorted, end)
    }
  }

  #writeUntil(sorted: readonly { labels: Labels; columns: SampleColumns; at: number }[], end: number): void {
    const { disk, newUlid } = this.#deps
    const writer = new BlockWriter(disk, this.#options.outputDirectory, newUlid())
    let minTime = Infinity
    let maxTime = -Infinity
    try {
      for (let i = 0; i < sorted.length; i++) {
        const each = sorted[i]!
        const { labels, columns } = each
        const from = each.at
        while (each.at < columns.length && columns.times[each.at]! < end) each.at++
        if (each.at === from) continue
        minTime = Math.min(minTime, columns.times[from]!)
        maxTime = Math.max(maxTime, columns.times[each.at - 1]!)
        writer.add(labels, encodeChunks(columns, from, each.at))
        this.#deps.onSeries(minTime, i + 1, sorted.length)
      }
      // The end of a block is exclusive. `shard: null` means that it may have series of all shards
      const meta = writer.finish({ minTime, maxTime: maxTime + 1, compaction: newCompaction(writer.ulid), shard: null })
      if (meta === null) return
      this.written.push(meta)
      this.#deps.onBlock?.(meta)
    } catch (thrown) {
      writer.abort()
      throw new PromhiveError('INTERNAL', `block creation: process blocks: ${messageOf(thrown)}`, {}, thrown)
    }
  }
}

/** The longest block length of Prometheus within the limit, at least two hours. */
export function compatibleBlockMs(maxBlockMs: number): number {
  return blockRanges(defaultBlockMs, maxBlockMs).at(-1)!
}
