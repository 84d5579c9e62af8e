// Fingerprints of label sets. With 8 bytes for each series, they tell the coordinator whether two shards have made
// series with equal labels. Different labels with the same fingerprint only cost time, because the coordinator then
// compares the series themselves.
// The coordinator is the worker that combines the shards' results of a query.
import type { Labels } from '../../core/model/labels.ts'
import type { Budget } from '../budget.ts'
import { isMetadataLabel } from '../vector.ts'

/** Sorted, and each one once. Names, types and units are left out, because a later operation may remove them. */
export function fingerprintsOf(all: readonly Labels[], budget: Budget): Float64Array {
  budget.reserve(all.length * 16)
  const sorted = new Float64Array(all.length)
  for (let i = 0; i < all.length; i++) {
    budget.tick(64)
    sorted[i] = fingerprintOf(all[i]!)
  }
  sorted.sort()
  let length = 0
  for (let i = 0; i < sorted.length; i++) if (i === 0 || sorted[i] !== sorted[i - 1]) sorted[length++] = sorted[i]!
  return sorted.slice(0, length)
}

/** Whether a fingerprint is in more than one of the lists. */
export function haveCommonFingerprint(lists: readonly Float64Array[], budget: Budget): boolean {
  const length = lists.reduce((sum, list) => sum + list.length, 0)
  budget.reserve(length * 8)
  budget.tick(length * 8)
  const all = new Float64Array(length)
  let at = 0
  for (const list of lists) {
    all.set(list, at)
    at += list.length
  }
  all.sort()
  for (let i = 1; i < length; i++) if (all[i] === all[i - 1]) return true
  return false
}

/**
 * An integer of 53 bits, from two multiplicative hashes. All nodes of a hive must compute the same one, whatever their
 * release.
 */
function fingerprintOf(labels: Labels): number {
  let high = 0x811c9dc5 | 0
  let low = 0x1b873593
  for (let i = 0; i < labels.length; i++) {
    const text = labels[i]!
    if (i % 2 === 0 && isMetadataLabel(text)) {
      i++
      continue
    }
    // The round after the last character separates this text from the next
    for (let k = 0; k <= text.length; k++) {
      const code = k < text.length ? text.charCodeAt(k) : 0x10000
      high = Math.imul(high ^ code, 0x9e3779b1)
      high ^= high >>> 15
      low = Math.imul(low ^ code, 0x85ebca6b)
      low ^= low >>> 13
    }
  }
  return (high >>> 11) * 2 ** 32 + (low >>> 0)
}
