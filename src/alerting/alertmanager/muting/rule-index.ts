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
  const others: R[] = []
  const order = new Map(rules.map((rule, i) => [rule, i]))
  // if a rule requires several labels, the one with the most different values narrows the search best
  const values = new Map<string, Set<string>>()
  const requiredLabels = (rule: R): CompiledMatcher[] =>
    matchersOf(rule).filter(({ kind, value }) => kind === '=' && value !== '')
  for (const { name, value } of rules.flatMap(requiredLabels)) addTo(values, name, value)
  for (const rule of rules) {
    const best = requiredLabels(rule).sort((a, b) => values.get(b.name)!.size - values.get(a.name)!.size)[0]
    if (best === undefined) {
      others.push(rule)
      continue
    }
    let byValue = byLabel.get(best.name)
    if (byValue === undefined) byLabel.set(best.name, (byValue = new Map<string, R[]>()))
    pushTo(byValue, best.value, rule)
  }
  return (labels) => {
    const found = others.filter((rule) => matchesAll(matchersOf(rule), labels))
    for (let i = 0; i < labels.length; i += 2) {
      for (const rule of byLabel.get(labels[i]!)?.get(labels[i + 1]!) ?? [])
        if (matchesAll(matchersOf(rule), labels)) found.push(rule)
    }
    return found.length < 2 ? found : found.sort((a, b) => order.get(a)! - order.get(b)!)
  }
}
