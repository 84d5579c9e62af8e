// Remembers the last report of each cron job, and judges the job by it. The records do not depend on samples, so a
// deadline may exceed the retention. None is ever removed: each is small, and stems from a job that was configured.
import type { CronRecord, CronReport, RecordedTiming } from '../../../protocols/bus/cron-records.ts'
import { checkMetrics } from '../../../protocols/http/checks.ts'
import { printIsoSeconds } from '../../core/base/time/text.ts'
import { printDuration } from '../../core/model/duration.ts'
import { cronDeadline, extensionMsMax, type CronDeadline, type Downtime, type WaitStart } from './cron-deadline.ts'
import { lastDueMs, nextRunFromMs } from './cron-runs.ts'
import { describeTiming, optionsOfTiming, parseTiming, type TimingOptions } from './cron-timing.ts'
import type { CronCheck } from './definition.ts'
import { down, up, type CheckMetric, type CheckResult, type Verdict } from './result.ts'

export type CronJobsDependencies = Readonly<{
  nowMs: () => number
  /** Stores a changed record, and sends it to the other nodes. */
  publish: (record: CronRecord) => void
  /** The times in which the server, or its whole hive, was down. */
  downtimes: () => readonly Downtime[]
  /** Since when this node has been out of touch with its hive; null while it is in touch. */
  partitionedSinceMs: () => number | null
}>

export class CronJobs {
  readonly #deps: CronJobsDependencies
  readonly #records = new Map<string, CronRecord>()
  /** By job: a recorded time that lay in the future, and when this process first saw it. */
  readonly #futureTimes = new Map<string, Readonly<{ recordedMs: number; seenMs: number }>>()

  constructor(deps: CronJobsDependencies) {
    this.#deps = deps
  }

