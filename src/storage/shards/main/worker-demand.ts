// Decides how many storage workers a node needs. Each costs memory, compiles the same code and takes part in every
// query, so a node has one until series, waiting queries or a backlog of records call for more.
//
// For series and records, the number rises at once; for queries, after some seconds of slow ones (slow-queries.ts).
// It falls after an idle time, which doubles whenever a reduction turns out too early. Two needs are tracked, and the
// larger one counts:
// - `bursts`, such as queries or a backfill, have a short idle time.
// - `ingestion`, for series and recurring backlogs of records, has a long one.
//
// Load is measured over short windows of time (worker-load.ts). A task is a query's request or a batch of records.
import { hourMs } from '../../../core/base/time/units.ts'
import { SlowQueries } from './slow-queries.ts'
import type { LoadWindow } from './worker-load.ts'

/** Up to this number of series, one worker keeps up, and starts within about a second. */
export const seriesOfOneWorker = 500_000
/** Beyond that, the series that each worker gets if there are enough cores. */
const seriesPerWorker = 125_000
/** Workers are saturated if they have work for this share of a window. */
const saturatedShare = 0.8
/**
 * Load adds workers only if a task takes at least this long. Dividing a query of a few milliseconds among workers
 * multiplies its cost, and even twenty such queries at a time stay below this limit.
 */
const slowTaskMs = { query: 1_000, records: 200 }
/** Queries wait for each other if each worker has this many on average. */
const queuedQueriesMin = 2
/** Workers that apply records for this share of a window are overloaded by these, even if queries take longer. */
const ingestingShare = 1 / 3
/** Workers stay while they have at least this share of the work or the series that would add them. */
const keptShare = 0.5
/**
 * The first scrapes create all series with code that is not optimized yet. So the first few windows with a backlog are
 * ignored.
 */
export const coldBacklogsMax = 3
/** Backlogs within this time after the first one are the same burst. */
const burstMs = 60_000
/**
 * How much of a core must be idle for more workers to help. Less will do if queries wait for each other, because their
 * first seconds also keep V8's compiler busy.
 */
const idleCoresMin = { usual: 0.5, queued: 0.25 }
/** How long workers must be unneeded before they are removed: at first, and at most after doubling. */
export const idleMs = {
  ingestion: { first: 30 * 60_000, max: 8 * hourMs },
  bursts: { first: 3 * 60_000, max: 12 * 60_000 },
}

export type WorkerLimits = Readonly<{ workersMax: number; shards: number; cores: number }>

/**
 * The fewest workers that do as well as `wanted`, within the limits. A query takes as long as the worker with the most
 * shards.
 */
export function usefulWorkers(wanted: number, { workersMax, shards }: WorkerLimits): number {
  const allowed = Math.max(1, Math.min(wanted, workersMax, shards))
  const shardsPerWorker = Math.ceil(shards / allowed)
  return Math.ceil(shards / shardsPerWorker)
}

export function workersForSeries(series: number, limits: WorkerLimits): number {
  return series <= seriesOfOneWorker ? 1 : usefulWorkers(powerOfTwoAtLeast(series / seriesPerWorker), limits)
}

/** The workers to keep for a load of so many cores: so many that each is busy for at most a quarter of the time. */
function workersForLoad(cores: number, limits: WorkerLimits): number {
  const isLight = cores < keptShare * saturatedShare
  return isLight ? 1 : usefulWorkers(powerOfTwoAtLeast(4 * cores), limits)
}

const powerOfTwoAtLeast = (minimum: number): number => 2 ** Math.ceil(Math.log2(Math.max(1, minimum)))

export class WorkerDemand {
  /** The cause of the last change of `wanted`. */
  reason: 'series' | 'load' | 'idle' = 'idle'
  readonly #ingestion: Need
  readonly #bursts: Need
  /** Added workers would not be kept between queries that are further apart. */
  readonly #slowQueries = new SlowQueries(idleMs.bursts.max)
  /** The number of windows so far in which records had a backlog. */
  #backlogWindows = 0
  /** The time of the first backlog after the ignored ones, or after a long time without any; Infinity until then. */
  #firstBacklogMs = Infinity
  #lastBacklogMs = -Infinity

  constructor(workers: number, nowMs: number) {
    this.#ingestion = new Need(workers, idleMs.ingestion, nowMs)
    this.#bursts = new Need(1, idleMs.bursts, nowMs)
  }

