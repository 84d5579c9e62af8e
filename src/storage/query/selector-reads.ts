// Reads series for the checks of rules' selectors (src/alerting/rules/selectors/).
//
// The checks find rules that cannot fire because their selectors match nothing. `isCheck` keeps these reads from
// counting as a use of the metrics, and lets a limited read return any of the matching series.
import type { Cancellation } from '../../core/base/cancel.ts'
import type { LastSampleReads, SeriesReads } from '../../alerting/rules/selectors/stored-series.ts'
import { isStale } from '../../core/model/staleness.ts'
import { Read, type Queryable } from './queryable.ts'

export function selectorReads(queryable: Queryable, signal: Cancellation): SeriesReads {
  return {
    labelTexts: (name, selection) => readCompletely(signal, (read) => queryable.labelTexts(name, selection, read)),
    series: (selection) => readCompletely(signal, (read) => queryable.series({ ...selection, isCheck: true }, read)),
    async latest(selection) {
      const responses = await readCompletely(signal, (read) => queryable.latest({ ...selection, isCheck: true }, read))
      return responses.flatMap(({ labels, times, values }) =>
        labels.map((seriesLabels, i) => ({ labels: seriesLabels, timeMs: times[i]!, value: values[i]! })),
      )
    },
  }
}

/** Reads the newest sample of each series, even if it is a staleness marker. */
export function lastSampleReads(queryable: Queryable, signal: Cancellation): LastSampleReads {
  return async (matchers, startMs, endMs) => {
    const responses = await readCompletely(signal, (read) => queryable.lastFloats({ matchers, startMs, endMs }, read))
    return responses.flatMap(({ labels, times, values }) =>
      labels.map((seriesLabels, i) => ({ labels: seriesLabels, timeMs: times[i]!, isMarker: isStale(values[i]!) })),
    )
  }
}

/** Rejects a partial response, which would suggest that a series does not exist. */
async function readCompletely<T>(signal: Cancellation, work: (read: Read) => Promise<T>): Promise<T> {
  const read = new Read(signal)
  const result = await work(read)
  read.check({ partialResponse: false })
  return result
}
