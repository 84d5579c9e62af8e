// Packs the state of a histogram chunk's encoder into few bytes, in which it is kept between two samples. This format
// is used only in memory. A run is a list of numbers, such as the buckets.
//
//   small integer   LEB128 of its zig-zag form + 1        any other number   0, then its eight bytes
//   run             the width of its numbers in bytes, then each in that width, little-endian; or 0, then each as above

/** Integers of a smaller magnitude count as small. */
const smallMax = 2 ** 29

/**
 * A cursor that writes or reads. Unlike ByteWriter and ByteReader, it can be moved to other bytes without allocating.
 */
export class PackedNumbers {
  view: DataView = new DataView(new ArrayBuffer(0))
  /** The index of the next byte. */
  at = 0
  #reserved = 0

  /** Must be called before this many numbers are written. A run of n numbers counts as n + 1. */
  reserve(numbers: number): void {
    // A number takes at most 9 bytes
    const need = this.at + numbers * 9
    if (need <= this.#reserved) return
    const grown = new Uint8Array((this.#reserved = need * 2))
    grown.set(new Uint8Array(this.view.buffer))
    this.view = new DataView(grown.buffer)
  }

  /** −0 is read back as 0. */
  put(value: number): void {
    const { view } = this
    if ((value | 0) !== value || Math.abs(value) >= smallMax) {
      view.setUint8(this.at, 0)
      view.setFloat64(this.at + 1, value, true)
      this.at += 9
      return
    }
    let rest = ((value << 1) ^ (value >> 31)) + 1
    for (; rest >= 0x80; rest >>= 7) view.setUint8(this.at++, rest | 0x80)
    view.setUint8(this.at++, rest)
  }

  next(): number {
    const { view } = this
    let byte = view.getUint8(this.at++)
    if (byte === 0) return view.getFloat64((this.at += 8) - 8, true)
    let value = byte & 0x7f
    for (let shift = 7; byte >= 0x80; shift += 7) value |= ((byte = view.getUint8(this.at++)) & 0x7f) << shift
    value--
    return (value >> 1) ^ -(value & 1)
  }

  /** Writes a run. With one width for all, no branch depends on a number: the processor could not predict it. */
  putAll(values: Float64Array, from: number, to: number): void {
    const { view } = this
    const width = widthOf(values, from, to)
    view.setUint8(this.at++, width)
    if (width === 0) {
      for (let i = from; i < to; i++) this.put(values[i]!)
      return
    }
    let { at } = this
    // Each number overwrites the unused bytes of the one before. The last one keeps all four bytes, because it is read
    // as a 32-bit word too
    for (let i = from; i < to; i++, at += width) view.setInt32(at, values[i]!, true)
    this.at = at + 4 - width
  }

  readAll(values: Float64Array, from: number, to: number): void {
    const { view } = this
    const width = view.getUint8(this.at++)
    if (width === 0) {
      for (let i = from; i < to; i++) values[i] = this.next()
      return
    }
    const unusedBits = 32 - width * 8
    let { at } = this
    for (let i = from; i < to; i++, at += width) values[i] = (view.getInt32(at, true) << unusedBits) >> unusedBits
    this.at = at + 4 - width
  }

  putBytes(from: Uint8Array, length: number): void {
    this.reserve(Math.ceil(length / 9))
    const { view, at } = this
    for (let i = 0; i < length; i++) view.setUint8(at + i, from[i]!)
    this.at = at + length
  }
}

/** The bytes that the largest of the numbers needs with its sign; 0 unless all are integers of 32 bits. */
function widthOf(values: Float64Array, from: number, to: number): number {
  let bits = 0
  for (let i = from; i < to; i++) {
    const value = values[i]! | 0
    if (value !== values[i]) return 0
    bits |= value ^ (value >> 31)
  }
  return widthOfBits(bits)
}

/** @param bits the OR of the numbers of a run, with the negative ones inverted. */
export function widthOfBits(bits: number): number {
  // The significant bits and one for the sign, rounded up to bytes
  return (40 - Math.clz32(bits)) >> 3
}

/** The size of a run whose numbers have one width. That is one byte for the width, and four for the last number. */
export function runBytes(count: number, width: number): number {
  return 1 + (count - 1) * width + 4
}
