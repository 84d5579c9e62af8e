// The state of a chunk's encoder in few bytes, for the time between two samples. These bytes never leave the memory.
//
//   small integer   LEB128 of its zig-zag form + 1        any other number   0, then its eight bytes

const float = new Float64Array(1)
const floatBytes = new Uint8Array(float.buffer)
const smallMax = 2 ** 29

/** A cursor that writes or reads. Unlike ByteWriter and ByteReader it needs no DataView, so moving it to other bytes allocates nothing. */
export class PackedNumbers {
  bytes: Uint8Array = new Uint8Array(0)
  at = 0

  /** Must be called before so many numbers are written. */
  reserve(numbers: number): void {
    const need = this.at + numbers * 9
    if (need <= this.bytes.length) return
    const grown = new Uint8Array(need * 2)
    grown.set(this.bytes)
    this.bytes = grown
  }

  /** −0 is read back as 0. */
  put(value: number): void {
    if ((value | 0) !== value || Math.abs(value) >= smallMax) {
      this.bytes[this.at++] = 0
      float[0] = value
      return this.putBytes(floatBytes, 8)
    }
    let rest = ((value << 1) ^ (value >> 31)) + 1
    for (; rest >= 0x80; rest >>= 7) this.bytes[this.at++] = rest | 0x80
    this.bytes[this.at++] = rest
  }

  next(): number {
    let byte = this.bytes[this.at++]!
    if (byte === 0) {
      this.readBytes(floatBytes, 8)
      return float[0]!
    }
    let value = byte & 0x7f
    for (let shift = 7; byte >= 0x80; shift += 7) value |= ((byte = this.bytes[this.at++]!) & 0x7f) << shift
    value--
    return (value >> 1) ^ -(value & 1)
  }

  /** Like `put` for each, with a fast path for numbers of up to three bytes. */
  putAll(values: Float64Array, from: number, to: number): void {
    const { bytes } = this
    let { at } = this
    for (let i = from; i < to; i++) {
      const small = (values[i]! << 12) >> 12
      if (small !== values[i]) {
        this.at = at
        this.put(values[i]!)
        at = this.at
        continue
      }
      let rest = ((small << 1) ^ (small >> 31)) + 1
      for (; rest >= 0x80; rest >>= 7) bytes[at++] = rest | 0x80
      bytes[at++] = rest
    }
    this.at = at
  }

  readAll(values: Float64Array, from: number, to: number): void {
    const { bytes } = this
    let { at } = this
    for (let i = from; i < to; i++) {
      let byte = bytes[at++]!
      if (byte === 0) {
        this.at = at - 1
        values[i] = this.next()
        at = this.at
        continue
      }
      let value = byte & 0x7f
      for (let shift = 7; byte >= 0x80; shift += 7) value |= ((byte = bytes[at++]!) & 0x7f) << shift
      value--
      values[i] = (value >> 1) ^ -(value & 1)
    }
    this.at = at
  }

  putBytes(from: Uint8Array, length: number): void {
    const { bytes, at } = this
    for (let i = 0; i < length; i++) bytes[at + i] = from[i]!
    this.at = at + length
  }

  readBytes(into: Uint8Array, length: number): void {
    const { bytes, at } = this
    for (let i = 0; i < length; i++) into[i] = bytes[at + i]!
    this.at = at + length
  }
}
