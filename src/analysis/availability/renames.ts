// Says to which target the checks of a series belong. A series has the name of its time, and a target may have been
// renamed since, more than once. Another target may have taken the old name.
//
//   series "a"   ──── target 1 ────┤ ├──── target 2 ────
//   series "b"                     ├────── target 1 ────
//
// A configured target has its former names in its labels. It also stores them as series, which outlast its
// removal, and arrive from agents.
import { renameDelayMs } from '../../../protocols/http/targets/changed-targets.ts'
import type { HalfOpenRange } from '../../core/base/time/ranges.ts'
import { labelsKey, labelValue, withoutLabels, type Labels } from '../../core/model/labels.ts'
import type { Runs } from '../../core/model/runs/sample-runs.ts'
import { machineLabel } from '../../core/model/targets/setting-labels.ts'
import type { ConfiguredTarget, SeriesRuns } from './source.ts'

export type Rename = Readonly<{
  job: string
  instance: string
  /** Null if it was not recorded. */
  machine: string | null
  untilMs: number
  /** The labels that the target had later, at `seenMs`. That is Infinity if it has them now. */
  later: Labels
  seenMs: number
}>

/** The checks of a series in this range belong to the target whose newest labels are `owner`. */
export type Ownership = Readonly<{ startMs: number; endMs: number; owner: Labels }>

const recordLabels = new Set(['__name__', 'change', 'former_job', 'former_instance'])

export function renamesOfTarget({ labels, formerNames }: ConfiguredTarget): Rename[] {
  return formerNames.map((former) => ({ ...former, later: labels, seenMs: Infinity }))
}

/** For a series of the metric `formerName`. It has several values if several targets had its labels. */
export function renamesOfSeries({ labels, runs }: SeriesRuns): Rename[] {
  const former = { job: labelValue(labels, 'former_job'), instance: labelValue(labels, 'former_instance') }
  const later = withoutLabels(labels, recordLabels)
  const byTime = new Map<number, Rename>()
  for (const [i, seconds] of runs.values.entries()) {
    const untilMs = Math.round(seconds * 1000)
    if (!Number.isNaN(untilMs))
      byTime.getOrInsert(untilMs, { ...former, machine: null, untilMs, later, seenMs: runs.firstTimes[i]! })
  }
  return [...byTime.values()]
}

/**
 * Moves the bounds of an ownership to where the series has really changed hands. `ownersOf` reads no checks, and so
 * allows each rename its longest delay.
 */
export function withHandovers<T extends HalfOpenRange>(owned: T, checks: Runs): T {
  const { firstTimes, lastTimes, values } = checks
  const handoverBy = (latestMs: number): number => {
    if (!Number.isFinite(latestMs)) return latestMs
    const renamedMs = latestMs - renameDelayMs
    // The renamed target ends its old series with a staleness marker, unless another target continues that at once
    const marker = values.findIndex((value, run) => Number.isNaN(value) && firstTimes[run]! >= renamedMs)
    if (marker >= 0 && firstTimes[marker]! < latestMs) return firstTimes[marker]!
    const next = lastTimes.findIndex((lastMs) => lastMs >= latestMs)
    return next < 0 || Number.isNaN(values[next]) ? latestMs : renamedMs
  }
  return { ...owned, startMs: handoverBy(owned.startMs), endMs: handoverBy(owned.endMs) }
}

export class Renames {
  /** By the former `instance`, the oldest first. Of the records of one rename, the newest comes first. */
  readonly #byInstance: ReadonlyMap<string, readonly Rename[]>
  readonly #changingLabels: ReadonlySet<string>

  /** @param ignoredLabels those that may differ between the series of one name. */
  constructor(renames: readonly Rename[], ignoredLabels: ReadonlySet<string>) {
    const sorted = renames.toSorted((a, b) => a.untilMs - b.untilMs || b.seenMs - a.seenMs)
    this.#byInstance = Map.groupBy(sorted, ({ instance }) => instance)
    this.#changingLabels = ignoredLabels.union(new Set(['job', 'instance', machineLabel]))
  }

  /** Divides all time among the targets that have had the labels of a series. */
  ownersOf(labels: Labels): Ownership[] {
    const ownerships: Ownership[] = []
    let startMs = -Infinity
    for (const rename of this.#renamesFrom(labels)) {
      const endMs = rename.untilMs + renameDelayMs
      if (endMs > startMs) ownerships.push({ startMs, endMs, owner: this.#newestLabelsAfter(rename) })
      startMs = endMs
    }
    return [...ownerships, { startMs, endMs: Infinity, owner: labels }]
  }

  /** The newest labels of the target that has given up this value of `instance` last; null if none has. */
  lastOwnerOf(instance: string): Labels | null {
    const renames = this.#byInstance.get(instance) ?? []
    const last = renames.find(({ untilMs }) => untilMs === renames.at(-1)!.untilMs)
    return last === undefined ? null : this.#newestLabelsAfter(last)
  }

  /** These values of `instance`, and all that renames connect with them. */
  related(instances: Iterable<string>): Set<string> {
    const related = new Set(instances)
    const pairs = [...this.#byInstance.values()]
      .flat()
      .map(({ instance, later }) => [instance, labelValue(later, 'instance')])
    for (let sizeBefore = -1; related.size > sizeBefore;) {
      sizeBefore = related.size
      for (const pair of pairs) {
        if (pair.some((instance) => related.has(instance))) for (const instance of pair) related.add(instance)
      }
    }
    return related
  }

  #newestLabelsAfter({ later, seenMs, untilMs }: Rename): Labels {
    const next = this.#renamesFrom(later).find((rename) => rename.untilMs > Math.max(seenMs, untilMs))
    return next === undefined ? later : this.#newestLabelsAfter(next)
  }

  /** Other labels, such as the tenant or an agent's site, tell apart targets that have the same name. */
  #renamesFrom(labels: Labels): Rename[] {
    const otherLabels = (all: Labels): string => labelsKey(withoutLabels(all, this.#changingLabels))
    return (this.#byInstance.get(labelValue(labels, 'instance')) ?? []).filter(
      ({ job, machine, later }) =>
        job === labelValue(labels, 'job') &&
        (machine === null || machine === labelValue(labels, machineLabel)) &&
        otherLabels(later) === otherLabels(labels),
    )
  }
}
