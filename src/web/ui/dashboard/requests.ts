// Sends the queries of all panels: at most six at a time, equal ones only once. Queries that no panel needs any more
// are cancelled.
import { callApi, type Parameters, type RequestHeaders } from '../server/api.ts'
import type { PanelRequest } from './queries.ts'
import type { ExemplarsData, QueryData } from '../../../../protocols/http/prometheus-responses.ts'

export type QueryResponse<T = QueryData> = Readonly<{ data: T; warnings: readonly string[] }>

type Request = {
  key: string
  path: string
  parameters: Parameters
  /** The number of callers that share the request and have not cancelled. */
  callerCount: number
  /** Aborts the HTTP request once all callers have cancelled. */
  controller: AbortController
  answer: Promise<QueryResponse<unknown>>
  /** Sends the request. Called when it is its turn. */
  start: () => void
}

const runningMax = 6
/**
 * Answers are kept this long, for panels that send the same query a little later, for example when their row is opened.
 */
const answerLifetimeMs = 5_000

const requests = new Map<string, Request>()
const waiting: Request[] = []
let runningCount = 0

/**
 * Limit of series in an answer, because a panel cannot show more in a readable way. `linesMax` applies to range
 * queries, and `rowsMax` to instant queries.
 */
const linesMax = '1000'
const rowsMax = '5000'

const seconds = (ms: number): string => String(ms / 1000)

export function responseOf(
  request: PanelRequest,
  signal: AbortSignal,
  headers: RequestHeaders,
): Promise<QueryResponse> {
  const { kind, expr, startMs, endMs, stepMs } = request
  if (kind === 'instant')
    return sharedRequest('api/v1/query', { query: expr, time: seconds(endMs), limit: rowsMax }, signal, headers)

  const parameters = {
    query: expr,
    start: seconds(startMs),
    end: seconds(endMs),
    step: seconds(stepMs),
    limit: linesMax,
    // Promhive's compact format: one value for each step, without timestamps
    columns: '1',
  }
  return sharedRequest('api/v1/query_range', parameters, signal, headers)
}

/**
 * Reads one step further, because a request's range is rounded down to a step and would miss the newest exemplars.
 * `data` is undefined if the expression selects no series.
 */
export const exemplarsOf = ({ expr, startMs, endMs, stepMs }: PanelRequest, signal: AbortSignal) =>
  sharedRequest<ExemplarsData | undefined>(
    'api/v1/query_exemplars',
    { query: expr, start: seconds(startMs), end: seconds(endMs + stepMs) },
    signal,
  )

/**
 * Joins an equal request, or creates one with these headers. `signal` cancels the request only if no other caller needs
 * it.
 */
function sharedRequest<T>(
  path: string,
  parameters: Parameters,
  signal: AbortSignal,
  headers: RequestHeaders = {},
): Promise<QueryResponse<T>> {
  const key = `${path} ${JSON.stringify(parameters)}`
  const request = requests.get(key) ?? enqueue(key, path, parameters, headers)
  request.callerCount++

  return new Promise((resolve, reject) => {
    const onAbort = (): void => {
      request.callerCount--
      if (request.callerCount === 0) cancel(request)
      reject(new DOMException('aborted', 'AbortError'))
    }
    if (signal.aborted) return onAbort()
    signal.addEventListener('abort', onAbort, { once: true })
    const answer = request.answer as Promise<QueryResponse<T>>
    answer.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort))
  })
}

function cancel(request: Request): void {
  request.controller.abort()
  requests.delete(request.key)
  const index = waiting.indexOf(request)
  if (index >= 0) waiting.splice(index, 1)
}

function enqueue(key: string, path: string, parameters: Parameters, headers: RequestHeaders): Request {
  const controller = new AbortController()
  const { promise, resolve, reject } = Promise.withResolvers<QueryResponse<unknown>>()
  // Prevents an unhandled rejection. Each waiting panel still gets the error
  promise.catch(() => {})

  const forgetAnswer = (): void => {
    // A newer request may have the same key by now
    if (requests.get(key)?.answer === promise) requests.delete(key)
  }
  const start = (): void => {
    runningCount++
    callApi<unknown>(path, parameters, controller.signal, headers)
      .then(({ data, warnings }) => resolve({ data, warnings }), reject)
      .finally(() => {
        runningCount--
        waiting.shift()?.start()
        window.setTimeout(forgetAnswer, answerLifetimeMs)
      })
  }

  const request: Request = { key, path, parameters, callerCount: 0, controller, answer: promise, start }
  requests.set(key, request)
  if (runningCount < runningMax) start()
  else waiting.push(request)
  return request
}
