// Parses the addresses of Alertmanager peers, and chooses the one that this peer advertises to the others.
import type { NodeAddress } from '../../protocols/memberlist/messages.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import { isWildcard, parseAddress as addressOrNull } from '../../src/core/model/net/address.ts'
import type { Sockets } from '../../src/core/ports/sockets.ts'
import type { GossipOptions } from './options.ts'

/** `host:port`, `[v6]:port`, `:port`. @throws PromhiveError CONFIG_INVALID */
export function parseAddress(text: string, what: string): NodeAddress {
  const address = addressOrNull(text)
  if (address === null)
    throw new PromhiveError('CONFIG_INVALID', `invalid ${what}: address ${text}: host and port are wanted`)
  return address
}

/**
 * Chosen as in Alertmanager: the configured address, else the one listened on, else a private address of this machine.
 * `bound` is the listener's real address, whose port replaces a port of 0.
 */
export async function advertisedAddress(
  options: GossipOptions,
  bound: NodeAddress,
  sockets: Sockets,
  logger: Logger,
): Promise<NodeAddress> {
  if (options.advertiseAddress !== '') {
    const { host, port } = parseAddress(options.advertiseAddress, 'advertise address')
    const [address] = await sockets.lookUp(host)
    if (address === undefined) throw new PromhiveError('CONFIG_INVALID', `failed to parse advertise addr '${host}'`)
    return { host: address, port: port === 0 ? bound.port : port }
  }
  const { host } = parseAddress(options.listenAddress, 'listen address')
  if (!isWildcard(host)) return { host: (await sockets.lookUp(host))[0] ?? bound.host, port: bound.port }
  const own = sockets.ownAddresses()
  const found = own.find(isPrivate) ?? (options.allowPublicAdvertiseAddress ? own[0] : undefined)
  if (found !== undefined) return { host: found, port: bound.port }
  logger.warn(
    { addresses: own },
    'No private IP found: this peer is unreachable for others until --cluster.advertise-address names a routable address',
  )
  return { host: '127.0.0.1', port: bound.port }
}

/** Matches 10/8, 192.168/16, 172.16/12, 100.64/10 and fc00::/7. */
function isPrivate(address: string): boolean {
  return /^(10\.|192\.168\.|172\.(1[6-9]|2\d|3[01])\.|100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7])\.|f[cd][0-9a-f]{2}:)/i.test(
    address,
  )
}
