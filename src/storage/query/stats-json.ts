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

  const showsSteps = request.stats === 'all' && request.promql.perStepStats
  // As in Prometheus, each list of steps comes before its total
  const samples = {
    ...(showsSteps && { totalQueryableSamplesPerStep: printSteps(stats, stats.totalQueryableSamplesPerStep) }),
    totalQueryableSamples: stats.totalQueryableSamples,
    ...(showsSteps && { samplesReadPerStep: printSteps(stats, stats.samplesReadPerStep) }),
    samplesRead: stats.samplesRead,
    seriesTouched: stats.seriesTouched,
    peakSamples: stats.peakSamples,
  }
  out.ascii(`,"stats":{"timings":${printObject(timings)},"samples":${printObject(samples)}}`)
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

/** A JSON object whose values are numbers, or texts that are JSON already. */
function printObject(values: Readonly<Record<string, string | number>>): string {
  const members = Object.entries(values).map(([name, value]) => `"${name}":${value}`)
  return `{${members.join(',')}}`
}

/** A JSON list with `[seconds, count]` for each step. */
function printSteps({ grid }: QueryStats, counts: Float64Array): string {
  const points = Array.from(counts, (count, step) => {
    const seconds = (grid.startMs + step * grid.stepMs) / 1000
    return `[${seconds},${count}]`
  })
  return `[${points.join(',')}]`
}
