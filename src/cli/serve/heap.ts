// How V8 treats the heap of a server, once that has loaded its code.
import { limitGarbage } from '../../ports/node/garbage-limit.ts'
import { growthPercent, setHeapFlags, setSmallHeapFlags } from '../../ports/node/heap-flags.js'

const smallLimitBytes = 2 ** 31

export function tuneHeap({ limitBytes }: Readonly<{ limitBytes: number }>): void {
  setHeapFlags()
  // By default, V8 lets each thread keep more than a hundred megabytes of garbage
  if (limitBytes <= smallLimitBytes) setSmallHeapFlags()
  limitGarbage(limitBytes, growthPercent)
}
