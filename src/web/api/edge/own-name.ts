// Protects a server without a login from DNS rebinding.
//
// The owner of a web site can make its name resolve to this server, even to loopback. The browser then treats the
// server as the site's own origin, so cross-origin.ts sees nothing wrong. But the request still carries the site's
// name, and has none of the credentials that the browser keeps for the server's real name.
import type { IncomingHttpHeaders } from 'node:http'
import { PromhiveError } from '../../../core/base/errors.ts'
import { isUnsafeMethod } from './cross-origin.ts'
import type { ApiRequest, Surface } from './routes.ts'

type Names = Pick<Surface, 'externalUrl' | 'ownNames'>

/**
 * Hosts, as `URL` prints them, that nobody else can point at this server: IP addresses, and names that cannot
 * be registered, such as `localhost` and `host.docker.internal`.
 */
const fixedHost = /^(\d+\.\d+\.\d+\.\d+|\[.*\]|(.+\.)?localhost|.+\.internal)$/

/** Throws FORBIDDEN if a request without a secret names the server by a name that may be somebody else's. */
export function demandOwnName(request: Pick<ApiRequest, 'raw' | 'caller' | 'webUser'>, names: Names): void {
  // A reverse proxy may replace the Host header with the server's address, so the page's origin counts as well
  const { origin } = request.raw.headers
  if (!hasSecret(request))
    demandOwn([...(origin === undefined ? [] : [origin]), ...hostUrls(request.raw.headers)], names)
}

/** The same for the Host header alone, where cross-origin.ts decides which origins are served. */
export function demandOwnHost({ raw: { method, headers } }: Pick<ApiRequest, 'raw'>, names: Names): void {
  // Browsers send Origin with these methods. So this is a program, such as a sender that would drop its samples
  const isProgram = isUnsafeMethod(method) && headers.origin === undefined
  if (!isProgram) demandOwn(hostUrls(headers), names)
}

function demandOwn(urls: readonly string[], { externalUrl, ownNames = [] }: Names): void {
  const ownHosts = [externalUrl, ...ownNames.map((name) => `http://${name}`)].map((url) => URL.parse(url)?.hostname)
  const isOwn = (url: string): boolean => {
    const host = URL.parse(url)?.hostname
    return host !== undefined && (fixedHost.test(host) || ownHosts.includes(host))
  }
  const foreignUrl = urls.find((url) => !isOwn(url))
  if (foreignUrl !== undefined)
    throw new PromhiveError(
      'FORBIDDEN',
      `cannot accept this request for ${JSON.stringify(foreignUrl)}: without a password, another web site could have sent it. ` +
        'Open the server by its IP address, as localhost, or by the name in --web.external-url or --web.host-name',
    )
}

/** The user header of a proxy is no secret: a page can send it too, if the browser runs at the proxy's address. */
function hasSecret({ caller, webUser }: Pick<ApiRequest, 'caller' | 'webUser'>): boolean {
  if (caller === null) return webUser() !== ''
  return caller.credential !== 'anonymous' && caller.credential !== 'proxy'
}

function hostUrls({ host, ':authority': authority }: IncomingHttpHeaders): string[] {
  return [host, authority].filter((name) => name !== undefined).map((name) => `http://${String(name)}`)
}
