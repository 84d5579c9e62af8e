// A set of series hashes as a sorted array.

/**
 * The sorted union of both sets. If `known` is much larger than `fresh`, it is discarded, so that the set does not grow
 * without bound for a target that always fails.
 */
export function mergeHashes(known: Uint32Array, fresh: Uint32Array): Uint32Array {
  if (known.length > fresh.length * 2 + 1000) return fresh.sort()
  const out = new Uint32Array(known.length + fresh.length)
  out.set(known)
  out.set(fresh, known.length)
  out.sort()
  let length = 0
  for (let i = 0; i < out.length; i++) if (i === 0 || out[i] !== out[length - 1]) out[length++] = out[i]!
  return out.slice(0, length)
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
