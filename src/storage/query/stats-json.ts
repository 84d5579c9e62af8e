// Writes the member `stats` in the response to a query.
import type { JsonBytes } from '../../core/model/json-bytes.ts'
import { formatFloatF } from '../../core/model/number-text.ts'
import type { QueryCost, QueryStats } from '../../promql/engine.ts'

type Timings = Readonly<{ queuedMs: number; prepareMs: number; evalMs: number; sortMs: number }>

/**
 * Appends `,"stats":{…}`. Includes single steps only if they were requested and the feature promql-per-step-stats is
 * on.
 */
export function writeStats(
  out: JsonBytes,
  stats: QueryStats,
  { queuedMs, prepareMs, evalMs, sortMs }: Timings,
  request: Readonly<{ stats: 'none' | 'basic' | 'all'; promql: Readonly<{ perStepStats: boolean }> }>,
): void {
  const seconds = (ms: number): string => formatFloatF(ms / 1000)
  const timings = {
    evalTotalTime: seconds(prepareMs + evalMs + sortMs),
    resultSortTime: seconds(sortMs),
    queryPreparationTime: seconds(prepareMs),
    innerEvalTime: seconds(evalMs),
    execQueueTime: seconds(queuedMs),
    execTotalTime: seconds(queuedMs + prepareMs + evalMs + sortMs),
  }
  const samples = [
    `"totalQueryableSamples":${stats.totalQueryableSamples}`,
    `"samplesRead":${stats.samplesRead}`,
    `"seriesTouched":${stats.seriesTouched}`,
    `"peakSamples":${stats.peakSamples}`,
  ]
  if (request.stats === 'all' && request.promql.perStepStats) {
    // As in Prometheus, each list of steps comes before its total
    samples.splice(0, 0, `"totalQueryableSamplesPerStep":${perStep(stats, stats.totalQueryableSamplesPerStep)}`)
    samples.splice(2, 0, `"samplesReadPerStep":${perStep(stats, stats.samplesReadPerStep)}`)
  }
  const members = Object.entries(timings).map(([name, value]) => `"${name}":${value}`)
  out.ascii(`,"stats":{"timings":{${members.join(',')}},"samples":{${samples.join(',')}}}`)
}

/** Appends `,"cost":{…}`: the estimated and the actual cost of the query. */
export function writeCost(
  out: JsonBytes,
  estimated: QueryCost,
  { seriesTouched, samplesRead, peakSamples }: QueryStats,
): void {
  const actual = { seriesTouched, samplesRead, ...(peakSamples > 0 && { peakSamples }) }
  out.ascii(`,"cost":${JSON.stringify({ estimated, actual })}`)
}

function perStep({ grid }: QueryStats, counts: Float64Array): string {
  return `[${Array.from(counts, (count, k) => `[${(grid.startMs + k * grid.stepMs) / 1000},${count}]`).join(',')}]`
}
