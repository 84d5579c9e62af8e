// Opens a TCP connection to a name like Go's net.Dialer (RFC 6555): tries the addresses of one family one after the
// other, and also those of the other family when the first ones have failed or not answered for 300 ms. The available
// time is divided between the addresses.
import * as net from 'node:net'
import { networkInterfaces } from 'node:os'
import type { Cancellation } from '../../../base/cancel.ts'
import type { Address } from '../../../model/net/address.ts'
import { canceledError, DialTimeout } from './errors.ts'
import { machineNames, type HostLookup } from './lookup.ts'

/** A host and port, or the path of a Unix socket. */
export type Endpoint = Address | Readonly<{ path: string }>
export type Dialed = (error: Error | null, socket: net.Socket | null) => void

const otherFamilyAfterMs = 300
/** Minimum time for each address. */
const attemptMsMin = 2_000
/** As in Go, the kernel detects idle connections whose other side has disappeared. */
const options = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 15_000 } as const

/**
 * @param onread option of the socket, see net.connect.
 * @param dueMs performance.now() at which the attempt times out.
 * @param done called once, never before this function returns.
 * @returns a function that cancels the connection. `done` is then not called.
 */
export function dial(
  to: Endpoint,
  lookup: HostLookup,
  onread: net.OnReadOpts | undefined,
  dueMs: number,
  done: Dialed,
): () => void {
  const read = onread === undefined ? {} : { onread }
  if ('path' in to) return attempt(() => net.connect({ path: to.path, ...read }), dueMs, done)
  const { port } = to
  const host = to.host || 'localhost'
  const connect = (address: string): net.Socket => net.connect({ host: address, port, ...options, ...read })
  if (net.isIP(host) !== 0) return attempt(() => connect(host), dueMs, done)
  let cancel = (): void => {}
  let cancelled = false
  const timer = setTimeout(() => {
    cancelled = true
    done(new DialTimeout(`dial tcp: lookup ${host}: i/o timeout`), null)
  }, dueMs - performance.now())
  lookup(host).then(
    (addresses) => {
      clearTimeout(timer)
      if (!cancelled) cancel = race(addresses, connect, dueMs, done)
    },
    (thrown: unknown) => {
      clearTimeout(timer)
      if (!cancelled) done(thrown as Error, null)
    },
  )
  return () => {
    clearTimeout(timer)
    cancelled = true
    cancel()
  }
}

/** `dial` for protocols other than HTTP. The signal also destroys the socket after it has connected. */
export function openSocket(to: Address, timeoutMs: number, signal: Cancellation): Promise<net.Socket> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) return reject(canceledError())
    let opened: net.Socket | undefined
    const abort = (): void => {
      cancel()
      opened?.destroy()
      reject(canceledError())
    }
    const release = (): void => signal.removeEventListener('abort', abort)
    const cancel = dial(to, machineNames, undefined, performance.now() + timeoutMs, (error, socket) => {
      if (socket !== null) return resolve((opened = socket.once('close', release)))
      release()
      reject(error)
    })
    signal.addEventListener('abort', abort)
  })
}

/** Connects to one address. `dueMs`, `done` and the result are as for `dial`. */
function attempt(connect: () => net.Socket, dueMs: number, done: Dialed): () => void {
  let socket: net.Socket
  try {
    socket = connect()
  } catch (thrown) {
    // Node throws for an invalid port, and emits all other errors
    socket = new net.Socket().destroy(thrown as Error)
  }
  socket.on('error', ignore) // prevents unhandled errors before and after others listen
  const timer = setTimeout(() => fail(new DialTimeout('dial tcp: i/o timeout')), Math.max(1, dueMs - performance.now()))
  const settle = (): void => {
    clearTimeout(timer)
    socket.off('connect', connected).off('error', fail)
  }
  const connected = (): void => {
    settle()
    done(null, socket)
  }
  const fail = (error: Error): void => {
    settle()
    socket.destroy()
    done(error, null)
  }
  socket.on('connect', connected).on('error', fail)
  return () => {
    settle()
    socket.destroy()
  }
}

const ignore = (): void => {}

/**
 * Tries the addresses of both families, as described at the head of this file. Exported for tests, because a single
 * machine has no addresses that do not respond.
 */
export function race(
  addresses: readonly string[],
  connect: (address: string) => net.Socket,
  dueMs: number,
  done: Dialed,
): () => void {
  const preferred = prefersVersion6(addresses) ? 6 : 4
  const first = addresses.filter((address) => net.isIP(address) === preferred)
  const second = addresses.filter((address) => net.isIP(address) !== preferred)
  const families = first.length === 0 ? [second] : second.length === 0 ? [first] : [first, second]
  /** By index into `families`, where 0 is tried first: the function that cancels that family's current attempt. */
  const cancels: (() => void)[] = []
  let failure: Error | null = null
  /** The number of families that have not failed yet. */
  let open = families.length
  let timer: NodeJS.Timeout | undefined
  const cancel = (): void => {
    clearTimeout(timer)
    for (const each of cancels) each()
  }
  const start = (family: number): void => {
    if (family >= families.length || cancels[family] !== undefined) return
    const left = families[family]!
    const next = (i: number): void => {
      const share = Math.max(attemptMsMin, (dueMs - performance.now()) / (left.length - i))
      cancels[family] = attempt(
        () => connect(left[i]!),
        Math.min(dueMs, performance.now() + share),
        (error, socket) => {
          if (socket !== null) {
            // Cancels the other family's attempt, but not this socket
            cancels[family] = () => {}
            cancel()
            return done(null, socket)
          }
          // Reports the first failure of the preferred family
          if (failure === null || (family === 0 && i === 0)) failure = error
          if (i + 1 < left.length && performance.now() < dueMs) return next(i + 1)
          if (--open === 0) {
            clearTimeout(timer)
            return done(failure, null)
          }
          return start(1)
        },
      )
    }
    next(0)
  }
  start(0)
  if (families.length > 1) timer = setTimeout(() => start(1), otherFamilyAfterMs)
  return cancel
}

/**
 * A simplified RFC 6724: prefers IPv6 for addresses of this machine, and for global addresses if the machine has one
 * itself.
 */
function prefersVersion6(addresses: readonly string[]): boolean {
  const found = addresses.filter((address) => net.isIP(address) === 6)
  if (found.length === 0 || found.length === addresses.length) return found.length > 0
  if (found.includes('::1')) return true
  const isGlobal = (address: string): boolean => /^[23]/.test(address)
  if (!found.some(isGlobal)) return false
  try {
    return Object.values(networkInterfaces()).some(
      (all) => all?.some(({ address, internal }) => !internal && isGlobal(address)) === true,
    )
  } catch {
    // Listing the interfaces needs a free file descriptor and a netlink socket, which a sandbox may forbid
    return false
  }
}
