// Keeps garbage within the memory that the process has left, as GOMEMLIMIT does in Go. After each full collection, V8
// lets a thread's heap and its buffers grow by some percentage before the next one. That percentage is a flag, which
// applies to all threads.
import { setFlagsFromString } from 'node:v8'
import { residentBytes } from '../resident-memory.ts'

/**
 * The assumed fastest growth of memory. The next check comes before such growth could use up a quarter of the free
 * memory, but within the bounds of `checkMs`.
 */
const growthBytesPerMs = 1 << 18
const checkMs = { min: 250, max: 5_000 }
/** The least growth between collections. With less, a thread would do little else than collect. */
const percentMin = 10
/**
 * Above this share of the limit, collections also shrink the spaces of young objects and compact the rest, which takes
 * longer.
 */
const shrinkAboveShare = 0.95

/**
 * To be called after the flags of heap-flags.js are set.
 * @param usualPercent the growth while there is plenty of memory.
 */
export function limitGarbage(limitBytes: number, usualPercent: number): void {
  if (limitBytes === Infinity) return

  // The flags that heap-flags.js has set equal those for a process that uses almost no memory
  const initialUsedBytes = 1
  let currentFlags = garbageFlags(limitBytes, initialUsedBytes, usualPercent)
  const check = (): void => {
    const usedBytes = residentBytes()
    const flags = garbageFlags(limitBytes, usedBytes, usualPercent)
    if (flags !== currentFlags) {
      currentFlags = flags
      setFlagsFromString(flags)
    }

    const safeMs = Math.floor((limitBytes - usedBytes) / 4 / growthBytesPerMs)
    setTimeout(check, Math.min(checkMs.max, Math.max(checkMs.min, safeMs))).unref()
  }
  setTimeout(check, checkMs.min).unref()
}

/** Garbage may take a third of the free memory. The rest is for series, scrapes and queries. */
export function garbageFlags(limitBytes: number, usedBytes: number, usualPercent: number): string {
  const affordablePercent = Math.floor((100 * (limitBytes - usedBytes)) / 3 / usedBytes)
  const percent = Math.min(usualPercent, Math.max(percentMin, affordablePercent))
  const sizeFlag = usedBytes > limitBytes * shrinkAboveShare ? '--optimize-for-size' : '--no-optimize-for-size'
  return `--heap-growing-percent=${percent} ${sizeFlag}`
}
