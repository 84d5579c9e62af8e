// Shows for each retention rule what it matches on this disk, and what it will remove next.
//
// The series of one rule are a group, whose `key` is the rule's index. Its `Lifetime` keeps samples for `timeMs`,
// removes them in steps of `stepMs`, and applies from `fromMs` on. `isByRule` is false if the general retention, which
// removes only whole blocks, ends them instead.
import type { RulePreview, RuleRemoval } from '../../../../protocols/http/retention-preview.ts'
import { smallest } from '../../../core/base/extremes.ts'
import { emptyHeadPart } from '../../tsdb/sampling/head-groups.ts'
import { partOf, totalsOf, type GroupedBlock } from '../../tsdb/sampling/stored-groups.ts'
import { lifetimesOf, type Lifetime } from './lifetimes.ts'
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
  return policy.rules.some(({ matchers }) => matchers.length === 0) ? rows.slice(0, -1) : rows
}

const finiteOrNull = (value: number): number | null => (Number.isFinite(value) ? value : null)

/** When the group first loses samples, and how many series and bytes go then. Assumes that new samples keep coming. */
function nextRemoval({ stored, policy, nowMs }: ForecastFacts, lifetime: Lifetime): RuleRemoval | null {
  const { key, timeMs, fromMs, isByRule, stepMs } = lifetime
  const total = stored.totals.get(key)
  if (total === undefined) return null
  const blocks = stored.blocks.filter((block) => block.groups.parts.has(key))
  const stepAfter = (ms: number): number => (Math.floor(ms / stepMs) + 1) * stepMs

  // A rule removes the samples before its cutoff. The general retention waits for the end of a block, after its merges
  const firstBlockEndMs = smallest(blocks.map(({ endMs }) => endMs))
  const hasEnded = !isByRule && blocks.length > 0 && stepAfter(firstBlockEndMs - 1) < nowMs - stepMs
  const firstEndMs = hasEnded ? firstBlockEndMs : stepAfter(total.oldestMs)

  // Times count back from the end of the newest block, which is written half of its length after that end
  const windowMs = policy.blockLengthsFor(policy.generalMs)[0]!
  const dueMs = Math.ceil((firstEndMs + timeMs) / windowMs) * windowMs + windowMs / 2
  // Imported or restored blocks (arrivals) are left alone until their own delay ends
  const delayed = (isByRule ? (policy.arrivals ?? []) : []).find(
    ({ startMs, endMs }) => startMs < firstEndMs && total.oldestMs <= endMs,
  )
  const atMs = Math.max(nowMs, fromMs, dueMs, delayed?.untilMs ?? -Infinity)
  if (!Number.isFinite(atMs)) return null
  // The removal happens at `atMs`, and takes the samples before `untilMs`
  const expiredMs = Math.floor((atMs - windowMs / 2) / windowMs) * windowMs - timeMs
  const untilMs = isByRule ? stepAfter(expiredMs) - stepMs : expiredMs

  const shareBefore = (startMs: number, endMs: number): number =>
    Math.max(0, Math.min(1, (untilMs - startMs) / Math.max(1, endMs - startMs)))
  const blockShare = (block: GroupedBlock): number =>
    isByRule ? shareBefore(partOf(block, key)!.oldestMs, block.endMs) : Number(block.endMs <= untilMs)
  const going = blocks.filter((block) => blockShare(block) > 0)
  const inHead = stored.head.get(key) ?? emptyHeadPart
  const headShare = inHead.samples > 0 ? shareBefore(inHead.oldestMs, nowMs) : 0

  const bytes = going.reduce((sum, block) => sum + blockShare(block) * partOf(block, key)!.bytes, 0)
  // Blocks that were not read have no count of their own
  const series = totalsOf(going, new Map(headShare > 0 ? [[key, inHead]] : [])).get(key)?.series || total.series
  return { atMs, untilMs, series, bytes: Math.round(bytes + headShare * inHead.bytes) }
}
