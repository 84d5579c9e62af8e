// Estimates from some series of a block which metrics and jobs take its bytes, and what the dense encoding would save.
//
// The dense encoding is Promhive's own smaller one for floats. "Sample" also means the series that were drawn.
import { seededRng, type Rng } from '../../../core/base/rng.ts'
import type { Steps } from '../../../core/base/steps.ts'
import { labelValue, metricNameLabel } from '../../../core/model/labels.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import { compileMatchers } from '../../../core/model/matching.ts'
import type { BlockReader } from '../block/reader.ts'
import { sampleCount } from '../chunks/decode.ts'
import { inDenseEncoding } from '../chunks/dense/convert.ts'
import type { ChunkData } from '../chunks/encode.ts'
import { SeriesEntry } from '../index/reader.ts'
import { selectPostings } from '../index/select.ts'
import { drawBySize, sumOfBytes } from './draw.ts'

export type SampleOptions = Readonly<{
  /** Empty for all series. */
  matchers: readonly Matcher[]
  /** The most series that are measured. */
  measuredMax: number
  /** The most of those that are also encoded. */
  encodedMax: number
  seed: number
}>

/** `share` is the part of the block's size that the series takes, together with the unmeasured ones around it. */
type MeasuredSeries = Readonly<{ metric: string; job: string; share: number }>

export type BlockSample = Readonly<{
  series: readonly MeasuredSeries[]
  /** The part of the block's size that the dense encoding would save. */
  savedShare: number
  encodedSamples: number
}>

/** The most samples encoded per series. They fill several dense chunks, so that a short last one hardly matters. */
const runSamplesMax = 5_760
/** A chunk's reference is the number of its segment file times this, plus its offset in the file. */
const refsPerSegment = 2 ** 32
const encodingBytes = 1
const checksumBytes = 4

/** Takes a step for each series. Throws STORAGE_CORRUPT. */
export function* sampleBlock(block: BlockReader, options: SampleOptions): Steps<BlockSample> {
  const { index, chunks, sizeBytes } = block
  const { matchers, measuredMax, encodedMax, seed } = options
  const rng = seededRng(seed)
  const refs = matchers.length === 0 ? index.allPostings() : selectPostings(index, compileMatchers(matchers))
  const count = Math.min(refs.length, measuredMax)
  const stride = refs.length / count
  const costs = indexCosts(block, refs.length)

  // Series are sorted by labels, so one from each stride gives every large metric its share of the sample
  const entry = new SeriesEntry()
  const measured: { ref: number; bytes: number }[] = []
  const series: MeasuredSeries[] = []
  for (let i = 0; i < count; i++) {
    yield
    const ref = refs[Math.floor((i + rng.next()) * stride)]!
    index.series(ref, entry)
    const labels = index.labels(entry)
    const bytes = chunkBytesOf(block, entry)
    const bytesWithIndex = bytes + entry.chunkCount * costs.perChunk + costs.perSeries
    measured.push({ ref, bytes })
    series.push({
      metric: labelValue(labels, metricNameLabel),
      job: labelValue(labels, 'job'),
      share: (bytesWithIndex * stride) / sizeBytes,
    })
  }

  // Converts a part of some series, chosen by size. Each stands for `share` of all chunk bytes
  const allChunkBytes = matchers.length === 0 ? chunks.sizeBytes : sumOfBytes(measured) * stride
  let savedBytes = 0
  let encodedSamples = 0
  for (const [{ ref }, share] of drawBySize(measured, encodedMax, rng)) {
    yield
    index.series(ref, entry)
    const { savedShare, samples } = encodeRun(block, entry, rng)
    savedBytes += share * allChunkBytes * savedShare
    encodedSamples += samples
  }
  return { series, savedShare: savedBytes / sizeBytes, encodedSamples }
}

/** A chunk's entry in the index has about this size. The rest of a series' entry is its labels. */
const chunkEntryBytes = 8

/**
 * Attributes the bytes of a block outside its chunk files, which are mostly its index, to series and chunks.
 * @param seriesMin a known number of series, because the meta.json of another program's block may lack its numbers.
 */
