// Network addresses as people write them in flags and files. Source: Go's net.SplitHostPort, net.JoinHostPort and
// net.LookupPort.

/**
 * `host` is a name, or an IP address without brackets. '' means all interfaces for listening, and this machine for
 * connecting.
 */
export type Address = Readonly<{ host: string; port: number }>

/** Names that may stand for a port. Go also reads /etc/services. */
const servicePorts = new Map(
  Object.entries({ smtp: 25, http: 80, https: 443, smtps: 465, ssmtp: 465, submissions: 465, submission: 587 }),
)

/** Splits `host:port`, `[v6]:port`, or a host alone, whose port is ''. Removes the brackets, and checks nothing. */
export function splitHostPort(text: string): Readonly<{ host: string; port: string }> {
  const bracketedHost = /^\[([^\]]*)\](?::([^:]*))?$/
  const hostAndPort = /^([^:]*):([^:]*)$/
  const [, host = text, port = ''] = bracketedHost.exec(text) ?? hostAndPort.exec(text) ?? []
  return { host, port }
}

/** Null if the text is not an address, or if it has no port and there is no default. */
export function parseAddress(text: string, defaultPort = NaN): Address | null {
  const { host, port: portText } = splitHostPort(text)
  const port = portText === '' ? defaultPort : parsePort(portText)
  // A missing or unknown port is NaN, which fails this comparison
  const isPortValid = port < 65_536
  const hasStrayBracket = /[[\]]/.test(host)
  return isPortValid && !hasStrayBracket ? { host, port } : null
}

function parsePort(text: string): number {
  if (/^\d+$/.test(text)) return Number(text)
  return servicePorts.get(text.toLowerCase()) ?? NaN
}

/** `10.0.0.1:25`, `[::1]:25`. */
export function printAddress({ host, port }: Readonly<{ host: string; port: number | string }>): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}

/** Whether listening on this host means all interfaces. */
export const isWildcard = (host: string): boolean => host === '' || host === '0.0.0.0' || /^[0:]+$/.test(host)

/** A socket for both families reports an IPv4 peer as `::ffff:10.0.0.1`. This returns the usual form. */
export const unmapped = (ip: string): string => ip.replace(/^::ffff:(?=\d+\.[\d.]+$)/i, '')

/** @param address a host with a colon and a port. */
export const isLoopback = (address: string): boolean => /^(localhost|127\.[\d.]+|\[::1\]):/.test(address)
