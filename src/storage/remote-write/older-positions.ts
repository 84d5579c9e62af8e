// A position of remote write says how far it has sent: a record of the log, and the index of an entry (a sample) in it.
//
// Keeps the stored positions of earlier releases apart from those in "mixed order", in which the floats and histograms
// of a record are interleaved (entry-order.ts). Those releases did not have that order. For a record with n entries,
// their positions have indexes below 2n, which say nothing about what was sent in mixed order.

/** The index of a record's first entry in mixed order. It follows all older indexes, so that these skip no entry. */
export function firstMixedIndex(entryCount: number): number {
  return 2 * entryCount
}
