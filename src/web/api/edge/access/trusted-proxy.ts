// Reads the headers of an authenticating reverse proxy. They count only on connections from the proxy's addresses.
import type { IncomingMessage } from 'node:http'
import { BlockList, isIP } from 'node:net'
import { unmapped } from '../../../../core/model/net/address.ts'
import type { Identity, ProxyOptions } from './options.ts'

export class TrustedProxy {
  readonly #options: ProxyOptions
  /** The proxy's addresses. Despite its name, a BlockList is only a set of subnets. */
  readonly #addresses = new BlockList()

  constructor(options: ProxyOptions) {
    this.#options = options
    for (const { address, prefixBits, family } of options.from) this.#addresses.addSubnet(address, prefixBits, family)
  }

  /** Null if the request names no user, or does not come from the proxy. */
  userOf(request: IncomingMessage): Identity | null {
    const name = headerText(request, this.#options.userHeader)
    if (name === '' || !this.#comesFromProxy(request)) return null
    // oauth2-proxy joins groups with commas, authentik with vertical bars.
    const groups = headerText(request, this.#options.groupsHeader).split(/[,|]/)
    return { name, groups: groups.map((group) => group.trim()) }
  }

  /** Null if the request does not come from the proxy, or has no `forwardedAddress`. */
  clientOf(request: IncomingMessage): string | null {
    return this.#comesFromProxy(request) ? forwardedAddress(request) : null
  }

  #comesFromProxy({ socket: { remoteAddress = '' } }: IncomingMessage): boolean {
    // `unmapped` turns `::ffff:10.0.0.1` into `10.0.0.1`
    const address = unmapped(remoteAddress)
    return this.#addresses.check(address, address.includes(':') ? 'ipv6' : 'ipv4')
  }
}

/**
 * The address that a proxy has appended to X-Forwarded-For; null if there is none. Earlier entries come from the
 * client, and prove nothing.
 */
export function forwardedAddress(request: IncomingMessage): string | null {
  const lastEntry = headerText(request, 'x-forwarded-for').split(',').at(-1)!.trim()
  return isIP(lastEntry) === 0 ? null : lastEntry
}

/** Node decodes headers as Latin-1, but senders write UTF-8. '' if the header is missing. */
export function headerText({ headers }: IncomingMessage, name: string): string {
  const value = headers[name]
  return typeof value === 'string' ? Buffer.from(value, 'latin1').toString() : ''
}
