// Finds the samples of a block that retention rules no longer keep, and writes the block again without them.
//
// A series' cutoff (`fromMs`) is the time before which its samples have expired. `Cutoffs` has one list of rules for
// each set of rules. In a list, the first rule that matches a series applies.
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Steps } from '../../../core/base/steps.ts'
import type { Histogram } from '../../../core/model/histogram.ts'
import { printLabels } from '../../../core/model/labels.ts'
import { compileMatchers } from '../../../core/model/matching.ts'
import { cutoffFinder, cutoffsKey, type Cutoffs } from '../../../core/model/retention/cutoffs.ts'
import { ruleFinder } from '../../../core/model/retention-rules.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import type { BlockMeta } from '../block/meta.ts'
import type { BlockReader } from '../block/reader.ts'
import { decodeChunk } from '../chunks/decode.ts'
import { isSameSample } from '../chunks/dense/compare.ts'
import type { ChunkData } from '../chunks/encode.ts'
import { selectPostings } from '../index/select.ts'
import { successorOf } from './convert.ts'
import { withoutDeleted } from './merge-chunks.ts'
import { mergedSeries } from './merge.ts'
import { writeReplacement, type SeriesChunks } from './replacement.ts'

export type ExpiredPart = Readonly<{
  /** The number of series with expired samples. */
  series: number
  /** An estimate of their share of the block, from 0 to 1. */
  share: number
  /** Whether the block has no other samples. */
  isAll: boolean
}>

export const nothingExpired: ExpiredPart = { series: 0, share: 0, isAll: false }

const seriesPerStep = 256

/** Reads only the series that the rules select. Throws if the block is damaged. */
export function* findExpired(block: BlockReader, cutoffs: Cutoffs): Steps<ExpiredPart> {
  const { minTime, maxTime } = block.meta
  const cutoffOf = cutoffFinder(cutoffs)
  // A series expires only if each list of rules in `cutoffs` has a rule for it, so the first list finds all such series
  const list = cutoffs[0] ?? []
  const ruleOf = ruleFinder(list)
  let visited = 0
  // The series that expire wholly, those that lose only older samples, and the sum of the shares that these lose
  let whole = 0
  let cut = 0
  let cutShares = 0

  for (const [index, rule] of list.entries()) {
    if (rule.fromMs <= minTime) continue
    for (const ref of selectPostings(block.index, compileMatchers(rule.matchers))) {
      if (++visited % seriesPerStep === 0) yield
      const labels = block.labelsOf(ref)
      // An earlier rule matches the series too, so it is not counted again
      if (ruleOf(labels) !== index) continue

      const fromMs = cutoffOf(labels)
      if (fromMs >= maxTime) whole++
      else if (fromMs > minTime && block.chunksOf(ref, minTime, fromMs - 1).length > 0) {
        cut++
        cutShares += (fromMs - minTime) / (maxTime - minTime)
      }
    }
  }

  if (whole + cut === 0) return nothingExpired
  const all = block.allSeries().length
  return { series: whole + cut, share: (whole + cutShares) / all, isAll: whole === all }
}

/**
 * Writes the block to `parent` in its own format, without expired and deleted samples, and compares the result with the
 * original. Returns null if no sample is left. The original is not changed, also not by an error.
 */
export function* writeUnexpired(
  disk: Disk,
  parent: string,
  block: BlockReader,
  { cutoffs, segmentBytesMax }: Readonly<{ cutoffs: Cutoffs; segmentBytesMax: number }>,
): Steps<BlockMeta | null> {
  const { minTime, maxTime, format = 'plain' } = block.meta
  const cutoffOf = cutoffFinder(cutoffs)
  const series = function* (): Generator<SeriesChunks> {
    for (const { labels, chunks } of mergedSeries([block], minTime, maxTime, (one) => cutoffOf(one) < maxTime)) {
      const fromMs = cutoffOf(labels)
      yield { labels, chunks: chunks.flatMap((chunk) => chunksFrom(fromMs, chunk, () => printLabels(labels))) }
    }
  }

  const { ulid, description } = successorOf(disk, parent, block.meta, cutoffsKey(cutoffs, minTime, maxTime))
  return yield* writeReplacement(disk, parent, {
    ulid,
    format,
    isCompared: true,
    segmentBytesMax,
    series,
    describe: () => description,
  })
}

const original = new SampleColumns()
const encoded = new SampleColumns()

/**
 * A chunk that spans the cutoff is encoded again. The later comparison of the block starts from that result, so the
 * encoding is checked here.
 */
function chunksFrom(fromMs: number, chunk: ChunkData, printSeries: () => string): readonly ChunkData[] {
  if (chunk.minTime >= fromMs) return [chunk]
  if (chunk.maxTime < fromMs) return []

  const rest = withoutDeleted(chunk, [{ minTime: -Infinity, maxTime: fromMs - 1 }])
  original.clear()
  decodeChunk(chunk.encoding, chunk.bytes, fromMs, Infinity, original)
  encoded.clear()
  for (const { encoding, bytes } of rest) decodeChunk(encoding, bytes, -Infinity, Infinity, encoded)

  let isSame = original.length === encoded.length
  for (let i = 0; isSame && i < original.length; i++) {
    const a = original.histograms?.[i] ?? null
    const b = encoded.histograms?.[i] ?? null
    isSame = isSameSample(original, i, encoded, i) && (a === null || b === null ? a === b : isSameHistogram(a, b))
  }
  if (isSame) return rest
  throw new PromhiveError('INTERNAL', `the new block differs from its original in the series ${printSeries()}`)
}

/** Leaves out the hint about counter resets, which describes the previous sample. */
function isSameHistogram(a: Histogram, b: Histogram): boolean {
  const numbersOf = (one: Histogram): number[] => [
    Number(one.isFloat),
    one.schema,
    one.zeroThreshold,
    one.zeroCount,
    one.count,
    one.sum,
    ...[...one.positiveSpans, ...one.negativeSpans].flatMap(({ offset, length }) => [offset, length]),
    ...one.positiveBuckets,
    ...one.negativeBuckets,
    ...(one.customBounds ?? []),
  ]
  const left = numbersOf(a)
  const right = numbersOf(b)
  return left.length === right.length && left.every((number, i) => Object.is(number, right[i]))
}
