// Sends the queries of all panels, equal ones only once. Queries that no panel needs any more are cancelled.
import { callApi, type RequestHeaders } from '../server/api.ts'
import { batchedQuery, type QueryResponse } from '../server/query-batches.ts'
import type { PanelRequest } from './queries.ts'
import type { ExemplarsData } from '../../../../protocols/http/prometheus-responses.ts'

type Request = {
  /** The number of callers that share the request and have not cancelled. */
  callerCount: number
  /** Cancels the request once all callers have cancelled. */
  controller: AbortController
  answer: Promise<unknown>
}

/**
 * Answers are kept this long, for panels that send the same query a little later, for example when their row is opened.
 */
const answerLifetimeMs = 5_000

const requests = new Map<string, Request>()

/**
 * Limit of series in an answer, because a panel cannot show more in a readable way. `linesMax` applies to range
 * queries, and `rowsMax` to instant queries.
 */
const linesMax = '1000'
const rowsMax = '5000'

const seconds = (ms: number): string => String(ms / 1000)

/** Of equal queries, the first one's headers are sent. */
export function responseOf(
  request: PanelRequest,
  signal: AbortSignal,
  headers: RequestHeaders,
): Promise<QueryResponse> {
  const { kind } = request
  const parameters = parametersOf(request)
  const send = (sharedSignal: AbortSignal) => batchedQuery({ kind, parameters, headers }, sharedSignal)
  return sharedRequest(`${kind} ${JSON.stringify(parameters)}`, send, signal)
}

function parametersOf({ kind, expr, startMs, endMs, stepMs }: PanelRequest): Record<string, string> {
  if (kind === 'instant') return { query: expr, time: seconds(endMs), limit: rowsMax }
  return {
    query: expr,
    start: seconds(startMs),
    end: seconds(endMs),
    step: seconds(stepMs),
    limit: linesMax,
    // Promhive's compact format: one value for each step, without timestamps
    columns: '1',
  }
}

/**
 * Reads one step further, because a request's range is rounded down to a step and would miss the newest exemplars.
 * `data` is undefined if the expression selects no series.
 */
export function exemplarsOf(
  { expr, startMs, endMs, stepMs }: PanelRequest,
  signal: AbortSignal,
): Promise<QueryResponse<ExemplarsData | undefined>> {
  const parameters = { query: expr, start: seconds(startMs), end: seconds(endMs + stepMs) }
  const send = (sharedSignal: AbortSignal) =>
    callApi<ExemplarsData | undefined>('api/v1/query_exemplars', parameters, sharedSignal)
  return sharedRequest(`exemplars ${JSON.stringify(parameters)}`, send, signal)
}

/** Joins the request with this key, or sends one. `signal` cancels the request only if no other caller needs it. */
function sharedRequest<T>(key: string, send: (signal: AbortSignal) => Promise<T>, signal: AbortSignal): Promise<T> {
  const request = requests.get(key) ?? begin(key, send)
  request.callerCount++

  return new Promise((resolve, reject) => {
    const onAbort = (): void => {
      request.callerCount--
      if (request.callerCount === 0) {
        request.controller.abort()
        requests.delete(key)
      }
      reject(new DOMException('aborted', 'AbortError'))
    }
    if (signal.aborted) return onAbort()
    signal.addEventListener('abort', onAbort, { once: true })
    const answer = request.answer as Promise<T>
    answer.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort))
  })
}

function begin(key: string, send: (signal: AbortSignal) => Promise<unknown>): Request {
  const controller = new AbortController()
  const request = { callerCount: 0, controller, answer: send(controller.signal) }
  requests.set(key, request)

  const forgetAnswer = (): void => {
    // A newer request may have the same key by now
    if (requests.get(key) === request) requests.delete(key)
  }
  const forgetLater = (): void => void window.setTimeout(forgetAnswer, answerLifetimeMs)
  // This also prevents an unhandled rejection. Each waiting panel still gets the error
  request.answer.then(forgetLater, forgetLater)
  return request
}
