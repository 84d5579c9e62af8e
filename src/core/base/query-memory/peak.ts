/** Takes the current size of a structure. Throws if the query cannot get that much memory. */
export type ReservePeak = (sizeBytes: number) => void

/** For a structure that grows, or is replaced by another: keeps its largest size so far reserved. */
export function peakReserver(reserve: ((bytes: number) => void) | undefined): ReservePeak {
  let peakBytes = 0
  return (sizeBytes) => {
    if (sizeBytes <= peakBytes) return
    reserve?.(sizeBytes - peakBytes)
    peakBytes = sizeBytes
  }
}
