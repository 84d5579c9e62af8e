// Chooses the blocks from which retention rules remove samples, oldest first, and keeps the progress for metrics and
// pages. ../rewrite-driver.ts has them rewritten. It calls `beginRound`, and for each block `findHold`, `prepare` and
// `noteOutcome`.
import type { RetentionRulesStatus } from '../../../../protocols/http/retention-rules.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import { printUtcMinutes } from '../../../core/base/time/text.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { removeBlocks } from '../../bucket/blocks/remove.ts'
import type { StorageWorkers } from '../../shards/main/workers.ts'
import { operations } from '../../shards/shared/operations.ts'
import type { RewriteHold, RewriteOutcome } from '../../shards/shared/rewrites.ts'
import { readUploadTest } from '../../shards/worker/uploaded-blocks.ts'
import type { BlockMeta } from '../../tsdb/block/meta.ts'
import { recordEmptied } from '../expiry-record.ts'
import { countHolds, type RewriteDriver, type RewritePlan } from '../rewrite-driver.ts'

export type BlockExpiryDependencies = Readonly<{
  options: Readonly<{
    dataDirectory: string
    blocks: Readonly<{ uploadsFile?: string }>
    /** What suggests that a Thanos sidecar uses the directory; undefined if nothing does. */
    sidecarSign?: string | undefined
  }>
  disk: Disk
  logger: Logger
  workers: Pick<StorageWorkers, 'requestAll'>
  driver: RewriteDriver
  /** Why the members of the hive no longer agree on the rules; null if they do. */
  disagreement: () => Promise<string | null>
  /** Only an extension keeps samples from before this time; -Infinity if there is none. */
  generalCutoffMs: () => number
}>

const notUploaded: RewriteHold = { reason: 'sidecar', why: 'a Thanos sidecar has yet to upload the block' }

/** The metric of retention rules was released with fewer reasons than that of dense blocks, so two are merged. */
function reportedReason(reason: RewriteHold['reason']): Exclude<RewriteHold['reason'], 'links' | 'import'> {
  if (reason === 'links') return 'space'
  if (reason === 'import') return 'busy'
  return reason
}

export class BlockExpiry implements RewritePlan {
  readonly kind = 'expiry'
  readonly #deps: BlockExpiryDependencies
  readonly #removed = { series: 0, bytes: 0 }
  #pending = new Set<string>()
  #uncopied: ReadonlySet<string> = new Set()
  #awaitsUpload: (meta: BlockMeta) => boolean = () => false

  constructor(deps: BlockExpiryDependencies) {
    this.#deps = deps
  }

  status(): Pick<RetentionRulesStatus, 'holds' | 'pendingBlocks' | 'removed'> {
    const holds = this.#deps.driver.holds(this).map(({ reason, why }) => ({ reason: reportedReason(reason), why }))
    return { holds: countHolds(holds), pendingBlocks: this.#pending.size, removed: { ...this.#removed } }
  }

  /** @param uncopied the blocks from which copies for another program have yet to be written. */
  start(uncopied: ReadonlySet<string>): void {
    this.#uncopied = uncopied
    this.#deps.driver.start(this)
  }

  /** To be called when the rules no longer act. */
  forget(): void {
    this.#pending.clear()
  }

  async beginRound(): Promise<BlockMeta[]> {
    const { workers, driver } = this.#deps
    await driver.untilIdle()
    await workers.requestAll(operations.startExpiryCheck, null)
    await driver.untilIdle()
    const blocks = (await workers.requestAll(operations.expiringBlocks, null)).flat()
    this.#pending = new Set(blocks.map(({ ulid }) => ulid))
    this.#awaitsUpload = this.#loadUploadCheck()
    return blocks.sort((a, b) => a.maxTime - b.maxTime)
  }

  isPending(ulid: string): boolean {
    return this.#pending.has(ulid)
  }

  findHold(meta: BlockMeta): RewriteHold | null {
    return this.#awaitsUpload(meta) ? notUploaded : null
  }

  /** Checks again that the hive agrees on the rules, because a member may get other rules during a round of hours. */
  async prepare(): Promise<RewriteHold | null> {
    const disagreement = await this.#deps.disagreement()
    if (disagreement !== null) return { reason: 'members', why: disagreement }
    this.#removeBucketRecords()
    return null
  }

  async noteOutcome(meta: BlockMeta, outcome: RewriteOutcome): Promise<void> {
    if (outcome.kind === 'held') {
      if (outcome.hold.reason === 'space') await this.#giveUpExtension(meta)
      return
    }
    // The rules keep none of the block's samples, so the whole block is removed
    if (outcome.kind === 'expired') {
      const isGone = await this.#dropBlock(meta)
      if (!isGone) return
    }

    this.#pending.delete(meta.ulid)
    const hasChangedNothing = outcome.kind === 'idle'
    if (hasChangedNothing) return
    this.#removed.series += outcome.freed.series
    this.#removed.bytes += Math.max(0, outcome.freed.bytes)
  }

  /**
   * The general retention must free a full disk, as it does without an extension. So a block that is past it, and for
   * whose rewrite there is no room, goes whole. That makes room for the next rewrite.
   */
  async #giveUpExtension(meta: BlockMeta): Promise<void> {
    if (meta.maxTime > this.#deps.generalCutoffMs()) return
    const isGone = await this.#dropBlock(meta, { isForced: true })
    if (!isGone) return

    this.#pending.delete(meta.ulid)
    this.#deps.logger.warn(
      { block: meta.ulid, from: printUtcMinutes(meta.minTime), until: printUtcMinutes(meta.maxTime) },
      'The disk is too full to rewrite an expired block, so its series of availability were removed too',
    )
  }

