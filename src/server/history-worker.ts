import type { WorkerEntry } from '../core/ports/compute.ts'

/**
 * The program of the thread that reads the bucket. It is imported here only if it runs inline; a thread loads it by
 * itself.
 */
export const historyWorker: WorkerEntry = {
  // Built programs are in the same places as the sources, as CommonJS
  module: new URL(import.meta.url.endsWith('.ts') ? './history-thread.ts' : '../history-thread.cjs', import.meta.url),
  inline: async (port, setup) => (await import('./history-thread.ts')).worker(port, setup),
}
