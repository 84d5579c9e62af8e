import { splitHostPort } from '../../../core/model/net/address.ts'
import { withoutCredentials } from '../../../core/model/net/url.ts'

/**
 * Converts a target's URL for use on other machines: localhost is replaced by the server's external host, and if the
 * target is this server, also by its scheme and port.
 * @param ownAddress `host:port` on which the server listens.
 * @param externalUrl the URL under which users reach the server.
 * @see prometheus web/api/v1 getGlobalURL
 */
export function globalUrl(targetUrl: string, ownAddress: string, externalUrl: string): string {
  const split = /^([a-z][a-z0-9+.-]*):\/\/([^/?#]*)(.*)$/i.exec(targetUrl)
  if (split === null) return targetUrl
  const [, scheme, authority, rest] = split as unknown as [string, string, string, string]
  const at = authority.lastIndexOf('@')
  const user = at < 0 ? '' : authority.slice(0, at + 1)
  const { host, port } = splitHostPort(authority.slice(at + 1))
  if (host !== 'localhost' && host !== '127.0.0.1' && host !== '::1') return targetUrl
  const external = /^([a-z][a-z0-9+.-]*):\/\/([^/?#]*)/i.exec(withoutCredentials(externalUrl))
  if (external === null) return targetUrl
  // The target is this server. `external[1]` is the external scheme, and `external[2]` the host with its port
  if (port === splitHostPort(ownAddress).port) return `${external[1]}://${user}${external[2]}${rest}`
  const outer = splitHostPort(external[2]!).host
  const bracketed = outer.includes(':') ? `[${outer}]` : outer
  return `${scheme}://${user}${port === '' ? bracketed : `${bracketed}:${port}`}${rest}`
}
