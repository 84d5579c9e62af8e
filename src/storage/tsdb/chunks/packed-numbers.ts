// Packs the state of a histogram chunk's encoder into few bytes, in which it is kept between two samples. This format
// is used only in memory. A run is a list of numbers, such as the buckets.
//
//   small integer   LEB128 of its zig-zag form + 1        any other number   0, then its eight bytes
//   run             the width of its numbers in bytes, then each in that width, little-endian; or 0, then each as above
//
// LEB128 has 7 bits in each byte, and the top bit set if more follow. In zig-zag form, 0, 1, 2, … stand for 0, −1, 1, …

/** Integers of a smaller magnitude count as small. */
const smallMax = 2 ** 29
/** The first byte of a number that is no small integer. */
const floatTag = 0
/** A number takes at most the tag and a float. */
const numberBytesMax = 9
/** The width of a run whose numbers are written one by one. */
export const variableWidth = 0
const littleEndian = true

/**
 * A cursor that writes or reads. Unlike ByteWriter and ByteReader, it can be moved to other bytes without allocating.
 */
export class PackedNumbers {
  view: DataView = new DataView(new ArrayBuffer(0))
  /** The index of the next byte. */
  at = 0
  #capacityBytes = 0

  /** Must be called before this many numbers are written. A run of n numbers counts as n + 1. */
  reserve(numbers: number): void {
    const neededBytes = this.at + numbers * numberBytesMax
    if (neededBytes <= this.#capacityBytes) return
    this.#capacityBytes = neededBytes * 2
    const grown = new Uint8Array(this.#capacityBytes)
    grown.set(new Uint8Array(this.view.buffer))
    this.view = new DataView(grown.buffer)
  }

  /** −0 is read back as 0. */
  put(value: number): void {
    const { view } = this
    if ((value | 0) !== value || Math.abs(value) >= smallMax) {
      view.setUint8(this.at, floatTag)
      view.setFloat64(this.at + 1, value, littleEndian)
      this.at += numberBytesMax
      return
    }

    const zigzag = (value << 1) ^ (value >> 31)
    let remaining = zigzag + 1
    for (; remaining >= 0x80; remaining >>= 7) view.setUint8(this.at++, remaining | 0x80)
    view.setUint8(this.at++, remaining)
  }

  /** Reads a number. */
  next(): number {
    const { view } = this
    let byte = view.getUint8(this.at++)
    if (byte === floatTag) {
      const floatStart = this.at
      this.at = floatStart + 8
      return view.getFloat64(floatStart, littleEndian)
    }

    let stored = byte & 0x7f
    for (let shift = 7; byte >= 0x80; shift += 7) {
      byte = view.getUint8(this.at++)
      stored |= (byte & 0x7f) << shift
    }
    const zigzag = stored - 1
    return (zigzag >> 1) ^ -(zigzag & 1)
  }

  /** Writes a run. With one width for all, no branch depends on a number: the processor could not predict it. */
  putAll(values: Float64Array, from: number, to: number): void {
    const { view } = this
    const width = widthOf(values, from, to)
    view.setUint8(this.at++, width)
    if (width === variableWidth) {
      for (let i = from; i < to; i++) this.put(values[i]!)
      return
    }
    let { at } = this
    // Each number overwrites the unused bytes of the one before. The last one keeps all four bytes, because it is read
    // as a 32-bit word too
    for (let i = from; i < to; i++, at += width) view.setInt32(at, values[i]!, littleEndian)
    this.at = at + 4 - width
  }

  readAll(values: Float64Array, from: number, to: number): void {
    const { view } = this
    const width = view.getUint8(this.at++)
    if (width === variableWidth) {
      for (let i = from; i < to; i++) values[i] = this.next()
      return
    }
    // Each number is read as a 32-bit word. Shifting left and back by the unused bits leaves it with its sign
    const unusedBits = 32 - width * 8
    let { at } = this
    for (let i = from; i < to; i++, at += width)
      values[i] = (view.getInt32(at, littleEndian) << unusedBits) >> unusedBits
    this.at = at + 4 - width
  }

  putBytes(from: Uint8Array, length: number): void {
    this.reserve(Math.ceil(length / numberBytesMax))
    const { view, at } = this
    for (let i = 0; i < length; i++) view.setUint8(at + i, from[i]!)
    this.at = at + length
  }
}

/** The bytes that the largest of the numbers needs with its sign; `variableWidth` unless all are 32-bit integers. */
function widthOf(values: Float64Array, from: number, to: number): number {
  let bits = 0
  for (let i = from; i < to; i++) {
    const value = values[i]! | 0
    if (value !== values[i]) return variableWidth
    bits |= value ^ (value >> 31)
  }
  return widthOfBits(bits)
}

/** @param bits the OR of the numbers of a run, with the negative ones inverted. */
export function widthOfBits(bits: number): number {
  // The significant bits and one for the sign, rounded up to bytes
  return (32 + 1 + 7 - Math.clz32(bits)) >> 3
}

/** The size of a run whose numbers have one width. That is one byte for the width, and four for the last number. */
export function runBytes(count: number, width: number): number {
  return 1 + (count - 1) * width + 4
}
