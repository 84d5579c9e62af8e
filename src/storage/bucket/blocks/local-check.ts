// Checks a block on the local disk before its upload. The uploaded meta.json lists the files with the sizes that they
// have then, so in the bucket a truncated block would look complete.
import type { Clock } from '../../../core/ports/clock.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { listNumbered } from '../../../core/ports/foreign-files.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { isDamage } from '../../tsdb/block/corrupt.ts'
import { readMeta } from '../../tsdb/block/meta.ts'
import type { ByteRange } from '../clients/bucket.ts'
import { DirectoryBucket } from '../clients/directory.ts'
import { checkFiles } from './checksums.ts'

const bytesPerStep = 2 << 20

/** Why the block `directory/ulid` must not be uploaded; null if it is intact. Throws if the disk fails. */
export async function findLocalDamage(
  directory: string,
  ulid: string,
  { disk, clock }: Readonly<{ disk: Disk; clock: Pick<Clock, 'sleep'> }>,
): Promise<PromhiveError | null> {
  const path = `${directory}/${ulid}`
  // `checkFiles` compares the CRCs of a block in a bucket, so the directory is read as one
  const files = new DirectoryBucket(disk, directory)
  const get = async (key: string, range?: ByteRange): Promise<Uint8Array> => {
    // Pauses before each read of the full size, so that queries can run during the check of a large file
    if (range?.length === bytesPerStep) await clock.sleep(0)
    return files.get(key, range)
  }
  const sizeOf = (name: string): number => disk.stat(`${path}/${name}`).sizeBytes

  try {
    const segmentBytes = listNumbered(disk, `${path}/chunks`).map((name) => sizeOf(`chunks/${name}`))
    const chunks = readMeta(disk, path).stats.numChunks
    await checkFiles({ get }, { ulid, indexBytes: sizeOf('index'), segmentBytes, chunks }, bytesPerStep)
    return null
  } catch (thrown) {
    if (!isDamage(thrown)) throw thrown
    return new PromhiveError(
      'STORAGE_CORRUPT',
      `cannot upload the damaged block ${path}: ${thrown.message}`,
      {},
      thrown,
    )
  }
}
