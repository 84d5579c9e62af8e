// Grows columns whose length is not known beforehand. A column is a typed array that holds one field of many items.

type Column = Uint8Array | Uint16Array | Int32Array | Uint32Array | Float64Array

/**
 * The initial capacity of columns. It is deliberately small, so that columns grow before V8 optimizes the functions
 * that use them. V8 discards optimized code when it reaches a line that has not run before, or when a field that was
 * assigned only once is assigned again.
 */
export const firstCapacity = 16

/** Returns a longer column with the same entries, followed by zeros. */
export function growTo<T extends Column>(column: T, length: number): T {
  const grown = new (column.constructor as new (length: number) => T)(length)
  grown.set(column)
  return grown
}

/**
 * Like `growTo`, but frees the old array at once. It is empty afterwards, so no other reference to it may be used. Many
 * megabytes of dead typed arrays would otherwise make V8 collect the whole heap.
 */
export function lengthen<T extends Column>(column: T, length: number): T {
  const grown = (column.buffer as ArrayBuffer).transfer(length * column.BYTES_PER_ELEMENT)
  return new (column.constructor as new (buffer: ArrayBuffer) => T)(grown)
}

/**
 * Concatenates columns and preserves their bits: staleness markers are special NaNs, which a plain array would not
 * keep. A single column is not copied.
 */
export function joinedColumns(columns: readonly Float64Array[]): Float64Array {
  if (columns.length === 1) return columns[0]!
  const joined = new Float64Array(columns.reduce((length, column) => length + column.length, 0))
  let offset = 0
  for (const column of columns) {
    joined.set(column, offset)
    offset += column.length
  }
  return joined
}
