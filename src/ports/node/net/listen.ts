// Binds sockets like Go's net.Listen: every wildcard address means all interfaces of both families, and a name means its IPv4 address,
// if it has one.
import { createSocket, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { isIPv6, type AddressInfo, type Server } from 'node:net'
import { isWildcard, type Address } from '../../../model/net/address.ts'
import { addressesOf } from './lookup.ts'

/** @returns the address with the selected port. */
export async function listenTcp(server: Server, at: Address | Readonly<{ fd: number }>): Promise<Address> {
  // Without a host, Node binds both families, or IPv4 on a machine without IPv6
  if ('fd' in at) server.listen(at)
  else server.listen({ port: at.port, ...(!isWildcard(at.host) && { host: (await addressesOf(at.host))[0] }) })
  await once(server, 'listening')
  const { address, port } = server.address() as AddressInfo
  // Callers connect to the result, and `::` is unreachable where IPv6 is switched off
  return { host: 'host' in at && at.host === '0.0.0.0' ? at.host : address, port }
}

export async function listenUdp({ host, port }: Address): Promise<Socket> {
  if (!isWildcard(host)) return bind((await addressesOf(host))[0]!, port)
  if (!isIPv6(host) && bindsOneFamily()) return bind('0.0.0.0', port)
  return bind('::', port).catch(() => bind('0.0.0.0', port))
}

/** Node overrides this setting of Linux only for TCP. */
function bindsOneFamily(): boolean {
  const path = '/proc/sys/net/ipv6/bindv6only'
  return existsSync(path) && readFileSync(path, 'latin1').startsWith('1')
}

async function bind(address: string, port: number): Promise<Socket> {
  const socket = createSocket({ type: isIPv6(address) ? 'udp6' : 'udp4', recvBufferSize: 2 << 20 })
  try {
    await new Promise<void>((resolve, reject) => socket.once('error', reject).bind({ address, port }, resolve))
    return socket
  } catch (thrown) {
    socket.close()
    throw thrown
  }
}
