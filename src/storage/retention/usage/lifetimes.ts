// How long each group of series stays on the disk: one group for each retention rule, and one for all other series.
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

export function lifetimesOf(policy: RetentionPolicy): Lifetime[] {
  const { rules, earlier, delayEndMs, blockLengthsFor } = policy
  const generalMs = policy.generalMs || Infinity
  const lengths = blockLengthsFor(policy.generalMs)
  const general = { timeMs: generalMs, fromMs: -Infinity, isByRule: false, stepMs: lengths.at(-1)! }

  const ofRules = rules.map(({ timeMs }, key): Lifetime => {
    if (timeMs >= generalMs) return { ...general, key }
    const fromMs = earlier.every((set) => removesToo(set, rules, key)) ? -Infinity : delayEndMs
    return { key, timeMs, fromMs, isByRule: true, stepMs: cutoffStepMs(timeMs, lengths[0]!) }
  })
  return [...ofRules, { ...general, key: rules.length }]
}

/** The length of blocks of this age. They are merged only up to the step of each rule that has yet to expire them. */
export function blockLengthAt(lifetimes: readonly Lifetime[], ageMs: number): number {
  const pending = lifetimes.filter(({ isByRule, timeMs, stepMs }) => !isByRule || ageMs <= timeMs + stepMs)
  return smallest(pending.map(({ stepMs }) => stepMs))
}

/** So many blocks of each length wait for their merge, on average. */
const unmergedBlocks = 2

/** Returns a function that gives the number of blocks within a time, which is counted back from now. */
export function blockCounter(lifetimes: readonly Lifetime[], shortestMs: number): (historyMs: number) => number {
  // The ages at which blocks have each length. A merge makes them three times as long
  const stages: Readonly<{ lengthMs: number; fromMs: number; untilMs: number }>[] = []
  for (let fromMs = 0, lengthMs = shortestMs; fromMs < Infinity; lengthMs *= 3) {
    // Blocks of this length cannot be merged further until the groups with a step no longer than it have expired
    const holding = lifetimes.filter(({ stepMs }) => stepMs <= lengthMs)
    const heldMs = largest(holding.map(({ isByRule, timeMs, stepMs }) => (isByRule ? timeMs + stepMs : Infinity)))
    const untilMs = Math.max(fromMs, heldMs) + unmergedBlocks * lengthMs
    stages.push({ lengthMs, fromMs, untilMs })
    fromMs = untilMs
  }

  return (historyMs) =>
    stages.reduce((sum, { lengthMs, fromMs, untilMs }) => {
      return sum + Math.max(0, Math.min(historyMs, untilMs) - fromMs) / lengthMs
    }, 0)
}

/** Whether an earlier set of rules surely keeps no series of a rule longer than that rule does. */
function removesToo(earlier: readonly RetentionRule[], rules: readonly RetentionRule[], index: number): boolean {
  const { matchers, timeMs } = rules[index]!
  const before = new Set(rules.slice(0, index).map((rule) => matchersKey(rule.matchers)))
  const deciding = earlier
    .filter((rule) => !before.has(matchersKey(rule.matchers)))
    .find((rule) => rule.timeMs > timeMs || selectsAllOf(rule.matchers, matchers))
  return deciding !== undefined && deciding.timeMs <= timeMs
}
