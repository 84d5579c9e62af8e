// The template functions `stripPort` and `stripDomain`, which shorten addresses such as `db1.example.com:9100`.
// Source: prometheus template/template.go.

/** `[host]:port`, as IPv6 addresses are written. */
const bracketedAddress = /^\[([^[\]]*)\]:([^:[\]]*)$/
const plainAddress = /^([^:[\]]*):([^:[\]]*)$/
/** Four numbers up to 255, without leading zeros. */
const ipv4Address = /^(?:(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(?:\.(?!$)|$)){4}$/
/** Captures the IPv4 address at the end of an IPv6 address, as in `::ffff:10.0.0.1`. */
const ipv4Ending = /(?:^|:)(\d+\.\d+\.\d+\.\d+)$/
const hexGroup = /^[0-9a-fA-F]{1,4}$/
const ipv6Groups = 8

export function stripPort(text: string): string {
  return splitHostPort(text)?.host ?? text
}

/** Keeps the first part of a host name, and the port. An IP address stays as it is. */
export function stripDomain(text: string): string {
  const address = splitHostPort(text)
  const host = address?.host ?? text
  if (isIp(host) || isIpWithZone(host)) return text

  const shortName = host.split('.')[0]!
  if (address === null || address.port === '') return shortName
  return shortName.includes(':') ? `[${shortName}]:${address.port}` : `${shortName}:${address.port}`
}

/** Go's net.SplitHostPort; null if the text is not `host:port`. */
function splitHostPort(text: string): { host: string; port: string } | null {
  const match = bracketedAddress.exec(text) ?? plainAddress.exec(text)
  if (match === null) return null
  const [, host, port] = match
  return { host: host!, port: port! }
}

/** An IPv6 address may have a zone with dots in it, such as `%eth0.100`. */
function isIpWithZone(host: string): boolean {
  const percent = host.indexOf('%')
  const hasZone = percent > 0 && percent < host.length - 1
  return hasZone && host.includes(':') && isIp(host.slice(0, percent))
}

/** Whether the text is an IP address without a zone. */
function isIp(text: string): boolean {
  return ipv4Address.test(text) || isIpv6(text)
}

function isIpv6(text: string): boolean {
  if (!text.includes(':') || !/^[0-9a-fA-F:.]+$/.test(text)) return false
  // `::` stands for groups of zeros, and may occur once
  const halves = text.split('::')
  if (halves.length > 2) return false

  const [, ipv4] = ipv4Ending.exec(text) ?? []
  if (ipv4 !== undefined && !ipv4Address.test(ipv4)) return false
  const parts = halves.flatMap((half) => (half === '' ? [] : half.split(':')))
  const groups = ipv4 === undefined ? parts : parts.slice(0, -1)
  if (!groups.every((group) => hexGroup.test(group))) return false

  // An IPv4 address takes the place of two groups
  const groupCount = ipv4 === undefined ? groups.length : groups.length + 2
  const hasOmittedGroups = halves.length === 2
  return hasOmittedGroups ? groupCount < ipv6Groups : groupCount === ipv6Groups
}
