// Uploads new blocks to the bucket and compacts it, at regular intervals.
//
// In a hive, one node does this for all. What a server may write depends on its standing: whether it holds the claim on
// its external labels in the bucket (../identity/standing.ts).
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { Clock, Timer } from '../../../core/ports/clock.ts'
import type { HistoryClient } from './client.ts'
import { ClockJump, trustAfterMs } from '../../shards/main/clock-jump.ts'
import type { Deleting } from './deleting.ts'
import type { Shipping } from './shipping.ts'

/** How often new blocks are looked for, to upload them. */
const uploadEveryMsUsual = 30_000
/** The wait after the start, during a backlog, and after a hive has reassigned its work. */
const shortWaitMs = 3_000
/** The wait after a failure in a hive. It is short, because often a node has only just joined or left. */
const hiveRetryMs = 10_000

const failureMessages = {
  upload: 'Blocks cannot be uploaded now: they stay here until they are',
  deletion: 'Deletions cannot be stored in the bucket now: until then, they apply only here',
}

export type UploadLoop = Readonly<{
  /** Why the last upload of blocks, and that of deletions, has failed; null if it succeeded. */
  troubles: Readonly<Record<'upload' | 'deletion', string | null>>
  stop(): void
}>

/** What uploads need from a hive, in which one node uploads for all. */
export type UploadingHive = Readonly<{
  membership: Readonly<{
    /** Whether a comparison with the other nodes suggests that this node's clock is wrong. */
    clocks: Readonly<{ isDoubted: boolean }>
    work: Readonly<{ onChange(listener: () => void): () => void }>
  }>
  /** Whether this node should upload now: it is assigned to, or the assigned node has uploaded nothing for too long. */
  turns: Readonly<{ isAtWork(): Promise<boolean> }>
  /**
   * Shares the deletions and the record of uploads: `pull` fetches them from other nodes, `announce` passes them on.
   */
  exchange: Readonly<{ pull(): Promise<void>; announce(): Promise<void> }>
}>

export type UploadLoopDependencies = Readonly<{
  /** Calls the history thread, which makes all requests to the bucket. */
  client: HistoryClient
  /** Uploads what the bucket lacks, one window (the time range of a block) after the other. */
  shipping: Shipping
  /** Keeps the deletions of the local storage and of the bucket equal. */
  deleting: Deleting
  /** Replaces damaged local blocks from the bucket. Unless `isUrgent`, it makes only the attempts that are due. */
  repair: Readonly<{ run(options: Readonly<{ isUrgent: boolean }>): Promise<void>; stop(): void }>
  /** Null on a single server. */
  hive: UploadingHive | null
  clock: Clock
  logger: Logger
  uploadEveryMs?: number
}>

export function startUploadLoop({
  client,
  shipping,
  deleting,
  repair,
  hive,
  clock,
  logger,
  uploadEveryMs = uploadEveryMsUsual,
}: UploadLoopDependencies): UploadLoop {
  /** Whether this node uploads and compacts now. */
  let isAtWork = hive === null
  let timer: Timer
  let isClosed = false
  let isRunning = false
  // When the next run begins, on the monotonic clock
  let dueMs = 0

  const troubles: Record<'upload' | 'deletion', string | null> = { upload: null, deletion: null }
  const setTrouble = (task: keyof typeof troubles, why: string | null): void => {
    if (why !== null && why !== troubles[task] && !isClosed) logger.warn({ err: why }, failureMessages[task])
    troubles[task] = why
  }

  // Uploads and retention depend on the wall clock, so they pause while this node's may be wrong
  const isClockDoubted = (): boolean => hive?.membership.clocks.isDoubted ?? false
  // In these two states, another server holds the claim
  const mayWrite = (): boolean => !['waiting', 'refused'].includes(client.status!.standing.state)

  /** Returns whether more windows are due at once. */
  const upload = async (): Promise<boolean> => {
    try {
      await hive?.exchange.pull()
      isAtWork = hive === null || (await hive.turns.isAtWork())
      // The uploading node reconciles the deletions of storage and bucket. Another node only ensures that data which it
      // has brought along, as from a Prometheus, is not hit by the deletions of an earlier server.
      await (isAtWork ? deleting.repeatMissed() : deleting.skipUnrelated())
      await deleting.noteBucket()

      if (!mayWrite()) {
        // Queries and retention still need to know which samples the bucket has. The history thread reports why this
        // server may not write.
        if (isAtWork) await shipping.observe()
        setTrouble('upload', null)
        setTrouble('deletion', null)
        return false
      }

      // After a crash, a server is `recovering` until it is sure not to be a copy of a running one. Deletions wait.
      if (client.status!.standing.state !== 'recovering')
        setTrouble('deletion', await client.call('uploadDeletions', null).then(() => null, messageOf))

      // Blocks left from an earlier run are uploaded, or dropped if another node uploads now
      await client.call(isAtWork ? 'upload' : 'drop', null)
      const hasMore = isAtWork && (await shipping.run())
      if (isAtWork) await hive?.exchange.announce()
      setTrouble('upload', null)
      return hasMore
    } catch (thrown) {
      // Uploads need local disk space, which the cache of downloaded blocks can give up
      if (thrown instanceof PromhiveError && thrown.code === 'STORAGE_FULL')
        await client.call('emptyCache', null).catch(() => {})
      setTrouble('upload', messageOf(thrown))
      return false
    }
  }

  const compact = async (): Promise<void> => {
    // a backlog is worked off job by job, until it is time for uploads again
    const untilMs = clock.monotonicMs() + uploadEveryMs
    try {
      let hasMore = isAtWork
      while (hasMore && !isClosed && !isClockDoubted() && clock.monotonicMs() < untilMs)
        hasMore = await client.call('compact', null)
    } catch (thrown) {
      if (!isClosed)
        logger.warn(
          { err: messageOf(thrown) },
          'Blocks in the bucket are not compacted now: it is tried again in an hour',
        )
    }
  }

  const uploadAfter = (delayMs: number): void => {
    dueMs = clock.monotonicMs() + delayMs
    if (!isClosed) timer = clock.after(delayMs, () => void run())
  }

  // `ClockJump.check` returns true for a while after the wall clock has jumped ahead, and the work is then skipped
  const uploadJump = new ClockJump(clock, trustAfterMs.uploads)
  const retentionJump = new ClockJump(clock, trustAfterMs.retention)
  const run = async (): Promise<void> => {
    isRunning = true
    const hasMore = !uploadJump.check() && !isClockDoubted() && (await upload())
    void repair.run({ isUrgent: false })
    // Compaction also applies the bucket's retention. It waits for the end of a backfill, so that it rewrites each
    // block only once.
    if (!retentionJump.check() && !hasMore) await compact()
    isRunning = false

    if (hasMore) uploadAfter(shortWaitMs)
    else if (hive !== null && troubles.upload !== null) uploadAfter(hiveRetryMs)
    else uploadAfter(uploadEveryMs)
  }

  uploadAfter(shortWaitMs)
  // When the hive reassigns work, uploads may have passed to this node, so the next run is brought forward
  const unwatch = hive?.membership.work.onChange(() => {
    if (isRunning || isAtWork || dueMs <= clock.monotonicMs() + shortWaitMs) return
    timer.cancel()
    uploadAfter(shortWaitMs)
  })

  return {
    troubles,
    stop() {
      isClosed = true
      repair.stop()
      timer.cancel()
      unwatch?.()
    },
  }
}
