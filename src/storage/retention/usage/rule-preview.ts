// Shows for each retention rule what it matches on this disk, and what it will remove next.
//
// The series of one rule are a group, whose `key` is the rule's index. Its `Lifetime` keeps samples for `timeMs`,
// removes them in steps of `stepMs`, and takes effect at `effectiveAtMs`. `isByRule` is false if the general retention,
// which removes only whole blocks, ends them instead.
import type { RulePreview, RuleRemoval } from '../../../../protocols/http/usage/retention-preview.ts'
import { smallest } from '../../../core/base/extremes.ts'
import { emptyHeadPart } from '../../tsdb/sampling/head-groups.ts'
import { partOf, totalsOf, type GroupedBlock } from '../../tsdb/sampling/stored-groups.ts'
import { lifetimesOf, shortestBlockMs, type Lifetime } from './lifetimes.ts'
import { neededBytesByGroup, type ForecastFacts } from './forecast.ts'

/** One row for each rule, and a last one for the series without a rule, unless a rule matches all series. */
export function previewRules(facts: ForecastFacts): RulePreview[] {
  const { stored, policy } = facts
  const needed = neededBytesByGroup(facts)
  const rows = lifetimesOf(policy).map((lifetime): RulePreview => {
    const { key, timeMs } = lifetime
    const { series = 0, bytes = 0, oldestMs = Infinity } = stored.totals.get(key) ?? {}
    return {
      match: policy.rules[key]?.match ?? null,
      timeMs: finiteOrNull(timeMs),
      series,
      bytes,
      oldestMs: finiteOrNull(oldestMs),
      neededBytes: finiteOrNull(Math.round(needed[key]!)),
      next: nextRemoval(facts, lifetime),
    }
  })
  const hasCatchAllRule = policy.rules.some(({ matchers }) => matchers.length === 0)
  return hasCatchAllRule ? rows.slice(0, -1) : rows
}

const finiteOrNull = (value: number): number | null => (Number.isFinite(value) ? value : null)

/** When the group first loses samples, and how many series and bytes go then. Assumes that new samples keep coming. */
function nextRemoval(facts: ForecastFacts, lifetime: Lifetime): RuleRemoval | null {
  const { stored, nowMs } = facts
  const { key, isByRule } = lifetime
  const total = stored.totals.get(key)
  if (total === undefined) return null

  const blocks = stored.blocks.filter((block) => block.groups.parts.has(key))
  const times = removalTimes(facts, lifetime, blocks, total.oldestMs)
  if (times === null) return null
  const { atMs, untilMs } = times

  // The share of a time range that is removed
  const rangeShare = (startMs: number, endMs: number): number =>
    Math.max(0, Math.min(1, (untilMs - startMs) / Math.max(1, endMs - startMs)))
  const blockShare = (block: GroupedBlock): number => {
    if (isByRule) return rangeShare(partOf(block, key)!.oldestMs, block.endMs)
    return block.endMs <= untilMs ? 1 : 0
  }
  const affectedBlocks = blocks.filter((block) => blockShare(block) > 0)
  const blockBytes = affectedBlocks.reduce((sum, block) => sum + blockShare(block) * partOf(block, key)!.bytes, 0)

  const inHead = stored.head.get(key) ?? emptyHeadPart
  const headShare = inHead.samples > 0 ? rangeShare(inHead.oldestMs, nowMs) : 0
  const affectedHead = new Map(headShare > 0 ? [[key, inHead]] : [])

  // Only some blocks are read. If none of the affected ones was, the group's total stands in for their series
  const countedSeries = totalsOf(affectedBlocks, affectedHead).get(key)?.series
  const series = countedSeries || total.series
  return { atMs, untilMs, series, bytes: Math.round(blockBytes + headShare * inHead.bytes) }
}

/**
 * The group's next removal happens at `atMs`, and takes the samples before `untilMs`. Null if there will be none.
 * @param blocks the blocks with samples of the group, and `oldestMs` the time of its oldest sample.
 */
function removalTimes(
  { policy, nowMs }: ForecastFacts,
  { timeMs, effectiveAtMs, isByRule, stepMs }: Lifetime,
  blocks: readonly GroupedBlock[],
  oldestMs: number,
): Readonly<{ atMs: number; untilMs: number }> | null {
  const nextStepAfter = (ms: number): number => (Math.floor(ms / stepMs) + 1) * stepMs

  // The end of the samples that go first. For a rule, that is the end of a step. The general retention removes a whole
  // block, which merges will still extend to a full step unless that step ended long ago
  const firstBlockEndMs = smallest(blocks.map(({ endMs }) => endMs))
  const isFirstBlockFinal = blocks.length > 0 && nextStepAfter(firstBlockEndMs - 1) < nowMs - stepMs
  const firstEndMs = !isByRule && isFirstBlockFinal ? firstBlockEndMs : nextStepAfter(oldestMs)

  // Retention counts back from the end of the newest block. A block is written half of its length after its end
  const windowMs = shortestBlockMs(policy)
  const expiresAtMs = Math.ceil((firstEndMs + timeMs) / windowMs) * windowMs + windowMs / 2

  // Rules leave imported or restored blocks (arrivals) alone until their own delay ends
  const arrivals = isByRule ? (policy.arrivals ?? []) : []
  const delayingArrival = arrivals.find(({ startMs, endMs }) => startMs < firstEndMs && oldestMs <= endMs)
  const atMs = Math.max(nowMs, effectiveAtMs, expiresAtMs, delayingArrival?.untilMs ?? -Infinity)
  if (!Number.isFinite(atMs)) return null

  const newestBlockEndMs = Math.floor((atMs - windowMs / 2) / windowMs) * windowMs
  const expiredMs = newestBlockEndMs - timeMs
  // A rule removes only whole steps
  return { atMs, untilMs: isByRule ? nextStepAfter(expiredMs) - stepMs : expiredMs }
}
