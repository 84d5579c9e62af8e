// The tenants that the matchers of a silence name.
import type { Matcher } from '../model/matcher.ts'
import { compileMatcher } from '../model/matching.ts'

/** The values of a label that pass all matchers, such as those of `a|b`; null if they cannot be listed. */
export function listedValues(set: readonly Matcher[], label: string): readonly string[] | null {
  const matchers = set.filter(({ name }) => name === label).map((one) => compileMatcher(one))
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
