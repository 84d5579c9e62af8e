// Simulates an unreliable network between the members of a Bus. Each member gets a wrapper around one shared inner bus,
// which delays, drops and duplicates messages as a seed decides, and can be partitioned. No partition separates a
// member from itself.
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { Rng } from '../../src/core/base/rng.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import type { Bus, BusMessage, BusReply } from '../ports.ts'

/** Probabilities per message, and the range of a uniformly distributed delay. Different delays reorder messages. */
export type BusFaults = { lost: number; duplicated: number; lostReply: number; delayMs: readonly [number, number] }

export interface SimulatedBusNetwork {
  /** The current faults, which may be changed during a run. */
  readonly faults: BusFaults
  member(name: string): Bus
  /** Blocks or unblocks messages from `from` to `to`. The other direction is not affected. */
  setPartitioned(from: string, to: string, isPartitioned: boolean): void
}

type Envelope = Readonly<{ from: string; body: unknown }>

/** @param inner the bus that delivers the messages; nothing else may use it. */
export function simulatedBus(inner: Bus, clock: Clock, rng: Rng): SimulatedBusNetwork {
  const faults: BusFaults = { lost: 0, duplicated: 0, lostReply: 0, delayMs: [0, 0] }
  // The blocked directions, each as "from to"
  const blockedDirections = new Set<string>()
  const isBlocked = (from: string, to: string): boolean => blockedDirections.has(`${from} ${to}`)

  const drawDelayMs = (): number => {
    const [minMs, maxMs] = faults.delayMs
    return minMs + rng.next() * (maxMs - minMs)
  }
  const runAfterDelay = (task: () => void): void => {
    const transitMs = drawDelayMs()
    if (transitMs === 0) task()
    else clock.after(transitMs, task)
  }

  // Adds the sender's name, so that the receiver can apply partitions
  const withSender = (from: string, message: BusMessage): BusMessage => ({
    body: { from, body: message.body } satisfies Envelope,
    ...(message.transfer === undefined ? {} : { transfer: message.transfer }),
  })

  /**
   * Wraps the responses from `to` back to `from`: they are delayed but stay in order, and once one is lost, so are all
   * later ones.
   */
  const withReplyFaults = (from: string, to: string, reply: BusReply): BusReply => {
    if (from === to) return reply

    let hasLostReply = false
    let queue = Promise.resolve()
    const sendBack = (deliver: () => void): void => {
      hasLostReply ||= rng.chance(faults.lostReply)
      if (hasLostReply) return

      const transitMs = drawDelayMs()
      queue = queue.then(async () => {
        if (transitMs > 0) await clock.sleep(transitMs)
        hasLostReply ||= isBlocked(to, from)
        if (!hasLostReply) deliver()
      })
    }

    return {
      get wanted() {
        return reply.wanted
      },
      send: (message) => sendBack(() => reply.send(message)),
      end: () => sendBack(() => reply.end()),
      fail: (thrown) => sendBack(() => reply.fail(thrown)),
      room: () => queue.then(() => reply.room()),
    }
  }

  const member = (name: string): Bus => {
    /** Resolves when a request reaches the inner bus. A lost one fails at its deadline. */
    const simulateTransit = async (deadlineMs: number): Promise<void> => {
      const isLost = rng.chance(faults.lost)
      const transitMs = drawDelayMs()
      if (isLost || transitMs >= deadlineMs) {
        await clock.sleep(deadlineMs)
        throw new PromhiveError('QUERY_TIMEOUT', `simulated: no response within ${deadlineMs} ms`, { deadlineMs })
      }
      if (transitMs > 0) await clock.sleep(transitMs)
    }

    return {
      publish(subject, message) {
        if (rng.chance(faults.lost)) return
        const copies = rng.chance(faults.duplicated) ? 2 : 1
        // A buffer can only be transferred once, so a duplicated message transfers none.
        const sent = withSender(name, copies === 1 ? message : { body: message.body })
        for (let i = 0; i < copies; i++) runAfterDelay(() => inner.publish(subject, sent))
      },
      subscribe(subject, handler, queue) {
        return inner.subscribe(
          subject,
          (message, reply) => {
            const { from, body } = message.body as Envelope
            // A partition drops the message without an error
            if (from !== name && isBlocked(from, name)) return

            const original: BusMessage =
              message.transfer === undefined ? { body } : { body, transfer: message.transfer }
            handler(original, withReplyFaults(from, name, reply))
          },
          queue,
        )
      },
      async request(subject, message, deadlineMs) {
        const startMs = clock.monotonicMs()
        await simulateTransit(deadlineMs)
        const elapsedMs = clock.monotonicMs() - startMs
        return inner.request(subject, withSender(name, message), deadlineMs - elapsedMs)
      },
      async *stream(subject, message, deadlineMs) {
        const startMs = clock.monotonicMs()
        await simulateTransit(deadlineMs)
        const elapsedMs = clock.monotonicMs() - startMs
        yield* inner.stream(subject, withSender(name, message), deadlineMs - elapsedMs)
      },
    }
  }

  return {
    faults,
    member,
    setPartitioned(from, to, isPartitioned) {
      if (isPartitioned) blockedDirections.add(`${from} ${to}`)
      else blockedDirections.delete(`${from} ${to}`)
    },
  }
}
