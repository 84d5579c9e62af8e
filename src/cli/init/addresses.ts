// The addresses on which a new server listens, and at which it is reached.
import { hostname, networkInterfaces } from 'node:os'
import { PromhiveError } from '../../core/base/errors.ts'
import { isFree } from '../../core/ports/node/net/free-port.ts'
import { wellKnownPorts } from './exporters.ts'
import { isLoopback } from './loopback.ts'

/** A loopback address with the usual port. If another program, such as a Prometheus, has it, a later port is used. */
export async function freeAddress(usualPort: number, taken: readonly string[]): Promise<string> {
  for (let port = usualPort; port < usualPort + 100; port++) {
    // Leave the usual ports of exporters free, and those of an Alertmanager (9093) and its cluster (9094)
    const isReserved = port !== usualPort && (wellKnownPorts.includes(port) || port === 9093 || port === 9094)
    if (!isReserved && !taken.some((address) => address.endsWith(`:${port}`)) && (await isFree(port)))
      return `127.0.0.1:${port}`
  }
  throw new PromhiveError('UNAVAILABLE', `cannot find a free port after ${usualPort}: give the addresses by flags`)
}

/** Matches the host of an address that listens on all interfaces: 0.0.0.0, [::], or none as in `:9090`. */
const allInterfaces = /^(0\.0\.0\.0|\[::\]|):/

/** Where programs on this machine reach a listener. */
export const reachable = (address: string): string => address.replace(allInterfaces, '127.0.0.1:')

/** Whether a host with a port is loopback, this machine's name, or one of its addresses. */
export function isOfThisMachine(address: string): boolean {
  const host = URL.parse(`http://${address}`)?.hostname ?? ''
  // `isLoopback` expects a colon after the host
  if (isLoopback(`${host}:`) || host === hostname().toLowerCase()) return true
  return Object.values(networkInterfaces()).some((all) =>
    all?.some((own) => [own.address, `[${own.address}]`].includes(host)),
  )
}

/** The URL at which people reach a listener. A loopback address is kept, since it also works with a forwarded port. */
export const urlOf = (address: string): string => `http://${address.replace(allInterfaces, `${hostname()}:`)}`

/** The path below which a server with this external URL serves: '' or `/promhive`. */
export const prefixOf = (externalUrl: string): string => new URL(externalUrl).pathname.replace(/\/$/, '')
