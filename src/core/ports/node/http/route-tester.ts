// Connects to a server or its proxy by the rules of the HTTP client, and closes the connection again.
//
// If real requests use a tunnel, it is opened too, because a proxy may accept a connection and then refuse this
// machine. In two cases, only the connection to the proxy is tested:
// - The proxy forwards plain HTTP without a tunnel. Only a real request to the server could test more.
// - The proxy itself uses TLS, which needs the client's certificates.
import { printAddress } from '../../../model/net/address.ts'
import type { ServerRoute } from '../../../model/net/server-route.ts'
import type { RouteTester } from '../../route-tester.ts'
import { openSocket } from '../net/dial.ts'
import { openTunnel } from './connect.ts'
import { proxyRule } from './proxy-rules.ts'
import { hostAndPort } from './wire.ts'

const timeoutMs = 3_000

/** @param environment the variables of the process that sends the real requests. */
export function nodeRouteTester(environment: Readonly<Record<string, string | undefined>>): RouteTester {
  function proxyUrlOf({ server, isHttps, proxy }: ServerRoute): URL | null {
    const url = URL.parse(`${isHttps ? 'https' : 'http'}://${printAddress(server)}`)
    if (url === null) return null
    const proxyFor = proxyRule(proxy, environment)
    return proxyFor?.(url) ?? null
  }

  async function connect(route: ServerRoute): Promise<void> {
    const proxy = proxyUrlOf(route)
    // The signal also ends a tunnel that is being opened
    const address = proxy === null ? route.server : hostAndPort(proxy)
    const socket = await openSocket(address, timeoutMs, AbortSignal.timeout(timeoutMs))
    socket.on('error', () => {}) // prevents an unhandled error
    try {
      if (proxy !== null && canTestTunnel(proxy, route))
        await openTunnel(socket, proxy, route.server, route.proxy.proxyConnectHeader ?? {})
    } finally {
      socket.destroy()
    }
  }

  return {
    proxyOf(route) {
      const proxy = proxyUrlOf(route)
      return proxy && hostAndPort(proxy)
    },
    isOpen: (route) =>
      connect(route).then(
        () => true,
        () => false,
      ),
  }
}

function canTestTunnel({ protocol }: URL, { isHttps }: ServerRoute): boolean {
  return protocol.startsWith('socks5') || (protocol === 'http:' && isHttps)
}
