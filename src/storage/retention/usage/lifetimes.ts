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
  /**
   * The versions of `rules` that were in force before. A change of the rules takes effect only after a delay: until
   * `delayEndMs`, a rule removes a sample only if each of these versions would remove it too.
   */
  earlier: readonly (readonly RetentionRule[])[]
  /** The time at which that delay ends. Infinity if that is unknown, because the rules or the delay are paused. */
  delayEndMs: number
  /**
   * The time ranges of imported or restored samples. Each has a delay of its own, during which no rule removes its
   * samples. Default: none.
   */
  arrivals?: readonly RetentionArrival[]
  /** The lengths to which blocks are merged under a general retention, the shortest first. */
  blockLengthsFor: (generalMs: number) => readonly number[]
}>

export type Lifetime = Readonly<{
  /** The index of the group's rule. For the series without a rule, it is the number of rules. */
  key: number
  /** How long samples are kept; Infinity without a limit. */
  timeMs: number
  /** The time at which this lifetime takes effect; −∞ if it has no delay. Until then, the general retention applies. */
  effectiveAtMs: number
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
  const extensionTimesMs = rules.filter(({ isExtension }) => isExtension).map(({ timeMs }) => timeMs)
  const blocksKeptMs = largest([generalMs, ...extensionTimesMs])
  const isExtended = blocksKeptMs > generalMs
  const lengths = blockLengthsFor(isExtended ? blocksKeptMs : policy.generalMs)
  const ofBlocks = { timeMs: blocksKeptMs, effectiveAtMs: -Infinity, isByRule: false, stepMs: lengths.at(-1)! }
  // While an extension keeps the blocks, the general retention acts like a rule
  const general = isExtended
    ? { ...ofBlocks, timeMs: generalMs, isByRule: true, stepMs: cutoffStepMs(generalMs, lengths[0]!) }
    : ofBlocks

  const ruleLifetimes = rules.map(({ timeMs, isExtension }, key): Lifetime => {
    if (isExtension && timeMs >= generalMs) return { ...ofBlocks, key }
    if (timeMs >= generalMs) return { ...general, key }
    // The rule need not wait for the delay if all earlier versions of the rules remove its samples too
    const actsNow = earlier.every((earlierRules) => removesToo(earlierRules, rules, key))
    const effectiveAtMs = actsNow ? -Infinity : delayEndMs
    return { key, timeMs, effectiveAtMs, isByRule: true, stepMs: cutoffStepMs(timeMs, lengths[0]!) }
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

/** Blocks grow as they age. Those with an age from `startAgeMs` to `endAgeMs` have the length `lengthMs`. */
type MergeStage = Readonly<{ lengthMs: number; startAgeMs: number; endAgeMs: number }>

/** Returns a function that estimates how many blocks hold the last `historyMs` of samples. */
export function blockCounter(lifetimes: readonly Lifetime[], shortestMs: number): (historyMs: number) => number {
  const stages: MergeStage[] = []
  // The last stage never ends: its blocks have the greatest length that the general retention allows
  for (let startAgeMs = 0, lengthMs = shortestMs; startAgeMs < Infinity; lengthMs *= mergeFactor) {
    const mergeableAgeMs = Math.max(startAgeMs, mergeBlockedUntilAgeMs(lifetimes, lengthMs))
    const endAgeMs = mergeableAgeMs + unmergedBlocks * lengthMs
    stages.push({ lengthMs, startAgeMs, endAgeMs })
    startAgeMs = endAgeMs
  }

  return (historyMs) =>
    stages.reduce((sum, { lengthMs, startAgeMs, endAgeMs }) => {
      const inStageMs = Math.max(0, Math.min(historyMs, endAgeMs) - startAgeMs)
      return sum + inStageMs / lengthMs
    }, 0)
}

/**
 * The age until which blocks of this length cannot be merged, because the result would be longer than the step of a
 * group that still has samples in them (see `blockLengthAt`). −∞ if no group has so short a step.
 */
function mergeBlockedUntilAgeMs(lifetimes: readonly Lifetime[], lengthMs: number): number {
  const limiting = lifetimes.filter(({ stepMs }) => stepMs <= lengthMs)
  // A rule has removed its samples at most one step after `timeMs`. The general retention limits blocks of any age
  return largest(limiting.map(({ isByRule, timeMs, stepMs }) => (isByRule ? timeMs + stepMs : Infinity)))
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
