// Serves remote reads that accept chunks, which take a tenth of the memory of raw samples. It reads each series from
// the head and the blocks, encodes it again, and pauses regularly for other work.
import { PromhiveError } from '../../../core/base/errors.ts'
import { compareLabels } from '../../../core/model/labels.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import type { Steps } from '../../../core/base/steps.ts'
import { encodeChunks } from '../../tsdb/chunks/encode.ts'
import { storedSeries } from './readable-series.ts'
import type { ChunksRequest, SeriesChunks } from '../shared/operations.ts'
import { chunksPacking, packedIfAllowed } from '../shared/packed-reads.ts'
import type { WorkerResponse, RequestContext, WorkerState } from './state.ts'
import { copiedBytes } from '../../../core/base/query-memory/estimate.ts'

/** The read checks for cancellation, and may pause, once in this many series. */
const seriesPerCheck = 32

export function* chunksOf(
  state: WorkerState,
  request: ChunksRequest,
  context: RequestContext,
): Steps<WorkerResponse<readonly SeriesChunks[]>> {
  const { matchers, startMs, endMs, bytesMax } = request
  const { shards } = context
  const view = state.head.views.open()
  try {
    const source = storedSeries(state, { view, shards })
    const set = source.select({ matchers, startMs, endMs, reserve: (bytes) => context.memory.reserve(bytes) })
    const out: SeriesChunks[] = []
    const columns = new SampleColumns()
    let bytes = 0
    for (let i = 0; i < set.length; i++) {
      const isCheckDue = i % seriesPerCheck === 0
      if (isCheckDue && context.cancelled())
        throw new PromhiveError('QUERY_CANCELED', 'query was canceled in remote read')

      set.read(i, columns)
      if (columns.length === 0) continue
      // the remote read protocol has no chunk encodings with start times
      columns.startTimes = null
      const chunks = encodeChunks(columns)
      for (const chunk of chunks) bytes += chunk.bytes.length
      if (bytesMax > 0 && bytes > bytesMax)
        throw new PromhiveError('TOO_LARGE', `the answer has more than ${bytesMax} bytes`, { bytesMax })

      const series = { labels: set.labels(i), chunks }
      // twice, because the main thread gets a copy
      context.memory.reserve(2 * copiedBytes(series))
      out.push(series)

      // During a pause, the worker may apply new records. Freezing the view hides their samples from this read
      if (isCheckDue && context.pause(() => view.freeze())) yield
    }
    out.sort((a, b) => compareLabels(a.labels, b.labels))
    return packedIfAllowed(request, out, chunksPacking)
  } finally {
    view.close()
  }
}
