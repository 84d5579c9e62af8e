// Until 0.3.0, the system parsed the addresses of mail servers, NATS and Kafka, and it accepts more spellings of IPv4
// than Go.

/**
 * Converts `127.1` or `10.000.000.001` to the usual form. Leaves `010.0.0.1`, which the system would take for 8.0.0.1.
 */
export function fromLegacyIpv4(host: string): string {
  if (!/^\d+(\.\d+){0,3}$/.test(host)) return host
  const asOctal = URL.parse(`http://${host}`)?.hostname
  const asDecimal = URL.parse(`http://${host.replace(/\b0+\B/g, '')}`)?.hostname
  return asOctal === asDecimal ? (asDecimal ?? host) : host
}
