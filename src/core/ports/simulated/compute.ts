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
export function simulatedCompute(cores = 2, copyMessage: CopyMessage = structuredCopy): SimulatedCompute {
  /** For each running worker, the function that ends it. */
  const running = new Map<number, (why: string) => void>()
  let lastId = 0
  return {
    cores,
    cpuMs: () => 0,
    async start(entry, setup, onExit) {
      const id = ++lastId
      const { callerPort, workerPort, disconnect } = connectedPorts(copyMessage)
      const exit = (reason: string): void => {
        const wasRunning = running.delete(id)
        if (!wasRunning) return
        disconnect()
        onExit(reason)
      }
      running.set(id, exit)
      await Promise.resolve()

      // As in a thread, an exception in a handler ends the worker
      const guardedPort: WorkerPort = {
        send: workerPort.send,
        take: workerPort.take,
        onMessage: (handler) =>
          workerPort.onMessage((message) => {
            try {
              handler(message)
            } catch (thrown) {
              exit(messageOf(thrown))
            }
          }),
      }
      try {
        await (entry.inline(guardedPort, structuredClone(setup)) as unknown)
      } catch (thrown) {
        exit(messageOf(thrown))
        throw new PromhiveError('INTERNAL', `cannot start worker ${id}: ${messageOf(thrown)}`, { worker: id }, thrown)
      }
      return { id, ...callerPort, end: async () => exit('ended') }
    },
    kill: (id, reason) => running.get(id)?.(reason),
  }
}

/** Copies a message as if it passed to another thread. */
type CopyMessage = (message: unknown, transfer: readonly unknown[]) => unknown

const structuredCopy: CopyMessage = (message, transfer) =>
  structuredClone(message, { transfer: [...(transfer as ArrayBuffer[])] })

/** Copies everything that messages consist of: plain objects, lists, maps, sets, typed arrays and buffers. */
export const quickCopy: CopyMessage = (message, transfer) => {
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
    const result: Record<string, unknown> = {}
    for (const key in value) result[key] = copy((value as Record<string, unknown>)[key])
    return result
  }
  return copy(message)
}

type Inbox = { waiting: unknown[]; handler: ((message: unknown) => void) | null }
type ConnectedPorts = Readonly<{ callerPort: WorkerPort; workerPort: WorkerPort; disconnect: () => void }>

function connectedPorts(copyMessage: CopyMessage): ConnectedPorts {
  let isConnected = true
  const createPort = (inbox: Inbox, peerInbox: Inbox): WorkerPort => ({
    send(message, transfer) {
      const copy = copyMessage(message, transfer ?? [])
      queueMicrotask(() => {
        if (!isConnected) return
        peerInbox.waiting.push(copy)
        deliverWaiting(peerInbox)
      })
    },
    onMessage(handler) {
      inbox.handler = handler
      queueMicrotask(() => {
        if (isConnected) deliverWaiting(inbox)
      })
    },
    take: () => inbox.waiting.shift(),
  })

  const callerInbox: Inbox = { waiting: [], handler: null }
  const workerInbox: Inbox = { waiting: [], handler: null }
  return {
    callerPort: createPort(callerInbox, workerInbox),
    workerPort: createPort(workerInbox, callerInbox),
    disconnect() {
      isConnected = false
    },
  }
}

function deliverWaiting(inbox: Inbox): void {
  while (inbox.handler !== null && inbox.waiting.length > 0) inbox.handler(inbox.waiting.shift())
}
