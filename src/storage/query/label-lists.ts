// Serves lists of label names, label values and series, on a node with a single storage worker.
//
// Browsers request all label names and values on every page load and keystroke, so responses without selectors are
// cached. They stay valid until a series is added or removed, which the worker signals by a counter in shared memory.
// Cached responses therefore do not wait while the worker is busy with queries.
import type { Cancellation } from '../../core/base/cancel.ts'
import type { StorageWorkers } from '../shards/main/workers.ts'
import { operations, type Holds, type ListResponse, type ListRequest } from '../shards/shared/operations.ts'

/** Number of cached responses, and limit of the size of each. */
const responsesMax = 64
const responseBytesMax = 16 << 10

/** A cached response. `holds` says for which time ranges, and for which value of the counter, it is valid. */
type Kept = Readonly<{ response: ListResponse; holds: Holds }>

export class LabelLists {
  readonly #workers: StorageWorkers
  readonly #kept = new Map<string, Kept>()
  constructor(workers: StorageWorkers) {
    this.#workers = workers
  }

  /**
   * Returns the list, or null if the node has several workers by now. The caller must call `releasePages` with the data
   * once the response has been sent.
   */
  async request(request: ListRequest, signal: Cancellation): Promise<ListResponse | null> {
    if (request.matchers.length > 0 || request.kind === 'series')
      return this.#workers.requestOnly(operations.listed, request, signal)
    const key = `${request.kind} ${request.limit} ${request.name}`
    const kept = this.#kept.get(key)
    if (kept !== undefined) {
      if (this.#holds(kept.holds, request)) return kept.response
      this.#kept.delete(key)
    }
    const response = await this.#workers.requestOnly(operations.listed, request, signal)
    // Only small responses are cached: the worker has copied them, while larger ones are in shared pages that it will
    // reuse
    if (response === null || response.holds === null || response.data.length !== 1) return response
    const { buffer, length } = response.data[0]!
    if (!(buffer instanceof ArrayBuffer) || length > responseBytesMax) return response
    if (this.#kept.size >= responsesMax) this.#kept.delete(this.#kept.keys().next().value!)
    this.#kept.set(key, { response, holds: response.holds })
    return response
  }

  /** Whether a cached response is valid for a request. `labelStamp(0)` is the present counter of the only worker. */
  #holds({ stamp, startAfter, startUntil, endFrom, endBefore }: Holds, { startMs, endMs }: ListRequest): boolean {
    return (
      startMs > startAfter &&
      startMs <= startUntil &&
      endMs >= endFrom &&
      endMs < endBefore &&
      stamp === this.#workers.labelStamp(0)
    )
  }
}
