// Compatibility with the positions that older releases of remote write have stored. A position says how far an endpoint
// has sent: it names a record of the log, and the index of a sample in that record.
//
// Some records are sent in "mixed order", which interleaves their floats and histograms (entry-order.ts). Older
// releases did not have that order, so their indexes say nothing about what was sent in it. For a record with n
// samples, they stored indexes below 2n. Indexes in mixed order therefore begin at 2n: an endpoint that resumes from an
// older position then skips no sample of such a record.

/** The index of a record's first sample in mixed order. */
export function firstMixedIndex(entryCount: number): number {
  return 2 * entryCount
}
