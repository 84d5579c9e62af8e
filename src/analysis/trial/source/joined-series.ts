// A trial runs Promhive beside a Prometheus, and reads the samples from before its start (`past`) from there. This
// joins them with the trial's `own` samples of each series, because a response to remote read must list a series once.
import { labelsKey, type Labels } from '../../../core/model/labels.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import type { SeriesChunks, SeriesColumns } from '../../../storage/shards/shared/operations.ts'
import { encodeChunks } from '../../../storage/tsdb/chunks/encode.ts'

export function joinSamples(past: readonly SeriesColumns[], own: readonly SeriesColumns[]): SeriesColumns[] {
  return bySeries([...past, ...own]).map((parts) => {
    if (parts.length === 1) return parts[0]!
    const { length, times, values, histograms } = columnsOf(parts)
    return {
      labels: parts[0]!.labels,
      times: times.subarray(0, length),
      values: values.subarray(0, length),
      histograms,
    }
  })
}

export function joinChunks(past: readonly SeriesColumns[], own: readonly SeriesChunks[]): SeriesChunks[] {
  const encoded = past.map((series) => ({ labels: series.labels, chunks: encodeChunks(columnsOf([series])) }))
  return bySeries([...encoded, ...own]).map((parts) => ({
    labels: parts[0]!.labels,
    chunks: parts.flatMap(({ chunks }) => chunks),
  }))
}

function bySeries<T extends Readonly<{ labels: Labels }>>(parts: readonly T[]): T[][] {
  return [...Map.groupBy(parts, ({ labels }) => labelsKey(labels)).values()]
}

/** @param parts in the order of time. */
function columnsOf(parts: readonly SeriesColumns[]): SampleColumns {
  const columns = new SampleColumns()
  for (const { times, values, histograms } of parts) {
    const offset = columns.length
    for (let i = 0; i < times.length; i++) columns.push(times[i]!, 0, histograms?.[i] ?? null)
    // The values replace the zeros above. They are copied as bits, so that staleness markers survive.
    // Each value takes two 32-bit words.
    columns.bits.set(new Uint32Array(values.buffer, values.byteOffset, times.length * 2), offset * 2)
  }
  return columns
}
