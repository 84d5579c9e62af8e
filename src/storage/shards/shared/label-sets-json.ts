// Writes the list of series for /api/v1/series. Both storage workers and the main thread produce this response.
import type { Steps } from '../../../core/base/steps.ts'
import type { JsonBytes } from '../../../core/model/json-bytes.ts'
import type { Labels } from '../../../core/model/labels.ts'

/** Writes label sets as a JSON array, at most `limit` of them (0 = all). @returns whether there were more. */
export function* writeLabelSets(sets: readonly Labels[], limit: number, into: JsonBytes): Steps<boolean> {
  const shown = limit > 0 ? Math.min(limit, sets.length) : sets.length
  // The bytes 91, 44 and 93 are `[`, `,` and `]`
  into.byte(91)
  for (let i = 0; i < shown; i++) {
    if (i > 0) into.byte(44)
    into.labels(sets[i]!)
    if (i % 256 === 255) yield
  }
  into.byte(93)
  return shown < sets.length
}
