// Writes the list of series for /api/v1/series. Both storage workers and the main thread produce this response.
import type { Steps } from '../../../core/base/steps.ts'
import type { JsonBytes } from '../../../core/model/json-bytes.ts'
import type { Labels } from '../../../core/model/labels.ts'

const openingBracket = '['.charCodeAt(0)
const comma = ','.charCodeAt(0)
const closingBracket = ']'.charCodeAt(0)
/** The generator yields after so many label sets, so that its caller can pause. */
const setsPerStep = 256

/** Writes label sets as a JSON array, at most `limit` of them (0 = all). @returns whether there were more. */
export function* writeLabelSets(sets: readonly Labels[], limit: number, into: JsonBytes): Steps<boolean> {
  const count = limit > 0 ? Math.min(limit, sets.length) : sets.length
  into.byte(openingBracket)
  for (let i = 0; i < count; i++) {
    if (i > 0) into.byte(comma)
    into.labels(sets[i]!)
    if ((i + 1) % setsPerStep === 0) yield
  }
  into.byte(closingBracket)
  return count < sets.length
}
