// Uploads the blocks that wait in a directory, oldest first, and removes each when the bucket lists it whole. The list
// of the bucket shows which uploads are complete, so after a crash at most one block is uploaded again. In a hive,
// another node may have uploaded the same samples meanwhile; the waiting block is then only removed.
//
// A damaged block is removed too. Its time range is not recorded as uploaded, so the block is made again from the
// storage.
import type { Logger } from '../../core/base/logger.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { blockNames, deleteBlock } from '../tsdb/block/directory.ts'
import { readMeta, type BlockMeta } from '../tsdb/block/meta.ts'
import { sourceNumber } from './blocks/description.ts'
import { isRefusal, type Bucket } from './clients/bucket.ts'
import { removePartialBlock, type RemovalCounts } from './blocks/remove.ts'
import { findLocalDamage } from './blocks/local-check.ts'
import { uploadBlock } from './blocks/upload.ts'
import { PromhiveError } from '../../core/base/errors.ts'

/**
 * `names`: the ULIDs of the bucket's complete blocks. `sources`: the hashed ULIDs of the blocks from which this
 * server's were made.
 */
export type Uploaded = Readonly<{ names: ReadonlySet<string>; sources: ReadonlySet<number> }>

export type UploaderDependencies = Readonly<{
  bucket: Bucket
  disk: Disk
  clock: Pick<Clock, 'nowMs' | 'sleep'>
  logger: Logger
  removals: RemovalCounts
  directory: string
  /** Lists the bucket again. */
  list: () => Promise<Uploaded>
  /** The external labels with which a block is uploaded. */
  labelsOf: (meta: BlockMeta) => Labels
}>

export class Uploader {
  readonly #deps: UploaderDependencies
  #running: Promise<void> | null = null
  /** For the status: the numbers of uploaded blocks, and of failures. */
  uploaded = 0
  failed = 0

  constructor(deps: UploaderDependencies) {
    this.#deps = deps
  }

  /**
   * Uploads all waiting blocks, unless an upload is already running.
   * Throws as the bucket does; the remaining blocks wait for the next call. Throws STORAGE_CORRUPT at the end if a
   * block was damaged.
   */
  run(): Promise<void> {
    this.#running ??= this.#uploadAll().finally(() => (this.#running = null))
    return this.#running
  }

  /** Removes all waiting blocks without uploading them, because another node of the hive uploads now. */
  async drop(): Promise<void> {
    await this.#running?.catch(() => {})
    const { disk, directory, list } = this.#deps
    const names = blockNames(disk, directory)
    if (names.length === 0) return
    const inBucket = await list()
    for (const ulid of names) await this.#discardWaiting(ulid, inBucket)
  }

  /** Removes a waiting block from the disk. If its upload is incomplete, also removes its objects from the bucket. */
  async #discardWaiting(ulid: string, inBucket: Uploaded): Promise<void> {
    const { disk, directory } = this.#deps
    try {
      if (!inBucket.names.has(ulid)) await removePartialBlock(this.#deps, ulid, 'not needed')
    } catch (thrown) {
      // Later blocks must not wait for the right to delete. Any compactor removes abandoned uploads.
      if (!isRefusal(thrown)) throw thrown
    }
    deleteBlock(disk, directory, ulid)
  }

  async #uploadAll(): Promise<void> {
    const { bucket, disk, clock, logger, directory, list, labelsOf } = this.#deps
    const names = blockNames(disk, directory) // oldest first, because a name begins with its block's end time
    if (names.length === 0) return

    let inBucket = await list()
    let firstDamage: PromhiveError | null = null
    for (const ulid of names) {
      const damage = inBucket.names.has(ulid) ? null : await findLocalDamage(directory, ulid, this.#deps)
      if (damage !== null) {
        firstDamage ??= damage
        this.failed++
        logger.error({ ulid, err: damage.message }, 'a block was damaged before its upload: it is made again')
      }
      if (damage !== null || inBucket.names.has(ulid)) {
        await this.#discardWaiting(ulid, inBucket)
        continue
      }

      const path = `${directory}/${ulid}`
      const meta = readMeta(disk, path)
      if (!isCovered(meta, inBucket)) {
        try {
          // In Thanos' terms: uploaded by a server rather than a compactor, and not downsampled
          await uploadBlock(bucket, disk, path, meta, {
            labels: labelsOf(meta),
            source: 'sidecar',
            resolutionMs: 0,
            nowMs: clock.nowMs(),
          })
        } catch (thrown) {
          this.failed++
          throw thrown
        }
        inBucket = await list()
        if (!inBucket.names.has(ulid))
          throw new PromhiveError('UNAVAILABLE', `${bucket.name} does not list block ${ulid} after its upload`)
        this.uploaded++
        logger.info({ ulid, bucket: bucket.name }, 'a block is uploaded')
      }
      await this.#discardWaiting(ulid, inBucket)
    }
    if (firstDamage !== null) throw firstDamage
  }
}

/** Whether the bucket has the block's samples under other names. Sources are the blocks from which one was made. */
function isCovered({ compaction: { sources } }: BlockMeta, inBucket: Uploaded): boolean {
  return sources.length > 0 && sources.every((source) => inBucket.sources.has(sourceNumber(source)))
}
