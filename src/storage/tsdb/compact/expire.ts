// Finds the samples of a block that retention rules no longer keep, and writes the block again without them.
//
// A series' cutoff (`fromMs`) is the time before which its samples have expired. Several sets of rules may be in force
// at once, so `Cutoffs` is a list of lists of rules. In each list, the first rule that matches a series applies.
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Steps } from '../../../core/base/steps.ts'
import type { Histogram } from '../../../core/model/histogram.ts'
import { printLabels, type Labels } from '../../../core/model/labels.ts'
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
  const findCutoffMs = cutoffFinder(cutoffs)
  // A series expires only if each list of rules in `cutoffs` has a rule for it, so the first list finds all such series
  const rules = cutoffs[0] ?? []
  const findRuleIndex = ruleFinder(rules)
  let visited = 0
  let whollyExpired = 0
  let partlyExpired = 0
  // The sum, over the partly expired series, of the share of the block's time that each loses
  let partialShares = 0

  for (const [index, rule] of rules.entries()) {
    if (rule.fromMs <= minTime) continue
    for (const ref of selectPostings(block.index, compileMatchers(rule.matchers))) {
      visited++
      if (visited % seriesPerStep === 0) yield
      const labels = block.labelsOf(ref)
      // An earlier rule matches the series too, so it is not counted again
      if (findRuleIndex(labels) !== index) continue

      const fromMs = findCutoffMs(labels)
      if (fromMs >= maxTime) whollyExpired++
      else if (fromMs > minTime && block.chunksOf(ref, minTime, fromMs - 1).length > 0) {
        partlyExpired++
        partialShares += (fromMs - minTime) / (maxTime - minTime)
      }
    }
  }

  const series = whollyExpired + partlyExpired
  if (series === 0) return nothingExpired
  const seriesCount = block.allSeries().length
  return { series, share: (whollyExpired + partialShares) / seriesCount, isAll: whollyExpired === seriesCount }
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
  const findCutoffMs = cutoffFinder(cutoffs)
  const keepsSomeSamples = (labels: Labels): boolean => findCutoffMs(labels) < maxTime
  const series = function* (): Generator<SeriesChunks> {
    for (const { labels, chunks } of mergedSeries([block], minTime, maxTime, keepsSomeSamples)) {
      const fromMs = findCutoffMs(labels)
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
 * Removes the samples before the cutoff from a chunk. A chunk that spans the cutoff is encoded again, and checked here:
 * the later comparison of the whole block takes this function's result for the original, so it would miss an error.
 */
function chunksFrom(fromMs: number, chunk: ChunkData, printSeries: () => string): readonly ChunkData[] {
  if (chunk.minTime >= fromMs) return [chunk]
  if (chunk.maxTime < fromMs) return []

  const unexpired = withoutDeleted(chunk, [{ minTime: -Infinity, maxTime: fromMs - 1 }])
  original.clear()
  decodeChunk(chunk.encoding, chunk.bytes, fromMs, Infinity, original)
  encoded.clear()
  for (const { encoding, bytes } of unexpired) decodeChunk(encoding, bytes, -Infinity, Infinity, encoded)

  if (areSameColumns(original, encoded)) return unexpired
  throw new PromhiveError('INTERNAL', `the new block differs from its original in the series ${printSeries()}`)
}

function areSameColumns(left: SampleColumns, right: SampleColumns): boolean {
  if (left.length !== right.length) return false
  for (let i = 0; i < left.length; i++) {
    if (!isSameSample(left, i, right, i)) return false
    const a = left.histograms?.[i] ?? null
    const b = right.histograms?.[i] ?? null
    const areHistogramsEqual = a === null || b === null ? a === b : isSameHistogram(a, b)
    if (!areHistogramsEqual) return false
  }
  return true
}

/** Leaves out the hint about counter resets, which describes the previous sample. */
function isSameHistogram(a: Histogram, b: Histogram): boolean {
  const listNumbers = (histogram: Histogram): number[] => [
    Number(histogram.isFloat),
    histogram.schema,
    histogram.zeroThreshold,
    histogram.zeroCount,
    histogram.count,
    histogram.sum,
    ...[...histogram.positiveSpans, ...histogram.negativeSpans].flatMap(({ offset, length }) => [offset, length]),
    ...histogram.positiveBuckets,
    ...histogram.negativeBuckets,
    ...(histogram.customBounds ?? []),
  ]
  const left = listNumbers(a)
  const right = listNumbers(b)
  return left.length === right.length && left.every((number, i) => Object.is(number, right[i]))
}
