// Limits the memory of a thread's many small caches, which belong to modules or to compiled rules. They are plain Maps.
// Caches of one kind share an allowance of bytes, and all are emptied when it is used up. Unlike LRU, this needs no
// bookkeeping for a hit, and a working set that does not fit costs about what it would without a cache.
//
// The thread's other small limits are set here too: for label values, pools of buffers, and compiling a query.
import { clientBytes, compileLimit } from './client-memory.ts'
import { cacheBytes, type MemoryBudget } from './memory-budget.ts'

/** An entry of a Map, and the header of its key. */
const entryBytes = 64
/** An entry that would take a larger share of an allowance is not stored. */
const entryShareMax = 1 / 8

/** A limit of bytes that several caches share. */
export class CacheAllowance {
  bytesMax: number
  bytes = 0
  readonly #nonEmptyCaches = new Set<Map<string, unknown>>()

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax
  }

  /**
   * Stores a new entry in one of the caches, unless it is very large. Returns `value` in either case.
   * @param valueBytes about the memory that the value holds.
   */
  keep<T>(cache: Map<string, T>, key: string, value: T, valueBytes = 0): T {
    const bytes = entryBytes + key.length + valueBytes
    if (bytes > this.bytesMax * entryShareMax) return value
    if (this.bytes + bytes > this.bytesMax) this.clear()
    if (cache.size === 0) this.#nonEmptyCaches.add(cache)
    this.bytes += bytes
    cache.set(key, value)
    return value
  }

  resize(bytesMax: number): void {
    this.bytesMax = bytesMax
    if (this.bytes > bytesMax) this.clear()
  }

  clear(): void {
    for (const cache of this.#nonEmptyCaches) cache.clear()
    this.#nonEmptyCaches.clear()
    this.bytes = 0
  }
}

/** The size of each kind of cache in `threadCaches` if memory is plentiful. `spare` is for a pool of unused buffers. */
export const usualBytes = { compiled: 16 << 20, results: 16 << 20, selections: 8 << 20, spare: 64 << 20 }
/** The minimum sizes, which a small server's rules and dashboards need. They count as the budget's fixed overhead. */
const minimumBytes = { compiled: 3 << 20, results: 1 << 20, selections: 512 << 10, spare: 1 << 20 }

export const threadCaches = {
  /** Syntax trees, matchers and regular expressions. */
  compiled: new CacheAllowance(usualBytes.compiled),
  /** The results of regular expressions for label values. */
  results: new CacheAllowance(usualBytes.results),
  /** The series that selectors have found in blocks, and their unions. */
  selections: new CacheAllowance(usualBytes.selections),
  /** Limits the strings that a head has decoded from its label values. */
  labelValueBytesMax: Infinity,
  /** Limits each pool of unused buffers that are kept for the next scrape or request. */
  spareBytesMax: usualBytes.spare,
}

/** Sets this thread's limits from the memory budget. To be called by the main thread and by each storage worker. */
export function limitThreadCaches(budget: MemoryBudget, workers: number): void {
  const kinds = ['compiled', 'results', 'selections'] as const
  const wholeShare = (cache: 'patterns' | 'labelValues'): number => cacheBytes(budget, cache, Infinity)

  // The share named `patterns` pays for all three kinds, in each worker and in the main thread
  const threads = workers + 1
  const bytesPerKind = wholeShare('patterns') / threads / kinds.length
  for (const kind of kinds) threadCaches[kind].bytesMax = Math.min(usualBytes[kind], minimumBytes[kind] + bytesPerKind)

  // Clients send the queries and patterns, so compiling one may take as much memory as their requests
  compileLimit.bytesMax = clientBytes(budget.limitBytes, 'requests')

  // Only storage workers have a head
  threadCaches.labelValueBytesMax = wholeShare('labelValues') / workers
  // Unused buffers may keep only a small part of the memory that running scrapes need
  threadCaches.spareBytesMax = Math.min(usualBytes.spare, minimumBytes.spare + budget.scrapeBytes / 8)
}
