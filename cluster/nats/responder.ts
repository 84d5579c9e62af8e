// The responding end of one request on the NATS bus (bus.ts). Every response carries the responder's id, so that the
// requester can acknowledge it or cancel the request. `room` makes the handler wait while too many responses are
// unacknowledged.
import { PromhiveError, type ErrorCode } from '../../src/base/errors.ts'
import type { BusMessage } from '../ports.ts'
import { windowMessages, type ReplyTarget } from '../embedded/replies.ts'

export type Reply =
  | Readonly<{ from: string; kind: 'answer'; body: unknown }>
  | Readonly<{ from: string; kind: 'end' }>
  | Readonly<{
      from: string
      kind: 'fail'
      code: ErrorCode
      message: string
      detail: Readonly<Record<string, unknown>>
    }>

export class Responder implements ReplyTarget {
  wanted = true
  readonly #id: string
  readonly #post: (response: Reply) => number
  /** Whether the request takes only one response, rather than a stream of them. */
  readonly #single: boolean
  readonly #done: () => void
  #ahead = 0
  readonly #rooms: (() => void)[] = []
  readonly #listeners: (() => void)[] = []

  /** @param post returns the number of messages that the response took, and throws if it can't be sent. */
  constructor(id: string, single: boolean, post: (response: Reply) => number, done: () => void) {
    this.#id = id
    this.#single = single
    this.#post = post
    this.#done = done
  }

  send(message: BusMessage): void {
    if (!this.wanted) return
    try {
      this.#ahead += this.#post({ from: this.#id, kind: 'answer', body: message.body })
    } catch (thrown) {
      return this.fail(thrown)
    }
    if (this.#single) this.leave()
  }
  end(): void {
    if (!this.wanted) return
    this.#post({ from: this.#id, kind: 'end' })
    this.leave()
  }
  fail(thrown: unknown): void {
    if (!this.wanted) return
    const error =
      thrown instanceof PromhiveError
        ? { code: thrown.code, message: thrown.message, detail: plain(thrown.detail) }
        : {
            code: 'INTERNAL' as const,
            message: thrown instanceof Error ? (thrown.stack ?? thrown.message) : String(thrown),
            detail: {},
          }
    this.#post({ from: this.#id, kind: 'fail', ...error })
    this.leave()
  }
  room(): Promise<void> {
    if (!this.wanted || this.#ahead < windowMessages) return Promise.resolve()
    return new Promise((resolve) => this.#rooms.push(resolve))
  }
  onUnwanted(notify: () => void): void {
    if (this.wanted) this.#listeners.push(notify)
    else notify()
  }

  /** Called when the requester has read this number of messages. */
  taken(messages: number): void {
    this.#ahead -= messages
    if (this.#ahead < windowMessages) for (const resolve of this.#rooms.splice(0)) resolve()
  }
  /** Marks the request as finished or cancelled, and wakes everything that waits on it. */
  leave(): void {
    if (!this.wanted) return
    this.wanted = false
    this.#done()
    for (const call of [...this.#rooms.splice(0), ...this.#listeners.splice(0)]) call()
  }
}

/** The details of an error that JSON can carry. */
function plain(detail: Readonly<Record<string, unknown>>): Record<string, unknown> {
  try {
    return JSON.parse(JSON.stringify(detail)) as Record<string, unknown>
  } catch {
    return {}
  }
}
