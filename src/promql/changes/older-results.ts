// "What changed" needs a profile of each series: its average or rate at each step (profiles.ts). Nodes before release
// 0.9 return raw samples instead. This file presents those samples as a `SeriesSet`, so that the node that runs the
// query can make the profiles itself.
// Raw samples have no staleness markers, so a series counts as ended only when it has missed some samples.
import type { SeriesSet } from '../../core/model/samples.ts'
import type { RawSeries } from '../leaf/leaf-result.ts'

/** A series that has both floats and histograms is read as its histograms. */
export function asSeriesSet(raw: readonly RawSeries[]): SeriesSet {
  return {
    length: raw.length,
    labels: (index) => raw[index]!.labels,
    read(index, into) {
      const { times, values, histogramTimes, histograms } = raw[index]!
      into.clear()
      if (histograms.length === 0) for (let i = 0; i < times.length; i++) into.push(times[i]!, values[i]!)
      else histograms.forEach((histogram, i) => into.push(histogramTimes[i]!, histogram.sum, histogram))
    },
  }
}
