// CRC-32C (Castagnoli, reflected polynomial 0x82F63B78), computed eight bytes at a time with eight tables.
// Records of the log, chunks, sections of indexes, and tombstone files have such a checksum.

const tables = buildTables()

/** The tables in one array. Entry `k * 256 + n` is the effect of the byte `n` when `k` more bytes follow it. */
function buildTables(): Int32Array {
  const t = new Int32Array(8 * 256)
  for (let n = 0; n < 256; n++) {
    let c = n
    for (let k = 0; k < 8; k++) c = c & 1 ? (c >>> 1) ^ 0x82f63b78 : c >>> 1
    t[n] = c
  }
  for (let n = 0; n < 256; n++) {
    let c = t[n]!
    for (let k = 1; k < 8; k++) {
      c = t[c & 255]! ^ (c >>> 8)
      t[k * 256 + n] = c
    }
  }
  return t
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
  let c = ~crc
  for (let i = start; i < end; i++) c = tables[(c ^ bytes[i]!) & 255]! ^ (c >>> 8)
  return ~c >>> 0
}

/** Like `crc32c`, for a caller that has a view. */
export function crc32cOfView(view: DataView, start: number, end: number, crc = 0): number {
  const t = tables
  let c = ~crc
  let i = start
  for (const last = end - 8; i <= last; i += 8) {
    const first = c ^ view.getInt32(i, true)
    const second = view.getInt32(i + 4, true)
    // The last four bytes are looked up first, because they do not depend on the checksum of the previous round
    c =
      t[768 + (second & 255)]! ^
      t[512 + ((second >>> 8) & 255)]! ^
      t[256 + ((second >>> 16) & 255)]! ^
      t[second >>> 24]! ^
      (t[1792 + (first & 255)]! ^ t[1536 + ((first >>> 8) & 255)]!) ^
      (t[1280 + ((first >>> 16) & 255)]! ^ t[1024 + (first >>> 24)]!)
  }
  for (; i < end; i++) c = t[(c ^ view.getUint8(i)) & 255]! ^ (c >>> 8)
  return ~c >>> 0
}
