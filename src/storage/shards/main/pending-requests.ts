// Tracks the requests to storage workers that await a response. Each has a cancellation flag in shared memory, which a
// busy worker can see without reading its messages.
import type { Cancellation } from '../../../core/base/cancel.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { reservationOf } from '../../../core/base/query-memory/reservation.ts'
import { cancelSlots } from '../shared/worker-protocol.ts'

type Request = Readonly<{
  worker: number
  slot: number
  resolve: (body: unknown) => void
  reject: (thrown: Error) => void
  signal: Cancellation | undefined
  cancel: (() => void) | null
}>

export class PendingRequests {
  /** For each slot, 1 if its request is cancelled. */
  readonly flags = new SharedArrayBuffer(cancelSlots * Int32Array.BYTES_PER_ELEMENT)
  readonly #cancelled = new Int32Array(this.flags)
  readonly #freeSlots = Array.from({ length: cancelSlots }, (_, i) => i)
  readonly #requests = new Map<number, Request>()
  #nextId = 1

  /**
   * Registers a request, and resolves with its response. `send` gets the request's id and the slot of its cancellation
   * flag.
   */
  add<A>(worker: number, signal: Cancellation | undefined, send: (id: number, slot: number) => void): Promise<A> {
    const slot = this.#freeSlots.pop()
    if (slot === undefined)
      return Promise.reject(new PromhiveError('UNAVAILABLE', `${cancelSlots} requests are waiting for storage workers`))
    const id = this.#nextId++
    return new Promise<A>((resolve, reject) => {
      let cancel: (() => void) | null = null
      if (signal !== undefined) {
        cancel = () => void Atomics.store(this.#cancelled, slot, 1)
        if (signal.aborted) cancel()
        else signal.addEventListener('abort', cancel, { once: true })
      }
      this.#requests.set(id, { worker, slot, resolve: resolve as (body: unknown) => void, reject, signal, cancel })
      send(id, slot)
    })
  }

  /** The pending requests that are not part of a query, which shows in that they have no memory reservation. */
  outsideQueries(): object[] {
    return [...this.#requests.values()].filter(({ signal }) => reservationOf(signal) === null)
  }

  /** Adds a worker's time for a request to the query that has sent it. */
  addWork(id: number, ms: number): void {
    const reservation = reservationOf(this.#requests.get(id)?.signal)
    if (reservation !== null) reservation.workMs += ms
  }

  resolve(id: number, body: unknown): void {
    this.#remove(id)?.resolve(body)
  }

  reject(id: number, thrown: Error): void {
    this.#remove(id)?.reject(thrown)
  }

  /** Rejects all requests to a worker. */
  rejectAllTo(worker: number, thrown: Error): void {
    for (const [id, request] of this.#requests) if (request.worker === worker) this.reject(id, thrown)
  }

  #remove(id: number): Request | undefined {
    const request = this.#requests.get(id)
    if (request === undefined) return undefined
    this.#requests.delete(id)
    if (request.cancel !== null) request.signal!.removeEventListener('abort', request.cancel)
    this.#cancelled[request.slot] = 0
    this.#freeSlots.push(request.slot)
    return request
  }
}
