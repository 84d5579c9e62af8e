// Formats a request for HTTP/1.1.
import { hostHeader } from '../../http-url.ts'
import type { WireRequest } from './exchange.ts'

const fieldName = /^[!#$%&'*+\-.^_`|~0-9A-Za-z]+$/
const fieldValue = /^[\t\x20-\x7e\x80-\xff]*$/
/** Headers that are derived from the request. */
const own: ReadonlySet<string> = new Set(['host', 'content-length', 'transfer-encoding', 'trailer'])

const ports: Readonly<Record<string, number>> = { 'http:': 80, 'https:': 443 }

/** Host and port of a URL. Any scheme other than HTTP and HTTPS is that of a SOCKS proxy, whose port is 1080. */
export function hostOf({ hostname, port, protocol }: URL): Readonly<{ host: string; port: number }> {
  return { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || (ports[protocol] ?? 1080)) }
}

/**
 * @param whole uses the whole URL in the first line, for proxies.
 * @param headers names and values alternately. Values are bytes, with one character for each.
 * @throws Error if a header is not allowed.
 */
export function wireRequest(
  method: string,
  url: URL,
  whole: boolean,
  headers: readonly string[],
  body: Uint8Array | undefined,
): WireRequest {
  const named = hostHeader(url)
  let host = named
  let lines = ''
  const others: string[] = []
  for (let i = 0; i < headers.length; i += 2) {
    const name = headers[i]!
    const value = headers[i + 1]!
    const lower = name.toLowerCase()
    if (!fieldName.test(name)) throw new Error(`net/http: invalid header field name ${JSON.stringify(name)}`)
    // The message omits the value, which may be a secret
    if (!fieldValue.test(value)) throw new Error(`net/http: invalid header field value for ${JSON.stringify(name)}`)
    if (lower === 'host') host = value
    if (own.has(lower)) continue
    others.push(name, value)
    lines += `${name}: ${value}\r\n`
  }
  if (body !== undefined || method === 'POST' || method === 'PUT') lines += `content-length: ${body?.length ?? 0}\r\n`
  const target = (whole ? `${url.protocol}//${named}` : '') + url.pathname + url.search
  // Copied, because a scrape target keeps its request, and a small Buffer would keep Node's whole pool alive
  const head = new Uint8Array(Buffer.from(`${method} ${target} HTTP/1.1\r\nhost: ${host}\r\n${lines}\r\n`, 'latin1'))
  return { method, target, host, headers: others, head, body }
}
