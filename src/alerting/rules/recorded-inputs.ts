// Keeps alerts from resolving only because a recording rule that they read has failed.
//
// A recording rule writes nothing while its input cannot be read. A query of its series then looks complete, but is
// not. So the rule's record (its stored state, which all nodes have) says until when its series are incomplete. Until
// then, the rules that read these series resolve no alerts. New alerts begin as always, because another part of the
// expression may show a real outage.
import type { RecordEntry } from '../../../protocols/bus/rule-records.ts'
import { labelsEqual, labelValue, metricNameLabel, type Labels } from '../../core/model/labels.ts'
import { compileMatchers, type CompiledMatcher } from '../../core/model/matching.ts'
import type { PromqlFeatures } from '../../promql/ast.ts'
import { readExpression, selectorsOf } from './expression.ts'
import type { RuleGroup } from './options.ts'
import { identityOf, parseIdentity } from './records.ts'
import type { Rule } from './rule-state.ts'

/** A recorded metric that lacks samples in queries before `untilMs`. */
export type IncompleteInput = Readonly<{ metric: string; untilMs: number }>

/** A rule that keeps failing extends the time in steps of this length, because each step rewrites its record. */
const stepMs = 60_000

/**
 * The new `incompleteUntilMs` of a rule that has written nothing at `sampleMs`. Queries would have seen that sample for
 * one lookback, and one step is added as a margin. An extension adds a second step, so that the failures of the next
 * minute need not change the record.
 */
export function afterMissingSample({ incompleteUntilMs }: Rule, sampleMs: number, lookbackMs: number): number {
  const neededMs = sampleMs + lookbackMs + stepMs
  return incompleteUntilMs >= neededMs ? incompleteUntilMs : neededMs + stepMs
}

/** A cache that is filled only while some recording rule is incomplete. */
const selectorCache = new WeakMap<Rule, readonly (readonly CompiledMatcher[])[]>()

/**
 * Finds the incomplete metric that `rule` reads, or of several the one that stays incomplete longest; null if none.
 * @param incomplete the records of the recording rules whose series are incomplete.
 */
export function incompleteInput(
  rule: Rule,
  group: RuleGroup,
  incomplete: readonly RecordEntry[],
  features: PromqlFeatures,
): IncompleteInput | null {
  if (incomplete.length === 0) return null

  const selectors = selectorCache.getOrInsertComputed(rule, () => selectorsByName(rule.query, features))

  const ownIdentity = identityOf(group, rule.options)
  let longest: IncompleteInput | null = null
  for (const entry of incomplete) {
    // A rule's identity is its tenant's labels (`owner`), its kind, its name and its labels
    const { owner, name, labels } = parseIdentity(entry)
    if (entry.identity === ownIdentity) continue
    // A tenant's failing rule must not keep the alerts of other owners from resolving
    const isOfOtherTenant = owner.length > 0 && !labelsEqual(owner, group.owner ?? [])
    if (isOfOtherTenant) continue

    const untilMs = entry.incompleteUntilMs!
    const lastsLonger = untilMs > (longest?.untilMs ?? 0)
    if (lastsLonger && selectors.some((selector) => maySelect(selector, name, labels)))
      longest = { metric: name, untilMs }
  }
  return longest
}

/** A selector that names no metric is left out, because it would depend on all recording rules. */
function selectorsByName(query: string, features: PromqlFeatures): (readonly CompiledMatcher[])[] {
  return selectorsOf(readExpression(query, features).expr)
    .filter(({ matchers }) => matchers.some(({ name }) => name === metricNameLabel))
    .map(({ matchers }) => compileMatchers(matchers))
}

/**
 * Whether a selector may match a recording rule's series. Labels that the rule does not set may have any value.
 * @param labels the labels that the rule gives all its series.
 */
function maySelect(selector: readonly CompiledMatcher[], metric: string, labels: Labels): boolean {
  return selector.every((matcher) => {
    const value = matcher.name === metricNameLabel ? metric : labelValue(labels, matcher.name)
    return value === '' || matcher.matches(value)
  })
}
