// Turns --web.external-url into an absolute URL. Prometheus and the Pushgateway also accept partial URLs there.
import { hostname } from 'node:os'
import { PromhiveError } from '../core/base/errors.ts'
import { redactUrl } from '../core/model/net/url.ts'
import { parseHttpUrl } from '../core/ports/http-url.ts'

/**
 * Returns an absolute URL without a trailing slash.
 * @param given '' or a path (`prom`, `/prom`) stands for that path on this machine.
 * @param own the scheme and port of this program's listener.
 * @throws PromhiveError CONFIG_INVALID
 */
export function absoluteExternalUrl(given: string, own: Readonly<{ scheme: 'http' | 'https'; port: string }>): string {
  const url = parseHttpUrl(completed(given, own.scheme, own.port))
  if (url === null)
    throw new PromhiveError('CONFIG_INVALID', `cannot use --web.external-url=${redactUrl(given)}: it is not a URL`)
  return url.href.replace(/\/+$/, '')
}

function completed(given: string, scheme: string, port: string): string {
  if (given.startsWith('//')) return `${scheme}:${given}`
  // Go reads `name:9090/x` as a URL with the scheme `name` and no path, so Prometheus serves at the root.
  const hostAndPort = /^[a-z][a-z0-9.-]*:\d+(?=\/|$)/i.exec(given)?.[0]
  if (hostAndPort !== undefined) return `${scheme}://${hostAndPort}`
  const hasScheme = /^[^/]*:/.test(given)
  return hasScheme ? given : `${scheme}://${hostname()}:${port}/${given.replace(/^\//, '')}`
}
