// The template functions `stripPort` and `stripDomain`, which shorten addresses such as `db1.example.com:9100`.
// Source: prometheus template/template.go.
// tidy: node: the syntax of an address depends only on its text
import { isIPv4, isIPv6 } from 'node:net'

/** `[host]:port`, as IPv6 addresses are written. */
const bracketedAddress = /^\[([^[\]]*)\]:([^:[\]]*)$/
const plainAddress = /^([^:[\]]*):([^:[\]]*)$/

export function stripPort(text: string): string {
  return splitHostPort(text)?.host ?? text
}

/** Keeps the first part of a host name, and the port. An IP address stays as it is. */
export function stripDomain(text: string): string {
  const address = splitHostPort(text)
  const host = address?.host ?? text
  if (isIp(host)) return text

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

/** An IPv6 address may have a zone with dots in it, such as `%eth0.100`. Node allows fewer characters there than Go. */
function isIp(host: string): boolean {
  return isIPv4(host) || isIPv6(host.replace(/%.+/s, ''))
}
