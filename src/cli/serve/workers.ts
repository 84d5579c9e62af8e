// Chooses the number of storage worker threads, from the flags and from the machine's cores and memory.
import { workersWithin } from '../../core/base/memory/memory-budget.ts'
import { nodeDisk } from '../../core/ports/node/disk.ts'
import { budgetOf, type Settings } from '../../server/prometheus/settings.ts'
import type { StorageOptions } from '../../server/storage/storage-options.ts'
import { readWorkerCount } from '../../storage/data-directory/worker-count.ts'

type WorkerCounts = Pick<StorageOptions, 'workers' | 'scaling'> & {
  /** The number that the storage will probably start with, so that their threads can load their code in advance. */
  first: number
}

/** Without `scaling`, `workers` is a fixed number. With it, `workers` is the maximum, and the load sets the number. */
export function workersOf(flags: Settings['flags'], cores: number): WorkerCounts {
  if (flags.agent) return { workers: 1, first: 1 }

  // The flag's default, 0, turns scaling on
  const fixedCount = flags['storage.workers']
  if (fixedCount > 0) return { workers: fixedCount, first: fixedCount }

  const maximumByMemory = workersWithin(budgetOf(flags))
  const maximum = Math.min(cores, maximumByMemory)
  // The storage starts with the number that it has recorded in its last run
  const recordedCount = readWorkerCount(nodeDisk(), flags['storage.tsdb.path'])
  const defaultScaling = {}
  return { workers: maximum, first: Math.min(maximum, recordedCount), scaling: defaultScaling }
}
