// CRC-32C (Castagnoli, reflected polynomial 0x82F63B78), computed eight bytes at a time with eight tables.
// Records of the log, chunks, sections of indexes, and tombstone files have such a checksum.

const polynomial = 0x82f63b78
const tables = buildTables()

/** The tables in one array. Entry `table * 256 + byte` is the effect of `byte` when `table` more bytes follow it. */
function buildTables(): Int32Array {
  const entries = new Int32Array(8 * 256)
  for (let byte = 0; byte < 256; byte++) {
    let state = byte
    for (let bit = 0; bit < 8; bit++) state = state & 1 ? (state >>> 1) ^ polynomial : state >>> 1
    entries[byte] = state
  }

  // Each further table continues the previous one with a zero byte
  for (let byte = 0; byte < 256; byte++) {
    let state = entries[byte]!
    for (let table = 1; table < 8; table++) {
      state = entries[state & 255]! ^ (state >>> 8)
      entries[table * 256 + byte] = state
    }
  }
  return entries
}

/** For fewer bytes, making a DataView costs more than it saves. */
export const viewBytesMin = 64

/**
 * @param crc the checksum so far (0 at the start), so that parts can be added one after the other.
 * @returns an unsigned 32-bit number.
 */
export function crc32c(bytes: Uint8Array, start = 0, end = bytes.length, crc = 0): number {
  if (end - start >= viewBytesMin)
    return crc32cOfView(new DataView(bytes.buffer, bytes.byteOffset, bytes.length), start, end, crc)
  let state = ~crc
  for (let i = start; i < end; i++) state = tables[(state ^ bytes[i]!) & 255]! ^ (state >>> 8)
  return ~state >>> 0
}

/** Like `crc32c`, for a caller that has a view. */
export function crc32cOfView(view: DataView, start: number, end: number, crc = 0): number {
  const entries = tables
  let state = ~crc
  let i = start
  for (const last = end - 8; i <= last; i += 8) {
    const first = state ^ view.getInt32(i, true)
    const second = view.getInt32(i + 4, true)
    // The last four bytes are looked up first, because they do not depend on the checksum of the previous round.
    // The added offsets, which are multiples of 256, select the table
    state =
      entries[768 + (second & 255)]! ^
      entries[512 + ((second >>> 8) & 255)]! ^
      entries[256 + ((second >>> 16) & 255)]! ^
      entries[second >>> 24]! ^
      (entries[1792 + (first & 255)]! ^ entries[1536 + ((first >>> 8) & 255)]!) ^
      (entries[1280 + ((first >>> 16) & 255)]! ^ entries[1024 + (first >>> 24)]!)
  }
  for (; i < end; i++) state = entries[(state ^ view.getUint8(i)) & 255]! ^ (state >>> 8)
  return ~state >>> 0
}
