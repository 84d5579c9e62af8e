// A set of series hashes as a sorted array.

/** A set of up to this size is never discarded. */
const smallSetSize = 1000

/**
 * The sorted union of both sets. If `existing` is much larger than `added`, it is discarded, so that the set does not
 * grow without bound for a target that always fails.
 */
export function mergeHashes(existing: Uint32Array, added: Uint32Array): Uint32Array {
  const isMuchLarger = existing.length > added.length * 2 + smallSetSize
  if (isMuchLarger) return added.sort()

  const merged = new Uint32Array(existing.length + added.length)
  merged.set(existing)
  merged.set(added, existing.length)
  merged.sort()

  // Removes duplicates in place.
  let length = 0
  for (let i = 0; i < merged.length; i++) if (i === 0 || merged[i] !== merged[length - 1]) merged[length++] = merged[i]!
  return merged.slice(0, length)
}

export function hasHash(sorted: Uint32Array, hash: number): boolean {
  let low = 0
  let high = sorted.length
  while (low < high) {
    const middle = (low + high) >> 1
    if (sorted[middle]! < hash) low = middle + 1
    else high = middle
  }
  return sorted[low] === hash
}
