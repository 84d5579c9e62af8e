// Removes from a query's result the steps at which the query could not read all samples. Otherwise a sum of only some
// series would look like the sum of all.
import type { RawSeries } from './leaf/leaf-result.ts'
import type { QueryValue } from './result.ts'
import { absent, rowHasSamples, type Vector } from './vector.ts'

/** Closed ranges of evaluation times, ms. */
export type HiddenSteps = readonly Readonly<{ startMs: number; endMs: number }>[]

/** May modify `value`. The raw samples of a range vector stay, because each is correct even if others are missing. */
export function withoutSteps(value: QueryValue, hidden: HiddenSteps): QueryValue {
  if (hidden.length === 0) return value
  const isHidden = (timeMs: number): boolean =>
    hidden.some(({ startMs, endMs }) => startMs <= timeMs && timeMs <= endMs)
  switch (value.kind) {
    case 'scalar':
      return isHidden(value.timeMs) ? { ...value, value: NaN } : value
    case 'vector':
      return isHidden(value.timeMs) ? { ...value, vector: { ...value.vector, length: 0 } } : value
    case 'matrix': {
      const { vector, grid, order } = value
      for (let k = 0; k < grid.steps; k++) if (isHidden(grid.startMs + k * grid.stepMs)) hideStep(vector, k)
      // `order` lists the vector's rows that the response shows
      const hasSamples = (row: number): boolean => rowHasSamples(vector.presence, row * grid.steps, grid.steps)
      return { ...value, order: order.filter(hasSamples) }
    }
    case 'samples': {
      // Without a grid of evaluation times, these are the raw samples of a range vector.
      if (value.grid === undefined) return value
      const remaining = value.series.map((series) => withoutTimes(series, isHidden))
      return {
        ...value,
        series: remaining.filter(({ times, histograms }) => times.length > 0 || histograms.length > 0),
      }
    }
    case 'string':
      return value
  }
}

function withoutTimes(
  { labels, times, values, histogramTimes, histograms }: RawSeries,
  isHidden: (timeMs: number) => boolean,
): RawSeries {
  return {
    labels,
    times: times.filter((timeMs) => !isHidden(timeMs)),
    values: values.filter((_, i) => !isHidden(times[i]!)),
    histogramTimes: histogramTimes.filter((timeMs) => !isHidden(timeMs)),
    histograms: histograms.filter((_, i) => !isHidden(histogramTimes[i]!)),
  }
}

/** `presence` has an entry for each row (series) and step, which says whether there is a sample. */
function hideStep({ length, steps, presence }: Vector, step: number): void {
  for (let row = 0; row < length; row++) presence[row * steps + step] = absent
}
