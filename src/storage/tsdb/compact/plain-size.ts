// Estimates the space that dense blocks take in Prometheus' format. A fixed factor would not do: noisy gauges hardly
// grow, but constants grow more than tenfold. So some chunks are converted.
//
// A dense block has floats in Promhive's own smaller encoding. Prometheus' format is called plain here.
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Steps } from '../../../core/base/steps.ts'
import { freeBytesOf, lackingBytes, type DiskWork } from '../../../core/ports/disk-reserve.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { decodeAt } from '../block/corrupt.ts'
import { isDense } from '../block/meta.ts'
import type { BlockReader } from '../block/reader.ts'
import { sampleCount } from '../chunks/decode.ts'
import { inPrometheusEncodings } from '../chunks/dense/convert.ts'
import type { ChunkData } from '../chunks/encode.ts'

/** The time [minTime, maxTime). */
type Range = Readonly<{ minTime: number; maxTime: number }>

const sampledSeriesMax = 256
/** About what a chunk takes besides its data: length, encoding, checksum and its entry in the index. */
const chunkOverheadBytes = 12
/**
 * Chooses the series to sample. Its multiples spread evenly, so the choice does not follow a repeating pattern in the
 * list of series, such as the modes of each CPU.
 */
const goldenRatio = (Math.sqrt(5) - 1) / 2

/** The size of the samples that these blocks have in a range, by default of all. Throws if it meets damage. */
export function* plainBytes(disk: Disk, blocks: readonly BlockReader[], range?: Range): Steps<number> {
  let bytes = 0
  for (const block of blocks) {
    const share = shareWithin(block.meta, range ?? block.meta)
    if (!isDense(block.meta)) bytes += share * block.sizeBytes
    else bytes += share * disk.stat(`${block.path}/index`).sizeBytes + (yield* chunkBytes(block, range ?? block.meta))
  }
  return Math.ceil(bytes)
}

/** Estimates the size of the converted chunks from a sample of series. It converts one chunk of each. */
function* chunkBytes(block: BlockReader, range: Range): Steps<number> {
  const refs = block.allSeries()
  const count = Math.min(refs.length, sampledSeriesMax)
  const seriesPerSample = refs.length / count
  let bytes = 0
  for (let i = 0; i < count; i++) {
    const fraction = (i * goldenRatio) % 1
    const ref = refs[Math.floor((i + fraction) * seriesPerSample)]!
    const chunks = block.chunksOf(ref, range.minTime, range.maxTime - 1)
    const chunk = chunks[Math.floor(fraction * chunks.length)]
    if (chunk === undefined) continue

    const plain = decodeAt(`${block.path}/chunks`, 0, () => inPrometheusEncodings([chunk]))
    const bytesPerSample = sum(plain, (one) => one.bytes.length + chunkOverheadBytes) / samplesOf(chunk)
    const samples = sum(chunks, (one) => samplesOf(one) * shareWithin({ ...one, maxTime: one.maxTime + 1 }, range))
    bytes += bytesPerSample * samples * seriesPerSample
    yield
  }
  return bytes
}

const sum = (chunks: readonly ChunkData[], of: (chunk: ChunkData) => number): number =>
  chunks.reduce((total, chunk) => total + of(chunk), 0)

const samplesOf = ({ encoding, bytes }: ChunkData): number => Math.max(1, sampleCount(encoding, bytes))

/** The share of a block's or chunk's time that lies within the range, from 0 to 1. */
function shareWithin({ minTime, maxTime }: Range, range: Range): number {
  const overlapMs = Math.min(maxTime, range.maxTime) - Math.max(minTime, range.minTime)
  return Math.max(0, overlapMs) / Math.max(1, maxTime - minTime)
}

/** Throws STORAGE_FULL unless the directory has room for a block of the range, which is on its way to a bucket. */
export function* checkSpaceForRange(
  disk: Disk,
  blocks: readonly BlockReader[],
  range: Range,
  directory: string,
): Steps {
  checkSpaceForPlain(disk, directory, { kind: 'transfer', bytes: yield* plainBytes(disk, blocks, range) })
}

/** Throws STORAGE_FULL unless there is room for the work. Unlike `checkRoom`, it says why so much is needed. */
export function checkSpaceForPlain(disk: Disk, directory: string, work: DiskWork): void {
  const missingBytes = lackingBytes(disk, directory, work)
  if (missingBytes === 0) return

  const freeBytes = freeBytesOf(disk, directory)
  throw new PromhiveError(
    'STORAGE_FULL',
    `cannot write blocks in Prometheus' format: ${directory} needs about ` +
      `${Math.ceil((freeBytes + missingBytes) / 1e6)} MB, and has ${Math.floor(freeBytes / 1e6)} MB free`,
  )
}
