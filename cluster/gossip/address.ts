// Parses the addresses of Alertmanager peers, and chooses the one that this peer advertises to the others.
import type { NodeAddress } from '../../protocols/memberlist/messages.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import { isWildcard, parseAddress as tryParseAddress } from '../../src/core/model/net/address.ts'
import type { Sockets } from '../../src/core/ports/sockets.ts'
import type { GossipOptions } from './options.ts'

/**
 * Parses `host:port`, `[v6]:port` or `:port`.
 * @param what names the address in an error.
 * @throws PromhiveError CONFIG_INVALID
 */
export function parseAddress(text: string, what: string): NodeAddress {
  const address = tryParseAddress(text)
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
  if (!isWildcard(host)) {
    const [resolvedIp] = await sockets.lookUp(host)
    return { host: resolvedIp ?? bound.host, port: bound.port }
  }

  const machineIps = sockets.ownAddresses()
  const publicFallback = options.allowPublicAdvertiseAddress ? machineIps[0] : undefined
  const chosenIp = machineIps.find(isPrivate) ?? publicFallback
  if (chosenIp !== undefined) return { host: chosenIp, port: bound.port }

  logger.warn(
    { addresses: machineIps },
    'No private IP found: this peer is unreachable for others until --cluster.advertise-address names a routable address',
  )
  return { host: '127.0.0.1', port: bound.port }
}

const privateRanges = [
  /^10\./, // 10/8
  /^192\.168\./, // 192.168/16
  /^172\.(1[6-9]|2\d|3[01])\./, // 172.16/12
  /^100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7])\./, // 100.64/10
  /^f[cd][0-9a-f]{2}:/i, // fc00::/7
]

function isPrivate(address: string): boolean {
  return privateRanges.some((range) => range.test(address))
}
