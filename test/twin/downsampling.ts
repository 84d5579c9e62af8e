// A server downsamples blocks after two days, but the history of the twin test is shorter. This runs its compactor's
// jobs early.
import { silentLogger } from '../../src/core/base/logger.ts'
import { DirectoryBucket } from '../../src/storage/bucket/clients/directory.ts'
import { CatalogReader } from '../../src/storage/bucket/catalog.ts'
import { compactHistory } from '../../src/storage/bucket/compactor.ts'
import { nodeClock } from '../../src/core/ports/node/clock.ts'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'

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
