// Follows a target whose labels were changed in a file, or by discovery. Nothing records such a change, so the times of
// the checks must show it: with the same job and instance, one target begins after another has ended.
//
//   env="test"   ────────┤              site="1"   ────────┤
//   env="prod"           ├────────      site="2"   ─────────────────
//                one target                        two targets
import { renameDelayMs } from '../../../protocols/http/targets/changed-targets.ts'
import { minuteMs } from '../../core/base/time/units.ts'
import type { HalfOpenRange } from '../../core/base/time/ranges.ts'
import { labelValue, valuesKey } from '../../core/model/labels.ts'
import { readHistories, slicesOf } from './histories.ts'
import { noMaintenance } from './maintenance/window.ts'
import type { ReportSource } from './source.ts'
import { dividedByTeam, ignoredLabelsOf, nameKey, type Target } from './targets.ts'

type Life = Readonly<{
  /** The times in which a target's state is known, in order. They outlast its last check. */
  known: readonly HalfOpenRange[]
  lastCheckMs: number
  /** For how long it may have been checked beside the series that continues it. */
  overlapMsMax: number
}>

/** The new series may wait for a restart. */
const handoverMs = 15 * minuteMs

/** Gives the series of each removed target to the one that continues it. Keeps the order. */
export async function joinLabelChanges(
  source: ReportSource,
  byLabels: readonly Target[],
  range: HalfOpenRange,
): Promise<Target[]> {
  const targets = await separateTeams(source, byLabels, range)
  const groups = Map.groupBy(targets, ({ labels }) => valuesKey(labels, ['job', 'instance', source.tenantLabel]))
    .values()
    .filter((group) => group.length > 1 && group.some(({ isRemoved }) => isRemoved))
    .toArray()
  const lives = await readLives(source, groups.flat(), range)

  const successors = new Map(groups.flatMap((group) => successorsIn(group, (target) => lives.get(target)!)))

  const newestOf = (target: Target): Target => (successors.has(target) ? newestOf(successors.get(target)!) : target)
  const parts = Map.groupBy(targets, newestOf)
  return targets
    .filter((target) => !successors.has(target))
    .map((target) => ({ ...target, series: parts.get(target)!.flatMap(({ series }) => series) }))
}

/** Series that differ only in their team are taken for one target. That is wrong if they ran side by side. */
async function separateTeams(
  source: ReportSource,
  targets: readonly Target[],
  range: HalfOpenRange,
): Promise<Target[]> {
  const ignoredLabels = ignoredLabelsOf(source)
  const partsByTarget = new Map(
    targets
      .filter(({ series }) => series.length > 1)
      .map((target) => [target, dividedByTeam(target, ignoredLabels)] as const)
      .filter(([, parts]) => parts.length > 1),
  )
  const lives = await readLives(source, [...partsByTarget.values()].flat(), range)
  return targets.flatMap((target) => {
    const parts = partsByTarget.get(target) ?? []
    const areSeveral = parts.some((a) => parts.some((b) => a !== b && ranSideBySide(lives.get(a)!, lives.get(b)!)))
    return areSeveral ? parts : [target]
  })
}

/** Whether `other` was running at the end of a life, and for longer than a handover explains. */
function ranSideBySide(life: Life, other: Life): boolean {
  const earlier = { ...life, lastCheckMs: life.lastCheckMs - life.overlapMsMax - 1 }
  const ranBefore = endsBeside(earlier, life) && endsBeside(earlier, other)
  return endsBeside(life, other) && (ranBefore || ranMostlyBeside(life, other))
}

