// Compares, checks and copies short ranges of bytes, where possible four at a time. For the hundred bytes of a line or
// a label set, this is faster than Node's own functions, which need a new view for each range.
// The words have 32 bits because V8 makes no objects for them, even in code that is not fully optimized yet.
// The argument `true` of a DataView's methods selects little-endian order.

export function viewOf({ buffer, byteOffset, byteLength }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, byteLength)
}

/** The number of equal bytes from `aFrom` in `a` and from `bFrom` in `b`; at most `lengthMax`. */
export function commonPrefix(a: DataView, aFrom: number, b: DataView, bFrom: number, lengthMax: number): number {
  let i = 0
  while (i + 4 <= lengthMax && a.getInt32(aFrom + i, true) === b.getInt32(bFrom + i, true)) i += 4
  while (i < lengthMax && a.getUint8(aFrom + i) === b.getUint8(bFrom + i)) i++
  return i
}

/** The number of equal bytes, counted backwards, before `aTo` in `a` and before `bTo` in `b`; at most `lengthMax`. */
export function commonSuffix(a: DataView, aTo: number, b: DataView, bTo: number, lengthMax: number): number {
  let i = 0
  while (i + 4 <= lengthMax && a.getInt32(aTo - i - 4, true) === b.getInt32(bTo - i - 4, true)) i += 4
  while (i < lengthMax && a.getUint8(aTo - i - 1) === b.getUint8(bTo - i - 1)) i++
  return i
}

/** Copies `length` bytes. The two ranges must not overlap. */
export function copyRange(source: DataView, from: number, target: DataView, to: number, length: number): void {
  let i = 0
  for (; i + 4 <= length; i += 4) target.setInt32(to + i, source.getInt32(from + i, true), true)
  for (; i < length; i++) target.setUint8(to + i, source.getUint8(from + i))
}

/** Orders two ranges by their bytes: negative if the first one comes first, 0 if they are equal. */
export function compareBytes(
  a: Uint8Array,
  aFrom: number,
  aTo: number,
  b: Uint8Array,
  bFrom: number,
  bTo: number,
): number {
  const length = Math.min(aTo - aFrom, bTo - bFrom)
  for (let i = 0; i < length; i++) {
    const difference = a[aFrom + i]! - b[bFrom + i]!
    if (difference !== 0) return difference
  }
  return aTo - aFrom - (bTo - bFrom)
}

/**
 * Where the first invalid UTF-8 sequence of a range starts, such as an overlong form or a surrogate; `end` if there is
 * none.
 */
export function invalidUtf8(bytes: Uint8Array, start: number, end: number): number {
  let i = start
  while (i < end) {
    const lead = bytes[i++]!
    if (lead < 0x80) continue

    // The first continuation byte must be between `low` and `high`. Source: the table in RFC 3629, section 4
    let continuationBytes: number
    let low = 0x80
    let high = 0xbf
    if (lead >= 0xc2 && lead <= 0xdf) continuationBytes = 1
    else if (lead >= 0xe0 && lead <= 0xef) {
      continuationBytes = 2
      if (lead === 0xe0) low = 0xa0
      if (lead === 0xed) high = 0x9f
    } else if (lead >= 0xf0 && lead <= 0xf4) {
      continuationBytes = 3
      if (lead === 0xf0) low = 0x90
      if (lead === 0xf4) high = 0x8f
    } else return i - 1

    if (i + continuationBytes > end) return i - 1
    if (bytes[i]! < low || bytes[i]! > high) return i - 1
    for (let k = 1; k < continuationBytes; k++) if ((bytes[i + k]! & 0xc0) !== 0x80) return i - 1
    i += continuationBytes
  }
  return end
}

export function isUtf8(bytes: Uint8Array, start: number, end: number): boolean {
  return invalidUtf8(bytes, start, end) === end
}
