// Says what the failure of a trial usually means, because the errors of connections are made for programmers.

type Advice = readonly [addresses: RegExp, errors: RegExp, advice: string]

const anyAddress = /^/
const noTls = /HTTP response to HTTPS client/

/** The first match counts. */
const advices: readonly Advice[] = [
  [anyAddress, /connection refused/, 'Nothing listens on that port. Check its number, and that the service runs.'],
  [anyAddress, /no such host/, 'That host is unknown. Check its spelling.'],
  [
    /^http:/,
    /\bEOF\b|connection (closed|reset)|malformed HTTP|status 400/,
    'If that port expects TLS, give a URL that begins with https://.',
  ],
  [/^https:/, noTls, 'That port does not use TLS. Give a URL that begins with http://.'],
  [/^tls:/, noTls, 'That port does not begin with TLS. Check it with tcp://.'],
]

/** Adds a line to the error, if there is advice. That of a proxy says nothing about the address. */
export function withAdvice(error: string, address: string): string {
  const found = advices.find(([addresses, errors]) => addresses.test(address) && errors.test(error))
  return found === undefined || /proxyconnect|proxy failed/.test(error) ? error : `${error}\n${found[2]}`
}
