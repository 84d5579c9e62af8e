// Finds the runs of a cron job in the samples of its check. Each new time of its last report is a run.
//
//   late      a check has seen its deadline pass. A report belongs to the last such run until the next one is due
//   failed    any other report whose time has not become that of the last success
//   on time   the rest
import type { CronRuns } from '../../../protocols/http/availability/reports.ts'
import type { HalfOpenRange } from '../../core/base/time/ranges.ts'
import type { Runs } from '../../core/model/runs/sample-runs.ts'

type CronMetric = 'deadline' | 'missed' | 'nextRun' | 'lastReport' | 'lastSuccess'
/** The samples of these metrics (series.ts), whose values are times in seconds, and when they belong to the job. */
export type CronSamples = Readonly<Record<CronMetric, Runs> & { owned: HalfOpenRange }>
export type CronRun = Readonly<{ atMs: number; result: keyof CronRuns }>

/** Sorted by time. A job has samples for each of its names, and a run that several of them show counts once. */
export function cronRunsOf(samples: readonly CronSamples[]): CronRun[] {
  const successes = lastSeenByValue(samples, 'lastSuccess')
  const reports = lastSeenByValue(samples, 'lastReport')
    .keys()
    .map((atMs): CronRun => ({ atMs, result: successes.has(atMs) ? 'onTime' : 'failed' }))
  const passed = [...lastSeenByValue(samples, 'deadline')].filter(([deadlineMs, seenMs]) => seenMs > deadlineMs)
  const missedMs = new Set([passed, [...lastSeenByValue(samples, 'missed')]].flatMap(withoutBackdated))
  const missed = Array.from(missedMs, (atMs): CronRun => ({ atMs, result: 'late' }))

  const events = [...missed, ...reports].sort((a, b) => a.atMs - b.atMs)
  const nextRuns = [...lastSeenByValue(samples, 'nextRun')].sort(([, aMs], [, bMs]) => aMs - bMs)
  return events.filter(({ atMs, result }, i) => {
    const previous = events[i - 1]
    return result === 'late' || previous?.result !== 'late' || isOfNextRun(atMs, previous.atMs, nextRuns)
  })
}

/**
 * Whether a report came after the time that the last check before it has recorded for the next run.
 * @param nextRuns each with the time of the last check that has seen it, and sorted by that.
 */
function isOfNextRun(reportMs: number, missedMs: number, nextRuns: readonly (readonly [number, number])[]): boolean {
  const [fromMs, seenMs] = nextRuns.findLast(([, ms]) => ms <= reportMs) ?? [Infinity, -Infinity]
  return seenMs >= missedMs && reportMs >= fromMs
}

/**
 * A new schedule or grace gives a late job other deadlines, also in the past. The old ones have counted for that time.
 * @param deadlines each with the time of the last check that has seen it.
 */
function withoutBackdated(deadlines: readonly (readonly [number, number])[]): number[] {
  return deadlines
    .toSorted(([, aMs], [, bMs]) => aMs - bMs)
    .filter(([deadlineMs], i, sorted) => deadlineMs >= (sorted[i - 1]?.[1] ?? -Infinity))
    .map(([deadlineMs]) => deadlineMs)
}

/** For each value of a metric, in ms: the time of the last check that has seen it. */
function lastSeenByValue(samples: readonly CronSamples[], metric: CronMetric): Map<number, number> {
  const seen = new Map<number, number>()
  for (const { [metric]: runs, owned } of samples) {
    for (const [i, seconds] of runs.values.entries()) {
      const isOwned = runs.firstTimes[i]! < owned.endMs && runs.lastTimes[i]! >= owned.startMs
      if (!isOwned || !Number.isFinite(seconds)) continue
      const valueMs = Math.round(seconds * 1000)
      seen.set(valueMs, Math.max(runs.lastTimes[i]!, seen.get(valueMs) ?? -Infinity))
    }
  }
  return seen
}

/** Counts the runs of each day. */
export class RunCounts {
  readonly #days: readonly HalfOpenRange[]
  readonly #counts: Record<keyof CronRuns, number>[]

  constructor(days: readonly HalfOpenRange[]) {
    this.#days = days
    this.#counts = days.map(() => ({ onTime: 0, late: 0, failed: 0 }))
  }

  /** @param runs sorted by time. */
  add(runs: readonly CronRun[]): void {
    let day = 0
    for (const { atMs, result } of runs) {
      while (day < this.#days.length && this.#days[day]!.endMs <= atMs) day++
      if (atMs >= (this.#days[day]?.startMs ?? Infinity)) this.#counts[day]![result]++
    }
  }

  counts(): Readonly<{ total: CronRuns; days: readonly CronRuns[] }> {
    const sum = (result: keyof CronRuns): number => this.#counts.reduce((total, day) => total + day[result], 0)
    return { total: { onTime: sum('onTime'), late: sum('late'), failed: sum('failed') }, days: this.#counts }
  }
}
