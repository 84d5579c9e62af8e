// The responding end of one request on the NATS bus (bus.ts). Every response carries the responder's id, so that the
// requester can acknowledge it or cancel the request. `room` makes the handler wait while too many responses are
// unacknowledged.
import { PromhiveError, type ErrorCode } from '../../src/core/base/errors.ts'
import type { BusMessage } from '../ports.ts'
import { windowMessages, type ReplyTarget } from '../embedded/replies.ts'

/** `from` is the responder's id. An `answer` is one response, and `end` or `fail` finishes the request. */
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
  /** False once the request has been completed or cancelled. */
  wanted = true
  readonly #id: string
  readonly #post: (response: Reply) => number
  /** Whether the request takes only one response, rather than a stream of them. */
  readonly #single: boolean
  readonly #onClose: () => void
  /** The number of sent messages that the requester has not read yet. From `windowMessages` on, `room` waits. */
  #unacked = 0
  readonly #waitingForRoom: (() => void)[] = []
  readonly #closeListeners: (() => void)[] = []

  /** @param post returns the number of messages that the response took, and throws if it can't be sent. */
  constructor(id: string, single: boolean, post: (response: Reply) => number, onClose: () => void) {
    this.#id = id
    this.#single = single
    this.#post = post
    this.#onClose = onClose
  }

  send(message: BusMessage): void {
    if (!this.wanted) return
    try {
      this.#unacked += this.#post({ from: this.#id, kind: 'answer', body: message.body })
    } catch (thrown) {
      return this.fail(thrown)
    }
    if (this.#single) this.close()
  }

  end(): void {
    if (!this.wanted) return
    this.#post({ from: this.#id, kind: 'end' })
    this.close()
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
    this.close()
  }

  room(): Promise<void> {
    if (!this.wanted || this.#unacked < windowMessages) return Promise.resolve()
    return new Promise((resolve) => this.#waitingForRoom.push(resolve))
  }

  onUnwanted(notify: () => void): void {
    if (this.wanted) this.#closeListeners.push(notify)
    else notify()
  }

  /** Called when the requester has read this number of messages. */
  acknowledge(messages: number): void {
    this.#unacked -= messages
    if (this.#unacked < windowMessages) for (const resolve of this.#waitingForRoom.splice(0)) resolve()
  }

  /** Marks the request as finished or cancelled, and wakes everything that waits on it. */
  close(): void {
    if (!this.wanted) return
    this.wanted = false
    this.#onClose()
    for (const call of [...this.#waitingForRoom.splice(0), ...this.#closeListeners.splice(0)]) call()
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
