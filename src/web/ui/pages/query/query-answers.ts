// Runs the expressions of a panel, and repeats them if the server is unavailable; the previous results are kept until
// then.
import { useEffect, useRef, useState } from 'preact/hooks'
import { retryAfterMs, callApi, isTransient, messageOf, type Parameters } from '../../server/api.ts'
import { nowMs, useClockOffset } from '../../server/clock.ts'
import { columnOf } from '../../graphs/columns.ts'
import type { QueryData, WireSeries } from '../../../../../protocols/http/prometheus-responses.ts'

export type QueryRequest = Readonly<{
  exprs: readonly string[]
  isRange: boolean
  rangeMs: number
  /** Null for the current time. */
  endMs: number | null
  stepMs: number
  /** Also queries the range that lies this much earlier, for comparison; 0 for no comparison. */
  compareMs: number
}>

/** The result of one expression. */
export type Answered = Readonly<{
  expr: string
  series: readonly WireSeries[]
  /** The result of an expression without series, a number or a text; else null. */
  scalar: string | null
  warnings: readonly string[]
  infos: readonly string[]
  tookMs: number
  /** The time of the first point. */
  startMs: number
  /** The start of the requested range, which is less than a step earlier. */
  rangeStartMs: number
  endMs: number
  stepMs: number
  isRange: boolean
  /** Whether series are omitted, because there are more than a graph or a table can display. */
  isCut: boolean
  /** For the answer of a comparison, how much earlier its data lies. 0 for the requested range itself. */
  agoMs: number
}>

/** More lines in a graph could not be distinguished. */
const linesMax = 1000
/** More rows need too much memory in a browser. */
const rowsMax = 50_000

type ResolvedRange = Pick<Answered, 'startMs' | 'rangeStartMs' | 'endMs' | 'stepMs' | 'isRange'>

/** Puts the last point at the end of the range, independent of the step. */
function resolveRange({ isRange, rangeMs, endMs, stepMs }: QueryRequest): ResolvedRange {
  const lastPointMs = endMs ?? Math.floor(nowMs() / 1000) * 1000
  return {
    startMs: lastPointMs - Math.floor(rangeMs / stepMs) * stepMs,
    endMs: isRange ? lastPointMs : (endMs ?? nowMs()),
    stepMs,
    isRange,
    rangeStartMs: lastPointMs - rangeMs,
  }
}

const seconds = (ms: number): string => String(ms / 1000)
const isAboutTruncation = (warning: string): boolean => warning.includes('truncated')

async function runExpression(
  { expr, agoMs }: Pick<Answered, 'expr' | 'agoMs'>,
  { isRange, rangeMs, endMs, stepMs }: QueryRequest,
  range: ResolvedRange,
  signal: AbortSignal,
): Promise<Answered> {
  const startMs = range.startMs - agoMs
  const parameters: Parameters = isRange
    ? {
        query: expr,
        start: seconds(startMs),
        end: seconds(range.endMs - agoMs),
        step: seconds(stepMs),
        limit: String(linesMax),
        // Asks for Promhive's compact format: one value for each step, without timestamps
        columns: '1',
      }
    : { query: expr, limit: String(rowsMax), ...(endMs !== null && { time: seconds(endMs) }) }
  const path = isRange ? 'api/v1/query_range' : 'api/v1/query'
  const { data, warnings, infos, tookMs } = await callApi<QueryData>(path, parameters, signal)

  const isSeries = ['vector', 'matrix', 'columns'].includes(data.resultType)
  let series = isSeries ? (data.result as readonly WireSeries[]) : []
  // Prometheus ignores the parameter `columns` and returns a matrix, which is converted to columns here
  if (isRange && data.resultType === 'matrix') {
    const pointCount = Math.floor(rangeMs / stepMs) + 1
    series = series.map((line) =>
      line.values === undefined ? line : { ...line, column: columnOf(line.values, startMs, stepMs, pointCount) },
    )
  }

  // Without a time in the request, the server has chosen it. The result of a scalar or a string is `[time, value]`
  const evaluatedSeconds = isSeries ? (series[0]?.value ?? series[0]?.histogram)?.[0] : Number(data.result[0])
  const evaluatedMs = isRange || evaluatedSeconds === undefined ? range.endMs : Math.round(evaluatedSeconds * 1000)

  return {
    ...range,
    ...(!isRange && { endMs: evaluatedMs, rangeStartMs: evaluatedMs - rangeMs }),
    agoMs,
    expr,
    series,
    scalar: isSeries ? null : String(data.result[1]),
    infos,
    tookMs,
    isCut: warnings.some(isAboutTruncation),
    warnings: warnings.filter((text) => !isAboutTruncation(text)),
  }
}

/** Runs again whenever `request` changes. `isPrevious` is true while the answers still belong to an earlier request. */
export function useQueries(request: QueryRequest, { isOff = false } = {}) {
  const [state, setState] = useState<Readonly<{ answers: readonly Answered[]; problems: readonly string[] }>>({
    answers: [],
    problems: [],
  })
  const key = JSON.stringify(request)
  /** The `key` of the request that gave the current answers; null if older answers were kept after a failure. */
  const [answeredKey, setAnsweredKey] = useState<string | null>(null)
  const [isRunning, setRunning] = useState(false)
  /** An increase runs the same queries again. */
  const [runCount, setRunCount] = useState(0)
  const runAgain = (): void => setRunCount((count) => count + 1)
  const latestController = useRef<AbortController | null>(null)
  // The queries also run again if this computer's clock turns out to differ from the server's
  const clockOffsetMs = useClockOffset()

  useEffect(() => {
    const exprs = request.exprs.filter((expr) => expr.trim() !== '')
    if (isOff || exprs.length === 0) {
      setRunning(false)
      return setState({ answers: [], problems: [] })
    }

    const controller = new AbortController()
    const { signal } = controller
    latestController.current = controller
    setRunning(true)

    const range = resolveRange(request)
    const shiftsMs = request.isRange && request.compareMs > 0 ? [0, request.compareMs] : [0]
    const runs = shiftsMs.flatMap((agoMs) =>
      exprs.map((expr) => runExpression({ expr, agoMs }, request, range, signal)),
    )
    void Promise.allSettled(runs).then((results) => {
      if (signal.aborted) return

      const errors = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []))
      const answers = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))
      const isServerUnavailable = errors.some(isTransient)
      const keepsPrevious = answers.length === 0 && isServerUnavailable
      setAnsweredKey(keepsPrevious ? null : key)
      setState((previous) => ({
        answers: keepsPrevious ? previous.answers : answers,
        problems: [...new Set(errors.map((thrown) => messageOf(thrown)))],
      }))
      setRunning(false)

      if (isServerUnavailable)
        window.setTimeout(() => {
          if (!signal.aborted) runAgain()
        }, retryAfterMs)
    })
    return () => controller.abort()
  }, [key, runCount, isOff, clockOffsetMs])

  return {
    ...state,
    isPrevious: state.answers.length > 0 && answeredKey !== key,
    isRunning,
    again: runAgain,
    cancel: () => {
      latestController.current?.abort()
      setRunning(false)
    },
  }
}
