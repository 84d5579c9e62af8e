// Opens a TCP connection to a name like Go's net.Dialer (RFC 6555): tries the addresses of one family one after the
// other, and also those of the other family when the first ones have failed or not answered for 300 ms. The available
// time is divided between the addresses.
import * as net from 'node:net'
import { networkInterfaces } from 'node:os'
import type { Cancellation } from '../../../base/cancel.ts'
import type { Address } from '../../../model/net/address.ts'
import { canceledError, DialTimeout } from './errors.ts'
import { machineLookup, type HostLookup } from './lookup.ts'

/** A host and port, or the path of a Unix socket. */
export type Endpoint = Address | Readonly<{ path: string }>
/** Gets either an error or a connected socket. */
export type DialCallback = (error: Error | null, socket: net.Socket | null) => void

const otherFamilyAfterMs = 300
/** Minimum time for each address. */
const attemptMsMin = 2_000
/** As in Go, the kernel detects idle connections whose other side has disappeared. */
const tcpOptions = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 15_000 } as const

/**
 * @param onread option of the socket, see net.connect.
 * @param expiresAtMs performance.now() at which the attempt times out.
 * @param done called once, never before this function returns.
 * @returns a function that cancels the connection. `done` is then not called.
 */
export function dial(
  endpoint: Endpoint,
  lookup: HostLookup,
  onread: net.OnReadOpts | undefined,
  expiresAtMs: number,
  done: DialCallback,
): () => void {
  const readOption = onread === undefined ? {} : { onread }
  if ('path' in endpoint)
    return connectOnce(() => net.connect({ path: endpoint.path, ...readOption }), expiresAtMs, done)

  const { port } = endpoint
  const host = endpoint.host || 'localhost'
  const connect = (address: string): net.Socket => net.connect({ host: address, port, ...tcpOptions, ...readOption })
  if (net.isIP(host) !== 0) return connectOnce(() => connect(host), expiresAtMs, done)

  let cancel = (): void => {}
  let isCancelled = false
  const timer = setTimeout(
    () => {
      isCancelled = true
      done(new DialTimeout(`dial tcp: lookup ${host}: i/o timeout`), null)
    },
    Math.max(1, expiresAtMs - performance.now()),
  )
  lookup(host).then(
    (addresses) => {
      clearTimeout(timer)
      if (!isCancelled) cancel = race(addresses, connect, expiresAtMs, done)
    },
    (thrown: unknown) => {
      clearTimeout(timer)
      if (!isCancelled) done(thrown as Error, null)
    },
  )
  return () => {
    clearTimeout(timer)
    isCancelled = true
    cancel()
  }
}

/** `dial` for protocols other than HTTP. The signal also destroys the socket after it has connected. */
export function openSocket(endpoint: Address, timeoutMs: number, signal: Cancellation): Promise<net.Socket> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) return reject(canceledError())
    let openedSocket: net.Socket | undefined
    const abort = (): void => {
      cancel()
      openedSocket?.destroy()
      reject(canceledError())
    }
    const release = (): void => signal.removeEventListener('abort', abort)
    const cancel = dial(endpoint, machineLookup, undefined, performance.now() + timeoutMs, (error, socket) => {
      if (socket !== null) {
        openedSocket = socket
        socket.once('close', release)
        return resolve(socket)
      }
      release()
      reject(error)
    })
    signal.addEventListener('abort', abort)
  })
}

/** Connects to one address. `expiresAtMs`, `done` and the result are as for `dial`. */
function connectOnce(connect: () => net.Socket, expiresAtMs: number, done: DialCallback): () => void {
  let socket: net.Socket
  try {
    socket = connect()
  } catch (thrown) {
    // Node throws for an invalid port, and emits all other errors
    socket = new net.Socket().destroy(thrown as Error)
  }
  socket.on('error', ignore) // prevents unhandled errors before and after others listen

  const timeoutMs = Math.max(1, expiresAtMs - performance.now())
  const timer = setTimeout(() => fail(new DialTimeout('dial tcp: i/o timeout')), timeoutMs)
  const settle = (): void => {
    clearTimeout(timer)
    socket.off('connect', onConnect).off('error', fail)
  }
  const onConnect = (): void => {
    settle()
    done(null, socket)
  }
  const fail = (error: Error): void => {
    settle()
    socket.destroy()
    done(error, null)
  }
  socket.on('connect', onConnect).on('error', fail)
  return () => {
    settle()
    socket.destroy()
  }
}

