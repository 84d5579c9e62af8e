// How long each group of series stays on the disk: one group for each retention rule, and one for all other series.
// The forecast of disk usage (forecast.ts) is based on this.
import type { RetentionArrival } from '../../../../protocols/http/retention-rules.ts'
import { largest, smallest } from '../../../core/base/extremes.ts'
import { matchersKey } from '../../../core/model/matcher.ts'
import { selectsAllOf, type RetentionRule } from '../../../core/model/retention-rules.ts'
import { cutoffStepMs } from '../../tsdb/compact/plan.ts'

export type RetentionPolicy = Readonly<{
  /** The retention time of all series; 0 means no limit. */
  generalMs: number
  rules: readonly RetentionRule[]
  /** Changed rules act after a delay. Until `delayEndMs`, a sample goes only if these earlier sets remove it too. */
  earlier: readonly (readonly RetentionRule[])[]
  /** Infinity if the rules are held for an unknown time. */
  delayEndMs: number
  /** Imported or restored samples, which the rules leave alone for a delay of their own. Default: none. */
  arrivals?: readonly RetentionArrival[]
  /** The lengths to which blocks are merged under a general retention, the shortest first. */
  blockLengthsFor: (generalMs: number) => readonly number[]
}>

export type Lifetime = Readonly<{
  /** The index of the group's rule. For the series without a rule, it is the number of rules. */
  key: number
  /** Infinity without a limit. */
  timeMs: number
  /** Before this moment, the group has the general retention. */
  fromMs: number
  /** Whether a rule removes the samples, and not the general retention, which removes only whole blocks. */
  isByRule: boolean
  /** Samples go in steps of this length, so they stay up to this much longer than their time. */
  stepMs: number
}>

export function shortestBlockMs(policy: RetentionPolicy): number {
  return policy.blockLengthsFor(policy.generalMs)[0]!
}

/** The lifetime of each rule's group, and last that of the series without a rule. */
export function lifetimesOf(policy: RetentionPolicy): Lifetime[] {
  const { rules, earlier, delayEndMs, blockLengthsFor } = policy
  const generalMs = policy.generalMs > 0 ? policy.generalMs : Infinity
  const lengths = blockLengthsFor(policy.generalMs)
  const general = { timeMs: generalMs, fromMs: -Infinity, isByRule: false, stepMs: lengths.at(-1)! }

  const ruleLifetimes = rules.map(({ timeMs }, key): Lifetime => {
    if (timeMs >= generalMs) return { ...general, key }
    // The rule need not wait for the delay if all earlier sets of rules remove its samples too
    const actsNow = earlier.every((earlierRules) => removesToo(earlierRules, rules, key))
    const fromMs = actsNow ? -Infinity : delayEndMs
    return { key, timeMs, fromMs, isByRule: true, stepMs: cutoffStepMs(timeMs, lengths[0]!) }
  })
  return [...ruleLifetimes, { ...general, key: rules.length }]
}

/**
 * The length of blocks of this age. Blocks are merged only up to the step of each group that still has samples in them,
 * because a longer block would be rewritten at every step.
 */
export function blockLengthAt(lifetimes: readonly Lifetime[], ageMs: number): number {
  const limiting = lifetimes.filter(({ isByRule, timeMs, stepMs }) => !isByRule || ageMs <= timeMs + stepMs)
  return smallest(limiting.map(({ stepMs }) => stepMs))
}

/** So many blocks of each length wait for their merge, on average. */
const unmergedBlocks = 2
/** A merge makes blocks this many times as long. */
const mergeFactor = 3

/** Returns a function that gives the number of blocks within a time, which is counted back from now. */
export function blockCounter(lifetimes: readonly Lifetime[], shortestMs: number): (historyMs: number) => number {
  // Blocks with an age from `fromMs` to `untilMs` have the length `lengthMs`
  const stages: Readonly<{ lengthMs: number; fromMs: number; untilMs: number }>[] = []
  for (let fromMs = 0, lengthMs = shortestMs; fromMs < Infinity; lengthMs *= mergeFactor) {
    // Blocks of this length cannot be merged further until the groups with a step no longer than it have expired
    const limiting = lifetimes.filter(({ stepMs }) => stepMs <= lengthMs)
    const limitedUntilMs = largest(
      limiting.map(({ isByRule, timeMs, stepMs }) => (isByRule ? timeMs + stepMs : Infinity)),
    )
    const untilMs = Math.max(fromMs, limitedUntilMs) + unmergedBlocks * lengthMs
    stages.push({ lengthMs, fromMs, untilMs })
    fromMs = untilMs
  }

  return (historyMs) =>
    stages.reduce((sum, { lengthMs, fromMs, untilMs }) => {
      const inStageMs = Math.max(0, Math.min(historyMs, untilMs) - fromMs)
      return sum + inStageMs / lengthMs
    }, 0)
}

/** Whether the earlier rules surely remove the samples of `rules[index]` no later than that rule does. */
function removesToo(earlier: readonly RetentionRule[], rules: readonly RetentionRule[], index: number): boolean {
  const { matchers, timeMs } = rules[index]!
  // A series belongs to the first rule that matches it, so this rule has no series of the selectors before it
  const precedingSelectors = new Set(rules.slice(0, index).map((rule) => matchersKey(rule.matchers)))

  for (const earlierRule of earlier) {
    if (precedingSelectors.has(matchersKey(earlierRule.matchers))) continue
    // A longer rule may match some of the series
    if (earlierRule.timeMs > timeMs) return false
    if (selectsAllOf(earlierRule.matchers, matchers)) return true
  }
  return false
}
