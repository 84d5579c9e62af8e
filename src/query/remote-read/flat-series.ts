// Series of another server in a few long columns. A trial sends the same series to the storage workers at each evaluation of a rule, and
// copying objects for each series between threads would take several times as long as the query.
import { firstAtOrBeyond } from '../../kernels/counter.ts'
import { IdList, LabelIds } from '../../model/label-ids.ts'
import { labelsKey, labelValue, metricNameLabel, type Labels } from '../../model/labels.ts'
import { SampleColumns } from '../../model/samples.ts'
import type { FlatSeries, RemoteColumns } from '../../storage/shared/query-protocol.ts'
import { mergeInto, type SeriesPart } from '../../tsdb/query/merged-source.ts'
import { columnsOf, hashOf } from './series-part.ts'

/** Merges series that have the same labels. */
export function flattenSeries(all: readonly RemoteColumns[]): FlatSeries {
  const series = [...Map.groupBy(all, ({ labels }) => labelsKey(labels)).values()]
  const [ids, labelIds, merged] = [new LabelIds(), new IdList(), new SampleColumns()]
  const { times, bits } = new SampleColumns(all.reduce((sum, one) => sum + one.times.length, 0))
  const [labelStarts, sampleStarts] = [new Uint32Array(series.length + 1), new Uint32Array(series.length + 1)]
  const histograms = series.map((alike, i) => {
    for (const text of alike[0]!.labels) labelIds.push(ids.of(text))
    labelStarts[i + 1] = labelIds.length
    merged.clear()
    for (const one of alike) mergeInto(merged, columnsOf(one))
    times.set(merged.times.subarray(0, merged.length), sampleStarts[i])
    bits.set(merged.bits.subarray(0, 2 * merged.length), 2 * sampleStarts[i]!)
    sampleStarts[i + 1] = sampleStarts[i]! + merged.length
    return merged.histograms
  })
  return {
    texts: Array.from({ length: ids.count + 1 }, (_, id) => ids.text(id)),
    labelIds: labelIds.ids.slice(0, labelIds.length),
    nameIds: Uint32Array.from(series, ([one]) => nameId(one!.labels, ids)),
    hashes: Uint32Array.from(series, ([one]) => hashOf(one!.labels)),
    labelStarts,
    sampleStarts,
    times,
    bits,
    histograms,
  }
}

function nameId(labels: Labels, ids: LabelIds): number {
  const name = labelValue(labels, metricNameLabel)
  return name === '' ? 0 : ids.of(name)
}

/** Like `remotePart`. The series may have samples outside of a query's range. */
export function flatPart(series: FlatSeries, shardsTotal: number, isMeant: (shard: number) => boolean): SeriesPart {
  const { texts, labelIds, nameIds, hashes, labelStarts, sampleStarts, times, bits, histograms } = series
  const firstFrom = (i: number, timeMs: number): number => firstAtOrBeyond(times, sampleStarts[i]!, sampleStarts[i + 1]!, timeMs)
  return {
    isElsewhere: true,
    minTime: -Infinity,
    maxTime: Infinity,
    select(matchers, startMs, endMs) {
      const ofName = matchers.filter(({ name }) => name === metricNameLabel)
      const found = [...hashes.keys()].filter(
        (i) =>
          isMeant(hashes[i]! & (shardsTotal - 1)) &&
          firstFrom(i, startMs) < firstFrom(i, endMs + 1) &&
          ofName.every((matcher) => matcher.matches(texts[nameIds[i]!]!)),
      )
      const idsOf = (index: number): Uint32Array => labelIds.subarray(labelStarts[found[index]!], labelStarts[found[index]! + 1])
      return {
        length: found.length,
        labels: (index) => Array.from(idsOf(index), (id) => texts[id]!),
        idReader(ids) {
          const known = new Uint32Array(texts.length)
          return (index, into) => {
            for (const id of idsOf(index)) into.push((known[id] ||= ids.of(texts[id]!)))
          }
        },
        read(index, into) {
          const i = found[index]!
          const [from, to] = [firstFrom(i, startMs), firstFrom(i, endMs + 1)]
          into.clear()
          into.reserve(to - from)
          into.length = to - from
          into.times.set(times.subarray(from, to))
          into.bits.set(bits.subarray(2 * from, 2 * to))
          into.histograms = histograms[i]?.slice(from - sampleStarts[i]!, to - sampleStarts[i]!) ?? null
        },
      }
    },
  }
}
