// Encodes all shared states (silences and the notification log) in one message, for a full exchange with a peer. If
// that would be larger than a peer with the same memory accepts, only a part of each is sent. The part starts at a
// random entry, so repeated exchanges cover everything.
import { encodeFullState, type StatePart } from '../../protocols/alertmanager/cluster.ts'
import { splitDelimited } from '../../protocols/alertmanager/delimited.ts'
import type { Rng } from '../../src/core/base/rng.ts'

/**
 * The bound on the state in one exchange. Prometheus' Alertmanager has none. An exchange briefly takes several times
 * the size of the state, and a peer that ran out of memory at every attempt to join would never notify.
 */
export function stateBytesMaxFor(memoryLimitBytes: number): number {
  const bytesMin = 32 << 20
  const bytesMax = 512 << 20
  return Math.min(Math.max(Math.floor(memoryLimitBytes / 8), bytesMin), bytesMax)
}

/** The room that is left for the key and the length fields of each part. */
const partOverheadBytes = 64

/** Each of `parts` is one state. If they exceed `bytesMax`, each gets a share in proportion to its size. */
export function encodeStatesWithin(parts: readonly StatePart[], bytesMax: number, rng: Rng): Uint8Array {
  const totalBytes = parts.reduce((sum, { data }) => sum + data.length, 0)
  const freeBytes = bytesMax - partOverheadBytes * parts.length
  if (totalBytes <= freeBytes) return encodeFullState(parts)

  const shortenedParts = parts.map(({ key, data }) => {
    const shareBytes = Math.floor((freeBytes * data.length) / totalBytes)
    return { key, data: consecutiveEntries(data, shareBytes, rng) }
  })
  return encodeFullState(shortenedParts)
}

/** As many consecutive entries as fit, from a random one on. In `data`, each entry is prefixed with its length. */
function consecutiveEntries(data: Uint8Array, bytesMax: number, rng: Rng): Uint8Array {
  const entries: Uint8Array[] = []
  splitDelimited(data, ({ whole: entryWithLength }) => entries.push(entryWithLength))

  const start = rng.below(entries.length)
  const chosen: Uint8Array[] = []
  let freeBytes = bytesMax
  for (let i = 0; i < entries.length; i++) {
    const entry = entries[(start + i) % entries.length]!
    freeBytes -= entry.length
    if (freeBytes < 0) break
    chosen.push(entry)
  }
  return Buffer.concat(chosen)
}
