// Parses URLs without changing their hosts. JavaScript's URL class changes hosts like a browser: `010.0.0.1` becomes
// 8.0.0.1, and `4711` becomes 0.0.18.103, so credentials would go to another machine. It also refuses `node.1`, and
// IPv6 addresses with a zone. In Prometheus' HTTP client, and so in this one, every host that is not an IP address in
// its usual form is a name to be looked up.

/**
 * A host that the URL class would change or refuse is replaced by a stand-in: the host in hexadecimal, followed by this
 * suffix. No such name can exist.
 */
const standInSuffix = '.as-written.invalid'

/** Matches a URL up to the end of its host. Captures what precedes the host (scheme and user), and the host. */
const authorityPattern = /^((?:https?:)?\/\/(?:[^/?#]*@)?)(\[[^\]/?#]*\]|[^:/?#[\]]*)/i
/** The characters that RFC 3986 allows in a name without escapes. */
const plainHost = /^[\w\-.~!$&'()*+,;=]+$/
/** An IPv6 address with a zone: `[fe80::1%eth0]`, where the `%` may be escaped as `%25`. */
const ipv6WithZone = /^\[([0-9a-f:.]+)%(?:25)?([\w\-.~]+)\]$/i
const ipv4 = /^(?:25[0-5]|2[0-4]\d|1?\d?\d)(?:\.(?:25[0-5]|2[0-4]\d|1?\d?\d)){3}$/

/** Like URL.parse, but keeps the host. Null if the text is not a URL. */
export function parseHttpUrl(text: string, base?: URL): URL | null {
  const baseHref = base && hrefWithStandIn(base)
  const [throughHost, beforeHost, host] = authorityPattern.exec(text) ?? []
  if (throughHost === undefined) {
    // Browsers would find a host in `http:name`. A relative URL keeps the host of `base`, which may be a stand-in
    if (/^https?:/i.test(text)) return null
    return revealHost(URL.parse(text, baseHref))
  }
  // Browsers skip an empty host, treat \ as /, and remove tabs. Each of these would change the host
  if (host === '' || /[\s\\]/.test(throughHost)) return null

  // The result is used unless the URL class has refused the host, or has rewritten it as an IPv4 address
  const url = URL.parse(text, baseHref)
  if (url !== null && (!ipv4.test(url.hostname) || url.hostname === host)) return url

  if (!plainHost.test(host!) && !ipv6WithZone.test(host!)) return null
  const name = host!.toLowerCase().replace(ipv6WithZone, '[$1%$2]')
  const standIn = `${Buffer.from(name).toString('hex')}${standInSuffix}`
  const afterHost = text.slice(throughHost.length)
  return revealHost(URL.parse(`${beforeHost}${standIn}${afterHost}`, baseHref))
}

/** The original host of a stand-in name. Other names are returned unchanged. */
function realHost(name: string): string {
  return name.endsWith(standInSuffix) ? Buffer.from(name.slice(0, -standInSuffix.length), 'hex').toString() : name
}

/** The value of the Host header. It has no zone, because zones are only valid on this machine. */
export function hostHeader(url: URL): string {
  return url.host.replace(/%[^\]]*/, '')
}

const nativeHrefGetter = Object.getOwnPropertyDescriptor(URL.prototype, 'href')!.get as (this: URL) => string
/** The URL's text with the stand-in, bypassing the `href` that `revealHost` has overridden. */
function hrefWithStandIn(url: URL): string {
  return nativeHrefGetter.call(url)
}

/** Makes a URL object with a replaced host return the original host. */
function revealHost(url: URL | null): URL | null {
  if (url === null || !url.hostname.endsWith(standInSuffix)) return url
  const { hostname: standIn } = url
  const hostname = realHost(standIn)
  const overrides = {
    hostname,
    host: url.host.replace(standIn, hostname),
    origin: url.origin.replace(standIn, hostname),
  }
  for (const [name, value] of Object.entries(overrides)) Object.defineProperty(url, name, { value })
  // href is computed, because search parameters may be added later
  Object.defineProperty(url, 'href', { get: () => hrefWithStandIn(url).replace(standIn, hostname) })
  return url
}

/**
 * The name to pass to the system's resolver. The resolver would take `4711` and `0x7f.1` for IP addresses, so a dot is
 * appended to such hosts, which makes them names.
 */
export function nameToResolve(host: string): string {
  // One to four decimal or hexadecimal numbers, separated by dots
  const isNumeric = /^(?:0x[0-9a-f]*|\d+)(?:\.(?:0x[0-9a-f]*|\d+)){0,3}$/i.test(host)
  return isNumeric && !ipv4.test(host) ? `${host}.` : host
}
