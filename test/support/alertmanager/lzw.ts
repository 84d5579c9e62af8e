/** Compresses as Go's compress/lzw does with least significant bits first and literals of 8 bits. */
export function compressLzw(input: Uint8Array): Uint8Array {
  const out: number[] = []
  const codes = new Map<number, number>()
  let bits = 0
  let held = 0
  let width = 9
  let highest = 257
  const write = (code: number): void => {
    bits |= code << held
    for (held += width; held >= 8; held -= 8) {
      out.push(bits & 255)
      bits >>>= 8
    }
  }
  /** False where the table was full and begins anew. */
  const grow = (): boolean => {
    highest++
    if (highest === 1 << width) width++
    if (highest !== 4095) return true
    write(256)
    width = 9
    highest = 257
    codes.clear()
    return false
  }
  write(256)
  let code = -1
  for (const byte of input) {
    const key = (code << 8) | byte
    const known = code === -1 ? byte : codes.get(key)
    if (known !== undefined) {
      code = known
      continue
    }
    write(code)
    code = byte
    if (grow()) codes.set(key, highest)
  }
  if (code !== -1) {
    write(code)
    grow()
  }
  write(257)
  if (held > 0) out.push(bits & 255)
  return Uint8Array.from(out)
}
