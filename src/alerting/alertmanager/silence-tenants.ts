// Finds the tenants to which a silence is restricted. Tenants are the values of one label: if that is `team`, a silence
// with `team=~"a|b"` belongs to the tenants a and b.
import type { Matcher } from '../../core/model/matcher.ts'
import { compileMatchers, type CompiledMatcher } from '../../core/model/matching.ts'

/**
 * Results of `listedValues`, by set of matchers and label. They are needed for each silenced alert. Without this cache,
 * a long pattern would be compiled each time, because it is too large for the cache of compiled matchers.
 */
const cache = new WeakMap<readonly Matcher[], Map<string, readonly string[] | null>>()

/** The values of a label that pass all matchers, such as those of `a|b`; null if they cannot be listed. */
export function listedValues(set: readonly Matcher[], label: string): readonly string[] | null {
  const matchers = set.filter(({ name }) => name === label)
  if (matchers.every(({ kind }) => kind === '=')) return valuesOf(compileMatchers(matchers))

  const byLabel = cache.get(set) ?? new Map<string, readonly string[] | null>()
  if (!byLabel.has(label)) {
    byLabel.set(label, valuesOf(compileMatchers(matchers)))
    cache.set(set, byLabel)
  }
  return byLabel.get(label) ?? null
}

/** Takes the candidates from a matcher with a finite list of values (`setMatches`), and keeps those that pass all. */
function valuesOf(matchers: readonly CompiledMatcher[]): readonly string[] | null {
  const finiteMatcher = matchers.find(({ isNegative, setMatches }) => !isNegative && setMatches !== null)
  if (finiteMatcher === undefined) return null
  return finiteMatcher.setMatches!.filter((value) => matchers.every((matcher) => matcher.matches(value)))
}

/** The key of silences that are not restricted to tenants. */
export const noTenants = ''

/**
 * The key under which a silence counts against limits: its tenants, or `noTenants`.
 * @param label the label that names tenants; '' if there is none.
 */
export function tenantsKey(matcherSets: readonly (readonly Matcher[])[], label: string): string {
  if (label === '') return noTenants
  try {
    const lists = matcherSets.map((set) => listedValues(set, label))
    if (!lists.every((list) => list !== null)) return noTenants
    const tenants = [...new Set(lists.flat())].sort()
    return JSON.stringify(tenants)
  } catch {
    // A peer may send a pattern that is invalid here. The store has logged it, and it mutes nothing.
    return noTenants
  }
}
