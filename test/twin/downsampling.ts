// A server downsamples blocks after two days, but the history of the twin test is shorter. This runs its compactor's
// jobs early.
import { silentLogger } from '../../src/base/logger.ts'
import { DirectoryBucket } from '../../src/history/buckets/directory.ts'
import { CatalogReader } from '../../src/history/catalog.ts'
import { compactHistory } from '../../src/history/compactor.ts'
import { nodeClock } from '../../src/ports/node/clock.ts'
import { nodeDisk } from '../../src/ports/node/disk.ts'

/** Adds points of 5 minutes for each raw block. */
export async function downsample(directory: string): Promise<void> {
  const disk = nodeDisk()
  const clock = nodeClock()
  const deps = {
    bucket: new DirectoryBucket(disk, directory),
    disk,
    clock,
    logger: silentLogger,
    directory: `${directory}-compacting`,
  }
  for (const block of (await new CatalogReader(deps.bucket, clock).read()).blocks) {
    if (block.resolutionMs > 0) continue
    const result = await compactHistory({ parents: [{ block }], resolutionMs: 300_000 }, block.labels, deps)
    if (result.kind === 'failed') throw new Error(result.why)
  }
}
