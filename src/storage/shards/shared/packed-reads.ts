// Carries the responses of `samples`, `chunks` and `exemplars` in a few long arrays. Copying an object with its own
// arrays for each series to another thread or node takes several times as long as reading the series.
//
// A request allows this form with `mayPack`. A node that does not know the field responds with the plain list, so
// `unpacked` accepts both. In each form, `ends` has the index after the last item of each series.
import { packLabels, unpackLabels, type PackedLabels } from '../../../core/model/packed-labels.ts'
import type { SeriesChunks, SeriesColumns, SeriesWithExemplars } from './operations.ts'

export type Packed = Readonly<{ labels: PackedLabels; ends: Uint32Array }>
export type Packing<Series, P extends Packed> = Readonly<{
  pack(list: readonly Series[]): P
  unpack(packed: P): Series[]
}>

/** A worker's response to a request. Its type is that of the list, which only requests with `mayPack` do not get. */
export function packedIfAllowed<Series, P extends Packed>(
  { mayPack = false }: Readonly<{ mayPack?: boolean }>,
  list: readonly Series[],
  packing: Packing<Series, P>,
): Readonly<{ body: readonly Series[]; transfer?: ArrayBuffer[] }> {
  if (!mayPack) return { body: list }
  const packed = packing.pack(list)
  const arrays = Object.values<unknown>(packed).filter((field) => ArrayBuffer.isView(field))
  return { body: packed as unknown as Series[], transfer: arrays.map(({ buffer }) => buffer as ArrayBuffer) }
}

/** The arrays of the result's series are views of the response's. */
export function unpacked<Series, P extends Packed>(
  response: readonly Series[] | NoInfer<P>,
  packing: Packing<Series, P>,
): readonly Series[] {
  return 'ends' in response ? packing.unpack(response) : response
}

function endsOf(lists: readonly ArrayLike<unknown>[]): Uint32Array {
  let end = 0
  return Uint32Array.from(lists, ({ length }) => (end += length))
}

/** Copies bit for bit, which preserves staleness markers. */
function joined<Column extends Float64Array | Uint8Array>(
  columns: readonly Column[],
  Type: new (length: number) => Column,
): Column {
  const all = new Type(columns.reduce((sum, { length }) => sum + length, 0))
  let offset = 0
  for (const column of columns) {
    all.set(column, offset)
    offset += column.length
  }
  return all
}

type RareColumns = Omit<SeriesColumns, 'labels' | 'times' | 'values'>
/** `rare` has the other columns of the series that have any, with the index of the series. */
type PackedSamples = Packed &
  Readonly<{ times: Float64Array; values: Float64Array; rare: readonly (readonly [number, RareColumns])[] }>

export const samplesPacking: Packing<SeriesColumns, PackedSamples> = {
  pack(list) {
    const rare: [number, RareColumns][] = []
    for (const [i, series] of list.entries()) {
      if (series.histograms === null && series.startTimes === undefined && series.runs === undefined) continue
      const { labels: _labels, times: _times, values: _values, ...columns } = series
      rare.push([i, columns])
    }
    const times = list.map((series) => series.times)
    const values = list.map((series) => series.values)
    return {
      labels: packLabels(list.map(({ labels }) => labels)),
      ends: endsOf(times),
      times: joined(times, Float64Array),
      values: joined(values, Float64Array),
      rare,
    }
  },
  unpack({ labels: labelSets, ends, times, values, rare }) {
    const list = unpackLabels(labelSets).map((labels, i): SeriesColumns => {
      const start = ends[i - 1] ?? 0
      return {
        labels,
        times: times.subarray(start, ends[i]),
        values: values.subarray(start, ends[i]),
        histograms: null,
      }
    })
    for (const [i, columns] of rare) list[i] = { ...list[i]!, ...columns }
    return list
  },
}

/** `byteEnds` has the offset in `bytes` after each chunk. */
type PackedChunks = Packed &
  Readonly<{
    encodings: Uint8Array
    minTimes: Float64Array
    maxTimes: Float64Array
    byteEnds: Uint32Array
    bytes: Uint8Array
  }>

export const chunksPacking: Packing<SeriesChunks, PackedChunks> = {
  pack(list) {
    const chunks = list.flatMap((series) => series.chunks)
    const bytes = chunks.map((chunk) => chunk.bytes)
    return {
      labels: packLabels(list.map(({ labels }) => labels)),
      ends: endsOf(list.map((series) => series.chunks)),
      encodings: new Uint8Array(chunks.map(({ encoding }) => encoding)),
      minTimes: new Float64Array(chunks.map(({ minTime }) => minTime)),
      maxTimes: new Float64Array(chunks.map(({ maxTime }) => maxTime)),
      byteEnds: endsOf(bytes),
      bytes: joined(bytes, Uint8Array),
    }
  },
  unpack({ labels: labelSets, ends, encodings, minTimes, maxTimes, byteEnds, bytes }) {
    const chunks = Array.from(encodings, (encoding, i) => ({
      encoding,
      minTime: minTimes[i]!,
      maxTime: maxTimes[i]!,
      bytes: bytes.subarray(byteEnds[i - 1] ?? 0, byteEnds[i]),
    }))
    return unpackLabels(labelSets).map((labels, i) => ({ labels, chunks: chunks.slice(ends[i - 1] ?? 0, ends[i]) }))
  },
}

type PackedExemplars = Packed & Readonly<{ exemplarLabels: PackedLabels; times: Float64Array; values: Float64Array }>

export const exemplarsPacking: Packing<SeriesWithExemplars, PackedExemplars> = {
  pack(list) {
    const exemplars = list.flatMap((series) => series.exemplars)
    return {
      labels: packLabels(list.map(({ seriesLabels }) => seriesLabels)),
      ends: endsOf(list.map((series) => series.exemplars)),
      exemplarLabels: packLabels(exemplars.map(({ labels }) => labels)),
      times: new Float64Array(exemplars.map(({ timeMs }) => timeMs)),
      values: new Float64Array(exemplars.map(({ value }) => value)),
    }
  },
  unpack({ labels: labelSets, ends, exemplarLabels, times, values }) {
    const exemplars = unpackLabels(exemplarLabels).map((labels, i) => ({
      labels,
      value: values[i]!,
      timeMs: times[i]!,
    }))
    return unpackLabels(labelSets).map((seriesLabels, i) => ({
      seriesLabels,
      exemplars: exemplars.slice(ends[i - 1] ?? 0, ends[i]),
    }))
  },
}
