// Counts the requests to a bucket. After a failure, further requests fail at once for a while,
// so that not every query waits for a bucket that does not answer.
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import { isRefusal, type Bucket, type BucketObject } from './bucket.ts'

/** How long requests fail without being sent. */
const failFastMs = 10_000

export const operationNames = ['list', 'get', 'put', 'remove'] as const
export type OperationName = (typeof operationNames)[number]
export type Traffic = {
  requests: Record<OperationName, number>
  failures: Record<OperationName, number>
  readBytes: number
  writtenBytes: number
}

export class GuardedBucket implements Bucket {
  readonly #bucket: Bucket
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly traffic: Traffic = {
    requests: { list: 0, get: 0, put: 0, remove: 0 },
    failures: { list: 0, get: 0, put: 0, remove: 0 },
    readBytes: 0,
    writtenBytes: 0,
  }
  /** The failure that further requests get at once, and its time on the monotonic clock. A success clears it. */
  #lastFailure: Readonly<{ thrown: PromhiveError; atMs: number }> | null = null

  constructor(bucket: Bucket, clock: Pick<Clock, 'monotonicMs'>) {
    this.#bucket = bucket
    this.#clock = clock
  }

  get name(): string {
    return this.#bucket.name
  }

  /** Why the bucket could not be used the last time; null where it could. */
  get trouble(): string | null {
    return this.#lastFailure === null ? null : messageOf(this.#lastFailure.thrown)
  }

  /** Always sent, because listing is how the server finds out that a bucket is back. */
  async *list(...args: Parameters<Bucket['list']>): AsyncIterable<readonly BucketObject[]> {
    const pages = this.#bucket.list(...args)[Symbol.asyncIterator]()
    for (;;) {
      const page = await this.#request('list', () => pages.next(), { isAlwaysSent: true })
      if (page.done === true) return
      yield page.value
    }
  }

  async get(...args: Parameters<Bucket['get']>): Promise<Uint8Array> {
    const bytes = await this.#request('get', () => this.#bucket.get(...args))
    this.traffic.readBytes += bytes.length
    return bytes
  }

  async put(...args: Parameters<Bucket['put']>): Promise<void> {
    await this.#request('put', () => this.#bucket.put(...args))
    const [, source] = args
    this.traffic.writtenBytes += source.sizeBytes
  }

  remove(key: string): Promise<void> {
    return this.#request('remove', () => this.#bucket.remove(key))
  }

  close(): Promise<void> {
    return this.#bucket.close()
  }

  async #request<T>(operation: OperationName, send: () => Promise<T>, { isAlwaysSent = false } = {}): Promise<T> {
    const lastFailure = this.#lastFailure
    if (!isAlwaysSent && lastFailure !== null) {
      const failureAgeMs = this.#clock.monotonicMs() - lastFailure.atMs
      if (failureAgeMs < failFastMs) throw lastFailure.thrown
    }

    this.traffic.requests[operation]++
    try {
      const response = await send()
      this.#lastFailure = null
      return response
    } catch (thrown) {
      this.traffic.failures[operation]++
      // A bucket that is full or refuses writes can still be read, and one missing object says nothing about the others
      const isRead = operation === 'list' || operation === 'get'
      const isReadDenied = isRead && isRefusal(thrown)
      if (thrown instanceof PromhiveError && (thrown.code === 'UNAVAILABLE' || isReadDenied))
        this.#lastFailure = { thrown, atMs: this.#clock.monotonicMs() }
      throw thrown
    }
  }
}
