// Triggers V8's garbage collection, without the process having been started with --expose-gc.
import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { keepingCompiledCode } from './keep-compiled-code.ts'

let collect: ((options?: object) => void) | undefined

/**
 * Larger heaps are not shrunk. Shrinking stops the thread for 2 to 3 ms for each megabyte of live objects, and would
 * gain little compared with the size of such a heap.
 */
const shrunkHeapBytesMax = 128 << 20

/** The memory of this thread's buffers, including the dead ones that V8 has yet to free. */
export const bufferBytes = (): number => getHeapStatistics().external_memory

/**
 * Runs a full garbage collection in this thread. It takes some milliseconds for each ten megabytes of living objects.
 * @param mode `shrink` also compacts a small heap, and returns its free pages to the system. V8 otherwise keeps them.
 */
export function collectGarbage(mode?: 'shrink'): void {
  if (collect === undefined) {
    // A context that is created while the flag is set has the function `gc`. The flag is reset at once, because V8
    // accepts cached code only with the flags that it was compiled with. Flags apply to all threads, so another thread
    // may reset this one too early. `collect` then stays undefined, and the next call tries again.
    setFlagsFromString('--expose-gc')
    collect = runInNewContext('globalThis.gc') as (() => void) | undefined
    setFlagsFromString('--no-expose-gc')
  }
  if (mode === undefined) keepingCompiledCode(() => collect?.())
  else if (getHeapStatistics().used_heap_size <= shrunkHeapBytesMax)
    collect?.({ type: 'major', execution: 'sync', flavor: 'last-resort' })
}
