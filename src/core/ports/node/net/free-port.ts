// Finds ports for programs that are yet to start, or that keep their ports when they are restarted.
// The ports are below the range from which the system takes ports for clients, so no client gets them meanwhile.
import { createServer } from 'node:net'

/** The ports that were handed out, the oldest first. */
const handedOut = new Set<number>()

const defaultRange = { start: 12_000, end: 32_000 }

export function freePort(): Promise<number> {
  return freePortBetween(defaultRange.start, defaultRange.end)
}

/**
 * A port in [start, end) on which nothing listens. A port is returned again only after half of the range has been
 * handed out since.
 */
export async function freePortBetween(start: number, end: number): Promise<number> {
  for (;;) {
    const port = start + Math.floor(Math.random() * (end - start))
    if (handedOut.has(port) || !(await isFree(port))) continue
    // Another caller may have taken the port during the wait
    if (handedOut.has(port)) continue
    handedOut.add(port)
    if (handedOut.size > (end - start) / 2) {
      const [oldest] = handedOut
      handedOut.delete(oldest!)
    }
    return port
  }
}

/** Whether a program could listen on this port of loopback. */
export function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer()
    server.once('error', () => resolve(false))
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)))
  })
}
