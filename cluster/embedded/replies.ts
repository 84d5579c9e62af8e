// The request/response machinery that the embedded and the NATS bus share. Responders write to a ReplyTarget, and the
// requester reads from it, with a deadline, flow control and cancellation.
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { Clock, Timer } from '../../src/core/ports/clock.ts'
import type { BusMessage, BusReply } from '../ports.ts'

/** A BusReply that also reports when the requester stops waiting. */
export interface ReplyTarget extends BusReply {
  /** Calls back once no more responses are wanted, immediately if that is already so. */
  onUnwanted(notify: () => void): void
}

/**
 * With this many unread responses, `room` makes the responder wait. A stream that does not wait fails at
 * `aheadMessagesMax`.
 */
export const windowMessages = 32
const aheadMessagesMax = 16_384

/** For messages that want no response. */
export const noReply: ReplyTarget = {
  wanted: false,
  send: () => {},
  end: () => {},
  fail: () => {},
  room: () => Promise.resolve(),
  onUnwanted: (notify) => notify(),
}

/**
 * Creates a reply for each of several responders to one request. The first that responds wins, and the others are
 * cancelled.
 */
export function claims(target: ReplyTarget, responders: number): ReplyTarget[] {
  if (responders === 1) return [target]
  // The reply that has responded first
  let owner: ReplyTarget | null = null
  // For each reply, the callbacks that tell its responder that another one has won
  const silenced = new Map<ReplyTarget, (() => void)[]>()
  let failures = 0
  const claim = (self: ReplyTarget): boolean => {
    if (owner === null) {
      owner = self
      for (const [other, listeners] of silenced) if (other !== self) for (const notify of listeners.splice(0)) notify()
    }
    return owner === self
  }
  return Array.from({ length: responders }, () => {
    const self: ReplyTarget = {
      get wanted() {
        return target.wanted && (owner === null || owner === self)
      },
      send: (message) => void (claim(self) && target.send(message)),
      end: () => void (claim(self) && target.end()),
      fail(thrown) {
        // A single failure is only reported if all other responders have failed too.
        if (owner === self || (owner === null && ++failures === responders)) target.fail(thrown)
      },
      room: () => (self.wanted ? target.room() : Promise.resolve()),
      onUnwanted(notify) {
        if (!self.wanted) return notify()
        let notified = false
        const once = (): void => {
          if (!notified) notify()
          notified = true
        }
        silenced.get(self)!.push(once)
        target.onUnwanted(once)
      },
    }
    silenced.set(self, [])
    return self
  })
}

/** The requesting side: returns responses in the order of arrival, with a deadline. */
class Replies implements ReplyTarget {
  wanted = true
  readonly #timer: Timer
  /** The responses that have not been read yet. */
  readonly #ready: BusMessage[] = []
  #ended = false
  #failure: unknown = null
  /** Resumes the reader, if it waits in `next`. */
  #wake: (() => void) | null = null
  /** Resume the responders that wait in `room`. */
  #rooms: (() => void)[] = []
  /** The callbacks of `onUnwanted`. */
  #listeners: (() => void)[] = []

  constructor(clock: Clock, subject: string, deadlineMs: number) {
    this.#timer = clock.after(deadlineMs, () =>
      this.#finish(
        new PromhiveError('QUERY_TIMEOUT', `cannot send a request to ${subject}: no response within ${deadlineMs} ms`, {
          subject,
          deadlineMs,
        }),
      ),
    )
  }

  send(message: BusMessage): void {
    if (!this.wanted) return
    if (this.#ready.length >= aheadMessagesMax)
      return this.#finish(
        new PromhiveError('QUERY_LIMIT', `the responder is ${aheadMessagesMax} responses ahead of the reader`, {}),
      )
    this.#ready.push(message)
    this.#wakeUp()
  }
  end(): void {
    if (this.wanted) this.#finish(null)
  }
  fail(thrown: unknown): void {
    if (this.wanted) this.#finish(thrown)
  }
  room(): Promise<void> {
    if (!this.wanted || this.#ready.length < windowMessages) return Promise.resolve()
    return new Promise((resolve) => this.#rooms.push(resolve))
  }
  onUnwanted(notify: () => void): void {
    if (this.wanted) this.#listeners.push(notify)
    else notify()
  }

  /** Returns the next response, or null at the end. After the responder's last response, throws its error, if any. */
  async next(): Promise<BusMessage | null> {
    for (;;) {
      const message = this.#ready.shift()
      if (message !== undefined) {
        if (this.#rooms.length > 0 && this.#ready.length < windowMessages)
          for (const resolve of this.#rooms.splice(0)) resolve()
        return message
      }
      if (this.#ended) {
        if (this.#failure !== null) throw this.#failure
        return null
      }
      await new Promise<void>((resolve) => (this.#wake = resolve))
    }
  }
  /** Called when the requesting side stops reading: notifies the responders. */
  leave(): void {
    if (this.wanted) this.#finish(null)
  }

  /** @param failure null for a normal end. */
  #finish(failure: unknown): void {
    this.wanted = false
    this.#ended = true
    this.#failure = failure
    this.#timer.cancel()
    for (const resolve of this.#rooms.splice(0)) resolve()
    for (const notify of this.#listeners.splice(0)) notify()
    this.#wakeUp()
  }
  #wakeUp(): void {
    const wake = this.#wake
    this.#wake = null
    wake?.()
  }
}

/**
 * Implements `Bus.request`, as `requestMany` implements `Bus.stream`.
 * @param request sends the request to its responders.
 */
export async function requestOne(
  clock: Clock,
  subject: string,
  deadlineMs: number,
  request: (target: ReplyTarget) => void,
): Promise<BusMessage> {
  const responses = new Replies(clock, subject, deadlineMs)
  try {
    request(responses)
    const response = await responses.next()
    if (response === null)
      throw new PromhiveError(
        'UNAVAILABLE',
        `cannot send a request to ${subject}: the responder ended without a response`,
        { subject },
      )
    return response
  } finally {
    responses.leave()
  }
}

export async function* requestMany(
  clock: Clock,
  subject: string,
  deadlineMs: number,
  request: (target: ReplyTarget) => void,
): AsyncGenerator<BusMessage, void, undefined> {
  const responses = new Replies(clock, subject, deadlineMs)
  try {
    request(responses)
    for (let message = await responses.next(); message !== null; message = await responses.next()) yield message
  } finally {
    responses.leave()
  }
}
