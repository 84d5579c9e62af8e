/** Takes the current size of a data structure. Throws if the query cannot get that much memory. */
export type ReservePeak = (sizeBytes: number) => void

/** Keeps the largest size so far reserved, for a data structure that grows or is replaced by another. */
export function peakReserver(reserve: ((bytes: number) => void) | undefined): ReservePeak {
  let peakBytes = 0
  return (sizeBytes) => {
    if (sizeBytes <= peakBytes) return
    reserve?.(sizeBytes - peakBytes)
    peakBytes = sizeBytes
  }
}
