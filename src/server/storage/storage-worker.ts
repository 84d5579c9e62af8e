import type { WorkerEntry } from '../../core/ports/compute.ts'

/** The program of a storage worker. It is imported here only if a worker runs inline; a thread loads it by itself. */
export const storageWorker: WorkerEntry = {
  // Built programs are in the same places as the sources, as CommonJS
  module: new URL(import.meta.url.endsWith('.ts') ? '../worker.ts' : '../worker.cjs', import.meta.url),
  inline: async (port, setup) => (await import('../worker.ts')).worker(port, setup),
}
