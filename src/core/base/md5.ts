// MD5 of short texts, for the relabel action hashmod. Source: RFC 1321. Not for secrets.
//
// digests.ts has Node's MD5. For texts as short as labels, a call of it costs more than this whole computation.

/** The left rotations: four for each of the four rounds. */
const shifts = [7, 12, 17, 22, 5, 9, 14, 20, 4, 11, 16, 23, 6, 10, 15, 21]
/** The constant that each of the 64 steps adds: table T of the RFC. */
const sines = Int32Array.from({ length: 64 }, (_, i) => Math.floor(Math.abs(Math.sin(i + 1)) * 2 ** 32) | 0)
/** Up to this modulus, which has 26 bits, the product of two remainders is exact as a float. */
const floatModulusMax = 0x3ffffff

/** Writes the digest to `out`, as four little-endian 32-bit words. `a`, `b`, `c` and `d` are the RFC's registers. */
function digestWords(bytes: Uint8Array, out: Int32Array): void {
  // The input is padded to blocks of 64 bytes: the byte 0x80, zeros, and its length in bits as a 64-bit number
  const blocks = ((bytes.length + 8) >>> 6) + 1
  const words = new Int32Array(blocks * 16)
  for (let i = 0; i < bytes.length; i++) words[i >> 2]! |= bytes[i]! << ((i & 3) << 3)
  words[bytes.length >> 2]! |= 0x80 << ((bytes.length & 3) << 3)
  words[blocks * 16 - 2] = bytes.length << 3
  words[blocks * 16 - 1] = Math.floor(bytes.length / 2 ** 29)

  let a0 = 0x67452301
  let b0 = 0xefcdab89 | 0
  let c0 = 0x98badcfe | 0
  let d0 = 0x10325476
  for (let base = 0; base < words.length; base += 16) {
    let a = a0
    let b = b0
    let c = c0
    let d = d0
    for (let i = 0; i < 64; i++) {
      const round = i >> 4
      let mix: number
      let word: number
      if (round === 0) {
        mix = (b & c) | (~b & d)
        word = i
      } else if (round === 1) {
        mix = (d & b) | (~d & c)
        word = (5 * i + 1) & 15
      } else if (round === 2) {
        mix = b ^ c ^ d
        word = (3 * i + 5) & 15
      } else {
        mix = c ^ (b | ~d)
        word = (7 * i) & 15
      }
      const sum = (a + mix + sines[i]! + words[base + word]!) | 0
      const shift = shifts[round * 4 + (i & 3)]!
      a = d
      d = c
      c = b
      b = (b + ((sum << shift) | (sum >>> (32 - shift)))) | 0
    }
    a0 = (a0 + a) | 0
    b0 = (b0 + b) | 0
    c0 = (c0 + c) | 0
    d0 = (d0 + d) | 0
  }

  out[0] = a0
  out[1] = b0
  out[2] = c0
  out[3] = d0
}

const scratch = new Int32Array(4)
const encoder = new TextEncoder()

/**
 * The last 8 bytes of the digest of a text's UTF-8, as a big-endian number, modulo `modulus` (an integer from 1 to
 * 2^64 - 1).
 * Source: prometheus model/relabel, action hashmod.
 */
export function md5Modulo(text: string, modulus: number | bigint): number | bigint {
  digestWords(encoder.encode(text), scratch)
  const high = reverseBytes(scratch[2]!)
  const low = reverseBytes(scratch[3]!)
  if (typeof modulus === 'bigint') return ((BigInt(high) << 32n) | BigInt(low)) % modulus
  if (modulus <= floatModulusMax) {
    const highRemainder = ((high % modulus) * (2 ** 32 % modulus)) % modulus
    return (highRemainder + (low % modulus)) % modulus
  }
  return Number(((BigInt(high) << 32n) | BigInt(low)) % BigInt(modulus))
}

/** Reverses the bytes of a word. The result is unsigned. */
function reverseBytes(word: number): number {
  return (((word & 0xff) << 24) | ((word & 0xff00) << 8) | ((word >>> 8) & 0xff00) | (word >>> 24)) >>> 0
}
