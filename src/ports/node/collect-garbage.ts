import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

let collect: (() => void) | undefined

/** The memory of this thread's buffers, including the dead ones that V8 has yet to free. */
export const bufferBytes = (): number => getHeapStatistics().external_memory

/** Runs a full garbage collection in this thread. It takes some milliseconds for each ten megabytes of living objects. */
export function collectGarbage(): void {
  if (collect === undefined) {
    // The flag is taken back at once, because V8 accepts compiled code only with the flags that it was compiled with. Flags apply to all
    // threads, so another thread may take it back too early: then the next call tries again.
    setFlagsFromString('--expose-gc')
    collect = runInNewContext('globalThis.gc') as (() => void) | undefined
    setFlagsFromString('--no-expose-gc')
  }
  collect?.()
}
