// Frees temporary typed arrays (columns) at once. V8 would wait until there are 32 MB of them. By then, live
// allocations lie between them, so their memory cannot be returned to the system.

type Column = Uint8Array | Uint16Array | Uint32Array | Float64Array

/** Frees the memory of a column at once. The column, and all others with the same memory, are empty afterwards. */
export function freeColumn({ buffer }: Column): void {
  if (buffer instanceof ArrayBuffer && !buffer.detached) buffer.transfer(0)
}

/** Collects the temporary columns of one task, to free them together. */
export class ShortLivedColumns {
  readonly #columns: Column[] = []

  /** Returns the column, which must not be used after `free`. */
  add<T extends Column>(column: T): T {
    this.#columns.push(column)
    return column
  }

  free(): void {
    for (const column of this.#columns.splice(0)) freeColumn(column)
  }
}
