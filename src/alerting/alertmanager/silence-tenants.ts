// Finds the tenants to which a silence is restricted. Tenants are the values of one label: if that is `team`, a silence
// with `team=~"a|b"` belongs to the tenants a and b.
import type { Matcher } from '../../core/model/matcher.ts'
import { compileMatchers, type CompiledMatcher } from '../../core/model/matching.ts'

/**
 * Results of `listedValues`, by set of matchers and label. They are needed for each silenced alert, and a long pattern
 * is too large for the cache of compiled matchers.
 */
const cache = new WeakMap<readonly Matcher[], Map<string, readonly string[] | null>>()

/** The values of a label that pass all matchers, such as those of `a|b`; null if they cannot be listed. */
export function listedValues(set: readonly Matcher[], label: string): readonly string[] | null {
  const matchers = set.filter(({ name }) => name === label)
  if (matchers.every(({ kind }) => kind === '=')) return valuesOf(compileMatchers(matchers))
  const byLabel = cache.get(set) ?? new Map<string, readonly string[] | null>()
  if (!byLabel.has(label)) cache.set(set, byLabel.set(label, valuesOf(compileMatchers(matchers))))
  return byLabel.get(label) ?? null
}

/** Takes the candidates from a matcher with a finite list of values (`setMatches`), and keeps those that pass all. */
function valuesOf(matchers: readonly CompiledMatcher[]): readonly string[] | null {
  const listed = matchers.find(({ isNegative, setMatches }) => !isNegative && setMatches !== null)
  return listed?.setMatches!.filter((value) => matchers.every((one) => one.matches(value))) ?? null
}

/** The key under which a silence counts against limits: its tenants, or '' if it is not restricted to any. */
export function tenantsKey(matcherSets: readonly (readonly Matcher[])[], label: string): string {
  if (label === '') return ''
  try {
    const lists = matcherSets.map((set) => listedValues(set, label))
    return lists.every((list) => list !== null) ? JSON.stringify([...new Set(lists.flat())].sort()) : ''
  } catch {
    // A peer may send a pattern that is invalid here. The store has logged it, and it mutes nothing.
    return ''
  }
}
