// The ways in which clients write one request: spellings of its path, and habits on the wire.
import type { RawRequest } from '../../support/net/raw-http.ts'

export type Call = Readonly<{
  method: string
  path: string
  query?: string
  type?: string
  body?: string
  headers?: readonly string[]
}>

export const methods = ['GET', 'HEAD', 'POST', 'PUT', 'DELETE', 'PATCH', 'OPTIONS']

export const spellings: Record<string, (path: string) => string> = {
  'trailing slash': (path) => `${path}/`,
  'two trailing slashes': (path) => `${path}//`,
  'two leading slashes': (path) => `/${path}`,
  'dot segments': (path) => `/x/../.${path}`,
  'encoded letter': (path) => path.replace(/[a-z]$/, (letter) => `%${letter.charCodeAt(0).toString(16)}`),
  'encoded slash': (path) => path.replace(/(?<=.)\/(?=[^/]+$)/, '%2F'),
  'capital letter': (path) => path.replace(/[a-z]$/, (letter) => letter.toUpperCase()),
  'absolute URL': (path) => `http://localhost${path}`,
}

export function textOf({ method, path, query, type, body = '', headers = [] }: Call): string {
  const lines = [
    `${method} ${path}${query === undefined ? '' : `?${query}`} HTTP/1.1`,
    'Host: localhost',
    'Connection: close',
    ...headers,
  ]
  if (type !== undefined) lines.push(`Content-Type: ${type}`)
  if (body !== '') lines.push(`Content-Length: ${Buffer.byteLength(body)}`)
  return `${lines.join('\r\n')}\r\n\r\n${body}`
}

const whole = (text: string): RawRequest => ({ pieces: [text] })
const withLf = (call: Call): string => textOf(call).replaceAll('\r\n', '\n')
const version10 = (call: Call): string => textOf(call).replace('1.1\r\nHost: localhost\r\nConnection: close', '1.0')
const withHeaders = (call: Call, ...headers: string[]): string =>
  textOf({ ...call, headers: [...(call.headers ?? []), ...headers] })

function chunked({ body = '', ...call }: Call): string {
  const chunk = body === '' ? '' : `${Buffer.byteLength(body).toString(16)}\r\n${body}\r\n`
  return `${withHeaders(call, 'Transfer-Encoding: chunked')}${chunk}0\r\n\r\n`
}

export const habits: Record<string, (call: Call) => RawRequest> = {
  plain: (call) => whole(textOf(call)),
  'HTTP/1.0': (call) => whole(version10(call)),
  'LF alone': (call) => whole(withLf(call)),
  'typed line by line': (call) => ({ pieces: withLf(call).split(/(?<=\n)/) }),
  'line by line with CRLF': (call) => ({ pieces: textOf(call).split(/(?<=\n)/) }),
  'a newline from echo': (call) => whole(`${version10(call)}\n`),
  'text after the request': (call) => whole(`${version10(call)}quit\n`),
  'half-close': (call) => ({ pieces: [version10(call)], halfCloses: true }),
  'half-close with keep-alive': (call) => ({
    pieces: [textOf(call).replace('Connection: close\r\n', '')],
    halfCloses: true,
  }),
  'half-close with LF alone': (call) => ({ pieces: [withLf(call)], halfCloses: true }),
  "half-close of BusyBox' wget": (call) => ({ pieces: [withHeaders(call, 'User-Agent: Wget')], halfCloses: true }),
  chunked: (call) => whole(chunked(call)),
  '100-continue': (call) => whole(withHeaders(call, 'Expect: 100-continue')),
  'an offer of HTTP/2': (call) =>
    whole(withHeaders(call, 'Connection: Upgrade, HTTP2-Settings', 'Upgrade: h2c', 'HTTP2-Settings: ')),
  'a charset as encoding': (call) => whole(withHeaders(call, 'Content-Encoding: UTF-8')),
  'a charset in the type': (call) => whole(textOf({ ...call, type: `${call.type ?? 'text/plain'};charset=UTF-8` })),
  'a second type': (call) =>
    whole(textOf(call).replace('\r\n\r\n', '\r\nContent-Type: application/x-www-form-urlencoded\r\n\r\n')),
  'a repeated length': (call) => whole(textOf(call).replace(/Content-Length.*\r\n/, '$&$&')),
  'letters in a header': (call) => whole(withHeaders(call, 'User-Agent: Büro')),
  'an empty host': (call) => whole(textOf(call).replace('Host: localhost', 'Host:')),
}
