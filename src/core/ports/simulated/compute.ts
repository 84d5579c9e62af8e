// Runs storage workers inline, in the same thread. Messages are cloned and transferred as between threads.
// They arrive in order, later but in the same turn of the event loop.
import { PromhiveError, messageOf } from '../../base/errors.ts'
import type { Compute, WorkerPort } from '../compute.ts'

export interface SimulatedCompute extends Compute {
  /** Ends a worker as if its thread had died. */
  kill(id: number, why: string): void
}

/**
 * @param cross copies messages. `quickCopy` costs a fifth of a structured clone, but does not detect the use of a
 * transferred buffer.
 */
export function simulatedCompute(cores = 2, cross: Cross = structuredCopy): SimulatedCompute {
  /** For each running worker, the function that ends it. */
  const running = new Map<number, (why: string) => void>()
  let ids = 0
  return {
    cores,
    cpuMs: () => 0,
    async start(entry, setup, onExit) {
      const id = ++ids
      // The caller's port, the worker's port, and the function that disconnects them
      const [here, there, cut] = pair(cross)
      const exit = (why: string): void => {
        if (!running.delete(id)) return
        cut()
        onExit(why)
      }
      running.set(id, exit)
      await Promise.resolve()
      // As in a thread, an exception in a handler ends the worker
      const guarded: WorkerPort = {
        send: there.send,
        take: there.take,
        onMessage: (handler) =>
          there.onMessage((message) => {
            try {
              handler(message)
            } catch (thrown) {
              exit(messageOf(thrown))
            }
          }),
      }
      try {
        await (entry.inline(guarded, structuredClone(setup)) as unknown)
      } catch (thrown) {
        exit(messageOf(thrown))
        throw new PromhiveError('INTERNAL', `cannot start worker ${id}: ${messageOf(thrown)}`, { worker: id }, thrown)
      }
      return { id, ...here, end: async () => exit('ended') }
    },
    kill: (id, why) => running.get(id)?.(why),
  }
}

/** Copies a message as if it passed to another thread. */
type Cross = (message: unknown, transfer: readonly unknown[]) => unknown

const structuredCopy: Cross = (message, transfer) =>
  structuredClone(message, { transfer: [...(transfer as ArrayBuffer[])] })

/** Copies everything that messages consist of: plain objects, lists, maps, sets, typed arrays and buffers. */
export const quickCopy: Cross = (message, transfer) => {
  const copy = (value: unknown): unknown => {
    if (typeof value !== 'object' || value === null) {
      if (typeof value === 'function') throw new Error('a function cannot be sent to a worker')
      return value
    }
    if (Array.isArray(value)) return value.map(copy)
    if (ArrayBuffer.isView(value)) {
      if (value.buffer instanceof SharedArrayBuffer || transfer.includes(value.buffer)) return value
      return value instanceof DataView ? structuredClone(value) : (value as Uint8Array).slice()
    }
    if (value instanceof SharedArrayBuffer) return value
    if (value instanceof ArrayBuffer) return transfer.includes(value) ? value : value.slice(0)
    if (value instanceof Map) return new Map(Array.from(value, ([key, inner]) => [copy(key), copy(inner)]))
    if (value instanceof Set) return new Set(Array.from(value, copy))
    if (Object.getPrototypeOf(value) !== Object.prototype) return structuredClone(value)
    const out: Record<string, unknown> = {}
    for (const key in value) out[key] = copy((value as Record<string, unknown>)[key])
    return out
  }
  return copy(message)
}

/** Two connected ports, and a function that disconnects them. */
function pair(cross: Cross): [WorkerPort, WorkerPort, () => void] {
  let open = true
  const side = (): { port: (other: Inbox) => WorkerPort; inbox: Inbox } => {
    const inbox: Inbox = { waiting: [], handler: null }
    return {
      inbox,
      port: (other) => ({
        send(message, transfer) {
          const crossed = cross(message, transfer ?? [])
          queueMicrotask(() => open && arrive(other, crossed))
        },
        onMessage(handler) {
          inbox.handler = handler
          queueMicrotask(() => open && arriveAll(inbox))
        },
        take: () => inbox.waiting.shift(),
      }),
    }
  }
  const a = side()
  const b = side()
  return [a.port(b.inbox), b.port(a.inbox), () => void (open = false)]
}

type Inbox = { waiting: unknown[]; handler: ((message: unknown) => void) | null }

function arrive(inbox: Inbox, message: unknown): void {
  inbox.waiting.push(message)
  arriveAll(inbox)
}

function arriveAll(inbox: Inbox): void {
  while (inbox.handler !== null && inbox.waiting.length > 0) inbox.handler(inbox.waiting.shift())
}
