// Wraps a Bus to simulate a connection that can be lost. While it is down, nothing is sent or received; when it is
// back, subscriptions are renewed, as the NATS client does.
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { Rng } from '../../src/core/base/rng.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import type { Bus } from '../ports.ts'

export interface ReconnectingBus extends Bus {
  /** To be called when `connected` has changed. */
  setConnected(connected: boolean): void
}

type Subscription = {
  /** Subscribes on the inner bus, and returns the function that unsubscribes. */
  begin: () => () => void
  /** Unsubscribes from the inner bus; null while the connection is down. */
  cancel: (() => void) | null
}

/** The probability that a disconnected client has already noticed that. */
const noticedLossChance = 0.5

export function reconnectingBus(inner: Bus, connected: () => boolean, clock: Clock, rng: Rng): ReconnectingBus {
  const subscriptions = new Set<Subscription>()

  /**
   * A client that knows it is disconnected fails a request immediately. One that has not noticed yet waits until the
   * deadline.
   */
  const failRequest = async (subject: string, deadlineMs: number): Promise<never> => {
    const hasNoticed = rng.chance(noticedLossChance)
    await clock.sleep(hasNoticed ? 0 : deadlineMs)
    if (hasNoticed)
      throw new PromhiveError('UNAVAILABLE', `cannot send a request to ${subject}: simulated: no connection`, {
        subject,
      })
    throw new PromhiveError(
      'QUERY_TIMEOUT',
      `cannot send a request to ${subject}: no response within ${deadlineMs} ms`,
      { subject, deadlineMs },
    )
  }

  return {
    publish(subject, message) {
      if (connected()) inner.publish(subject, message)
    },
    subscribe(subject, handler, queue) {
      const begin = (): (() => void) => inner.subscribe(subject, handler, queue)
      const subscription = { begin, cancel: connected() ? begin() : null }
      subscriptions.add(subscription)
      return () => {
        subscriptions.delete(subscription)
        subscription.cancel?.()
      }
    },
    request: (subject, message, deadlineMs) =>
      connected() ? inner.request(subject, message, deadlineMs) : failRequest(subject, deadlineMs),
    async *stream(subject, message, deadlineMs) {
      if (!connected()) await failRequest(subject, deadlineMs)
      yield* inner.stream(subject, message, deadlineMs)
    },
    setConnected(isUp) {
      for (const subscription of subscriptions) {
        if (isUp) subscription.cancel ??= subscription.begin()
        else {
          subscription.cancel?.()
          subscription.cancel = null
        }
      }
    },
  }
}
