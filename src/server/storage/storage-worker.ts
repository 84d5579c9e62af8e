import type { WorkerEntry } from '../../core/ports/compute.ts'

/**
 * Says where the code of a storage worker is. A real thread loads `module` by itself. `inline` is for running the same
 * code on the main thread, and imports it only then.
 */
export const storageWorker: WorkerEntry = {
  // The first path applies when this code runs from src/, and the second to the build, which is CommonJS
  module: new URL(import.meta.url.endsWith('.ts') ? '../worker.ts' : '../worker.cjs', import.meta.url),
  inline: async (port, setup) => (await import('../worker.ts')).worker(port, setup),
}
