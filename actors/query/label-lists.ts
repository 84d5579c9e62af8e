// Lists of label names, label values and series, on a node with a single storage worker.
//
// Browsers ask for all label names and values with every page and every key. Answers without selectors are cached. They stay valid until a series is added or removed, which the
// worker signals by a number in shared memory. So these answers do not wait while the worker is busy with queries.
import type { Cancellation } from '../../src/base/cancel.ts'
import type { StorageWorkers } from '../storage-shard/main/workers.ts'
import { operations, type Holds, type ListAnswer, type ListRequest } from '../storage-shard/shared/operations.ts'

/** Number of cached answers, and limit of the size of each. */
const answersMax = 64
const answerBytesMax = 16 << 10

type Kept = Readonly<{ answer: ListAnswer; holds: Holds }>

export class LabelLists {
  readonly #workers: StorageWorkers
  readonly #kept = new Map<string, Kept>()
  constructor(workers: StorageWorkers) {
    this.#workers = workers
  }

  /** The caller has to call `releasePages` with the data when the answer has been sent. */
  async request(request: ListRequest, signal: Cancellation): Promise<ListAnswer> {
    if (request.matchers.length > 0 || request.kind === 'series') return this.#workers.request(0, operations.listed, request, signal)
    const key = `${request.kind} ${request.limit} ${request.name}`
    const kept = this.#kept.get(key)
    if (kept !== undefined) {
      if (this.#holds(kept.holds, request)) return kept.answer
      this.#kept.delete(key)
    }
    const answer = await this.#workers.request(0, operations.listed, request, signal)
    // The memory pages of the answer will be reused, so the cache needs a copy
    if (answer.holds === null || answer.data.length !== 1) return answer
    const { buffer, length } = answer.data[0]!
    if (!(buffer instanceof ArrayBuffer) || length > answerBytesMax) return answer
    if (this.#kept.size >= answersMax) this.#kept.delete(this.#kept.keys().next().value!)
    this.#kept.set(key, { answer, holds: answer.holds })
    return answer
  }

  #holds({ stamp, startAfter, startUntil, endFrom, endBefore }: Holds, { startMs, endMs }: ListRequest): boolean {
    return startMs > startAfter && startMs <= startUntil && endMs >= endFrom && endMs < endBefore && stamp === this.#workers.labelStamp(0)
  }
}
