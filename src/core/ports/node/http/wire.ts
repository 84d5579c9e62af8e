// Formats a request for HTTP/1.1.
import { hostHeader } from '../../http-url.ts'
import type { WireRequest } from './exchange.ts'

const validName = /^[!#$%&'*+\-.^_`|~0-9A-Za-z]+$/
const validValue = /^[\t\x20-\x7e\x80-\xff]*$/
/** Headers that are derived from the request, and so are not copied from the caller's list. */
const derivedHeaders: ReadonlySet<string> = new Set(['host', 'content-length', 'transfer-encoding', 'trailer'])

const defaultPorts: Readonly<Record<string, number>> = { 'http:': 80, 'https:': 443 }
const socksPort = 1080

/** Any scheme other than HTTP and HTTPS is that of a SOCKS proxy. An IPv6 address loses its brackets. */
export function hostAndPort({ hostname, port, protocol }: URL): Readonly<{ host: string; port: number }> {
  const defaultPort = defaultPorts[protocol] ?? socksPort
  return { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || defaultPort) }
}

/**
 * @param isForProxy puts the whole URL into the first line, as a proxy needs it.
 * @param headers names and values alternately. Values are bytes, with one character for each.
 * @throws Error if a header is not allowed.
 */
export function wireRequest(
  method: string,
  url: URL,
  isForProxy: boolean,
  headers: readonly string[],
  body: Uint8Array | undefined,
): WireRequest {
  const urlHost = hostHeader(url)
  let host = urlHost
  let lines = ''
  const sentHeaders: string[] = []
  for (let i = 0; i < headers.length; i += 2) {
    const name = headers[i]!
    const value = headers[i + 1]!
    const lowerName = name.toLowerCase()
    if (!validName.test(name)) throw new Error(`net/http: invalid header field name ${JSON.stringify(name)}`)
    // The message omits the value, which may be a secret
    if (!validValue.test(value)) throw new Error(`net/http: invalid header field value for ${JSON.stringify(name)}`)
    if (lowerName === 'host') host = value
    if (derivedHeaders.has(lowerName)) continue
    sentHeaders.push(name, value)
    lines += `${name}: ${value}\r\n`
  }
  if (body !== undefined || method === 'POST' || method === 'PUT') lines += `content-length: ${body?.length ?? 0}\r\n`

  const origin = isForProxy ? `${url.protocol}//${urlHost}` : ''
  const target = origin + url.pathname + url.search
  // Copied, because a scrape target keeps its request, and a small Buffer would keep Node's whole pool alive
  const head = new Uint8Array(Buffer.from(`${method} ${target} HTTP/1.1\r\nhost: ${host}\r\n${lines}\r\n`, 'latin1'))
  return { method, target, host, headers: sentHeaders, head, body }
}
