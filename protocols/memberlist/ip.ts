// Addresses as memberlist sends them: 4 or 16 bytes. An IPv4-mapped address in 16 bytes is an IPv4 address.
import { PromhiveError } from '../../src/core/base/errors.ts'

const ipv4Bytes = 4
const ipv6Bytes = 16
/** An IPv6 address is written in groups of two bytes. */
const ipv6Groups = 8

export function printIp(bytes: Uint8Array): string {
  if (bytes.length === ipv4Bytes) return bytes.join('.')
  if (bytes.length !== ipv6Bytes)
    throw new PromhiveError('DECODE', `cannot decode address: it has ${bytes.length} bytes`)

  const groups = Array.from({ length: ipv6Groups }, (_, i) => (bytes[2 * i]! << 8) | bytes[2 * i + 1]!)
  // The form ::ffff:a.b.c.d
  const isMappedIpv4 = groups.slice(0, 5).every((group) => group === 0) && groups[5] === 0xffff
  if (isMappedIpv4) return bytes.subarray(ipv6Bytes - ipv4Bytes).join('.')

  // The longest run of zeros is written as `::`, unless it is a single zero (RFC 5952)
  const texts = groups.map((group) => group.toString(16))
  const { start, length } = longestZeroRun(groups)
  if (length < 2) return texts.join(':')
  return `${texts.slice(0, start).join(':')}::${texts.slice(start + length).join(':')}`
}

/** Of several runs with the same length, returns the first. */
function longestZeroRun(groups: readonly number[]): Readonly<{ start: number; length: number }> {
  let longest = { start: 0, length: 0 }
  for (let start = 0; start < groups.length; start++) {
    let end = start
    while (groups[end] === 0) end++
    if (end - start > longest.length) longest = { start, length: end - start }
  }
  return longest
}

/** @throws PromhiveError BAD_REQUEST if the text is not an address */
export function parseIp(text: string): Uint8Array {
  const invalid = (): PromhiveError => new PromhiveError('BAD_REQUEST', `${JSON.stringify(text)} is not an IP address`)
  const parseIpv4 = (dotted: string): number[] => {
    const parts = dotted.split('.')
    const areBytes = parts.every((part) => /^\d{1,3}$/.test(part) && Number(part) <= 0xff)
    if (parts.length !== ipv4Bytes || !areBytes) throw invalid()
    return parts.map(Number)
  }
  const parseGroup = (group: string): number[] => {
    if (group.includes('.')) return parseIpv4(group)
    if (!/^[0-9a-f]{1,4}$/i.test(group)) throw invalid()
    const value = parseInt(group, 16)
    return [value >> 8, value & 0xff]
  }
  if (!text.includes(':')) return Uint8Array.from(parseIpv4(text))

  // `::` may occur once, and stands for at least one group of zeros
  const halves = text.split('::').map((half) => (half === '' ? [] : half.split(':').flatMap(parseGroup)))
  if (halves.length > 2) throw invalid()
  const [head = [], tail = []] = halves
  const omittedBytes = ipv6Bytes - head.length - tail.length
  const hasGap = halves.length === 2
  const hasValidLength = hasGap ? omittedBytes >= 2 : omittedBytes === 0
  if (!hasValidLength) throw invalid()
  return Uint8Array.from([...head, ...new Uint8Array(omittedBytes), ...tail])
}
