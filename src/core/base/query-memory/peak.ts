/** Takes the current size of a data structure. Throws if the query cannot get that much memory. */
export type ReservePeak = (sizeBytes: number) => void

/**
 * Reserves memory for a data structure that grows, or is replaced by another. The returned function calls `reserve`
 * only for the bytes by which a size exceeds all earlier sizes.
 */
export function peakReserver(reserve: ((bytes: number) => void) | undefined): ReservePeak {
  let peakBytes = 0
  return (sizeBytes) => {
    if (sizeBytes <= peakBytes) return
    reserve?.(sizeBytes - peakBytes)
    peakBytes = sizeBytes
  }
}
