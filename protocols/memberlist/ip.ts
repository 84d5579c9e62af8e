// Addresses as memberlist sends them: 4 or 16 bytes. An IPv4-mapped address in 16 bytes is an IPv4 address.
import { PromhiveError } from '../../src/core/base/errors.ts'

export function printIp(bytes: Uint8Array): string {
  if (bytes.length === 4) return bytes.join('.')
  if (bytes.length !== 16) throw new PromhiveError('DECODE', `cannot decode address: it has ${bytes.length} bytes`)
  const groups = Array.from({ length: 8 }, (_, i) => (bytes[2 * i]! << 8) | bytes[2 * i + 1]!)
  if (groups.slice(0, 5).every((group) => group === 0) && groups[5] === 0xffff) return bytes.subarray(12).join('.')
  // the longest run of zeros is omitted, or the first one of several equally long runs (RFC 5952)
  let from = 0
  // Starts at 1, because a single zero is not omitted
  let longest = 1
  for (let i = 0; i < 8; i++) {
    let to = i
    while (groups[to] === 0) to++
    if (to - i > longest) {
      from = i
      longest = to - i
    }
  }
  const text = groups.map((group) => group.toString(16))
  return longest === 1 ? text.join(':') : `${text.slice(0, from).join(':')}::${text.slice(from + longest).join(':')}`
}

/** @throws PromhiveError BAD_REQUEST if the text is not an address */
export function parseIp(text: string): Uint8Array {
  const wrong = (): PromhiveError => new PromhiveError('BAD_REQUEST', `${JSON.stringify(text)} is not an IP address`)
  const four = (part: string): number[] => {
    // 256 stands for a part that is not a number, which the next line rejects
    const bytes = part.split('.').map((byte) => (/^\d{1,3}$/.test(byte) ? Number(byte) : 256))
    if (bytes.length !== 4 || bytes.some((byte) => byte > 255)) throw wrong()
    return bytes
  }
  if (!text.includes(':')) return Uint8Array.from(four(text))
  const halves = text.split('::')
  const groups = halves.map((half) =>
    half === ''
      ? []
      : half.split(':').flatMap((group) => {
          if (group.includes('.')) return four(group)
          if (!/^[0-9a-f]{1,4}$/i.test(group)) throw wrong()
          const value = parseInt(group, 16)
          return [value >> 8, value & 255]
        }),
  )
  const length = groups.reduce((sum, bytes) => sum + bytes.length, 0)
  if (halves.length > 2 || (halves.length === 2 ? length > 14 : length !== 16)) throw wrong()
  return Uint8Array.from([...groups[0]!, ...Array.from({ length: 16 - length }, () => 0), ...(groups[1] ?? [])])
}
