// An exposition as a list of samples, for callers that push or aggregate them. They call `family`, and then one method
// for each of its rows. A row is a series, or all series of one histogram or summary.
import { formatFloatG } from '../../src/core/model/number-text.ts'
import type { FamilyHead, FamilyWriter, HistogramRow, RowDetails, RowLabels, SummaryRow } from './family-writer.ts'

/** `name` is that of the series, such as `x_bucket` of the family `x`. Labels are names and values in turn. */
export type ListedSample = Readonly<{
  family: FamilyHead
  name: string
  labels: readonly string[]
  value: number
  /** 0 if the sample has no time. */
  timeMs: number
}>

export class SampleList implements FamilyWriter {
  readonly samples: ListedSample[] = []
  #family: FamilyHead | null = null

  family(head: FamilyHead): void {
    this.#family = head
  }
  number(labels: RowLabels, row: number, value: number, { timeMs }: RowDetails): void {
    this.#add('', labels.pairs(row), value, timeMs)
  }
  histogram(
    labels: RowLabels,
    row: number,
    { bounds, counts, at: countsStart, sum, count, timeMs }: HistogramRow,
  ): void {
    const pairs = labels.pairs(row)
    let cumulativeCount = 0
    for (let i = 0; i < bounds.length; i++) {
      cumulativeCount += counts[countsStart + i]!
      this.#add('_bucket', [...pairs, 'le', formatFloatG(bounds[i]!)], cumulativeCount, timeMs)
    }
    this.#add('_bucket', [...pairs, 'le', '+Inf'], count, timeMs)
    this.#add('_sum', pairs, sum, timeMs)
    this.#add('_count', pairs, count, timeMs)
  }
  summary(labels: RowLabels, row: number, { quantiles, values, sum, count, timeMs }: SummaryRow): void {
    const pairs = labels.pairs(row)
    for (let i = 0; i < quantiles.length; i++)
      this.#add('', [...pairs, 'quantile', formatFloatG(quantiles[i]!)], values[i]!, timeMs)
    this.#add('_sum', pairs, sum, timeMs)
    this.#add('_count', pairs, count, timeMs)
  }
  /** There are no bytes: the result is in `samples`. */
  finish(): Uint8Array {
    return new Uint8Array(0)
  }

  /** @param suffix follows the family's name in the name of the series. */
  #add(suffix: string, labels: readonly string[], value: number, timeMs: number): void {
    const family = this.#family!
    this.samples.push({ family, name: family.name + suffix, labels, value, timeMs })
  }
}
