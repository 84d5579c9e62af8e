// Releases up to 0.3.0 let the operating system parse the addresses of mail servers, NATS and Kafka. It accepts more
// spellings of IPv4 than Go does, and these must keep working.

/**
 * Converts `127.1` or `10.000.000.001` to the usual form. An address that is different if read as octal stays
 * unchanged: the system would read `010.0.0.1` as 8.0.0.1.
 */
export function fromLegacyIpv4(host: string): string {
  if (!/^\d+(\.\d+){0,3}$/.test(host)) return host
  // The URL parser reads a leading zero as octal, like the system. Without such zeros, it reads decimal numbers
  const asOctal = URL.parse(`http://${host}`)?.hostname
  const withoutLeadingZeros = host.replace(/\b0+\B/g, '')
  const asDecimal = URL.parse(`http://${withoutLeadingZeros}`)?.hostname
  return asOctal === asDecimal ? (asDecimal ?? host) : host
}
