// Reads series for the checks of rules' selectors (src/alerting/rules/selectors/).
//
// The checks find rules that cannot fire because their selectors match nothing. `isCheck` keeps these reads from
// counting as a use of the metrics, and lets a limited read return any of the matching series.
import type { Cancellation } from '../../core/base/cancel.ts'
import type { SeriesReads } from '../../alerting/rules/selectors/stored-series.ts'
import { Read, type Queryable } from './queryable.ts'

export function selectorReads(queryable: Queryable, signal: Cancellation): SeriesReads {
  // A partial response would suggest that a series does not exist
  const complete = async <T>(work: (read: Read) => Promise<T>): Promise<T> => {
    const read = new Read(signal)
    const result = await work(read)
    read.check({ partialResponse: false })
    return result
  }
  return {
    labelTexts: (name, selection) => complete((read) => queryable.labelTexts(name, selection, read)),
    series: (selection) => complete((read) => queryable.series({ ...selection, isCheck: true }, read)),
    latest: async (selection) =>
      (await complete((read) => queryable.latest({ ...selection, isCheck: true }, read))).flatMap(
        ({ labels, times, values }) => labels.map((one, i) => ({ labels: one, timeMs: times[i]!, value: values[i]! })),
      ),
  }
}
