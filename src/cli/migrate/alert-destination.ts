// Finds out whether Prometheus sends its alerts to the Alertmanager of this machine. The port says little, because
// nearly all use 9093.
import { isWildcard, splitHostPort } from '../../core/model/net/address.ts'
import type { Sockets } from '../../core/ports/sockets.ts'

type Network = Pick<Sockets, 'lookUp' | 'ownAddresses'>

/** `localUrl` is that of this machine's Alertmanager, and `urls` are those that Prometheus has discovered. */
export async function sendsAlertsTo(localUrl: string, urls: readonly string[], network: Network): Promise<boolean> {
  const isLocalIp = (ip: string): boolean =>
    ip.startsWith('127.') || ip === '::1' || network.ownAddresses().includes(ip)

  for (const { host, port } of urls.map(addressOf)) {
    if (port !== addressOf(localUrl).port) continue
    if (isWildcard(host) || host === 'localhost') return true
    const ips = await network.lookUp(host)
    if (ips.some(isLocalIp)) return true
  }
  return false
}

function addressOf(url: string): Readonly<{ host: string; port: string }> {
  const [_scheme, _empty, hostAndPort = ''] = url.split('/')
  return splitHostPort(hostAndPort)
}
