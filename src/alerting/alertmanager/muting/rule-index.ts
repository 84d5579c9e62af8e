// An index of inhibit rules by their matchers. Most rules require an exact value of some label, so an alert is tested
// only against the rules that are indexed under its labels, and against those that require no exact value.
import type { Labels } from '../../../core/model/labels.ts'
import { addTo, pushTo } from '../../../core/base/multi-map.ts'
import type { CompiledMatcher } from '../../../core/model/matching.ts'
import { matchesAll } from '../matching/matchers.ts'

/** @returns a function that finds the rules whose matchers all match, in their order. */
export function ruleIndex<R>(
  rules: readonly R[],
  matchersOf: (rule: R) => readonly CompiledMatcher[],
): (labels: Labels) => readonly R[] {
  /** Rules by the name and value of a label that they require. */
  const byLabel = new Map<string, Map<string, R[]>>()
  /** The rules that require no exact value. */
  const unindexed: R[] = []
  const positions = new Map(rules.map((rule, i) => [rule, i]))

  /** The values that any rule requires of each label. */
  const valuesByLabel = new Map<string, Set<string>>()
  const requiredLabels = (rule: R): CompiledMatcher[] =>
    matchersOf(rule).filter(({ kind, value }) => kind === '=' && value !== '')
  for (const { name, value } of rules.flatMap(requiredLabels)) addTo(valuesByLabel, name, value)
  const valueCount = ({ name }: CompiledMatcher): number => valuesByLabel.get(name)!.size

  for (const rule of rules) {
    // If a rule requires several labels, the one with the most different values narrows the search best
    const [indexedMatcher] = requiredLabels(rule).sort((a, b) => valueCount(b) - valueCount(a))
    if (indexedMatcher === undefined) {
      unindexed.push(rule)
      continue
    }
    const byValue = byLabel.getOrInsertComputed(indexedMatcher.name, () => new Map<string, R[]>())
    pushTo(byValue, indexedMatcher.value, rule)
  }

  return (labels) => {
    const found = unindexed.filter((rule) => matchesAll(matchersOf(rule), labels))
    for (let i = 0; i < labels.length; i += 2) {
      const name = labels[i]!
      const value = labels[i + 1]!
      const candidates = byLabel.get(name)?.get(value) ?? []
      for (const rule of candidates) if (matchesAll(matchersOf(rule), labels)) found.push(rule)
    }
    return found.length < 2 ? found : found.sort((a, b) => positions.get(a)! - positions.get(b)!)
  }
}
