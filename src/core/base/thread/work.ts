// Records what the thread is doing, so that src/core/ports/node/loop-watch.ts can name the work that blocks the event
// loop. Costs little if nobody listens.
import { publishWork } from './progress.ts'

let listener: ((kind: string, detail: string) => void) | null = null

/**
 * To be called at the beginning of a callback that may take long, and of long work within one.
 * All work until the next call is attributed to it.
 * @param kind one of a few kinds, which becomes the label of a metric.
 * @param detail identifies the work in the log.
 */
export function noteWork(kind: string, detail = ''): void {
  // Writes the name to shared memory, where another thread can read it if this one gets stuck
  publishWork(kind, detail)
  if (listener !== null) listener(kind, detail)
}

/** Sets the one listener that `noteWork` calls; null removes it. */
export function onWork(newListener: ((kind: string, detail: string) => void) | null): void {
  listener = newListener
}
