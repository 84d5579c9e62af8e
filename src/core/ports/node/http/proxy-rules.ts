// Finds the proxy for a request with the rules of Go's golang.org/x/net/http/httpproxy, which Prometheus uses for
// proxy_url with no_proxy and for proxy_from_environment.
import { BlockList, isIP } from 'node:net'
import type { HttpClientOptions } from '../../../model/http-options.ts'
import { splitHostPort } from '../../../model/net/address.ts'
import { unescaped } from '../../http-request.ts'
import { parseHttpUrl } from '../../http-url.ts'

/** Returns the proxy for a request's URL, or null for a direct connection. */
export type ProxyRule = (url: URL) => URL | null
export type ProxyOptions = Pick<HttpClientOptions, 'proxyUrl' | 'noProxy' | 'proxyFromEnvironment'>

/**
 * Null if no request uses a proxy.
 * @param environment environment variables. Upper-case names win over lower-case ones.
 */
export function proxyRule(
  options: ProxyOptions,
  environment: Readonly<Record<string, string | undefined>>,
): ProxyRule | null {
  if (options.proxyFromEnvironment === true) {
    const value = (name: string): string => environment[name] || environment[name.toLowerCase()] || ''
    // In a CGI program, HTTP_PROXY comes from a header of the request, so it must be ignored
    const http = environment['REQUEST_METHOD'] ? null : parseProxy(value('HTTP_PROXY'))
    return byScheme(http, parseProxy(value('HTTPS_PROXY')), [value('NO_PROXY'), options.noProxy ?? ''].join())
  }
  const proxy = parseProxy(options.proxyUrl ?? '')
  if (proxy === null) return null
  return options.noProxy ? byScheme(proxy, proxy, options.noProxy) : () => proxy
}

function byScheme(http: URL | null, https: URL | null, noProxy: string): ProxyRule | null {
  if (http === null && https === null) return null
  const exempt = exemption(noProxy)
  return (url) => {
    const proxy = url.protocol === 'https:' ? https : http
    return proxy === null || exempt(url) ? null : proxy
  }
}

/** Parses the address of a proxy. `host:port` alone means http. */
function parseProxy(text: string): URL | null {
  if (text === '') return null
  for (const candidate of /^[a-z][a-z0-9+.-]*:\/\//i.test(text) ? [text] : [`http://${text}`]) {
    const url = parseHttpUrl(candidate)
    if (url !== null) return url
  }
  return null
}

/** `suffix` begins with a dot, and matches subdomains. With `itself`, the domain matches too. `port` '' is any port. */
type DomainRule = Readonly<{ suffix: string; port: string; itself: boolean }>

/** Returns a function that tells whether a host is reached without a proxy: local hosts, and those in NO_PROXY. */
function exemption(noProxy: string): (url: URL) => boolean {
  const networks = new BlockList()
  const addresses: { address: string; port: string }[] = []
  const domains: DomainRule[] = []
  for (const entry of noProxy.split(',')) {
    const item = entry.trim().toLowerCase()
    if (item === '') continue
    if (item === '*') return () => true
    const network = /^([0-9a-f.:]+)\/(\d+)$/.exec(item)
    if (network !== null && isIP(network[1]!) !== 0) {
      const kind = isIP(network[1]!) === 4 ? 'ipv4' : 'ipv6'
      if (Number(network[2]) <= (kind === 'ipv4' ? 32 : 128)) networks.addSubnet(network[1]!, Number(network[2]), kind)
      continue
    }
    const { host, port } = splitHostPort(item)
    if (host === '') continue
    if (isIP(host) !== 0) {
      addresses.push({ address: host, port })
      continue
    }
    const bare = host.startsWith('*.') ? host.slice(1) : host
    domains.push(
      bare.startsWith('.') ? { suffix: bare, port, itself: false } : { suffix: `.${bare}`, port, itself: true },
    )
  }
  return (url) => {
    const host = url.hostname
      .toLowerCase()
      .replace(/^\[|\]$/g, '')
      .replace(/\.$/, '')
    const port = url.port || (url.protocol === 'https:' ? '443' : '80')
    if (host === 'localhost') return true
    const version = isIP(host)
    if (version !== 0) {
      if (
        loopback.check(host, version === 4 ? 'ipv4' : 'ipv6') ||
        networks.check(host, version === 4 ? 'ipv4' : 'ipv6')
      )
        return true
      return addresses.some((a) => a.address === host && (a.port === '' || a.port === port))
    }
    return domains.some(
      (d) =>
        (host.endsWith(d.suffix) || (d.itself && host === d.suffix.slice(1))) && (d.port === '' || d.port === port),
    )
  }
}

const loopback = new BlockList()
loopback.addSubnet('127.0.0.0', 8, 'ipv4')
loopback.addAddress('::1', 'ipv6')

/** `Basic …` for the user in the proxy's URL; null if there is none. */
export function proxyAuthorization(proxy: URL): string | null {
  if (proxy.username === '' && proxy.password === '') return null
  return `Basic ${Buffer.from(`${unescaped(proxy.username)}:${unescaped(proxy.password)}`, 'latin1').toString('base64')}`
}
