// Counts the connections of a client, and their failures.
import type * as net from 'node:net'
import { dial, type Dialed, type Endpoint } from '../net/dial.ts'
import { DialTimeout } from '../net/errors.ts'
import type { HostLookup } from '../net/lookup.ts'

/** Failures by Prometheus' reasons. Like Prometheus, counts refused connections and timeouts also as `unknown`. */
export type DialFailure = 'resolution' | 'refused' | 'timeout' | 'unknown'

export interface DialCounts {
  attempted(): void
  established(): void
  closed(): void
  failed(reason: DialFailure): void
}

/**
 * Opens a socket, and calls `done` with it or with an error. Gives up when performance.now() reaches `dueMs`. Returns a
 * function that cancels the attempt.
 */
export type Dial = (to: Endpoint, onread: net.OnReadOpts | undefined, dueMs: number, done: Dialed) => () => void

export function countedDial(lookup: HostLookup, counts: DialCounts | undefined): Dial {
  if (counts === undefined) return (to, onread, dueMs, done) => dial(to, lookup, onread, dueMs, done)
  const closed = (): void => counts.closed()
  return (to, onread, dueMs, done) => {
    counts.attempted()
    let settled = false
    const cancel = dial(to, lookup, onread, dueMs, (failed, socket) => {
      settled = true
      if (failed !== null) counts.failed(reasonOf(failed))
      else {
        counts.established()
        socket!.once('close', closed)
      }
      done(failed, socket)
    })
    return () => {
      // If the caller gives up before there is a connection, this counts as a timeout
      if (!settled) counts.failed('timeout')
      settled = true
      cancel()
    }
  }
}

function reasonOf(error: Error & { code?: string; syscall?: string }): DialFailure {
  if (error.syscall === 'getaddrinfo') return 'resolution'
  if (error.code === 'ECONNREFUSED') return 'refused'
  return error.code === 'ETIMEDOUT' || error instanceof DialTimeout ? 'timeout' : 'unknown'
}
