// Serves the calls of queries in the history thread.
//
// That thread reads the bucket. `history.read` gives each query a `Reading`, its access to the blocks. `memory.open`
// charges the work to the query's memory reservation, which the main thread has made.
import { appendAll } from '../../../core/base/append-all.ts'
import type { Cancellation } from '../../../core/base/cancel.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { MemoryAccount, ThreadMemory } from '../../../core/base/query-memory/account.ts'
import type { History } from '../history.ts'
import { labelSelector, type MissingPart, type Reading } from '../query-access.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { packLabels } from '../../../core/model/packed-labels.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import { Budget } from '../../../promql/engine.ts'
import { LiveMemory } from '../../../promql/memory.ts'
import { runHistoryLeaf } from './leaves.ts'
import type {
  HistoryLeavesRequest,
  LeafResponse,
  LocalStorage,
  QueryScope,
  SeriesRequest,
  SeriesResponse,
} from './protocol.ts'
import type { RawReadDependencies } from './raw-reads.ts'

type ReadDependencies = Readonly<{ storage: LocalStorage; clock: Clock; memory: ThreadMemory }>

/** After this much work, a query yields, so that the thread can handle responses, cancellations and other queries. */
const sliceMs = 20
/** Memory for a series in a response to the series API, here and on the main thread. */
const listedSeriesBytes = 400

/**
 * Evaluates the leaves: the parts of a query that each read one selector. The main thread cancels the call when the
 * query's time is up.
 */
export function readLeaves(
  history: Pick<History, 'read'>,
  request: HistoryLeavesRequest,
  { storage, clock, memory }: ReadDependencies,
  signal: Cancellation,
): Promise<LeafResponse[]> {
  const { limits, resolution, rawSamplesMax } = request
  let resumedMs = clock.monotonicMs()
  const pause = async (): Promise<void> => {
    await clock.sleep(0)
    resumedMs = clock.monotonicMs()
  }

  const account = memory.open(request.reservation)
  const evaluate = async (reading: Reading): Promise<LeafResponse[]> => {
    const isSliceOver = (): boolean => clock.monotonicMs() - resumedMs > sliceMs
    const budget = new Budget({ ...limits, memory: account, isCanceled: () => signal.aborted, pause: isSliceOver })
    const deps = { reading, storage, budget, resolution, rawSamplesMax, pause, resultMemory: new LiveMemory() }
    const responses: LeafResponse[] = []
    for (const leaf of request.leaves) responses.push(await runHistoryLeaf(leaf, deps))
    return responses
  }
  return history.read(request, signal, evaluate).finally(() => account.close())
}

/** Serves a remote read. `read` returns its samples or chunks (raw-reads.ts). */
export function readRaw<Request extends QueryScope, Response>(
  history: Pick<History, 'read'>,
  request: Request,
  read: (request: Request, deps: RawReadDependencies) => Promise<Response>,
  { storage, clock, memory }: ReadDependencies,
  signal: Cancellation,
): Promise<Response> {
  let resumedMs = clock.monotonicMs()
  const pause = async (): Promise<void> => {
    if (signal.aborted) throw new PromhiveError('QUERY_CANCELED', 'query was canceled in remote read')
    if (clock.monotonicMs() - resumedMs <= sliceMs) return
    await clock.sleep(0)
    resumedMs = clock.monotonicMs()
  }

  const account = memory.open(request.reservation)
  return history
    .read(request, signal, (reading) => read(request, { reading, storage, memory: account, pause }))
    .finally(() => account.close())
}

/** Lists the label sets for the series API. `missing` has the times that could not be read or listed. */
export async function readSeries(
  reading: Reading,
  request: SeriesRequest,
  memory: MemoryAccount,
): Promise<SeriesResponse> {
  const series: Labels[] = []
  const missing: MissingPart[] = []
  const sources = reading.listedSources(request)
  for (const matchers of request.matchers) {
    const selector = labelSelector(matchers, request)
    const selection = await reading.select(selector, sources, (bytes) => memory.expect(bytes))
    memory.reserve(selection.length * listedSeriesBytes)
    appendAll(series, selection.labels())
    appendAll(missing, reading.unlisted(selector))
    appendAll(missing, reading.missing(selector, selection.parts, sources))
  }
  return { series: packLabels(series), missing }
}
