// Runs the expressions of a panel, and repeats them if the server is unavailable; the previous results are kept until
// then.
import { useEffect, useRef, useState } from 'preact/hooks'
import { retryAfterMs, callApi, isTransient, messageOf } from '../../server/api.ts'
import { nowMs, useClockOffset } from '../../server/clock.ts'
import { columnOf } from '../../graphs/columns.ts'
import type { QueryData, WireSeries } from '../../../../../protocols/http/prometheus-responses.ts'

export type Asked = Readonly<{
  exprs: readonly string[]
  isRange: boolean
  rangeMs: number
  /** Null for the current time. */
  endMs: number | null
  stepMs: number
  /** Also queries the range that lies this much earlier, for comparison; 0 for no comparison. */
  compareMs: number
}>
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

/** Runs again whenever `asked` changes. `isPrevious` is true while the answers still belong to an earlier request. */
export function useQueries(asked: Asked, { isOff = false } = {}) {
  const { exprs, isRange, rangeMs, endMs, stepMs: step, compareMs } = asked
  const [state, setState] = useState<Readonly<{ answers: readonly Answered[]; problems: readonly string[] }>>({
    answers: [],
    problems: [],
  })
  const key = JSON.stringify(asked)
  /** The `key` of the request that gave the current answers; '' if older answers were kept after a failure. */
  const [answeredKey, setAnsweredKey] = useState('')
  const [isRunning, setRunning] = useState(false)
  /** An increase runs the same queries again. */
  const [runs, setRuns] = useState(0)
  const request = useRef<AbortController | null>(null)
  // The queries also run again if this computer's clock turns out to differ from the server's
  const offset = useClockOffset()
  useEffect(() => {
    const wanted = exprs.filter((expr) => expr.trim() !== '')
    if (isOff || wanted.length === 0) {
      setRunning(false)
      return setState({ answers: [], problems: [] })
    }
    const own = new AbortController()
    request.current = own
    setRunning(true)
    // The last point is at the end of the range, independent of the step
    const end = endMs ?? Math.floor(nowMs() / 1000) * 1000
    const range = {
      startMs: end - Math.floor(rangeMs / step) * step,
      endMs: isRange ? end : (endMs ?? nowMs()),
      stepMs: step,
      isRange,
    }
    /**
     * Runs one expression. `columns` asks for Promhive's compact format: one value for each step, without timestamps.
     */
    const one = async (expr: string, agoMs: number): Promise<Answered> => {
      const seconds = (ms: number): string => String(ms / 1000)
      const { data, warnings, infos, tookMs } = isRange
        ? await callApi<QueryData>(
            'api/v1/query_range',
            {
              query: expr,
              start: seconds(range.startMs - agoMs),
              end: seconds(end - agoMs),
              step: seconds(step),
              limit: String(linesMax),
              columns: '1',
            },
            own.signal,
          )
        : await callApi<QueryData>(
            'api/v1/query',
            { query: expr, limit: String(rowsMax), ...(endMs !== null && { time: seconds(endMs) }) },
            own.signal,
          )
      const isCut = warnings.some((text) => text.includes('truncated'))
      const isSeries = ['vector', 'matrix', 'columns'].includes(data.resultType)
      const found = isSeries ? (data.result as readonly WireSeries[]) : []
      // Prometheus ignores the parameter `columns` and returns a matrix, which is converted to columns here
      const count = Math.floor(rangeMs / step) + 1
      const series =
        isRange && data.resultType === 'matrix'
          ? found.map((one) =>
              one.values === undefined
                ? one
                : { ...one, column: columnOf(one.values, range.startMs - agoMs, step, count) },
            )
          : found
      const scalar = isSeries ? null : String(data.result[1])
      return {
        ...range,
        rangeStartMs: end - rangeMs,
        agoMs,
        expr,
        series,
        scalar,
        infos,
        tookMs,
        isCut,
        warnings: isCut ? warnings.filter((text) => !text.includes('truncated')) : warnings,
      }
    }
    const times = isRange && compareMs > 0 ? [0, compareMs] : [0]
    void Promise.allSettled(times.flatMap((agoMs) => wanted.map((expr) => one(expr, agoMs)))).then((results) => {
      if (own.signal.aborted) return
      const failed = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []))
      const answers = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))
      // Keeps the previous results while the server is unavailable
      const isKept = answers.length === 0 && failed.some(isTransient)
      setAnsweredKey(isKept ? '' : key)
      setState((before) => ({
        answers: isKept ? before.answers : answers,
        problems: [...new Set(failed.map((thrown) => messageOf(thrown)))],
      }))
      setRunning(false)
      if (failed.some(isTransient))
        window.setTimeout(() => own.signal.aborted || setRuns((count) => count + 1), retryAfterMs)
    })
    return () => own.abort()
  }, [key, runs, isOff, offset])
  return {
    ...state,
    isPrevious: state.answers.length > 0 && answeredKey !== key,
    isRunning,
    again: () => setRuns((count) => count + 1),
    cancel: () => {
      request.current?.abort()
      setRunning(false)
    },
  }
}
