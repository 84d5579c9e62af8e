// The series that selectors have found in the index of a block. Rules and dashboards repeat their selectors, and an index never changes.
import { threadCaches } from '../../base/memory/thread-caches.ts'
import { newSelectionId } from '../../model/label-ids.ts'
import { matchersKey } from '../../model/matcher.ts'
import type { CompiledMatcher } from '../../model/matching.ts'
import type { IndexReader } from './reader.ts'
import { selectPostings } from './select.ts'

/** `refs` are ascending, and must not be changed. `id`: see `PartSet.selectionId`. */
export type IndexSelection = Readonly<{ refs: Uint32Array; id?: number | undefined }>

/** Larger selections are not kept: those of all blocks would push each other out of the cache. */
export const knownPostingsMax = 1 << 12
/** The memory of a selection's objects, without their content. */
const selectionBytes = 256

export class KnownPostings {
  readonly #index: IndexReader
  readonly #selections = new Map<string, IndexSelection>()

  constructor(index: IndexReader) {
    this.#index = index
  }

  select(matchers: readonly CompiledMatcher[]): IndexSelection {
    const key = matchersKey(matchers)
    const known = this.#selections.get(key)
    if (known !== undefined) return known
    const refs = selectPostings(this.#index, matchers)
    if (refs.length > knownPostingsMax) return { refs }
    // A copy, because the found series may be the beginning of a much longer array
    const selection = { refs: refs.slice(), id: newSelectionId() }
    return threadCaches.selections.keep(this.#selections, key, selection, selectionBytes + refs.byteLength)
  }
}
