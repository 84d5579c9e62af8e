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

export function reconnectingBus(inner: Bus, connected: () => boolean, clock: Clock, rng: Rng): ReconnectingBus {
  // `begin` subscribes on the inner bus, and `cancel` ends that. It is null while the connection is down
  const subscriptions = new Set<{ begin: () => () => void; cancel: (() => void) | null }>()
  /**
   * A client that knows it is disconnected fails a request immediately. One that has not noticed yet waits until the
   * deadline.
   */
  const refuse = async (subject: string, deadlineMs: number): Promise<never> => {
    const known = rng.chance(0.5)
    await clock.sleep(known ? 0 : deadlineMs)
    if (known)
      throw new PromhiveError('UNAVAILABLE', `cannot send a request to ${subject}: simulated: no connection`, {
        subject,
      })
    throw new PromhiveError(
      'QUERY_TIMEOUT',
      `cannot send a request to ${subject}: no response within ${deadlineMs} ms`,
      {
        subject,
        deadlineMs,
      },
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
      connected() ? inner.request(subject, message, deadlineMs) : refuse(subject, deadlineMs),
    async *stream(subject, message, deadlineMs) {
      if (!connected()) await refuse(subject, deadlineMs)
      yield* inner.stream(subject, message, deadlineMs)
    },
    setConnected(on) {
      for (const subscription of subscriptions) {
        if (on) subscription.cancel ??= subscription.begin()
        else {
          subscription.cancel?.()
          subscription.cancel = null
        }
      }
    },
  }
}
