// Stores series of another server in a few long columns. A trial, which runs Promhive beside a Prometheus to compare
// them (src/analysis/trial/), sends the same series to the storage workers at each evaluation of a rule. Copying
// objects for each series between threads would take several times as long as the query. The samples stay in their
// chunks, which take about an eighth of the memory of decoded samples.
//
// Series i has the labels labelIds[labelStarts[i] … labelStarts[i + 1]), which are indexes into `texts`, and the chunks
// [chunkStarts[i], chunkStarts[i + 1]). Chunk k has the bytes [byteStarts[k], byteStarts[k + 1]).
// nameIds[i] is the index of the metric name, or 0 without a name. hashes[i] decides the series' shard.
import type { ChunkedSeries, ReadChunk } from '../../../../protocols/remote/read-chunks.ts'
import { hashOfLabels } from '../../../core/model/label-bytes.ts'
import { IdList, LabelIds } from '../../../core/model/label-ids.ts'
import { labelsKey, labelValue, metricNameLabel, type Labels } from '../../../core/model/labels.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import type { FlatSeries } from '../../shards/shared/query-protocol.ts'
import { decodeChunk } from '../../tsdb/chunks/decode.ts'
import { mergeInto, type SeriesPart } from '../../tsdb/query/merged-source.ts'

/**
 * With `isShared`, the chunks are put into shared memory, so that workers read them without a copy. Shared memory is
 * freed late, so it only suits series that are kept for long.
 */
export type FlatOptions = Readonly<{ startMs: number; endMs: number; isShared?: boolean }>

/** Merges series that have the same labels. */
export function flattenSeries(
  received: readonly ChunkedSeries[],
  { startMs, endMs, isShared = false }: FlatOptions,
): FlatSeries {
  const partsByLabels = Map.groupBy(received, ({ labels }) => labelsKey(labels))
  const series = Array.from(partsByLabels.values(), (parts) => ({
    labels: parts[0]!.labels,
    chunks: parts.flatMap(({ chunks }) => chunks),
  }))
  const allChunks = series.flatMap(({ chunks }) => chunks)

  const ids = new LabelIds()
  const labelIds = new IdList()
  for (const { labels } of series) for (const text of labels) labelIds.push(ids.of(text))

  return {
    // The ids of labels begin at 1
    texts: Array.from({ length: ids.count + 1 }, (_, id) => ids.text(id)),
    labelIds: labelIds.ids.slice(0, labelIds.length),
    nameIds: Uint32Array.from(series, ({ labels }) => nameId(labels, ids)),
    hashes: Uint32Array.from(series, ({ labels }) => hashOfLabels(labels)),
    labelStarts: startOffsets(series.map(({ labels }) => labels.length)),
    chunkStarts: startOffsets(series.map(({ chunks }) => chunks.length)),
    chunks: flattenChunks(allChunks, isShared),
    startMs,
    endMs,
  }
}

function flattenChunks(chunks: readonly ReadChunk[], isShared: boolean): FlatSeries['chunks'] {
  const byteStarts = startOffsets(chunks.map(({ bytes }) => bytes.length))
  const size = byteStarts.at(-1)!
  const bytes = new Uint8Array(isShared ? new SharedArrayBuffer(size) : new ArrayBuffer(size))
  for (const [k, chunk] of chunks.entries()) bytes.set(chunk.bytes, byteStarts[k])

  return {
    encodings: Uint8Array.from(chunks, ({ encoding }) => encoding),
    minTimes: Float64Array.from(chunks, ({ minTime }) => minTime),
    maxTimes: Float64Array.from(chunks, ({ maxTime }) => maxTime),
    byteStarts,
    bytes,
  }
}

/** Where each item begins if they are laid end to end, followed by the total length. */
function startOffsets(lengths: readonly number[]): Uint32Array {
  const starts = new Uint32Array(lengths.length + 1)
  for (const [i, length] of lengths.entries()) starts[i + 1] = starts[i]! + length
  return starts
}

function nameId(labels: Labels, ids: LabelIds): number {
  const name = labelValue(labels, metricNameLabel)
  return name === '' ? 0 : ids.of(name)
}

/**
 * Presents the series as a part of a worker's data, so that queries merge them with local series.
 * @param servesShard whether this worker reads the series of a shard.
 */
export function flatPart(series: FlatSeries, shardsTotal: number, servesShard: (shard: number) => boolean): SeriesPart {
  const { texts, labelIds, nameIds, hashes, labelStarts, chunkStarts } = series
  const { encodings, minTimes, maxTimes, byteStarts, bytes } = series.chunks
  return {
    // A query's lower bound for local samples does not apply
    isElsewhere: true,
    // `select` restricts the samples to the series' own time range
    minTime: -Infinity,
    maxTime: Infinity,
    select(matchers, wantedStartMs, wantedEndMs) {
      const startMs = Math.max(wantedStartMs, series.startMs)
      const endMs = Math.min(wantedEndMs, series.endMs)
      const isInRange = (k: number): boolean => Math.max(minTimes[k]!, startMs) <= Math.min(maxTimes[k]!, endMs)
      const hasChunkInRange = (i: number): boolean => {
        for (let k = chunkStarts[i]!; k < chunkStarts[i + 1]!; k++) if (isInRange(k)) return true
        return false
      }

      // The other server has already applied the matchers, but those on the name are applied again. To show native
      // histograms as classic ones, a query selects both `x_bucket` and `x`, and the series of both selections arrive
      // together
      const nameMatchers = matchers.filter(({ name }) => name === metricNameLabel)
      const selected = [...hashes.keys()].filter((i) => {
        // The number of shards is a power of two, so the mask takes the hash modulo that number
        const shard = hashes[i]! & (shardsTotal - 1)
        if (!servesShard(shard) || !hasChunkInRange(i)) return false
        const name = texts[nameIds[i]!]!
        return nameMatchers.every((matcher) => matcher.matches(name))
      })

      // From here on, `index` counts within `selected`
      const labelIdsAt = (index: number): Uint32Array => {
        const i = selected[index]!
        return labelIds.subarray(labelStarts[i], labelStarts[i + 1])
      }
      return {
        length: selected.length,
        labels: (index) => Array.from(labelIdsAt(index), (id) => texts[id]!),
        idReader(ids) {
          // Maps indexes of `texts` to the reader's ids; 0: not looked up yet
          const readerIds = new Uint32Array(texts.length)
          return (index, into) => {
            for (const id of labelIdsAt(index)) {
              readerIds[id] ||= ids.of(texts[id]!)
              into.push(readerIds[id])
            }
          }
        },
        read(index, into) {
          const i = selected[index]!
          into.clear()
          for (let k = chunkStarts[i]!; k < chunkStarts[i + 1]!; k++) {
            if (!isInRange(k)) continue
            const overlaps = into.length > 0 && minTimes[k]! <= into.times[into.length - 1]!
            const columns = overlaps ? new SampleColumns() : into
            decodeChunk(encodings[k]!, bytes.subarray(byteStarts[k], byteStarts[k + 1]), startMs, endMs, columns)
            if (overlaps) mergeInto(into, columns)
          }
        },
      }
    },
  }
}
