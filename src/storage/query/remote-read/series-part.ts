// Presents series of other servers as a part of a storage worker's data, so that queries merge them with local series.
import { ByteWriter } from '../../../core/base/bytes.ts'
import { largest, smallest } from '../../../core/base/extremes.ts'
import { encodeLabels, placementHash } from '../../../core/model/label-bytes.ts'
import type { IdList, LabelIds } from '../../../core/model/label-ids.ts'
import { labelsKey, labelValue, metricNameLabel, type Labels } from '../../../core/model/labels.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import { mergeInto, type SeriesPart } from '../../tsdb/query/merged-source.ts'
import type { RemoteColumns } from '../../shards/shared/query-protocol.ts'

const labelBytes = new ByteWriter(1024)

/** The hash that assigns a series to a shard. */
export function hashOf(labels: Labels): number {
  labelBytes.length = 0
  encodeLabels(labels, labelBytes)
  return placementHash(labelBytes)
}

/** @param servesShard whether this worker serves a shard. A series is read by the worker that has its local samples. */
export function remotePart(
  all: readonly RemoteColumns[],
  shardsTotal: number,
  servesShard: (shard: number) => boolean,
): SeriesPart {
  // The number of shards is a power of two, so the mask takes the hash modulo that number
  const own = all.filter(({ labels, times }) => times.length > 0 && servesShard(hashOf(labels) & (shardsTotal - 1)))

  // Two servers may have the same series
  const byLabels = new Map<string, RemoteColumns[]>()
  for (const one of own) {
    const key = labelsKey(one.labels)
    const alike = byLabels.get(key)
    if (alike === undefined) byLabels.set(key, [one])
    else alike.push(one)
  }

  return {
    // A query's lower bound for local samples does not apply
    isElsewhere: true,
    minTime: smallest(own.map(({ times }) => times[0]!)),
    maxTime: largest(own.map(({ times }) => times.at(-1)!)),
    select(matchers) {
      // The other server has already applied the matchers, but those on the name are applied again. A leaf may select
      // both classic series and native histograms, which arrive together and differ in their names.
      const ofName = matchers.filter(({ name }) => name === metricNameLabel)
      const series = [...byLabels.values()].filter(([one]) =>
        ofName.every((matcher) => matcher.matches(labelValue(one!.labels, metricNameLabel))),
      )
      return {
        length: series.length,
        labels: (index) => series[index]![0]!.labels,
        idReader: (ids: LabelIds) => (index: number, into: IdList) => {
          for (const text of series[index]![0]!.labels) into.push(ids.of(text))
        },
        read(index, into) {
          into.clear()
          for (const one of series[index]!) mergeInto(into, columnsOf(one))
        },
      }
    },
  }
}

export function columnsOf({ times, values, histograms, weights = null }: RemoteColumns): SampleColumns {
  const columns = new SampleColumns(times.length)
  columns.length = times.length
  columns.times.set(times)
  // Copy bits rather than floats, to preserve staleness markers
  columns.bits.set(new Uint32Array(values.buffer, values.byteOffset, values.length * 2))
  columns.histograms = histograms === null ? null : [...histograms]
  columns.weights = weights === null ? null : weights.slice()
  return columns
}