  /** The number of workers that the node should have. */
  get wanted(): number {
    return Math.max(this.#ingestion.workers, this.#bursts.workers)
  }

  /** Whether `wanted` will rise as soon as the load pauses. `noteSeries` detects that. */
  get awaitsLull(): boolean {
    return this.#slowQueries.awaitsLull
  }

  /** The number that it should start with next time. */
  get wantedAtStart(): number {
    return this.#ingestion.workers
  }

  /**
   * Takes one window of measurements. `busy` is the mean number of workers that had work, and `cores` the mean number
   * of cores that the process used. `slowestMs` has the duration of the longest task of each kind.
   * @param workers the number that ran during the window.
   */
  noteLoad(window: LoadWindow, workers: number, limits: WorkerLimits, nowMs: number): void {
    const { busy, cores, applying, queries, slowestMs } = window
    // Busy workers count only as far as the CPU usage confirms it. Those that wait for a disk or for a core gain
    // nothing from more threads
    const effectiveWorkers = Math.min(busy, cores / saturatedShare)
    const isSaturated = effectiveWorkers >= workers * saturatedShare
    const hasSlowTask = slowestMs.query >= slowTaskMs.query || slowestMs.records >= slowTaskMs.records
    const isOverloaded = isSaturated && hasSlowTask

    // Records are the cause only if they were slower than all queries. Otherwise they may just have waited behind one
    const isBacklog = isOverloaded && slowestMs.records > slowestMs.query
    if (isBacklog) {
      this.#backlogWindows++
      if (this.#backlogWindows <= coldBacklogsMax) return
      // No idle time would keep the workers between backlogs that are this far apart, so each is a burst of its own
      if (nowMs - this.#lastBacklogMs > idleMs.ingestion.max) this.#firstBacklogMs = nowMs
      this.#lastBacklogMs = nowMs
    }

    // Overload raises one need to the maximum: `ingestion` if backlogs recur, and otherwise `bursts`
    const isRecurringBacklog = isBacklog && nowMs - this.#firstBacklogMs > burstMs
    if (isOverloaded) {
      this.#slowQueries.noteOverload(nowMs)
      // Records need no merging, so more workers always apply them sooner. That also helps the queries between them
      const isIngesting = isBacklog || applying >= workers * ingestingShare
      const isQueued = queries >= workers * queuedQueriesMin
      const idleCores = limits.cores - cores
      const needsMore =
        (isIngesting && idleCores > idleCoresMin.usual) ||
        (idleCores > idleCoresMin[isQueued ? 'queued' : 'usual'] &&
          this.#slowQueries.count({ endMs: nowMs, isQueued }, limits.cores))
      if (needsMore) this.#raiseForLoad(isRecurringBacklog ? this.#ingestion : this.#bursts, limits, nowMs)
    }

    const stillNeeded = isOverloaded ? workers : workersForLoad(effectiveWorkers, limits)
    for (const need of [this.#ingestion, this.#bursts]) need.keep(stillNeeded, nowMs)
  }

  #raiseForLoad(need: Need, limits: WorkerLimits, nowMs: number): void {
    this.#slowQueries.reset()
    const hasRisen = need.raise(usefulWorkers(Infinity, limits), nowMs)
    if (hasRisen) this.reason = 'load'
  }

  /** Must be called regularly, because it also reduces `wanted`. */
  noteSeries(series: number, limits: WorkerLimits, nowMs: number): void {
    if (this.#slowQueries.isDue(nowMs)) this.#raiseForLoad(this.#bursts, limits, nowMs)

    const wantedBefore = this.wanted
    this.#ingestion.raise(workersForSeries(series, limits), nowMs)
    this.#ingestion.keep(workersForSeries(series / keptShare, limits), nowMs)
    for (const need of [this.#ingestion, this.#bursts]) need.reduceIfIdle(nowMs)
    if (this.wanted !== wantedBefore) this.reason = this.wanted > wantedBefore ? 'series' : 'idle'
  }
}

type IdleBounds = Readonly<{ first: number; max: number }>

/** The workers that one kind of work has called for. */
class Need {
  workers: number
  readonly #boundsMs: IdleBounds
  /** When all these workers were last needed. */
  #allNeededAtMs: number
  /** The most workers that have been needed since then. A reduction goes down to this number. */
  #peakSinceAllNeeded = 1
  #idleMs: number
  #reducedAtMs = -Infinity

  constructor(workers: number, boundsMs: IdleBounds, nowMs: number) {
    this.workers = workers
    this.#boundsMs = boundsMs
    this.#idleMs = boundsMs.first
    this.#allNeededAtMs = nowMs
  }

  /** Returns whether the number has risen. */
  raise(workers: number, nowMs: number): boolean {
    if (workers <= this.workers) return false
    const { first, max } = this.#boundsMs
    const wasReducedTooEarly = nowMs - this.#reducedAtMs < max
    this.#idleMs = wasReducedTooEarly ? Math.min(2 * this.#idleMs, max) : first
    this.#set(workers, nowMs)
    return true
  }

  /** Notes how many workers are needed now. This can delay or limit a reduction, but never adds workers. */
  keep(workers: number, nowMs: number): void {
    if (workers >= this.workers) this.#set(this.workers, nowMs)
    else this.#peakSinceAllNeeded = Math.max(this.#peakSinceAllNeeded, workers)
  }

  reduceIfIdle(nowMs: number): void {
    if (this.workers === 1 || nowMs - this.#allNeededAtMs < this.#idleMs) return
    this.#reducedAtMs = nowMs
    this.#set(this.#peakSinceAllNeeded, nowMs)
  }

  #set(workers: number, nowMs: number): void {
    this.workers = workers
    this.#allNeededAtMs = nowMs
    this.#peakSinceAllNeeded = 1
  }
}
