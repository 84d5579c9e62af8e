// Finds the names under which metadata is reported, because metric_relabel_configs may rename or drop metrics.
import { sha256Hex } from '../../core/base/digests.ts'
import type { FamilyMetadata } from './series-cache.ts'

/** What the names of series may have in addition to the name of their family. */
const suffixes = ['', '_total', '_bucket', '_sum', '_count', '_created', '_gsum', '_gcount', '_info']
/** The most exposed names that are tracked. The metadata of further names keeps the exposed name. */
const exposedNamesMax = 10_000
/** The most stored names that are tracked for one exposed name. */
const storedNamesMax = 100

export class StoredNames {
  /**
   * For each exposed name, the stored names; null if all its series are dropped.
   * Nearly all have a single one, for which a set would take 200 bytes more in every target.
   */
  readonly #stored = new Map<string, Set<string> | string | null>()
  #digest: string | null = null

  /** To be called for each new series. `stored` is null if it was dropped. */
  note(exposed: string, stored: string | null): void {
    const names = this.#stored.get(exposed)
    const isKnown = names === stored || (stored !== null && names instanceof Set && names.has(stored))
    if (isKnown) return
    if (names === undefined && this.#stored.size >= exposedNamesMax) return
    if (names === undefined || names === null) {
      this.#stored.set(exposed, stored)
      this.#digest = null
      return
    }

    if (stored === null) return
    this.#digest = null
    if (typeof names === 'string') this.#stored.set(exposed, new Set([names, stored]))
    else if (names.size < storedNamesMax) names.add(stored)
  }

  /** Equal for targets whose names are changed in the same way. */
  digest(): string {
    const entry = ([exposed, names]: [string, unknown]): unknown => [exposed, names instanceof Set ? [...names] : names]
    return (this.#digest ??= sha256Hex(JSON.stringify(Array.from(this.#stored, entry))))
  }

  /** Renames families. A family without known series is not changed. */
  apply(families: readonly FamilyMetadata[]): readonly FamilyMetadata[] {
    return families.flatMap((metadata) => {
      const { family } = metadata
      const storedFamilies = new Set<string>()
      let hasKnownSeries = false
      for (const suffix of suffixes) {
        const names = this.#stored.get(family + suffix)
        if (names === undefined) continue
        hasKnownSeries = true
        if (names === null) continue
        for (const name of typeof names === 'string' ? [names] : names)
          storedFamilies.add(storedFamilyName(name, family, suffix))
      }
      return hasKnownSeries ? Array.from(storedFamilies, (name) => ({ ...metadata, family: name })) : [metadata]
    })
  }
}

export function isOfFamily(name: string, family: string): boolean {
  return name.startsWith(family) && suffixes.includes(name.slice(family.length))
}

/**
 * The family name that belongs to a stored name, if the exposed name was `family` with `suffix`. For example, if
 * `a_sum` of the family `a` is stored as `b_sum`, its family is `b`.
 */
export function storedFamilyName(stored: string, family: string, suffix: string): string {
  if (stored === family + suffix) return family
  return suffix !== '' && stored.endsWith(suffix) ? stored.slice(0, -suffix.length) : stored
}
