// How a backtest, which replays alerting rules over the past, reads samples: through queries, so that it works alike
// inside a server and against any Prometheus API.
import type { WireSample, WireSeries } from '../../../protocols/http/prometheus-responses.ts'
import type { QueryDiagnosis } from '../../../protocols/http/diagnosis.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { labelsFromObject, type Labels } from '../../core/model/labels.ts'
import { parseGoFloat } from '../../core/model/number-text.ts'
import { BacktestRefusal } from './allowance.ts'

/** The times of a query's steps. `stepMs` is 0 for an instant query. */
export type Grid = Readonly<{ startMs: number; endMs: number; stepMs: number }>

export type Series = Readonly<{ labels: Labels; timesMs: ArrayLike<number>; values: ArrayLike<number> }>

/**
 * Runs a query. Rejects with PromhiveError PROMQL_EXECUTION, QUERY_LIMIT or QUERY_COST_LIMIT if the evaluation fails.
 * @param limit series beyond this number may be left out.
 */
export type Source = (expr: string, grid: Grid, limit: number) => Promise<readonly Series[]>

/** Asks the server why an expression has no result. Only Promhive supports this; with other servers it rejects. */
export type Diagnose = (expr: string, timeMs: number) => Promise<QueryDiagnosis | null>

/** Returns the message of an error that would also have failed a real evaluation of the rule. Rethrows all others. */
export function evaluationFailure(thrown: unknown): string {
  const isQueryError =
    thrown instanceof PromhiveError && ['PROMQL_EXECUTION', 'QUERY_LIMIT', 'QUERY_COST_LIMIT'].includes(thrown.code)
  // A refusal has the code QUERY_LIMIT too, but means that the whole backtest is over a limit
  if (!isQueryError || thrown instanceof BacktestRefusal) throw thrown
  return thrown.message
}

export const instantAt = (timeMs: number): Grid => ({ startMs: timeMs, endMs: timeMs, stepMs: 0 })

/** The number of steps of a range query. */
export const stepCount = ({ startMs, endMs, stepMs }: Grid): number => Math.floor((endMs - startMs) / stepMs) + 1

/**
 * Converts the field `data` of a response of the query API. A native histogram counts as 0, as in the value of an
 * alert.
 */
export function decodeSeries(data: unknown): Series[] {
  return resultAsSeries(data).map(({ metric, value, histogram, values = [], histograms = [] }) => {
    const instantPoint = value ?? histogram
    const points = instantPoint === undefined ? [...values, ...histograms] : [instantPoint]
    return {
      labels: labelsFromObject(metric),
      timesMs: Float64Array.from(points, ([seconds]) => Math.round(seconds * 1000)),
      values: Float64Array.from(points, ([, text]) => (typeof text === 'string' ? (parseGoFloat(text) ?? NaN) : 0)),
    }
  })
}

function resultAsSeries(data: unknown): WireSeries[] {
  const { resultType, result } = data as Readonly<{ resultType: string; result: unknown }>
  if (resultType === 'scalar') return [{ metric: {}, value: result as WireSample }]
  if (resultType === 'string') return []
  return result as WireSeries[]
}