  /** Returns whether the block is gone. Unless `isForced`, it stays if it has samples that have not expired. */
  async #dropBlock(meta: BlockMeta, { isForced = false } = {}): Promise<boolean> {
    const { workers, logger, disk, options } = this.#deps
    const { ulid } = meta
    const drop = async (): Promise<void> => {
      const dropped = await workers.requestAll(operations.dropExpiredBlock, { ulid, isForced })
      if (!dropped.includes(true)) throw new PromhiveError('UNAVAILABLE', `cannot remove block ${ulid} now`)
    }

    try {
      await removeBlocks({ logger, drop }, [{ ulid, reason: 'local', limit: 'rules', copies: null }])
      recordEmptied(disk, options.dataDirectory, meta, logger)
      return true
    } catch (thrown) {
      // Usually the block has been merged meanwhile. Otherwise the next round finds out why it must wait
      logger.debug({ block: ulid, err: messageOf(thrown) }, 'A block with only expired samples stays for now')
      return false
    }
  }

  /**
   * Returns a function that says whether a block must wait until it is uploaded or copied. A Thanos sidecar would never
   * upload a rewritten block.
   */
  #loadUploadCheck(): (meta: BlockMeta) => boolean {
    const { disk, options, logger } = this.#deps
    const configuredPath = options.blocks.uploadsFile ?? ''
    const isConfigured = configuredPath !== ''
    const path = isConfigured ? configuredPath : `${options.dataDirectory}/thanos.shipper.json`
    // The signs of a sidecar may be a coincidence. A sidecar that has really run has also written its file of uploads
    const hasUploader = isConfigured || (options.sidecarSign !== undefined && disk.exists(path))
    if (!hasUploader) return ({ ulid }) => this.#uncopied.has(ulid)

    try {
      return readUploadTest(disk, path)
    } catch (thrown) {
      // Unlike merges, the rules wait until the file can be read. A sidecar uploads only unmerged blocks (level 1)
      logger.debug({ path, err: messageOf(thrown) }, 'Cannot read the file of uploaded blocks')
      return ({ compaction }) => compaction.level === 1
    }
  }

  /**
   * Removes the records of which local blocks have the same samples as a bucket that this storage once used. If the
   * bucket were attached again, queries would trust them, and miss the series that the rules have removed locally.
   */
  #removeBucketRecords(): void {
    const { disk, options } = this.#deps
    const directory = `${options.dataDirectory}/promhive/history`
    const paths = ['coverage.json', 'uploaded.json'].map((name) => `${directory}/${name}`)
    if (!paths.some((path) => disk.exists(path))) return
    for (const path of paths) disk.remove(path)
    disk.syncDirectory(directory)
  }
}
