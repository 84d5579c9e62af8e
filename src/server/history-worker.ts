import type { WorkerEntry } from '../core/ports/compute.ts'

/** False in the build, which is CommonJS. */
const runsFromSource = import.meta.url.endsWith('.ts')

/**
 * Says where the code of the thread that accesses the bucket is. A real thread loads `module` by itself. `inline` is
 * for running the same code on the main thread, and imports it only then.
 */
export const historyWorker: WorkerEntry = {
  module: new URL(runsFromSource ? './history-thread.ts' : '../history-thread.cjs', import.meta.url),
  inline: async (port, setup) => (await import('./history-thread.ts')).worker(port, setup),
}
