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
  setPartitioned(from: string, to: string, cut: boolean): void
}

type Envelope = Readonly<{ from: string; body: unknown }>

/** @param inner the bus that delivers the messages; nothing else may use it. */
export function simulatedBus(inner: Bus, clock: Clock, rng: Rng): SimulatedBusNetwork {
  const faults: BusFaults = { lost: 0, duplicated: 0, lostReply: 0, delayMs: [0, 0] }
  // The blocked directions, each as "from to"
  const cuts = new Set<string>()
  const cut = (from: string, to: string): boolean => cuts.has(`${from} ${to}`)
  const delayMs = (): number => faults.delayMs[0] + rng.next() * (faults.delayMs[1] - faults.delayMs[0])
  const later = (task: () => void): void => {
    const ms = delayMs()
    if (ms === 0) task()
    else clock.after(ms, task)
  }
  // Adds the sender's name, so that the receiver can apply partitions
  const wrap = (from: string, message: BusMessage): BusMessage => ({
    body: { from, body: message.body } satisfies Envelope,
    ...(message.transfer === undefined ? {} : { transfer: message.transfer }),
  })

  /**
   * Wraps the responses from `to` back to `from`: they are delayed but stay in order, and once one is lost, so are all
   * later ones.
   */
  const withReplyFaults = (from: string, to: string, reply: BusReply): BusReply => {
    if (from === to) return reply
    let broken = false
    let queue = Promise.resolve()
    const carry = (deliver: () => void): void => {
      broken ||= rng.chance(faults.lostReply)
      if (broken) return
      const ms = delayMs()
      queue = queue.then(async () => {
        if (ms > 0) await clock.sleep(ms)
        broken ||= cut(to, from)
        if (!broken) deliver()
      })
    }
    return {
      get wanted() {
        return reply.wanted
      },
      send: (message) => carry(() => reply.send(message)),
      end: () => carry(() => reply.end()),
      fail: (thrown) => carry(() => reply.fail(thrown)),
      room: () => queue.then(() => reply.room()),
    }
  }

  const member = (name: string): Bus => {
    /** Resolves when a request reaches the inner bus. A lost one fails at its deadline. */
    const travel = async (deadlineMs: number): Promise<void> => {
      const lost = rng.chance(faults.lost)
      const ms = delayMs()
      if (lost || ms >= deadlineMs) {
        await clock.sleep(deadlineMs)
        throw new PromhiveError('QUERY_TIMEOUT', `simulated: no response within ${deadlineMs} ms`, { deadlineMs })
      }
      if (ms > 0) await clock.sleep(ms)
    }
    return {
      publish(subject, message) {
        if (rng.chance(faults.lost)) return
        const copies = rng.chance(faults.duplicated) ? 2 : 1
        // A buffer can only be transferred once, so a duplicated message transfers none.
        const sent = wrap(name, copies === 1 ? message : { body: message.body })
        for (let i = 0; i < copies; i++) later(() => inner.publish(subject, sent))
      },
      subscribe(subject, handler, queue) {
        return inner.subscribe(
          subject,
          (message, reply) => {
            const { from, body } = message.body as Envelope
            if (from !== name && cut(from, name)) return // a partition drops the message without an error
            const plain: BusMessage = message.transfer === undefined ? { body } : { body, transfer: message.transfer }
            handler(plain, withReplyFaults(from, name, reply))
          },
          queue,
        )
      },
      async request(subject, message, deadlineMs) {
        const startMs = clock.monotonicMs()
        await travel(deadlineMs)
        return inner.request(subject, wrap(name, message), deadlineMs - (clock.monotonicMs() - startMs))
      },
      async *stream(subject, message, deadlineMs) {
        const startMs = clock.monotonicMs()
        await travel(deadlineMs)
        yield* inner.stream(subject, wrap(name, message), deadlineMs - (clock.monotonicMs() - startMs))
      },
    }
  }

  return {
    faults,
    member,
    setPartitioned: (from, to, broken) => void (broken ? cuts.add(`${from} ${to}`) : cuts.delete(`${from} ${to}`)),
  }
}
