// Runs (src/core/model/runs/) as the response to a request for samples: the first sample of each run, and two more
// columns. A source that does not know runs returns all samples instead, so a reader must accept both.
import type { Labels } from '../../../core/model/labels.ts'
import { runsOfSamples, type Runs } from '../../../core/model/runs/sample-runs.ts'
import type { SeriesColumns } from './operations.ts'

export function seriesOfRuns(labels: Labels, { firstTimes, lastTimes, counts, values }: Runs): SeriesColumns {
  return { labels, times: firstTimes, values, histograms: null, runs: { lastTimes, counts } }
}

export function runsOfSeries({ times, values, runs }: SeriesColumns): Runs {
  if (runs === undefined) return runsOfSamples({ times, values, length: times.length })
  return { firstTimes: times, values, ...runs }
}
