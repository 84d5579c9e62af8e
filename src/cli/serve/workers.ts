// Chooses the number of storage worker threads, from the flags and from the machine's cores and memory.
import { workersWithin } from '../../core/base/memory/memory-budget.ts'
import { nodeDisk } from '../../core/ports/node/disk.ts'
import { budgetOf, type Settings } from '../../server/prometheus/settings.ts'
import type { StorageOptions } from '../../server/storage/storage-options.ts'
import { readWorkerCount } from '../../storage/data-directory/worker-count.ts'

/**
 * `workers` is the number of workers or, with `scaling`, the maximum up to which it follows the load. `first` is the
 * number that the storage will probably start with, so that their threads can load their code in advance.
 */
export function workersOf(
  flags: Settings['flags'],
  cores: number,
): Pick<StorageOptions, 'workers' | 'scaling'> & { first: number } {
  if (flags.agent) return { workers: 1, first: 1 }

  const fixed = flags['storage.workers']
  if (fixed > 0) return { workers: fixed, first: fixed }

  // By default (0), cores and memory set the maximum, and the storage starts with the number that it has recorded.
  // `scaling: {}` turns scaling on with its default settings
  const workers = Math.min(cores, workersWithin(budgetOf(flags)))
  return { workers, first: Math.min(workers, readWorkerCount(nodeDisk(), flags['storage.tsdb.path'])), scaling: {} }
}