/** Pairs of a removed target and the one that continues it. Targets that ran side by side give no pair. */
function successorsIn(group: readonly Target[], lifeOf: (target: Target) => Life): [Target, Target][] {
  const follows = (later: Target, earlier: Target): boolean => continues(lifeOf(later), lifeOf(earlier))
  const pairs = group
    .filter(({ isRemoved }) => isRemoved)
    .flatMap((target): [Target, Target][] => {
      // There are several if the labels have soon changed again
      const candidates = group.filter((other) => follows(other, target))
      const next = candidates.find((first) => candidates.every((other) => other === first || follows(other, first)))
      return next === undefined ? [] : [[target, next]]
    })

  const areRivals = (a: Target, b: Target): boolean =>
    a !== b && (endsBeside(lifeOf(a), lifeOf(b)) || endsBeside(lifeOf(b), lifeOf(a)))
  const bySuccessor = Map.groupBy(pairs, ([, next]) => next)
  return pairs.filter(([target, next]) => !bySuccessor.get(next)!.some(([other]) => areRivals(target, other)))
}

/** Whether `later` takes over at the end of `earlier`, outlasts it, and has not run beside it before. */
function continues(later: Life, earlier: Life): boolean {
  const first = earlier.known[0]
  const last = earlier.known.at(-1)
  if (first === undefined || last === undefined) return false

  // It may have ended as `earlier` began, if a change was taken back
  const next = later.known.find(({ endMs }) => endMs > Math.min(first.startMs + handoverMs, last.endMs))
  if (next === undefined || next.startMs <= first.startMs) return false
  const takesOver =
    next.startMs >= earlier.lastCheckMs - earlier.overlapMsMax && next.startMs <= last.endMs + handoverMs
  return takesOver && later.known.at(-1)!.endMs > last.endMs && !ranMostlyBeside(earlier, later)
}

/** Tells apart targets whose lives are short, or divided by a restart. */
function ranMostlyBeside({ known, lastCheckMs }: Life, other: Life): boolean {
  const timeWithinMs = (times: readonly HalfOpenRange[]): number =>
    times
      .map(({ startMs, endMs }) => Math.min(endMs, lastCheckMs) - Math.max(startMs, known[0]!.startMs))
      .reduce((sumMs, ms) => sumMs + Math.max(0, ms), 0)
  return timeWithinMs(other.known) > timeWithinMs(known) / 2
}

/** Whether `other` was running at the last check of a target. */
function endsBeside({ lastCheckMs }: Life, other: Life): boolean {
  return other.known.some(({ startMs, endMs }) => startMs <= lastCheckMs && lastCheckMs < endMs)
}

/**
 * One server stops the old target before it starts the new one, but each of several servers does so in its own time.
 * If a change is on record, an overlap does not disprove it.
 */
function overlapMsMaxOf({ labels, series }: Target, { isHive, replicaLabels, configured }: ReportSource): number {
  const hasReplicas = series.some((each) => replicaLabels.some((name) => labelValue(each.labels, name) !== ''))
  const hasRecordedChange = configured.some(
    (target) => target.formerNames.length > 0 && nameKey(target.labels) === nameKey(labels),
  )
  return isHive || hasReplicas || hasRecordedChange ? renameDelayMs : 0
}

async function readLives(
  source: ReportSource,
  targets: readonly Target[],
  range: HalfOpenRange,
): Promise<ReadonlyMap<Target, Life>> {
  const lives = new Map(
    targets.map((target) => [
      target,
      { known: [] as HalfOpenRange[], lastCheckMs: -Infinity, overlapMsMax: overlapMsMaxOf(target, source) },
    ]),
  )
  for (const slice of slicesOf(range)) {
    for await (const { target, spans, lastChecks } of readHistories(source, noMaintenance, targets, slice)) {
      const life = lives.get(target)!
      for (const { atMs } of lastChecks) life.lastCheckMs = Math.max(life.lastCheckMs, atMs)
      for (const { startMs, endMs } of spans) {
        const continued = life.known.at(-1)?.endMs === startMs ? life.known.pop()! : null
        life.known.push({ startMs: continued?.startMs ?? startMs, endMs })
      }
    }
  }
  return lives
}
