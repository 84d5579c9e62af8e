// Sends queries that are asked together in one request, which costs the server much less than a request for each.
// Every query is resolved as soon as its own line of the response has arrived.
//
// The server can only cancel a whole request. So if a query is cancelled, the others of its batch that have no result
// yet are sent again, each by itself: no query runs for nobody, and none starts more than twice.
import {
  queryBatchApi,
  queryBatchLimits,
  type BatchedQuery,
  type QueryBatchLine,
} from '../../../../protocols/http/dashboards/query-batch.ts'
import type { QueryData } from '../../../../protocols/http/prometheus-responses.ts'
import { ApiFailure, failureIn, fetchApi, read, unreachable, type Envelope } from './api.ts'

export type QueryResponse<T = QueryData> = Readonly<{ data: T; warnings: readonly string[] }>

type Query = Readonly<{
  json: string
  signal: AbortSignal
  outcome: PromiseWithResolvers<QueryResponse>
  isAlone: boolean
}>

/** Further queries wait while this many have no result, as they would for a browser's connections. */
const runningMax = 6
/** Proxies limit the size of a body, nginx to 1 MiB. A character takes up to three bytes. */
const batchCharsMax = 256 << 10

let waiting: Query[] = []
const running = new Set<Query>()

/** Rejects with ApiFailure, or with the reason of the signal. */
export function batchedQuery(query: BatchedQuery, signal: AbortSignal): Promise<QueryResponse> {
  const outcome = Promise.withResolvers<QueryResponse>()
  signal.addEventListener('abort', () => outcome.reject(signal.reason), { once: true })
  waiting.push({ json: JSON.stringify(query), signal, outcome, isAlone: false })
  // All panels that come into view together send their queries before this runs
  queueMicrotask(sendWaiting)
  return outcome.promise
}

function sendWaiting(): void {
  waiting = waiting.filter(({ signal }) => !signal.aborted)
  while (waiting.length > 0 && running.size < runningMax) void send(waiting.splice(0, nextBatchLength()))
}

function nextBatchLength(): number {
  let chars = 0
  for (const [i, { json, isAlone }] of waiting.entries()) {
    chars += json.length
    if (isAlone || chars > batchCharsMax || i === queryBatchLimits.queriesMax) return Math.max(1, i)
  }
  return waiting.length
}

async function send(batch: readonly Query[]): Promise<void> {
  const controller = new AbortController()
  for (const query of batch) {
    running.add(query)
    query.signal.addEventListener('abort', () => running.has(query) && controller.abort(), { once: true })
  }

  // A response that ends early means that the server has stopped, or that the connection was lost
  let failure: unknown = new ApiFailure('unreachable', unreachable)
  try {
    for await (const { index, response } of request(batch, controller.signal)) {
      settle(batch[index]!, response as Envelope<QueryData>)
      sendWaiting()
    }
  } catch (thrown) {
    if (thrown instanceof ApiFailure) failure = thrown
  }

  const unanswered = batch.filter((query) => running.has(query))
  for (const query of unanswered) running.delete(query)
  if (controller.signal.aborted) waiting = [...unanswered.map((query) => ({ ...query, isAlone: true })), ...waiting]
  else for (const { outcome } of unanswered) outcome.reject(failure)
  sendWaiting()
}

function settle(query: Query, response: Envelope<QueryData>): void {
  running.delete(query)
  if (response.status === 'success') query.outcome.resolve({ data: response.data, warnings: response.warnings ?? [] })
  else query.outcome.reject(failureIn(response))
}

async function* request(batch: readonly Query[], signal: AbortSignal): AsyncGenerator<QueryBatchLine> {
  const body = `{"queries":[${batch.map(({ json }) => json).join()}]}`
  // Pages accept incomplete results, because they show what is missing
  const url = `${queryBatchApi}?partial_response=true`
  const response = await fetchApi(url, { method: 'POST', body, signal }, { 'Content-Type': 'application/json' })
  if (!response.ok) throw failureIn(await read<Envelope<null>>(response, signal))
  for await (const line of linesOf(response.body!)) yield JSON.parse(line) as QueryBatchLine
}

/** Yields the complete lines of a body as they arrive. */
async function* linesOf(body: NonNullable<Response['body']>): AsyncGenerator<string> {
  // Safari cannot iterate over a stream
  const reader = body.pipeThrough(new TextDecoderStream()).getReader()
  let begunLine = ''
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const lines = chunk.value.split('\n')
    lines[0] = begunLine + lines[0]!
    begunLine = lines.pop()!
    yield* lines
  }
}