  get records(): CronRecord[] {
    return [...this.#records.values()]
  }

  get isEmpty(): boolean {
    return this.#records.size === 0
  }

  /** Takes a record from the disk or from another node. Returns whether that has changed anything. */
  merge(record: CronRecord): boolean {
    const known = this.#records.get(record.id)
    const merged: CronRecord = {
      id: record.id,
      sinceMs: Math.min(record.sinceMs, known?.sinceMs ?? Infinity),
      lastReport: later(known?.lastReport ?? null, record.lastReport),
      lastSuccess: later(known?.lastSuccess ?? null, record.lastSuccess),
      timing:
        (record.timing?.version ?? -Infinity) > (known?.timing?.version ?? -Infinity) ? record.timing : known?.timing,
    }
    this.#records.set(record.id, merged)
    return (
      merged.sinceMs !== known?.sinceMs ||
      merged.lastReport !== known.lastReport ||
      merged.lastSuccess !== known.lastSuccess ||
      merged.timing !== known.timing
    )
  }

  report(job: CronCheck, exitCode: number): void {
    const record = this.#recordOf(job)
    const atMs = Math.floor(this.#deps.nowMs())
    const version = Math.max(atMs, versionOf(record) + 1)
    const lastReport = { version, atMs, exitCode }
    this.#change({ ...record, lastReport, lastSuccess: exitCode === 0 ? lastReport : record.lastSuccess })
  }

  /**
   * Records the job's configured times. After a change, the job gets until its next run by the new ones, which its last
   * report says nothing about. A job that was already late gets no such time.
   */
  noteTiming(job: CronCheck): void {
    const record = this.#recordOf(job)
    const known = record.timing
    const options = optionsOfTiming(job.timing)
    const hasSameRuns = known === undefined || meanSameRuns(known.options, options)
    if (hasSameRuns && known?.graceMs === job.graceMs && known.options.timezone === options.timezone) return

    const atMs = Math.floor(this.#deps.nowMs())
    const version = Math.max(atMs, versionOf(record) + 1)
    const change = hasSameRuns || this.#isLateBy(known, record) ? (known?.change ?? null) : { version, atMs }
    this.#change({ ...record, timing: { version, options, graceMs: job.graceMs, change } })
  }

  #isLateBy({ options, graceMs }: RecordedTiming, record: CronRecord): boolean {
    const { value: timing } = parseTiming(options)
    if (timing === null) return false
    return this.#deps.nowMs() > this.#deadlineOf({ timing, graceMs }, this.#waitStartOf(record)).deadlineMs
  }

  judge(job: CronCheck): CheckResult {
    const nowMs = this.#deps.nowMs()
    const record = this.#recordOf(job)
    const { lastReport, lastSuccess } = record
    const last = this.#waitStartOf(record)
    const deadline = this.#deadlineOf(job, last)
    const { deadlineMs } = deadline
    const usualMs = cronDeadline(job, last, []).deadlineMs

    const metrics: CheckMetric[] = [
      [checkMetrics.deadline, deadlineMs / 1000],
      [checkMetrics.postponed, deadlineMs > usualMs ? (deadlineMs - usualMs) / 1000 : 0],
    ]
    if (nowMs > deadlineMs) {
      const dueMs = lastDueMs(job.timing, usualMs - job.graceMs, nowMs - job.graceMs)
      metrics.push(
        [checkMetrics.missed, Math.max(dueMs + job.graceMs, deadlineMs) / 1000],
        [checkMetrics.nextRun, nextRunFromMs(job.timing, job.graceMs, dueMs) / 1000],
      )
    }
    if (lastReport !== null) metrics.push([checkMetrics.lastReport, lastReport.atMs / 1000])
    if (lastSuccess !== null) metrics.push([checkMetrics.lastSuccess, lastSuccess.atMs / 1000])
    return { ...verdictOf(job, record, deadline, nowMs), metrics }
  }

  #waitStartOf({ id, sinceMs, lastReport, timing }: CronRecord): WaitStart {
    const change = timing?.change ?? null
    const hasChangedSince = change !== null && change.version > (lastReport?.version ?? -Infinity)
    if (hasChangedSince) return { atMs: this.#withoutFuture(id, change.atMs), isReport: false }
    return { atMs: this.#withoutFuture(id, lastReport?.atMs ?? sinceMs), isReport: lastReport !== null }
  }

  /** Corrects the start of a job's wait. One from a clock that was ahead must not delay the page. */
  #withoutFuture(id: string, recordedMs: number): number {
    const nowMs = Math.floor(this.#deps.nowMs())
    const known = this.#futureTimes.get(id)
    // The correction outlasts the recorded time, at which a late job would otherwise recover without a report
    if (known?.recordedMs === recordedMs && known.seenMs <= nowMs) return known.seenMs
    if (recordedMs <= nowMs) return recordedMs

    this.#futureTimes.set(id, { recordedMs, seenMs: nowMs })
    return nowMs
  }

  /**
   * Jobs may be reporting to other nodes, so a partition counts as a downtime. But those nodes may be dead, so it
   * postpones no deadline beyond `extensionMsMax` after its start.
   */
  #deadlineOf(job: Pick<CronCheck, 'timing' | 'graceMs'>, last: WaitStart): CronDeadline {
    const { downtimes, partitionedSinceMs, nowMs } = this.#deps
    const usual = cronDeadline(job, last, downtimes())
    const startMs = partitionedSinceMs()
    if (startMs === null) return usual

    const latestMs = startMs + extensionMsMax
    const partition = { startMs, endMs: Math.min(nowMs(), latestMs) }
    const { deadlineMs, mayBeLost } = cronDeadline(job, last, [...downtimes(), partition])
    return { deadlineMs: Math.max(usual.deadlineMs, Math.min(deadlineMs, latestMs)), mayBeLost }
  }

  #recordOf({ name, formerNames, tokenHash }: CronCheck): CronRecord {
    const id = `${formerNames[0] ?? name} ${tokenHash}`
    if (!this.#records.has(id))
      this.#change({ id, sinceMs: Math.floor(this.#deps.nowMs()), lastReport: null, lastSuccess: null })
    return this.#records.get(id)!
  }

  #change(record: CronRecord): void {
    this.merge(record)
    this.#deps.publish(record)
  }
}

/** The version of a record's last change. */
export function versionOf({ sinceMs, lastReport, timing }: CronRecord): number {
  return Math.max(lastReport?.version ?? sinceMs, timing?.version ?? -Infinity)
}

/** The time zone of an interval matters only on the days when its clocks change. */
function meanSameRuns(a: TimingOptions, b: TimingOptions): boolean {
  return a.every === b.every && a.schedule === b.schedule && (a.schedule === undefined || a.timezone === b.timezone)
}

/** All nodes choose the same report, in whichever order they get the two. */
function later(known: CronReport | null, other: CronReport | null): CronReport | null {
  if (known === null || other === null) return known ?? other
  const order = other.version - known.version || Math.abs(other.exitCode) - Math.abs(known.exitCode)
  return order > 0 ? other : known
}

function verdictOf(
  job: CronCheck,
  { sinceMs, lastReport }: CronRecord,
  deadline: CronDeadline,
  nowMs: number,
): Verdict {
  const isLate = nowMs > deadline.deadlineMs
  const late = (cause: string, detail: string): Verdict =>
    down(deadline.mayBeLost ? 'late, or reported while the server was down' : cause, detail)

  const schedule = `expected ${describeTiming(job.timing)}, with a grace of ${printDuration(job.graceMs)}`
  if (lastReport === null) {
    const detail = `no report since ${printIsoSeconds(sinceMs)}; ${schedule}`
    return isLate ? late('never reported', detail) : up(detail)
  }

  const reported = `last reported at ${printIsoSeconds(lastReport.atMs)}`
  if (lastReport.exitCode !== 0) return down(`exit code ${lastReport.exitCode}`, reported)
  return isLate ? late('late', `${reported}; ${schedule}`) : up(reported)
}
