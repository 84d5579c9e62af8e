// Counts the connections of a client, and their failures.
import type * as net from 'node:net'
import { dial, type DialCallback, type Endpoint } from '../net/dial.ts'
import { DialTimeout } from '../net/errors.ts'
import type { HostLookup } from '../net/lookup.ts'

/** The reasons that Prometheus' metric of failed connections has. `resolution`: the name could not be looked up. */
export type DialFailure = 'resolution' | 'refused' | 'timeout' | 'unknown'

export interface DialCounts {
  attempted(): void
  established(): void
  closed(): void
  failed(reason: DialFailure): void
}

/**
 * Opens a socket, and calls `done` with it or with an error. Gives up when performance.now() reaches `expiresAtMs`.
 * `onread` is the option of `net.connect`. Returns a function that cancels the attempt.
 */
export type Dial = (
  to: Endpoint,
  onread: net.OnReadOpts | undefined,
  expiresAtMs: number,
  done: DialCallback,
) => () => void

export function countedDial(lookup: HostLookup, counts: DialCounts | undefined): Dial {
  if (counts === undefined)
    return (endpoint, onread, expiresAtMs, done) => dial(endpoint, lookup, onread, expiresAtMs, done)
  const countClose = (): void => counts.closed()
  return (endpoint, onread, expiresAtMs, done) => {
    counts.attempted()
    let isSettled = false
    const cancel = dial(endpoint, lookup, onread, expiresAtMs, (error, socket) => {
      isSettled = true
      if (error !== null) counts.failed(failureReason(error))
      else {
        counts.established()
        socket!.once('close', countClose)
      }
      done(error, socket)
    })
    return () => {
      // If the caller gives up before there is a connection, this counts as a timeout
      if (!isSettled) counts.failed('timeout')
      isSettled = true
      cancel()
    }
  }
}

function failureReason(error: Error & { code?: string; syscall?: string }): DialFailure {
  if (error.syscall === 'getaddrinfo') return 'resolution'
  if (error.code === 'ECONNREFUSED') return 'refused'
  return error.code === 'ETIMEDOUT' || error instanceof DialTimeout ? 'timeout' : 'unknown'
}
