// Carries the samples of a whole shard from a worker to the main thread. As objects in one message, they would all be
// created in one piece, which takes seconds. As bytes, the main thread unpacks one part at a time.
import { msgpackCodec } from '../../../../protocols/msgpack.ts'
import type { Steps } from '../../../core/base/steps.ts'
import type { SeriesColumns } from './operations.ts'

const seriesPerPart = 2_000
const codec = msgpackCodec()

export function packSamples(series: readonly SeriesColumns[]): Uint8Array[] {
  const parts: Uint8Array[] = []
  for (let from = 0; from < series.length; from += seriesPerPart)
    // Copied, because the codec's results share a buffer, all of which a message would take along
    parts.push(new Uint8Array(codec.pack(series.slice(from, from + seriesPerPart))))
  return parts
}

export function unpackPart(part: Uint8Array): SeriesColumns[] {
  return codec.unpack(part) as SeriesColumns[]
}

export function* unpackSamples(parts: readonly Uint8Array[]): Steps<SeriesColumns[]> {
  const series: SeriesColumns[] = []
  for (const part of parts) {
    for (const columns of unpackPart(part)) series.push(columns)
    yield
  }
  return series
}
