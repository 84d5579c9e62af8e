// Decides how many storage workers a node needs. Each costs memory, compiles the same code and takes part in every query, so a node has
// one until series, waiting queries or a backlog of records call for more.
//
// The number rises at once, and falls only after a long time without need. That time doubles whenever a reduction turns out too early.
import type { LoadWindow } from './worker-load.ts'

/** Up to this number of series, one worker keeps up, and starts within about a second. */
const seriesOfOneWorker = 500_000
/** Beyond that, the series that each worker gets if there are enough cores. */
const seriesPerWorker = 125_000
/** Workers are saturated if they have work for this share of a window. */
const saturatedShare = 0.8
/**
 * Shorter waits are not worth more threads. A query of a few milliseconds costs several times as much when it is divided among workers,
 * and with twenty of them at a time, one takes a second only if they are much larger.
 */
const slowMs = { query: 1_000, records: 200 }
/** Workers stay while they have at least this share of the work or the series that would add them. */
const keptShare = 0.5
export const idleMs = { first: 30 * 60_000, max: 8 * 3_600_000 }

export type WorkerLimits = Readonly<{ workersMax: number; shards: number; cores: number }>

/** The fewest workers that do as well as `wanted`, within the limits. A query takes as long as the worker with the most shards. */
export function usefulWorkers(wanted: number, { workersMax, shards }: WorkerLimits): number {
  return Math.ceil(shards / Math.ceil(shards / Math.max(1, Math.min(wanted, workersMax, shards))))
}

export function workersForSeries(series: number, limits: WorkerLimits): number {
  return series <= seriesOfOneWorker ? 1 : usefulWorkers(powerOfTwo(series / seriesPerWorker), limits)
}

/** The workers that a load of so many cores keeps: enough to be busy for a quarter of the time. */
function workersForLoad(cores: number, limits: WorkerLimits): number {
  return cores < keptShare * saturatedShare ? 1 : usefulWorkers(powerOfTwo(4 * cores), limits)
}

const powerOfTwo = (least: number): number => 2 ** Math.ceil(Math.log2(Math.max(1, least)))

export class WorkerDemand {
  /** The number of workers that the node should have. */
  wanted: number
  /** The cause of the last change of `wanted`. */
  reason: 'series' | 'load' | 'idle' = 'idle'
  /** When all wanted workers were last needed, and the most that have been needed since. */
  #neededMs: number
  #neededSince = 1
  #idleMs = idleMs.first
  #reducedMs = -Infinity

  constructor(workers: number, nowMs: number) {
    this.wanted = workers
    this.#neededMs = nowMs
  }

  /** @param workers the number that ran during the window. */
  noteLoad({ busy, cores, slowestMs }: LoadWindow, workers: number, limits: WorkerLimits, nowMs: number): void {
    // Workers that wait for a disk, or for other programs to leave them a core, gain nothing from more threads
    const running = Math.min(busy, cores / saturatedShare)
    const hasIdleCore = cores < limits.cores - 0.5
    const isShort = running >= workers * saturatedShare && (slowestMs.query >= slowMs.query || slowestMs.records >= slowMs.records)
    if (isShort && hasIdleCore) this.#raise(usefulWorkers(Infinity, limits), 'load', nowMs)
    this.#keep(isShort ? workers : workersForLoad(running, limits), nowMs)
  }

  /** Must be called regularly, because it also reduces `wanted`. */
  noteSeries(series: number, limits: WorkerLimits, nowMs: number): void {
    this.#raise(workersForSeries(series, limits), 'series', nowMs)
    this.#keep(workersForSeries(series / keptShare, limits), nowMs)
    if (nowMs - this.#neededMs < this.#idleMs) return
    this.#reducedMs = nowMs
    this.#set(this.#neededSince, 'idle', nowMs)
  }

  #raise(workers: number, reason: 'series' | 'load', nowMs: number): void {
    if (workers <= this.wanted) return
    this.#idleMs = nowMs - this.#reducedMs < idleMs.max ? Math.min(2 * this.#idleMs, idleMs.max) : idleMs.first
    this.#set(workers, reason, nowMs)
  }

  #keep(workers: number, nowMs: number): void {
    if (workers >= this.wanted) this.#set(this.wanted, this.reason, nowMs)
    else this.#neededSince = Math.max(this.#neededSince, workers)
  }

  #set(workers: number, reason: WorkerDemand['reason'], nowMs: number): void {
    this.wanted = workers
    this.reason = reason
    this.#neededMs = nowMs
    this.#neededSince = 1
  }
}
