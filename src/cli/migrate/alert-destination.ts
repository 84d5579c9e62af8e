// Finds out whether Prometheus sends its alerts to the Alertmanager of this machine. The port says little, because
// nearly all use 9093.
import { isWildcard, splitHostPort } from '../../core/model/net/address.ts'
import type { Sockets } from '../../core/ports/sockets.ts'

type Network = Pick<Sockets, 'lookUp' | 'ownAddresses'>

/** `localUrl` is that of this machine's Alertmanager, and `urls` are those that Prometheus has discovered. */
export async function sendsAlertsTo(localUrl: string, urls: readonly string[], network: Network): Promise<boolean> {
  // The third part of `scheme://host:port/path`
  const addressOf = (url: string) => splitHostPort(url.split('/')[2] ?? '')
  const isOwn = (ip: string): boolean => ip.startsWith('127.') || ip === '::1' || network.ownAddresses().includes(ip)

  for (const { host, port } of urls.map(addressOf)) {
    if (port !== addressOf(localUrl).port) continue
    if (isWildcard(host) || host === 'localhost' || (await network.lookUp(host)).some(isOwn)) return true
  }
  return false
}
