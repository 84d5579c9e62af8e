// The results of range queries that one storage worker keeps, within a fixed size, so that the next refresh of a query
// can reuse its older steps.
//
// The result of a query that is being refreshed is never evicted. Otherwise a dashboard that does not fit would get no
// reuse at all, because each panel would evict the next one. All other entries make room, the least recently used
// first: those of queries that were asked only once, or that have missed two refreshes.
import { cacheBytes, memoryBudget } from '../../../core/base/memory/memory-budget.ts'
import { keyBytes } from '../../../core/base/query-memory/estimate.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { WorkerSetup } from '../../shards/shared/worker-protocol.ts'
import { KeptSteps, type Matrix, type ResultMetadata } from './kept-steps.ts'
import type { Reason } from './reasons.ts'

/** For all workers together, if memory is plentiful. */
const cacheBytesDefault = 32 * 1024 * 1024
/** The share of the cache that one result may take. */
const resultShareMax = 1 / 4
/** Long enough for a dashboard that is refreshed every five minutes. */
const idleMsMax = 10 * 60_000
/** Grafana's shortest refresh interval. A quicker repetition comes from an equal panel, or from another viewer. */
const intervalMsMin = 5_000
const missedRefreshesMax = 2
/** The result of a cheaper query is kept only when the query is repeated, because most never are. */
const expensiveSamplesMin = 100_000
/** One in this many reuses is checked. A prime, so that the checks do not always meet the same panel. */
const reusesPerCheck = 101

type Entry = Readonly<{
  /** Null if the entry only records that the query was asked. */
  steps: KeptSteps | null
  /** Whether the last evaluation was divided into slices of time, whose results are not kept. */
  wasSliced: boolean
  bytes: number
  usedMs: number
  /** The estimated time between refreshes; null if the query was asked only once. */
  intervalMs: number | null
}>

export class StepCache {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #bytesMax: number
  /** The least recently used entry comes first. */
  readonly #entries = new Map<string, Entry>()
  #bytes = 0
  #reuses = 0

  constructor(
    clock: Pick<Clock, 'monotonicMs'>,
    { memory = memoryBudget(Infinity), workers = 1 }: Pick<WorkerSetup, 'memory' | 'workers'>,
  ) {
    this.#clock = clock
    this.#bytesMax = cacheBytes(memory, 'keptSteps', cacheBytesDefault) / workers
  }

  get bytes(): number {
    return this.#bytes
  }

  /** The caller must release the steps. */
  hold(key: string): KeptSteps | null {
    const steps = this.#entries.get(key)?.steps ?? null
    steps?.hold()
    return steps
  }

  /** Counts a query that can reuse steps. Returns true if it is to evaluate them anyway, as a check. */
  takeCheck(): boolean {
    this.#reuses++
    return this.#reuses % reusesPerCheck === 0
  }

  /** Records a request for a query, and keeps its result if that is worthwhile and fits. */
  keep(key: string, result: Matrix, metadata: ResultMetadata): void {
    const entry = this.#takeEntry(key)
    const isRepeated = entry.intervalMs !== null
    if (isRepeated || metadata.cost.samplesRead >= expensiveSamplesMin) {
      const bytes = entry.bytes + KeptSteps.sizeOf(result, metadata)
      if (this.#makeRoom(bytes)) return this.#add(key, { ...entry, bytes, steps: new KeptSteps(result, metadata) })
    }
    // Record only that the query was asked
    if (this.#makeRoom(entry.bytes)) this.#add(key, entry)
  }

  /**
   * Records a request for a query that was evaluated in slices of time, for `whyMissing`. The run that explains a query
   * is never sliced, so it could not find this reason by itself.
   */
  noteSliced(key: string): void {
    const entry = this.#takeEntry(key)
    if (this.#makeRoom(entry.bytes)) this.#add(key, { ...entry, wasSliced: true })
  }

  /** Why the cache has no steps of a query with this result. */
  whyMissing(key: string, result: Matrix, metadata: ResultMetadata): Reason {
    if (this.#entries.get(key)?.wasSliced === true) return 'sliced'
    const bytes = keyBytes(key) + KeptSteps.sizeOf(result, metadata)
    if (this.#isTooLarge(bytes)) return 'tooLarge'
    return this.#evictionsFor(bytes) === null ? 'cacheFull' : 'notKept'
  }

  drop(key: string): void {
    const entry = this.#entries.get(key)
    if (entry === undefined) return
    this.#entries.delete(key)
    this.#bytes -= entry.bytes
    entry.steps?.release()
  }

  /** To be called now and then: drops the queries that are no longer asked. */
  trim(): void {
    const nowMs = this.#clock.monotonicMs()
    for (const [key, { usedMs }] of this.#entries) if (nowMs - usedMs > idleMsMax) this.drop(key)
  }

  /** Removes a query's entry, and returns its successor for a request at this time, without steps. */
  #takeEntry(key: string): Entry {
    const usedMs = this.#clock.monotonicMs()
    const previous = this.#entries.get(key)
    this.drop(key)
    const intervalMs = previous === undefined ? null : estimateIntervalMs(previous, usedMs)
    return { steps: null, wasSliced: false, bytes: keyBytes(key), usedMs, intervalMs }
  }

  #add(key: string, entry: Entry): void {
    this.#entries.set(key, entry)
    this.#bytes += entry.bytes
  }

  #isTooLarge(bytes: number): boolean {
    return bytes > this.#bytesMax * resultShareMax
  }

  /** Returns false, and evicts nothing, if there cannot be room. */
  #makeRoom(bytes: number): boolean {
    if (this.#isTooLarge(bytes)) return false
    const evictedKeys = this.#evictionsFor(bytes)
    if (evictedKeys === null) return false

    for (const key of evictedKeys) this.drop(key)
    return true
  }

  /** The entries that must go so that `bytes` more fit; null if too few may go. */
  #evictionsFor(bytes: number): string[] | null {
    const nowMs = this.#clock.monotonicMs()
    const keys: string[] = []
    let excessBytes = this.#bytes + bytes - this.#bytesMax
    for (const [key, entry] of this.#entries) {
      if (excessBytes <= 0) break
      if (entry.steps !== null && isBeingRefreshed(entry, nowMs)) continue
      keys.push(key)
      excessBytes -= entry.bytes
    }
    return excessBytes <= 0 ? keys : null
  }
}

/**
 * Several viewers of a dashboard cause short and long pauses in turn, and the long ones matter. So the estimate rises
 * to a longer pause at once, but falls only as fast as time passes.
 */
function estimateIntervalMs({ usedMs, intervalMs }: Entry, nowMs: number): number {
  const pauseMs = nowMs - usedMs
  return Math.max(intervalMsMin, pauseMs, (intervalMs ?? 0) - pauseMs)
}

function isBeingRefreshed({ usedMs, intervalMs }: Entry, nowMs: number): boolean {
  return intervalMs !== null && nowMs - usedMs <= missedRefreshesMax * intervalMs
}
