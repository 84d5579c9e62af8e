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
export function competingReplies(target: ReplyTarget, responders: number): ReplyTarget[] {
  if (responders === 1) return [target]

  // The reply that has responded first
  let winner: ReplyTarget | null = null
  // For each reply, the callbacks that tell its responder that another one has won
  const lossCallbacks = new Map<ReplyTarget, (() => void)[]>()
  let failureCount = 0

  /** Makes a reply the winner, unless there already is one. */
  const claim = (reply: ReplyTarget): void => {
    if (winner !== null) return
    winner = reply
    for (const [other, listeners] of lossCallbacks) {
      if (other === reply) continue
      for (const notify of listeners.splice(0)) notify()
    }
  }

  return Array.from({ length: responders }, () => {
    const reply: ReplyTarget = {
      get wanted() {
        return target.wanted && (winner === null || winner === reply)
      },
      send(message) {
        claim(reply)
        if (winner === reply) target.send(message)
      },
      end() {
        claim(reply)
        if (winner === reply) target.end()
      },
      fail(thrown) {
        if (winner === reply) return target.fail(thrown)
        if (winner !== null) return
        // While there is no winner, a failure is only reported once all responders have failed
        failureCount++
        if (failureCount === responders) target.fail(thrown)
      },
      room: () => (reply.wanted ? target.room() : Promise.resolve()),
      onUnwanted(notify) {
        if (!reply.wanted) return notify()
        let wasNotified = false
        const notifyOnce = (): void => {
          if (!wasNotified) notify()
          wasNotified = true
        }
        lossCallbacks.get(reply)!.push(notifyOnce)
        target.onUnwanted(notifyOnce)
      },
    }
    lossCallbacks.set(reply, [])
    return reply
  })
}

/** The requesting side: returns responses in the order of arrival, with a deadline. */
class Replies implements ReplyTarget {
  wanted = true
  readonly #timer: Timer
  /** The responses that have not been read yet. */
  readonly #unread: BusMessage[] = []
  #hasEnded = false
  #failure: unknown = null
  /** Resumes the reader, if it waits in `next`. */
  #wakeReader: (() => void) | null = null
  /** Resume the responders that wait in `room`. */
  #roomWaiters: (() => void)[] = []
  /** The callbacks of `onUnwanted`. */
  #unwantedCallbacks: (() => void)[] = []

  constructor(clock: Clock, subject: string, deadlineMs: number) {
    this.#timer = clock.after(deadlineMs, () => {
      const message = `cannot send a request to ${subject}: no response within ${deadlineMs} ms`
      this.#finish(new PromhiveError('QUERY_TIMEOUT', message, { subject, deadlineMs }))
    })
  }

  send(message: BusMessage): void {
    if (!this.wanted) return
    if (this.#unread.length >= aheadMessagesMax)
      return this.#finish(
        new PromhiveError('QUERY_LIMIT', `the responder is ${aheadMessagesMax} responses ahead of the reader`, {}),
      )
    this.#unread.push(message)
    this.#wakeUp()
  }
  end(): void {
    if (this.wanted) this.#finish(null)
  }
  fail(thrown: unknown): void {
    if (this.wanted) this.#finish(thrown)
  }
  room(): Promise<void> {
    if (!this.wanted || this.#unread.length < windowMessages) return Promise.resolve()
    return new Promise((resolve) => this.#roomWaiters.push(resolve))
  }
  onUnwanted(notify: () => void): void {
    if (this.wanted) this.#unwantedCallbacks.push(notify)
    else notify()
  }

  /** Returns the next response, or null at the end. After the responder's last response, throws its error, if any. */
  async next(): Promise<BusMessage | null> {
    for (;;) {
      const message = this.#unread.shift()
      if (message !== undefined) {
        if (this.#roomWaiters.length > 0 && this.#unread.length < windowMessages)
          for (const resolve of this.#roomWaiters.splice(0)) resolve()
        return message
      }
      if (this.#hasEnded) {
        if (this.#failure !== null) throw this.#failure
        return null
      }
      await new Promise<void>((resolve) => {
        this.#wakeReader = resolve
      })
    }
  }
  /** Called when the requesting side stops reading: notifies the responders. */
  leave(): void {
    if (this.wanted) this.#finish(null)
  }

  /** @param failure null for a normal end. */
  #finish(failure: unknown): void {
    this.wanted = false
    this.#hasEnded = true
    this.#failure = failure
    this.#timer.cancel()
    for (const resolve of this.#roomWaiters.splice(0)) resolve()
    for (const notify of this.#unwantedCallbacks.splice(0)) notify()
    this.#wakeUp()
  }
  #wakeUp(): void {
    const wake = this.#wakeReader
    this.#wakeReader = null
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
