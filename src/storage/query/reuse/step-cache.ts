// The kept results of one storage worker, within a fixed size.
//
// A query that has been repeated keeps its entry until it is no longer asked. Only queries that were seen once make
// room for others. Evicting the least recently used entry instead would leave a dashboard that does not fit without any
// reuse, because each panel would evict the next one.
import { cacheBytes, memoryBudget } from '../../../core/base/memory/memory-budget.ts'
import { keyBytes } from '../../../core/base/query-memory/estimate.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { WorkerSetup } from '../../shards/shared/worker-protocol.ts'
import { KeptSteps, type Matrix, type Provenance } from './kept-steps.ts'

/** For all workers together, if memory is plentiful. */
const usualBytes = 32 << 20
/** Long enough for a dashboard that is refreshed every five minutes. */
const idleMsMax = 10 * 60_000
/** The result of a cheaper query is kept only when the query is repeated, because most never are. */
const samplesKeptAtOnce = 100_000
/** One in this many reuses is checked. A prime, so that the checks do not always meet the same panel. */
const reusesPerCheck = 101

/** `steps` is null if the query has only been seen. */
type Entry = Readonly<{ steps: KeptSteps | null; bytes: number; usedMs: number }>

export class StepCache {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #bytesMax: number
  /** The oldest entry comes first. */
  readonly #seenOnce = new Map<string, Entry>()
  readonly #repeated = new Map<string, Entry>()
  #seenOnceBytes = 0
  #repeatedBytes = 0
  #reuses = 0

  constructor(
    clock: Pick<Clock, 'monotonicMs'>,
    { memory = memoryBudget(Infinity), workers = 1 }: Pick<WorkerSetup, 'memory' | 'workers'>,
  ) {
    this.#clock = clock
    this.#bytesMax = cacheBytes(memory, 'keptSteps', usualBytes) / workers
  }

  get bytes(): number {
    return this.#seenOnceBytes + this.#repeatedBytes
  }

  /** The caller must release the steps. */
  hold(key: string): KeptSteps | null {
    const steps = (this.#repeated.get(key) ?? this.#seenOnce.get(key))?.steps ?? null
    steps?.hold()
    return steps
  }

  /** Counts a query that can reuse steps. Returns true if it is to check them instead. */
  takeCheck(): boolean {
    return ++this.#reuses % reusesPerCheck === 0
  }

  /** Replaces what is known of a query. */
  keep(key: string, result: Matrix, provenance: Provenance): void {
    const isRepeated = this.#repeated.has(key) || this.#seenOnce.has(key)
    this.drop(key)
    const isWorthKeeping = isRepeated || provenance.cost.samplesRead >= samplesKeptAtOnce
    const bytes = keyBytes(key) + (isWorthKeeping ? KeptSteps.sizeOf(result, provenance) : 0)
    if (!this.#makeRoom(bytes)) return

    const steps = isWorthKeeping ? new KeptSteps(result, provenance) : null
    const entry = { steps, bytes, usedMs: this.#clock.monotonicMs() }
    if (isRepeated) {
      this.#repeated.set(key, entry)
      this.#repeatedBytes += bytes
    } else {
      this.#seenOnce.set(key, entry)
      this.#seenOnceBytes += bytes
    }
  }

  drop(key: string): void {
    const repeated = this.#repeated.get(key)
    const seenOnce = this.#seenOnce.get(key)
    this.#repeatedBytes -= repeated?.bytes ?? 0
    this.#seenOnceBytes -= seenOnce?.bytes ?? 0
    this.#repeated.delete(key)
    this.#seenOnce.delete(key)
    repeated?.steps?.release()
    seenOnce?.steps?.release()
  }

  /** To be called now and then: drops the queries that are no longer asked. */
  trim(): void {
    const nowMs = this.#clock.monotonicMs()
    for (const entries of [this.#seenOnce, this.#repeated])
      for (const [key, { usedMs }] of entries) if (nowMs - usedMs > idleMsMax) this.drop(key)
  }

  /** False if there cannot be room. One result must not take more than a quarter. */
  #makeRoom(bytes: number): boolean {
    if (bytes > this.#bytesMax / 4 || this.#repeatedBytes + bytes > this.#bytesMax) return false
    for (const key of this.#seenOnce.keys()) {
      if (this.bytes + bytes <= this.#bytesMax) break
      this.drop(key)
    }
    return true
  }
}
