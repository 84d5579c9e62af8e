// Finds damaged, half uploaded and overlapping blocks in a bucket.
import { Cancel } from '../../../core/base/cancel.ts'
import { messageOf } from '../../../core/base/errors.ts'
import { PageCache } from '../../tsdb/block/pages.ts'
import { RemoteBlock } from '../blocks/reader.ts'
import type { Catalog } from '../catalog.ts'
import type { Bucket } from '../clients/bucket.ts'
import type { BucketPorts } from '../clients/requests.ts'
import { FetchedFiles } from '../fetched-files.ts'
import { Fetcher } from '../fetcher.ts'
import { overlaps } from '../overview.ts'

const noDiskLimit = Infinity
const pageCacheBytes = 8 * 1024 * 1024
/** An empty list of matchers selects all series. */
const allSeries = [] as const

/** Reads the index of each block and, with `withChunks`, its chunks. Returns a sentence for each problem. */
export async function findProblems(
  bucket: Bucket,
  { blocks, partial, problems }: Catalog,
  { withChunks, disk, temporary }: Readonly<{ withChunks: boolean; disk: BucketPorts['disk']; temporary: string }>,
): Promise<string[]> {
  const findings = [
    ...problems,
    ...partial.map((ulid) => `${ulid} is half uploaded: it has no meta.json`),
    ...overlaps(blocks),
  ]

  const files = new FetchedFiles(disk, temporary, noDiskLimit)
  const fetcher = new Fetcher(bucket, files)
  const signal = new Cancel()
  try {
    for (const block of blocks) {
      let seriesCount = 0
      try {
        const remoteBlock = await RemoteBlock.open(block, fetcher, new PageCache(pageCacheBytes), signal)
        const range = { startMs: block.minTime, endMs: block.maxTime - 1 }
        try {
          await remoteBlock.read(allSeries, range, withChunks, signal, () => void seriesCount++)
        } finally {
          remoteBlock.close()
        }

        if (seriesCount < block.series) {
          const inIndex = `its index has ${seriesCount} series with samples in its time`
          findings.push(`${block.ulid}: ${inIndex}, and its meta.json says ${block.series}`)
        }
      } catch (thrown) {
        findings.push(`${block.ulid}: ${messageOf(thrown)}`)
      }
      // Frees the disk space of the files fetched for this block
      files.forget(() => true)
    }
  } finally {
    files.close()
    disk.remove(temporary)
  }
  return findings
}
