// Turns --web.external-url into an absolute URL. Prometheus and the Pushgateway also accept partial URLs there.
import { hostname } from 'node:os'
import { PromhiveError } from '../core/base/errors.ts'
import { redactUrl } from '../core/model/net/url.ts'
import { parseHttpUrl } from '../core/ports/http-url.ts'

/**
 * Returns an absolute URL without a trailing slash.
 * @param given '' or a path (`prom`, `/prom`) stands for that path on this machine.
 * @param listener the scheme and port of this program's listener.
 * @throws PromhiveError CONFIG_INVALID
 */
export function absoluteExternalUrl(
  given: string,
  listener: Readonly<{ scheme: 'http' | 'https'; port: string }>,
): string {
  const url = parseHttpUrl(completeUrl(given, listener.scheme, listener.port))
  if (url === null)
    throw new PromhiveError('CONFIG_INVALID', `cannot use --web.external-url=${redactUrl(given)}: it is not a URL`)
  return url.href.replace(/\/+$/, '')
}

/** Matches `name:9090` in `name:9090` and `name:9090/x`. */
const leadingHostAndPort = /^[a-z][a-z0-9.-]*:\d+(?=\/|$)/i

/** Adds the scheme, host and port that a partial URL lacks. */
function completeUrl(given: string, scheme: string, port: string): string {
  if (given.startsWith('//')) return `${scheme}:${given}`

  // The path is dropped, as in Prometheus: Go reads `name:9090/x` as a URL with the scheme `name` and no path
  const [hostAndPort] = leadingHostAndPort.exec(given) ?? []
  if (hostAndPort !== undefined) return `${scheme}://${hostAndPort}`

  const hasScheme = /^[^/]*:/.test(given)
  if (hasScheme) return given

  const path = given.replace(/^\//, '')
  return `${scheme}://${hostname()}:${port}/${path}`
}
