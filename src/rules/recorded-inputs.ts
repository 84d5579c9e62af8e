// A recording rule writes nothing while its samples cannot be read. A query of its series then looks complete, but is
// not. So the rule's record says until when its series are incomplete, and the rules that read them look that up, on
// whichever node they run. Their alerts then cannot end. New ones begin as always, because another part of the
// expression may show a real outage.
import type { RecordEntry } from '../../protocols/bus/rule-records.ts'
import { labelsEqual, labelValue, metricNameLabel, type Labels } from '../model/labels.ts'
import { compileMatchers, type CompiledMatcher } from '../model/matching.ts'
import type { PromqlFeatures } from '../promql/ast.ts'
import { readExpression, selectorsOf } from './expression.ts'
import type { RuleGroup } from './options.ts'
import { identityOf, parseIdentity } from './records.ts'
import type { Rule } from './rule-state.ts'

export type IncompleteInput = Readonly<{ metric: string; untilMs: number }>

/** A rule that keeps failing extends the time in steps of this length, because each step rewrites its record. */
const stepMs = 60_000

/**
 * The new `incompleteUntilMs` of a rule that has written nothing at `sampleMs`. Queries would have seen that sample for
 * one lookback.
 */
export function afterMissingSample({ incompleteUntilMs }: Rule, sampleMs: number, lookbackMs: number): number {
  const neededMs = sampleMs + lookbackMs + stepMs
  return incompleteUntilMs >= neededMs ? incompleteUntilMs : neededMs + stepMs
}

/** Only rules that were evaluated during a failure are parsed again. */
const knownSelectors = new WeakMap<Rule, readonly (readonly CompiledMatcher[])[]>()

/**
 * Of the recording rules with these records, the one that `rule` reads and that stays incomplete longest; null if it
 * reads none.
 */
export function incompleteInput(
  rule: Rule,
  group: RuleGroup,
  incomplete: readonly RecordEntry[],
  features: PromqlFeatures,
): IncompleteInput | null {
  if (incomplete.length === 0) return null
  const selectors = knownSelectors.get(rule) ?? selectorsByName(rule.query, features)
  knownSelectors.set(rule, selectors)
  const own = identityOf(group, rule.options)
  let found: IncompleteInput | null = null
  for (const entry of incomplete) {
    const { owner, name, labels } = parseIdentity(entry)
    // A tenant's rule must not hold anybody else's alerts
    if (entry.identity === own || (owner.length > 0 && !labelsEqual(owner, group.owner ?? []))) continue
    const untilMs = entry.incompleteUntilMs!
    if (untilMs > (found?.untilMs ?? 0) && selectors.some((one) => maySelect(one, name, labels)))
      found = { metric: name, untilMs }
  }
  return found
}

/** A selector that names no metric is left out, because it would depend on all recording rules. */
function selectorsByName(query: string, features: PromqlFeatures): (readonly CompiledMatcher[])[] {
  return selectorsOf(readExpression(query, features).expr)
    .filter(({ matchers }) => matchers.some(({ name }) => name === metricNameLabel))
    .map(({ matchers }) => compileMatchers(matchers))
}

/** @param labels those that the rule gives all its series. */
function maySelect(selector: readonly CompiledMatcher[], metric: string, labels: Labels): boolean {
  return selector.every((matcher) => {
    const value = matcher.name === metricNameLabel ? metric : labelValue(labels, matcher.name)
    return value === '' || matcher.matches(value)
  })
}
