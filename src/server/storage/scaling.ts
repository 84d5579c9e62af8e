// Chooses the number of storage workers at the start, and connects the parts that change it later
// (src/storage/shards/main/worker-scaling.ts).
import type { Logger } from '../../core/base/logger.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Compute } from '../../core/ports/compute.ts'
import type { Disk } from '../../core/ports/disk.ts'
import type { LogAppender } from '../../storage/shards/main/appender.ts'
import { usefulWorkers, workersForSeries } from '../../storage/shards/main/worker-demand.ts'
import { cycleWorkers, scaleWorkers, type ScalingDependencies } from '../../storage/shards/main/worker-scaling.ts'
import { snapshotSizes } from '../../storage/shards/shared/shard-files.ts'
import type { StorageOptions } from './storage-options.ts'
import { readWorkerCount, writeWorkerCount } from '../../storage/data-directory/worker-count.ts'

type Ports = Readonly<{ disk: Disk; clock: Clock; compute: Compute; logger: Logger; trimAllocator?: () => void }>

/**
 * With scaling, a storage starts with as many workers as the last run had, or with more if the stored series need them.
 * @param shards the number of all shards. In a hive, this node may have only some of them: `localShards`.
 */
export function initialWorkerCount(
  { workers: workersMax, scaling, dataDirectory }: StorageOptions,
  { disk, compute }: Ports,
  shards: number,
  localShards: readonly number[],
): number {
  if (scaling === undefined || workersMax === 1) return Math.min(workersMax, shards)

  const limits = { workersMax, shards, cores: compute.cores }
  // The number of series is considered too, because no worker count is stored after a run without scaling
  const { series } = snapshotSizes(disk, dataDirectory, localShards)
  const lastRunCount = readWorkerCount(disk, dataDirectory)
  return Math.max(usefulWorkers(lastRunCount, limits), workersForSeries(series, limits))
}

/** Returns a function that stops the scaling. */
export function startScaling(
  { workers: workersMax, scaling, dataDirectory }: StorageOptions,
  { disk, clock, compute, logger, trimAllocator }: Ports,
  parts: Pick<ScalingDependencies, 'workers' | 'isolation'> & Readonly<{ appender: LogAppender }>,
): () => void {
  if (scaling === undefined || workersMax === 1) return () => {}

  const { cores } = compute
  const deps: ScalingDependencies = {
    ...parts,
    clock,
    logger,
    trimAllocator,
    limits: () => ({ workersMax, shards: parts.appender.shards, cores }),
    cpuMs: () => compute.cpuMs(),
    remember: (workers) => writeWorkerCount(disk, dataDirectory, workers, logger),
  }
  // Fault tests set `cycleMs`, which changes the number of workers at that interval instead of with the load
  return scaling.cycleMs === undefined ? scaleWorkers(deps) : cycleWorkers(deps, scaling.cycleMs)
}
