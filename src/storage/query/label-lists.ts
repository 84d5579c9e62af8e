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
const responseBytesMax = 16 * 1024
const onlyWorker = 0

/** A cached response. `holds` says for which time ranges, and for which value of the counter, it is valid. */
type CachedResponse = Readonly<{ response: ListResponse; holds: Holds }>

export class LabelLists {
  readonly #workers: StorageWorkers
  readonly #cache = new Map<string, CachedResponse>()

  constructor(workers: StorageWorkers) {
    this.#workers = workers
  }

  /**
   * Returns the list, or null if the node has several workers by now. The caller must call `releasePages` with the data
   * once the response has been sent.
   */
  async request(request: ListRequest, signal: Cancellation): Promise<ListResponse | null> {
    // The counter does not show the series of acknowledged writes that the worker has yet to apply
    const isCacheable = request.matchers.length === 0 && request.kind !== 'series' && this.#workers.overdue.isEmpty
    if (!isCacheable) return this.#workers.requestOnly(operations.listed, request, signal)

    const key = `${request.kind} ${request.limit} ${request.name}`
    const cached = this.#cache.get(key)
    if (cached !== undefined) {
      if (this.#isValidFor(cached.holds, request)) return cached.response
      this.#cache.delete(key)
    }

    const response = await this.#workers.requestOnly(operations.listed, request, signal)
    if (response === null || response.holds === null || !isSmallCopy(response)) return response

    if (this.#cache.size >= responsesMax) {
      const oldestKey = this.#cache.keys().next().value!
      this.#cache.delete(oldestKey)
    }
    this.#cache.set(key, { response, holds: response.holds })
    return response
  }

  /** Whether a cached response is valid for a request. `labelStamp` is the worker's present counter. */
  #isValidFor({ stamp, startAfter, startUntil, endFrom, endBefore }: Holds, { startMs, endMs }: ListRequest): boolean {
    const isStartValid = startMs > startAfter && startMs <= startUntil
    const isEndValid = endMs >= endFrom && endMs < endBefore
    return isStartValid && isEndValid && stamp === this.#workers.labelStamp(onlyWorker)
  }
}

/** Only small responses can be cached: the worker copies them, while larger ones are in shared pages that it reuses. */
function isSmallCopy({ data }: ListResponse): boolean {
  if (data.length !== 1) return false
  const { buffer, length } = data[0]!
  return buffer instanceof ArrayBuffer && length <= responseBytesMax
}
