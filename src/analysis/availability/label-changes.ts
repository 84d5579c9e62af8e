// Follows a target whose labels were changed in a file, or by discovery. Nothing records such a change, so the times of
// the checks must show it: with the same job and instance, one target begins as another ends.
//
//   env="test"   ────────┤              site="1"   ────────┤
//   env="prod"           ├────────      site="2"   ─────────────────
//                one target                        two targets
import { minuteMs } from '../../core/base/time/units.ts'
import type { HalfOpenRange } from '../../core/base/time/ranges.ts'
import { valuesKey } from '../../core/model/labels.ts'
import { readHistories, slicesOf } from './histories.ts'
import { noMaintenance } from './maintenance/window.ts'
import type { ReportSource } from './source.ts'
import type { Target } from './targets.ts'

/** The times in which a target's state is known, in order. */
type KnownTimes = readonly HalfOpenRange[]

/** The old series lingers for some intervals, and the new one may wait for a restart. */
const handoverMs = 15 * minuteMs

/** Gives the series of each removed target to the one that continues it. Keeps the order. */
export async function joinLabelChanges(
  source: ReportSource,
  targets: readonly Target[],
  range: HalfOpenRange,
): Promise<Target[]> {
  const groups = Map.groupBy(targets, ({ labels }) => valuesKey(labels, ['job', 'instance', source.tenantLabel]))
    .values()
    .filter((group) => group.length > 1 && group.some(({ isRemoved }) => isRemoved))
    .toArray()
  const times = await readKnownTimes(source, groups.flat(), range)

  const successors = new Map<Target, Target>()
  for (const group of groups) {
    for (const target of group.filter(({ isRemoved }) => isRemoved)) {
      const [next, ...others] = group.filter((other) => continues(times.get(other)!, times.get(target)!))
      if (next !== undefined && others.length === 0) successors.set(target, next)
    }
  }

  const newestOf = (target: Target): Target => (successors.has(target) ? newestOf(successors.get(target)!) : target)
  const parts = Map.groupBy(targets, newestOf)
  return targets
    .filter((target) => !successors.has(target))
    .map((target) => ({ ...target, series: parts.get(target)!.flatMap(({ series }) => series) }))
}

/** Whether `later` takes over at the end of `earlier`, outlasts it, and has not run beside it before. */
function continues(later: KnownTimes, earlier: KnownTimes): boolean {
  const first = earlier[0]
  const last = earlier.at(-1)
  if (first === undefined || last === undefined) return false

  // It may have ended as `earlier` began, if a change was taken back
  const next = later.find(({ endMs }) => endMs > Math.min(first.startMs + handoverMs, last.endMs))
  if (next === undefined || next.startMs <= first.startMs) return false
  return Math.abs(next.startMs - last.endMs) <= handoverMs && later.at(-1)!.endMs > last.endMs
}

async function readKnownTimes(
  source: ReportSource,
  targets: readonly Target[],
  range: HalfOpenRange,
): Promise<Map<Target, KnownTimes>> {
  const times = new Map(targets.map((target): [Target, HalfOpenRange[]] => [target, []]))
  for (const slice of slicesOf(range)) {
    for await (const { target, spans } of readHistories(source, noMaintenance, targets, slice)) {
      const known = times.get(target)!
      for (const { startMs, endMs } of spans) {
        const continued = known.at(-1)?.endMs === startMs ? known.pop()! : null
        known.push({ startMs: continued?.startMs ?? startMs, endMs })
      }
    }
  }
  return times
}
