// Tunes V8's garbage collection to the memory limit of a server. Called after the server has loaded its code.
import { limitGarbage } from '../../core/ports/node/garbage/garbage-limit.ts'
import { growthPercent, setHeapFlags, setSmallHeapFlags } from '../../core/ports/node/heap-flags.js'

const smallLimitBytes = 2 * 1024 ** 3

export function tuneHeap({ limitBytes }: Readonly<{ limitBytes: number }>): void {
  setHeapFlags()
  // By default, V8 lets each thread keep more than a hundred megabytes of garbage
  if (limitBytes <= smallLimitBytes) setSmallHeapFlags()
  // `growthPercent` is the usual growth of the heap between collections. Near the limit, they come earlier
  limitGarbage(limitBytes, growthPercent)
}
