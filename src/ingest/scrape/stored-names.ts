// Finds the names under which metadata is reported, because metric_relabel_configs may rename or drop metrics.
import type { FamilyMetadata } from './series-cache.ts'

/** What the names of series may have in addition to the name of their family. */
const suffixes = ['', '_total', '_bucket', '_sum', '_count', '_created', '_gsum', '_gcount', '_info']
/**
 * `namesMax` limits the exposed names that are tracked; the metadata of further names keeps the exposed name.
 * `storedMax` limits the stored names that are tracked for one exposed name.
 */
const namesMax = 10_000
const storedMax = 100

export class StoredNames {
  /**
   * For each exposed name, the stored names; null if all its series are dropped.
   * Nearly all have a single one, for which a set would take 200 bytes more in every target.
   */
  readonly #stored = new Map<string, Set<string> | string | null>()

  /** To be called for each new series. `stored` is null if it was dropped. */
  note(exposed: string, stored: string | null): void {
    const names = this.#stored.get(exposed)
    if (names === undefined && this.#stored.size >= namesMax) return
    if (names === undefined || names === null) this.#stored.set(exposed, stored)
    else if (stored === null || stored === names) return
    else if (typeof names === 'string') this.#stored.set(exposed, new Set([names, stored]))
    else if (names.size < storedMax) names.add(stored)
  }

  /** Renames families. A family without known series is not changed. */
  apply(families: readonly FamilyMetadata[]): readonly FamilyMetadata[] {
    return families.flatMap((one) => {
      const { family } = one
      const found = new Set<string>()
      let isSeen = false
      for (const suffix of suffixes) {
        const names = this.#stored.get(family + suffix)
        if (names === undefined) continue
        isSeen = true
        for (const name of typeof names === 'string' ? [names] : (names ?? []))
          found.add(familyOf(name, family, suffix))
      }
      return isSeen ? Array.from(found, (name) => ({ ...one, family: name })) : [one]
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
export function familyOf(stored: string, family: string, suffix: string): string {
  if (stored === family + suffix) return family
  return suffix !== '' && stored.endsWith(suffix) ? stored.slice(0, -suffix.length) : stored
}
