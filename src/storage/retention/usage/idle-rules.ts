// Warns of retention rules without series. A mistyped selector leaves its series to a later rule, often a shorter one.
import type { Matcher } from '../../../core/model/matcher.ts'
import { selectsAllOf, type RetentionRule } from '../../../core/model/retention-rules.ts'
import type { StoredGroups } from '../../tsdb/sampling/stored-groups.ts'

export type IdleRuleSources = Readonly<{
  /** Groups the series of this disk by other rules. */
  measure: (rules: readonly RetentionRule[]) => Promise<StoredGroups>
  /** Asks all blocks and all nodes, because a measurement may read only some of them. */
  hasSeries: (matchers: readonly Matcher[]) => Promise<boolean>
}>

/** @param stored grouped by these rules. */
export async function idleRuleWarnings(
  rules: readonly RetentionRule[],
  stored: StoredGroups,
  { measure, hasSeries }: IdleRuleSources,
): Promise<string[]> {
  // The file's parser has warned of the rules whose selectors alone show that they are hidden
  const isSurelyHidden = ({ matchers }: RetentionRule, index: number): boolean =>
    rules.slice(0, index).some((earlier) => selectsAllOf(earlier.matchers, matchers))
  const idle = rules.filter((rule, i) => rule.match !== '' && !stored.totals.has(i) && !isSurelyHidden(rule, i))
  if (idle.length === 0) return []

  const withoutOthers = await measure(idle)
  const warnings: string[] = []
  for (const [i, { match, matchers }] of idle.entries()) {
    if (withoutOthers.totals.has(i)) warnings.push(`the rule for ${match} finds only series that earlier rules match`)
    else if (!(await hasSeries(matchers))) warnings.push(`the rule for ${match} matches no series`)
  }
  return warnings
}
