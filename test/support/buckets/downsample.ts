// Downsampled chunks as Thanos' compactor writes them, for tests. Source: thanos pkg/compact/downsample/downsample.go,
// DownsampleRaw.
import { ByteWriter } from '../../../src/core/base/bytes.ts'
import { downsampledEncoding } from '../../../src/storage/bucket/downsampling/downsampled.ts'
import type { ChunkData } from '../../../src/storage/tsdb/chunks/encode.ts'
import { encodeXor } from '../../../src/storage/tsdb/chunks/xor.ts'

type Points = (readonly [time: number, value: number])[]
export type DownsampledParts = Readonly<
  Partial<Record<'count' | 'sum' | 'min' | 'max' | 'counter', readonly (readonly [number, number])[]>>
>

export function downsampledChunk(parts: DownsampledParts): Uint8Array {
  const out = new ByteWriter()
  for (const name of ['count', 'sum', 'min', 'max', 'counter'] as const) {
    const points = parts[name]
    if (points === undefined) {
      out.uvarint(0)
      continue
    }
    const values = Float64Array.from(points, ([, value]) => value)
    const times = Float64Array.from(points, ([time]) => time)
    const bytes = encodeXor(times, new Uint32Array(values.buffer), 0, points.length)
    out.uvarint(bytes.length)
    out.u8(1)
    out.raw(bytes)
  }
  return out.written().slice()
}

/** @param perChunk raw samples that go into a chunk; the window of the last one is filled up. */
export function downsample(
  samples: readonly (readonly [time: number, value: number])[],
  resolutionMs: number,
  perChunk = 1_000,
): ChunkData[] {
  const windowEnd = (time: number): number => time - (time % resolutionMs) + resolutionMs - 1
  const out: ChunkData[] = []
  for (let from = 0; from < samples.length;) {
    let to = Math.min(from + perChunk, samples.length)
    const end = windowEnd(samples[to - 1]![0])
    while (to < samples.length && samples[to]![0] <= end) to++
    const batch = samples.slice(from, to)
    const parts = {
      count: [] as Points,
      sum: [] as Points,
      min: [] as Points,
      max: [] as Points,
      counter: [[batch[0]![0], batch[0]![1]]] as Points,
    }
    let total = batch[0]![1]
    let last = batch[0]![1]
    const endMs = batch.at(-1)![0]
    for (const [windowMs, inWindow] of Map.groupBy(batch, ([time]) => Math.min(windowEnd(time), endMs))) {
      const values = inWindow.map(([, value]) => value)
      for (const value of values) {
        total += value < last ? value : value - last
        last = value
      }
      parts.count.push([windowMs, values.length])
      parts.sum.push([windowMs, values.reduce((sum, value) => sum + value, 0)])
      parts.min.push([windowMs, Math.min(...values)])
      parts.max.push([windowMs, Math.max(...values)])
      parts.counter.push([windowMs, total])
    }
    const maxTime = parts.count.at(-1)![0]
    parts.counter.push([maxTime, last])
    out.push({ encoding: downsampledEncoding, minTime: parts.count[0]![0], maxTime, bytes: downsampledChunk(parts) })
    from = to
  }
  return out
}
