// Makes the storage workers remove expired samples from their blocks, oldest first. Only one block of the node is
// rewritten at a time, which bounds the memory, disk space and CPU that it takes.
import type { RetentionRulesStatus } from '../../../../protocols/http/retention-rules.ts'
import { utf8Text } from '../../../core/base/bytes.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { removeBlocks } from '../../bucket/blocks/remove.ts'
import type { StorageWorkers } from '../../shards/main/workers.ts'
import type { ExpiringBlock, ExpiryHold } from '../../shards/shared/expiry.ts'
import { operations } from '../../shards/shared/operations.ts'
import type { BlockMeta } from '../../tsdb/block/meta.ts'
import { recordEmptied } from '../expiry-record.ts'

export type BlockRewritesDependencies = Readonly<{
  options: Readonly<{
    dataDirectory: string
    blocks: Readonly<{ uploadsFile?: string }>
    sidecarSign?: string | undefined
  }>
  disk: Disk
  clock: Clock
  logger: Logger
  workers: Pick<StorageWorkers, 'requestAll'>
  mayContinue: () => Promise<boolean>
}>

const pollMsMin = 10
const pollMsMax = 500

const notUploaded: ExpiryHold = { reason: 'sidecar', why: 'a Thanos sidecar has yet to upload the block' }

export class BlockRewrites {
  readonly #deps: BlockRewritesDependencies
  readonly #removed = { series: 0, bytes: 0 }
  #blocks: readonly ExpiringBlock[] = []
  #uncopied: ReadonlySet<string> = new Set()
  /** The reasons of the holds at the end of the last round. */
  #loggedReasons: ReadonlySet<string> = new Set()
  #isRunning = false
  #isStopped = false

  constructor(deps: BlockRewritesDependencies) {
    this.#deps = deps
  }

  status(): Pick<RetentionRulesStatus, 'holds' | 'pendingBlocks' | 'removed'> {
    const byReason = Map.groupBy(
      this.#blocks.flatMap(({ hold }) => hold ?? []),
      ({ reason }) => reason,
    )
    return {
      holds: Array.from(byReason.values(), (same) => ({ ...same[0]!, blocks: same.length })),
      pendingBlocks: this.#blocks.length,
      removed: { ...this.#removed },
    }
  }

  /** Begins a round in which each block is tried once, unless one is running. */
  start(uncopied: ReadonlySet<string>): void {
    this.#uncopied = uncopied
    if (!this.#isRunning) void this.#run()
  }

  /** To be called when the rules no longer act. */
  forget(): void {
    this.#blocks = []
  }

  stop(): void {
    this.#isStopped = true
  }

  async #run(): Promise<void> {
    const { workers, logger, mayContinue } = this.#deps
    this.#isRunning = true
    try {
      await workers.requestAll(operations.startExpiryCheck, null)
      await this.#untilIdle()

      for (const { meta } of this.#blocks.toSorted((a, b) => a.meta.maxTime - b.meta.maxTime)) {
        const freeBlock = () => this.#blocks.find((one) => one.meta.ulid === meta.ulid && one.hold === null)
        if (freeBlock() === undefined) continue
        if (this.#isStopped || !(await mayContinue())) return
        this.#forgetBucket()

        if (freeBlock()?.isAll === false) {
          await workers.requestAll(operations.startExpiry, { ulid: meta.ulid })
          await this.#untilIdle()
        }
        // The rewrite may have found that the other samples are deleted
        if (freeBlock()?.isAll === true) await this.#drop(meta)
      }
      this.#logHolds()
    } catch (thrown) {
      if (!this.#isStopped) logger.warn({ err: messageOf(thrown) }, 'Retention rules are interrupted: retrying')
    } finally {
      this.#isRunning = false
    }
  }

  async #drop(meta: BlockMeta): Promise<void> {
    const { workers, logger, disk, options } = this.#deps
    const { ulid } = meta
    const drop = async (): Promise<void> => {
      const dropped = await workers.requestAll(operations.dropExpiredBlock, { ulid })
      if (!dropped.includes(true)) throw new PromhiveError('UNAVAILABLE', `cannot remove block ${ulid} now`)
    }

    try {
      await removeBlocks({ logger, drop }, [{ ulid, reason: 'local', limit: 'rules', copies: null }])
      recordEmptied(disk, options.dataDirectory, meta, logger)
    } catch (thrown) {
      // Usually it has been merged meanwhile. Otherwise the next status has its hold
      logger.debug({ block: ulid, err: messageOf(thrown) }, 'A block with only expired samples stays for now')
    }
    await this.#untilIdle()
  }

  /** Waits until no worker checks or rewrites. It polls, because a long request would keep the workers from scaling. */
  async #untilIdle(): Promise<void> {
    const { clock, workers } = this.#deps
    for (let waitMs = pollMsMin; !this.#isStopped; waitMs = Math.min(2 * waitMs, pollMsMax)) {
      const statuses = await workers.requestAll(operations.expiryStatus, null)
      for (const { freed } of statuses) {
        this.#removed.series += freed.series
        this.#removed.bytes += freed.bytes
      }
      if (statuses.every(({ isRunning }) => !isRunning)) {
        const awaitsUpload = this.#uploadTest()
        const blocks = statuses.flatMap((status) => status.blocks)
        this.#blocks = blocks.map((block) => (awaitsUpload(block.meta) ? { ...block, hold: notUploaded } : block))
        return
      }
      await clock.sleep(waitMs)
    }
  }

  /** A sidecar uploads only blocks of level 1, and lists them in a file. It would never upload a rewritten one. */
  #uploadTest(): (meta: BlockMeta) => boolean {
    const { disk, options } = this.#deps
    const named = options.blocks.uploadsFile ?? ''
    const path = named === '' ? `${options.dataDirectory}/thanos.shipper.json` : named
    // The other signs of a sidecar may be a coincidence. One that has ever run has written its file
    if (named === '' && (options.sidecarSign === undefined || !disk.exists(path)))
      return ({ ulid }) => this.#uncopied.has(ulid)

    let uploaded: ReadonlySet<string> = new Set()
    try {
      uploaded = new Set((JSON.parse(utf8Text(disk.read(path))) as Readonly<{ uploaded?: string[] }>).uploaded)
    } catch (thrown) {
      // Unlike merges, the rules wait until the file can be read
      this.#deps.logger.debug({ path, err: messageOf(thrown) }, 'Cannot read the file of uploaded blocks')
    }
    return ({ ulid, compaction }) => compaction.level === 1 && !uploaded.has(ulid)
  }

  /**
   * If this storage once had a bucket, it has records of which blocks equal that. With the bucket back, queries would
   * trust them, and skip it for series that only it still has.
   */
  #forgetBucket(): void {
    const { disk, options } = this.#deps
    const directory = `${options.dataDirectory}/promhive/history`
    const paths = ['coverage.json', 'uploaded.json'].map((name) => `${directory}/${name}`)
    if (!paths.some((path) => disk.exists(path))) return
    for (const path of paths) disk.remove(path)
    disk.syncDirectory(directory)
  }

  #logHolds(): void {
    const { holds } = this.status()
    for (const hold of holds.filter(({ reason }) => !this.#loggedReasons.has(reason)))
      this.#deps.logger[hold.reason === 'busy' ? 'info' : 'warn'](hold, 'Blocks keep their expired samples for now')
    this.#loggedReasons = new Set(holds.map(({ reason }) => reason))
  }
}
