// The addresses on which a new server listens, and at which it is reached.
import { hostname, networkInterfaces } from 'node:os'
import { isLoopback } from '../../core/model/net/address.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { isFree } from '../../core/ports/node/net/free-port.ts'
import { wellKnownPorts } from '../../server/targets/exporters.ts'

const portsToTry = 100
/** The usual ports of an Alertmanager and its cluster. */
const alertmanagerPorts = [9093, 9094]

/** A loopback address with the usual port. If another program, such as a Prometheus, has it, a later port is used. */
export async function findFreeAddress(usualPort: number, takenAddresses: readonly string[] = []): Promise<string> {
  const reservedPorts = [...wellKnownPorts(), ...alertmanagerPorts]
  for (let port = usualPort; port < usualPort + portsToTry; port++) {
    const isReserved = port !== usualPort && reservedPorts.includes(port)
    const isTaken = takenAddresses.some((address) => address.endsWith(`:${port}`))
    if (isReserved || isTaken) continue
    if (await isFree(port)) return `127.0.0.1:${port}`
  }
  throw new PromhiveError('UNAVAILABLE', `cannot find a free port after ${usualPort}: give the addresses by flags`)
}

/** Matches the host of an address that listens on all interfaces: 0.0.0.0, [::], or none as in `:9090`. */
const allInterfaces = /^(0\.0\.0\.0|\[::\]|):/

/** Where programs on this machine reach a listener. */
export const reachableAddress = (address: string): string => address.replace(allInterfaces, '127.0.0.1:')

/** Whether a host with a port is loopback, this machine's name, or one of its addresses. */
export function isOfThisMachine(address: string): boolean {
  const host = URL.parse(`http://${address}`)?.hostname ?? ''
  // `isLoopback` expects a colon after the host
  if (isLoopback(`${host}:`) || host === hostname().toLowerCase()) return true

  const interfaceAddresses = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? [])
  // In a URL, an IPv6 address has brackets
  return interfaceAddresses.some(({ address: ip }) => host === ip || host === `[${ip}]`)
}

/** The URL at which people reach a listener. A loopback address is kept, since it also works with a forwarded port. */
export const browserUrlOf = (address: string): string => `http://${address.replace(allInterfaces, `${hostname()}:`)}`

/** The path below which a server with this external URL serves: '' or `/promhive`. */
export const pathPrefixOf = (externalUrl: string): string => new URL(externalUrl).pathname.replace(/\/$/, '')

/** Likewise for the flags `route-prefix` and `external-url`, each of which may be empty. */
export function servedPrefixOf(routePrefix: string, externalUrl: string): string {
  const path = routePrefix || (URL.parse(externalUrl)?.pathname ?? '')
  const segments = path.split('/').filter(Boolean)
  return segments.map((segment) => `/${segment}`).join('')
}
