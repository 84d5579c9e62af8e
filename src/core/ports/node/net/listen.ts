// Binds sockets like Go's net.Listen: every wildcard address means all interfaces of both families, and a name means
// its IPv4 address, if it has one.
import { createSocket, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { isIPv6, type AddressInfo, type Server } from 'node:net'
import { unlessUnusable } from '../../../base/file-errors.ts'
import { isWildcard, printAddress, type Address } from '../../../model/net/address.ts'
import { addressesOf } from './lookup.ts'

const udpReceiveBufferBytes = 2 << 20

/**
 * @param endpoint an address, or the file descriptor of a socket that is already bound.
 * @param usedAddresses those that the caller already listens on. For a host name, another address is preferred.
 * @returns the address with the selected port.
 */
export async function listenTcp(
  server: Server,
  endpoint: Address | Readonly<{ fd: number }>,
  usedAddresses: readonly string[] = [],
): Promise<Address> {
  const listen = (options: object): Promise<unknown> => once(server.listen(options), 'listening')
  if ('fd' in endpoint) await listen(endpoint)
  else if (isWildcard(endpoint.host)) {
    // Without a host, Node binds both families, or IPv4 on a machine without IPv6. If that fails for 0.0.0.0, bind only
    // IPv4, because another socket may have the port on IPv6
    await listen({ port: endpoint.port }).catch((thrown: unknown) =>
      endpoint.host === '0.0.0.0' ? listen(endpoint) : Promise.reject(thrown),
    )
  } else {
    const hosts = await addressesOf(endpoint.host)
    const unusedHost = hosts.find((host) => !usedAddresses.includes(printAddress({ ...endpoint, host })))
    await listen({ port: endpoint.port, host: unusedHost ?? hosts[0] })
  }

  const { address, port } = server.address() as AddressInfo
  // Callers connect to the result, and `::` is unreachable where IPv6 is switched off
  const isIpv4Wildcard = 'host' in endpoint && endpoint.host === '0.0.0.0'
  return { host: isIpv4Wildcard ? '0.0.0.0' : address, port }
}

export async function listenUdp({ host, port }: Address): Promise<Socket> {
  if (!isWildcard(host)) {
    const [firstAddress] = await addressesOf(host)
    return bind(firstAddress!, port)
  }
  if (!isIPv6(host) && isIpv6OnlyByDefault()) return bind('0.0.0.0', port)
  return bind('::', port).catch(() => bind('0.0.0.0', port))
}

/** Whether Linux binds IPv6 sockets to IPv6 only (bindv6only). Node overrides this setting for TCP, but not for UDP. */
function isIpv6OnlyByDefault(): boolean {
  return unlessUnusable(() => readFileSync('/proc/sys/net/ipv6/bindv6only', 'latin1'))?.startsWith('1') === true
}

async function bind(address: string, port: number): Promise<Socket> {
  const socket = createSocket({ type: isIPv6(address) ? 'udp6' : 'udp4', recvBufferSize: udpReceiveBufferBytes })
  try {
    await new Promise<void>((resolve, reject) => socket.once('error', reject).bind({ address, port }, resolve))
    return socket
  } catch (thrown) {
    socket.close()
    throw thrown
  }
}
