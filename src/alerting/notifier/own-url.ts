// Recognizes the embedded Alertmanager in `alerting`, where a configuration that was written for Prometheus still names
// its address.
import { isWildcard, parseAddress, splitHostPort } from '../../core/model/net/address.ts'

/**
 * Whether a URL certainly leads to one of the listeners. Names are not looked up: a URL that is not recognized only
 * causes a second delivery, whereas a wrong match would keep alerts from another Alertmanager.
 * @param listeners `ip:port`, as bound.
 * @param machine returns the name and the addresses of this machine.
 */
export function leadsToListener(url: string, listeners: readonly string[], machine: () => readonly string[]): boolean {
  const [, scheme, authority = ''] = /^(https?):\/\/([^/]*)/.exec(url) ?? []
  const defaultPort = scheme === 'https' ? 443 : 80
  const target = parseAddress(authority.toLowerCase(), defaultPort)
  if (target === null) return false

  // A connection to a wildcard address, such as 0.0.0.0, goes to the loopback interface
  const targetHosts = target.host === 'localhost' || isWildcard(target.host) ? loopbackIps : [target.host]
  const isThisMachine = (): boolean =>
    [...loopbackIps, ...machine()].some((host) => targetHosts.includes(host.toLowerCase()))

  return listeners.map(splitHostPort).some(({ host, port }) => {
    if (Number(port) !== target.port) return false
    return isWildcard(host) ? isThisMachine() : targetHosts.includes(host)
  })
}

const loopbackIps = ['127.0.0.1', '::1']
