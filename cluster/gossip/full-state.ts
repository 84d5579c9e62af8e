// Encodes all shared states (silences and the notification log) in one message, for a full exchange with a peer. If
// that would be larger than peers accept, only a part of each is sent. The part starts at a random entry, so repeated
// exchanges cover everything.
import { encodeFullState, type StatePart } from '../../protocols/alertmanager/cluster.ts'
import { splitDelimited } from '../../protocols/alertmanager/delimited.ts'
import type { Rng } from '../../src/core/base/rng.ts'

/** Each of `parts` is one state. If they exceed `bytesMax`, each gets a share in proportion to its size. */
export function fittingState(parts: readonly StatePart[], bytesMax: number, rng: Rng): Uint8Array {
  const bytes = parts.reduce((sum, { data }) => sum + data.length, 0)
  // This leaves room for each part's key and length fields.
  const free = bytesMax - 64 * parts.length
  if (bytes <= free) return encodeFullState(parts)
  return encodeFullState(
    parts.map(({ key, data }) => ({ key, data: someOf(data, Math.floor((free * data.length) / bytes), rng) })),
  )
}

/** As many consecutive entries as fit, from a random one on. In `data`, each entry is prefixed with its length. */
function someOf(data: Uint8Array, bytesMax: number, rng: Rng): Uint8Array {
  const messages: Uint8Array[] = []
  splitDelimited(data, ({ whole }) => messages.push(whole))
  const start = rng.below(messages.length)
  const chosen: Uint8Array[] = []
  let free = bytesMax
  for (let i = 0; i < messages.length; i++) {
    const message = messages[(start + i) % messages.length]!
    free -= message.length
    if (free < 0) break
    chosen.push(message)
  }
  return Buffer.concat(chosen)
}