const ignore = (): void => {}

/** Indexes into the list of address families, in the order in which they are tried. */
const firstFamily = 0
const secondFamily = 1

/**
 * Tries the addresses of both families, as described at the head of this file. Exported for tests, because a single
 * machine has no addresses that do not respond.
 */
export function race(
  addresses: readonly string[],
  connect: (address: string) => net.Socket,
  expiresAtMs: number,
  done: DialCallback,
): () => void {
  const families = groupByFamily(addresses)
  /** For each family that has started, the function that cancels its current attempt. */
  const cancelByFamily: (() => void)[] = []
  let reportedError: Error | null = null
  let remainingFamilies = families.length
  let secondFamilyTimer: NodeJS.Timeout | undefined

  function cancel(): void {
    clearTimeout(secondFamilyTimer)
    for (const cancelAttempt of cancelByFamily) cancelAttempt()
  }

  function startFamily(family: number): void {
    const hasStarted = cancelByFamily[family] !== undefined
    if (family < families.length && !hasStarted) tryAddress(family, 0)
  }

  function tryAddress(family: number, index: number): void {
    const familyAddresses = families[family]!
    const remainingAddresses = familyAddresses.length - index
    const attemptMs = Math.max(attemptMsMin, (expiresAtMs - performance.now()) / remainingAddresses)
    const attemptExpiresAtMs = Math.min(expiresAtMs, performance.now() + attemptMs)

    const onResult: DialCallback = (error, socket) => {
      if (socket !== null) {
        // Cancels the other family's attempt, but not this socket
        cancelByFamily[family] = () => {}
        cancel()
        return done(null, socket)
      }

      // The error of the very first address is reported, even if that of another address came earlier
      const isFirstAddress = family === firstFamily && index === 0
      if (reportedError === null || isFirstAddress) reportedError = error
      if (remainingAddresses > 1 && performance.now() < expiresAtMs) return tryAddress(family, index + 1)

      remainingFamilies--
      if (remainingFamilies > 0) return startFamily(secondFamily)
      clearTimeout(secondFamilyTimer)
      return done(reportedError, null)
    }
    cancelByFamily[family] = connectOnce(() => connect(familyAddresses[index]!), attemptExpiresAtMs, onResult)
  }

  startFamily(firstFamily)
  if (families.length > 1) secondFamilyTimer = setTimeout(() => startFamily(secondFamily), otherFamilyAfterMs)
  return cancel
}

/** One or two lists of addresses, the preferred family first. */
function groupByFamily(addresses: readonly string[]): string[][] {
  const preferredVersion = prefersVersion6(addresses) ? 6 : 4
  const preferred = addresses.filter((address) => net.isIP(address) === preferredVersion)
  const others = addresses.filter((address) => net.isIP(address) !== preferredVersion)
  if (preferred.length === 0) return [others]
  return others.length === 0 ? [preferred] : [preferred, others]
}

/**
 * A simplified RFC 6724: prefers IPv6 for addresses of this machine, and for global addresses if the machine has one
 * itself.
 */
function prefersVersion6(addresses: readonly string[]): boolean {
  const ipv6Addresses = addresses.filter((address) => net.isIP(address) === 6)
  if (ipv6Addresses.length === 0) return false
  if (ipv6Addresses.length === addresses.length || ipv6Addresses.includes('::1')) return true

  const isGlobal = (address: string): boolean => /^[23]/.test(address) // 2000::/3
  if (!ipv6Addresses.some(isGlobal)) return false
  try {
    return Object.values(networkInterfaces()).some(
      (interfaceAddresses) =>
        interfaceAddresses?.some(({ address, internal }) => !internal && isGlobal(address)) === true,
    )
  } catch {
    // Listing the interfaces needs a free file descriptor and a netlink socket, which a sandbox may forbid
    return false
  }
}
