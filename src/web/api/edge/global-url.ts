import { splitHostPort } from '../../../core/model/net/address.ts'
import { withoutCredentials } from '../../../core/model/net/url.ts'

/** Captures the scheme and the authority (`user:password@host:port`) of a URL. */
const originPattern = /^([a-z][a-z0-9+.-]*):\/\/([^/?#]*)/i
/** Like `originPattern`, and also captures all that follows the authority. */
const urlPattern = /^([a-z][a-z0-9+.-]*):\/\/([^/?#]*)(.*)$/i
const loopbackHosts = ['localhost', '127.0.0.1', '::1']

/**
 * Converts a target's URL for use on other machines: localhost is replaced by the server's external host, and if the
 * target is this server, also by its scheme and port.
 * @param ownAddress `host:port` on which the server listens.
 * @param externalUrl the URL under which users reach the server.
 * @see prometheus web/api/v1 getGlobalURL
 */
export function globalUrl(targetUrl: string, ownAddress: string, externalUrl: string): string {
  const target = urlPattern.exec(targetUrl)
  if (target === null) return targetUrl
  const [, scheme, authority, pathAndQuery] = target
  const hostStart = authority!.lastIndexOf('@') + 1
  // `user:password@`, or '' if the URL has no credentials
  const credentials = authority!.slice(0, hostStart)
  const { host, port } = splitHostPort(authority!.slice(hostStart))
  if (!loopbackHosts.includes(host)) return targetUrl

  const external = originPattern.exec(withoutCredentials(externalUrl))
  if (external === null) return targetUrl
  const [, externalScheme, externalAuthority] = external
  const isThisServer = port === splitHostPort(ownAddress).port
  if (isThisServer) return `${externalScheme}://${credentials}${externalAuthority}${pathAndQuery}`

  const externalHost = splitHostPort(externalAuthority!).host
  const bracketedHost = externalHost.includes(':') ? `[${externalHost}]` : externalHost
  const hostAndPort = port === '' ? bracketedHost : `${bracketedHost}:${port}`
  return `${scheme}://${credentials}${hostAndPort}${pathAndQuery}`
}
