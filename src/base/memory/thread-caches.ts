// Limits the memory of a thread's many small caches, which belong to modules or to compiled rules. They are plain Maps.
// Caches of one kind share an allowance of bytes, and all are emptied when it is used up. Unlike LRU, this needs no
// bookkeeping for a hit, and a working set that does not fit costs about what it would without a cache.
import { clientBytes, compileLimit } from './client-memory.ts'
import { cacheBytes, type MemoryBudget } from './memory-budget.ts'

/** An entry of a Map, and the header of its key. */
const entryBytes = 64

export class CacheAllowance {
  bytesMax: number
  bytes = 0
  /** The caches that have entries. */
  readonly #filled = new Set<Map<string, unknown>>()

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax
  }

  /**
   * Stores a new entry in one of the caches, unless it is very large.
   * @param valueBytes about the memory that the value holds.
   */
  keep<T>(cache: Map<string, T>, key: string, value: T, valueBytes = 0): T {
    const bytes = entryBytes + key.length + valueBytes
    if (bytes > this.bytesMax / 8) return value
    if (this.bytes + bytes > this.bytesMax) this.clear()
    if (cache.size === 0) this.#filled.add(cache)
    this.bytes += bytes
    cache.set(key, value)
    return value
  }

  clear(): void {
    for (const filled of this.#filled) filled.clear()
    this.#filled.clear()
    this.bytes = 0
  }
}

/** The allowances if memory is plentiful. */
const usualBytes = { compiled: 16 << 20, results: 16 << 20, selections: 8 << 20, spare: 64 << 20 }
/** The minimum, which a small server's rules and dashboards need. The memory budget counts it for the runtime. */
const leastBytes = { compiled: 3 << 20, results: 1 << 20, selections: 512 << 10, spare: 1 << 20 }

export const threadCaches = {
  /** Syntax trees, matchers and regular expressions. */
  compiled: new CacheAllowance(usualBytes.compiled),
  /** The results of regular expressions for label values. */
  results: new CacheAllowance(usualBytes.results),
  /** The series that selectors have found in blocks, and their unions. */
  selections: new CacheAllowance(usualBytes.selections),
  /** For the strings that a head has made of its label values. */
  labelValueBytesMax: Infinity,
  /** For each pool of buffers that wait for the next scrape or request. */
  spareBytesMax: usualBytes.spare,
}

/** Sets this thread's limits from the memory budget. To be called by the main thread and by each storage worker. */
export function limitThreadCaches(budget: MemoryBudget, workers: number): void {
  const kinds = ['compiled', 'results', 'selections'] as const
  // The budget's part for patterns is divided evenly among the threads (the workers and the main one), and the kinds
  const patternBytes = cacheBytes(budget, 'patterns', Infinity) / (workers + 1) / kinds.length
  for (const kind of kinds) threadCaches[kind].bytesMax = Math.min(usualBytes[kind], leastBytes[kind] + patternBytes)
  compileLimit.bytesMax = clientBytes(budget.limitBytes, 'requests')

  // Only storage workers have a head
  threadCaches.labelValueBytesMax = cacheBytes(budget, 'labelValues', Infinity) / workers
  threadCaches.spareBytesMax = Math.min(usualBytes.spare, leastBytes.spare + budget.scrapeBytes / 8)
}
