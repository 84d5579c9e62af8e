// Earlier releases knew no mixed order (entry-order.ts). For a record with n entries, their positions have indexes
// below 2n. Such an index says nothing about what was sent in mixed order.

/** The index of a record's first entry in mixed order. It follows all older indexes, so that these skip no entry. */
export function firstMixedIndex(entryCount: number): number {
  return 2 * entryCount
}
