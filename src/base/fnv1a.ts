// The 64-bit FNV-1a hash. Source: http://www.isthe.com/chongo/tech/comp/fnv/

/** Returns 16 hexadecimal digits. Calculates in two 32-bit halves: the prime is 2^40 + 0x1b3. */
export function fnv1a(bytes: Uint8Array): string {
  let high = 0xcbf29ce4
  let low = 0x84222325
  for (const byte of bytes) {
    low = (low ^ byte) >>> 0
    const product = low * 0x1b3
    high = (high * 0x1b3 + (low << 8) + Math.floor(product / 2 ** 32)) >>> 0
    low = product >>> 0
  }
  return high.toString(16).padStart(8, '0') + low.toString(16).padStart(8, '0')
}
