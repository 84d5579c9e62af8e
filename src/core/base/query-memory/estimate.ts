// Estimates how much memory values take in V8, for reservations. The sizes are those of a 64-bit build without pointer
// compression.

/** Of a longer array, only this many evenly spaced items are measured. */
const itemsMeasured = 16

// What each kind of value takes in addition to its content
const stringHeaderBytes = 24
const objectHeaderBytes = 24
const arrayHeaderBytes = 48
const typedArrayHeaderBytes = 200
const pointerBytes = 8

/** The size of plain data after it has been copied to another thread, where no string or array is shared any more. */
export function copiedBytes(value: unknown): number {
  if (typeof value === 'string') return stringHeaderBytes + value.length
  if (typeof value !== 'object' || value === null) return 0
  if (ArrayBuffer.isView(value)) return typedArrayHeaderBytes + value.byteLength
  if (Array.isArray(value)) return listBytes<unknown>(value, copiedBytes)
  return objectHeaderBytes + listBytes<unknown>(Object.values(value), copiedBytes)
}

/** The size of an array and its items, extrapolated from some of them. */
export function listBytes<T>(list: readonly T[], bytesOf: (item: T) => number): number {
  const measured = Math.min(list.length, itemsMeasured)
  let bytes = 0
  for (let i = 0; i < measured; i++) bytes += bytesOf(list[Math.floor((i * list.length) / measured)]!)
  const averageBytes = bytes / Math.max(1, measured)
  return arrayHeaderBytes + list.length * (pointerBytes + averageBytes)
}

/**
 * The size of a label set whose strings are shared with others, and of its entries in the maps that match, group and
 * sort series.
 */
export function labelSetBytes(labels: readonly string[]): number {
  const arrayAndEntriesBytes = 160
  return arrayAndEntriesBytes + labels.length * pointerBytes
}

/** The size of a text that was made as the key of a Map, and of its entry. */
export function keyBytes(key: string): number {
  const headerAndEntryBytes = 80
  return headerAndEntryBytes + key.length
}
