// The buckets of a native histogram: exponential, and stored only if they have observations. If there are too many, the
// histogram is reset, or its resolution is reduced.
// Source: client_golang prometheus/histogram.go.
import {
  exponentialIndex,
  exponentialSchemaMax,
  exponentialSchemaMin,
  reducedIndex,
} from '../../core/model/histogram-bounds.ts'
import { noSpans, spansOf } from '../../core/model/histogram-buckets.ts'
import type { NativeRow, NativeSide } from '../../../protocols/exposition/family-writer.ts'

export type NativeOptions = Readonly<{
  /** Largest ratio between the bounds of neighbouring buckets. */
  factor?: number
  /** Limit of buckets with observations for a series; 0: no limit. */
  bucketsMax?: number
  /** Observations this close to zero count as zero. */
  zeroThreshold?: number
  /** With too many buckets, a series of at least this age is reset instead of losing resolution; 0: never. */
  resetAfterMs?: number
}>
export type NativeSettings = Readonly<{
  schema: number
  bucketsMax: number
  zeroThreshold: number
  resetAfterMs: number
}>

/** The coarsest resolution whose buckets grow by at most this factor. */
export function schemaOf(factor: number): number {
  const schema = -Math.floor(Math.log2(Math.log2(factor)))
  return Math.min(exponentialSchemaMax, Math.max(exponentialSchemaMin, schema))
}

export class NativeBuckets {
  readonly #settings: NativeSettings
  /** The number of observations by the index of their bucket. */
  readonly #positive = new Map<number, number>()
  readonly #negative = new Map<number, number>()
  #schema: number
  #zeroCount = 0
  constructor(settings: NativeSettings) {
    this.#settings = settings
    this.#schema = settings.schema
  }

  /** Whether there are too many buckets. The caller then resets the series, or calls `coarsen`. */
  get isFull(): boolean {
    const { bucketsMax } = this.#settings
    return bucketsMax > 0 && this.#positive.size + this.#negative.size > bucketsMax
  }

  observe(value: number): void {
    const magnitude = Math.abs(value)
    if (magnitude <= this.#settings.zeroThreshold) {
      this.#zeroCount++
      return
    }
    // NaN counts as an observation, but belongs to no bucket
    if (Number.isNaN(magnitude)) return

    // Infinity has a bucket of its own, after that of the largest finite number.
    const index =
      magnitude === Infinity
        ? exponentialIndex(Number.MAX_VALUE, this.#schema) + 1
        : exponentialIndex(magnitude, this.#schema)
    const side = value > 0 ? this.#positive : this.#negative
    side.set(index, (side.get(index) ?? 0) + 1)
  }

  /** Merges pairs of buckets until there are few enough. */
  coarsen(): void {
    while (this.isFull && this.#schema > exponentialSchemaMin) {
      for (const side of [this.#positive, this.#negative]) {
        const finerBuckets = [...side]
        side.clear()
        for (const [index, count] of finerBuckets) {
          const coarserIndex = reducedIndex(index, this.#schema, this.#schema - 1)
          side.set(coarserIndex, (side.get(coarserIndex) ?? 0) + count)
        }
      }
      this.#schema--
    }
  }

  /** The buckets in the form that the writers of expositions take. */
  row(): NativeRow {
    return {
      schema: this.#schema,
      zeroThreshold: this.#settings.zeroThreshold,
      zeroCount: this.#zeroCount,
      positive: toNativeSide(this.#positive),
      negative: toNativeSide(this.#negative),
    }
  }
}

function toNativeSide(buckets: ReadonlyMap<number, number>): NativeSide {
  if (buckets.size === 0) return { spans: noSpans, counts: [] }
  const indexes = Int32Array.from(buckets.keys()).sort()
  return { spans: spansOf(indexes, indexes.length), counts: Array.from(indexes, (index) => buckets.get(index)!) }
}
