// Compares and copies short ranges of bytes, four at a time. For the hundred bytes of a line or a label set, this is faster than single
// bytes, and faster than Node's own functions, which need a new view for each range.
// The words have 32 bits because V8 makes no objects for them, even in code that is not fully optimized yet.

export function viewOf({ buffer, byteOffset, byteLength }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, byteLength)
}

/** For how many bytes x from `a` on and y from `b` on are equal; at most `most`. */
export function commonPrefix(x: DataView, a: number, y: DataView, b: number, most: number): number {
  let i = 0
  while (i + 4 <= most && x.getInt32(a + i, true) === y.getInt32(b + i, true)) i += 4
  while (i < most && x.getUint8(a + i) === y.getUint8(b + i)) i++
  return i
}

/** For how many bytes x before `a` and y before `b` are equal; at most `most`. */
export function commonSuffix(x: DataView, a: number, y: DataView, b: number, most: number): number {
  let i = 0
  while (i + 4 <= most && x.getInt32(a - i - 4, true) === y.getInt32(b - i - 4, true)) i += 4
  while (i < most && x.getUint8(a - i - 1) === y.getUint8(b - i - 1)) i++
  return i
}

/** Copies `length` bytes. The two ranges must not overlap. */
export function copyRange(source: DataView, from: number, target: DataView, to: number, length: number): void {
  let i = 0
  for (; i + 4 <= length; i += 4) target.setInt32(to + i, source.getInt32(from + i, true), true)
  for (; i < length; i++) target.setUint8(to + i, source.getUint8(from + i))
}
