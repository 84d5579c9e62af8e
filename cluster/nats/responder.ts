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
  readonly #publish: (response: Reply) => number
  /** Whether the request takes only one response, rather than a stream of them. */
  readonly #takesOneResponse: boolean
  readonly #onClose: () => void
  /** The number of sent messages that the requester has not read yet. From `windowMessages` on, `room` waits. */
  #unackedCount = 0
  readonly #waitingForRoom: (() => void)[] = []
  readonly #closeListeners: (() => void)[] = []

  /** @param publish returns the number of messages that the response took, and throws if it can't be sent. */
  constructor(id: string, takesOneResponse: boolean, publish: (response: Reply) => number, onClose: () => void) {
    this.#id = id
    this.#takesOneResponse = takesOneResponse
    this.#publish = publish
    this.#onClose = onClose
  }

  send(message: BusMessage): void {
    if (!this.wanted) return
    try {
      this.#unackedCount += this.#publish({ from: this.#id, kind: 'answer', body: message.body })
    } catch (thrown) {
      return this.fail(thrown)
    }
    if (this.#takesOneResponse) this.close()
  }

  end(): void {
    if (!this.wanted) return
    this.#publish({ from: this.#id, kind: 'end' })
    this.close()
  }

  fail(thrown: unknown): void {
    if (!this.wanted) return
    this.#publish({ from: this.#id, kind: 'fail', ...describeError(thrown) })
    this.close()
  }

  /** Resolves when the requester can take more responses, or no longer wants any. */
  room(): Promise<void> {
    if (!this.wanted || this.#unackedCount < windowMessages) return Promise.resolve()
    return new Promise((resolve) => this.#waitingForRoom.push(resolve))
  }

  onUnwanted(notify: () => void): void {
    if (this.wanted) this.#closeListeners.push(notify)
    else notify()
  }

  /** Called when the requester has read this number of messages. */
  acknowledge(messageCount: number): void {
    this.#unackedCount -= messageCount
    if (this.#unackedCount < windowMessages) for (const resolve of this.#waitingForRoom.splice(0)) resolve()
  }

  /** Marks the request as finished or cancelled, and wakes everything that waits on it. */
  close(): void {
    if (!this.wanted) return
    this.wanted = false
    this.#onClose()

    const callbacks = [...this.#waitingForRoom.splice(0), ...this.#closeListeners.splice(0)]
    for (const callback of callbacks) callback()
  }
}

function describeError(thrown: unknown): { code: ErrorCode; message: string; detail: Record<string, unknown> } {
  if (thrown instanceof PromhiveError)
    return { code: thrown.code, message: thrown.message, detail: toJsonValues(thrown.detail) }

  const message = thrown instanceof Error ? (thrown.stack ?? thrown.message) : String(thrown)
  return { code: 'INTERNAL', message, detail: {} }
}

/** The details of an error that JSON can carry. */
function toJsonValues(detail: Readonly<Record<string, unknown>>): Record<string, unknown> {
  try {
    return JSON.parse(JSON.stringify(detail)) as Record<string, unknown>
  } catch {
    return {}
  }
}
