// Special values and bit fields in the table of the head's full chunks (chunk-store.ts). They are in a file of their
// own, so that code which only reads the table does not load the store.

/** The chunks of a series form a linked list. A link is an entry of the table + 1, and this value ends a list. */
export const noLink = 0

/** A chunk's place has its offset, in units of 16 bytes, in the low bits, and its segment's index in the others. */
export const placeOffsetBits = 16
export const placeOffsetMask = 0xffff

/** In place of a chunk's number of samples: it is unknown, or there are staleness markers or histograms among them. */
export const uncounted = 0