export function indexCosts(
  { index, chunks, meta: { stats }, sizeBytes }: BlockReader,
  seriesMin: number,
): Readonly<{ perSeries: number; perChunk: number }> {
  // The section of series ends where the posting lists begin
  const seriesSectionBytes = index.toc.postings - index.toc.series
  const entriesBytes = Math.min(seriesSectionBytes, stats.numChunks * chunkEntryBytes)
  return {
    perSeries: (sizeBytes - chunks.sizeBytes - entriesBytes) / Math.max(1, seriesMin, stats.numSeries),
    perChunk: entriesBytes / Math.max(1, stats.numChunks),
  }
}

/**
 * Converts a run of a series' consecutive chunks to the dense encoding. `savedShare` is the saving in chunks and index
 * together, relative to the size of the original chunks.
 */
export function encodeRun(block: BlockReader, entry: SeriesEntry, rng: Rng): { savedShare: number; samples: number } {
  const { plain, samples } = drawRun(block, entry, rng)
  const before = sizesOf(plain)
  const after = sizesOf(inDenseEncoding(plain))
  return { savedShare: (before.withIndex - after.withIndex) / before.inSegment, samples }
}

/** Reads the data of one chunk, without fetching those that follow it. Sets `chunks.encoding`. */
export function readChunk(chunks: BlockReader['chunks'], ref: number): Uint8Array {
  const lastWantedRef = ref
  return chunks.read(ref, lastWantedRef)
}

/**
 * The size of a series' chunks. They are stored in a row, so the distance to the next chunk gives a chunk's size. Only
 * the last one in each segment file has to be read.
 */
export function chunkBytesOf({ chunks }: BlockReader, { chunkRefs, chunkCount }: SeriesEntry): number {
  let bytes = 0
  for (let i = 0; i < chunkCount; i++) {
    const ref = chunkRefs[i]!
    const next = i + 1 < chunkCount ? chunkRefs[i + 1]! : ref
    const isFollowed = next > ref && Math.floor(next / refsPerSegment) === Math.floor(ref / refsPerSegment)
    bytes += isFollowed ? next - ref : framedBytes(readChunk(chunks, ref))
  }
  return bytes
}

/** Consecutive chunks from a random one on. If the series ends first, earlier ones are added. */
function drawRun({ chunks }: BlockReader, entry: SeriesEntry, rng: Rng): { plain: ChunkData[]; samples: number } {
  const { minTimes, maxTimes, chunkRefs, chunkCount } = entry
  const drawn = rng.below(chunkCount)
  const plain: ChunkData[] = []
  let samples = 0
  for (let taken = 0; taken < chunkCount; taken++) {
    // Goes forwards from the drawn chunk to the last, and then backwards from the one before the drawn one
    const i = drawn + taken < chunkCount ? drawn + taken : chunkCount - 1 - taken
    const bytes = readChunk(chunks, chunkRefs[i]!)
    const count = sampleCount(chunks.encoding, bytes)
    if (taken > 0 && samples + count > runSamplesMax) break
    plain.push({ encoding: chunks.encoding, minTime: minTimes[i]!, maxTime: maxTimes[i]!, bytes })
    samples += count
  }
  return { plain: plain.sort((a, b) => a.minTime - b.minTime), samples }
}

/** The index has three numbers for a chunk: the gap before it, its duration, and the signed distance to the next. */
function sizesOf(chunks: readonly ChunkData[]): Readonly<{ inSegment: number; withIndex: number }> {
  let inSegment = 0
  let inIndex = 0
  for (const [i, { bytes, minTime, maxTime }] of chunks.entries()) {
    const gapMs = minTime - (chunks[i - 1]?.maxTime ?? minTime)
    inSegment += framedBytes(bytes)
    // A signed varint stores twice its value
    const storedDistance = 2 * framedBytes(bytes)
    inIndex += varintBytes(gapMs) + varintBytes(maxTime - minTime) + varintBytes(storedDistance)
  }
  return { inSegment, withIndex: inSegment + inIndex }
}

/** The size of a chunk in its segment file. */
const framedBytes = ({ length }: Uint8Array): number => varintBytes(length) + encodingBytes + length + checksumBytes

const varintBytes = (value: number): number => (value < 128 ? 1 : 1 + varintBytes(value / 128))
