// Presents series of other servers as a part of a storage worker's data, so that queries merge them with local series.
import { largest, smallest } from '../../../core/base/extremes.ts'
import { hashOfLabels } from '../../../core/model/label-bytes.ts'
import type { IdList, LabelIds } from '../../../core/model/label-ids.ts'
import { labelsKey, labelValue, metricNameLabel, type Labels } from '../../../core/model/labels.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import { mergeInto, type SeriesPart } from '../../tsdb/query/merged-source.ts'
import type { RemoteColumns } from '../../shards/shared/query-protocol.ts'

/** @param servesShard whether this worker serves a shard. A series is read by the worker that has its local samples. */
export function remotePart(
  received: readonly RemoteColumns[],
  shardsTotal: number,
  servesShard: (shard: number) => boolean,
): SeriesPart {
  // The number of shards is a power of two, so the mask takes the hash modulo that number
  const served = received.filter(
    ({ labels, times }) => times.length > 0 && servesShard(hashOfLabels(labels) & (shardsTotal - 1)),
  )

  // Two servers may have the same series
  const byLabels = Map.groupBy(served, ({ labels }) => labelsKey(labels))

  return {
    // A query's lower bound for local samples does not apply
    isElsewhere: true,
    minTime: smallest(served.map(({ times }) => times[0]!)),
    maxTime: largest(served.map(({ times }) => times.at(-1)!)),
    select(matchers) {
      // The other server has already applied the matchers, but those on the name are applied again. A leaf may select
      // both classic series and native histograms, which arrive together and differ in their names.
      const nameMatchers = matchers.filter(({ name }) => name === metricNameLabel)
      const selected = [...byLabels.values()].filter(([firstPart]) =>
        nameMatchers.every((matcher) => matcher.matches(labelValue(firstPart!.labels, metricNameLabel))),
      )

      // All parts of a series have the same labels
      const labelsAt = (index: number): Labels => selected[index]![0]!.labels
      return {
        length: selected.length,
        labels: labelsAt,
        idReader: (ids: LabelIds) => (index: number, into: IdList) => {
          for (const text of labelsAt(index)) into.push(ids.of(text))
        },
        read(index, into) {
          into.clear()
          for (const part of selected[index]!) mergeInto(into, columnsOf(part))
        },
      }
    },
  }
}

export function columnsOf({ times, values, histograms, weights = null }: RemoteColumns): SampleColumns {
  const columns = new SampleColumns(times.length)
  columns.length = times.length
  columns.times.set(times)
  // Copy bits rather than floats, two words for each value, to preserve staleness markers
  columns.bits.set(new Uint32Array(values.buffer, values.byteOffset, values.length * 2))
  columns.histograms = histograms === null ? null : [...histograms]
  columns.weights = weights === null ? null : weights.slice()
  return columns
}
