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
const uploadEveryMsDefault = 30_000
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
  uploadEveryMs = uploadEveryMsDefault,
}: UploadLoopDependencies): UploadLoop {
  /** Whether this node uploads and compacts now. */
  let isUploader = hive === null
  let timer: Timer
  let isStopped = false
  let isRunning = false
  // When the next run begins, on the monotonic clock
  let nextRunMs = 0

  const troubles: Record<'upload' | 'deletion', string | null> = { upload: null, deletion: null }
  const setTrouble = (task: keyof typeof troubles, problem: string | null): void => {
    const isNewProblem = problem !== null && problem !== troubles[task]
    if (isNewProblem && !isStopped) logger.warn({ err: problem }, failureMessages[task])
    troubles[task] = problem
  }

  // Uploads and retention depend on the wall clock, so they pause while this node's may be wrong
  const isClockDoubted = (): boolean => hive?.membership.clocks.isDoubted ?? false
  // In these two states, another server holds the claim
  const mayWrite = (): boolean => !['waiting', 'refused'].includes(client.status!.standing.state)

  /** Returns whether more windows are due at once. */
  const upload = async (): Promise<boolean> => {
    try {
      await hive?.exchange.pull()
      isUploader = hive === null || (await hive.turns.isAtWork())

      // The uploading node reconciles the deletions of storage and bucket. Another node only ensures that the data with
      // which it joined, as from a Prometheus, is not hit by the deletions of an earlier server.
      await (isUploader ? deleting.repeatMissed() : deleting.skipUnrelated())
      await deleting.noteBucket()

      if (!mayWrite()) {
        // Queries and retention still need to know which samples the bucket has. The history thread reports why this
        // server may not write.
        if (isUploader) await shipping.observe()
        setTrouble('upload', null)
        setTrouble('deletion', null)
        return false
      }

      // After a crash, a server is `recovering` until it is sure not to be a copy of a running one. Deletions wait.
      if (client.status!.standing.state !== 'recovering') {
        const problem = await client.call('uploadDeletions', null).then(() => null, messageOf)
        setTrouble('deletion', problem)
      }

      // Blocks left from an earlier run are uploaded, or dropped if another node uploads now
      await client.call(isUploader ? 'upload' : 'drop', null)
      const hasMore = isUploader && (await shipping.run())
      if (isUploader) await hive?.exchange.announce()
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
    // A backlog is worked off job by job, until it is time for uploads again
    const untilMs = clock.monotonicMs() + uploadEveryMs
    const mayContinue = (): boolean => !isStopped && !isClockDoubted() && clock.monotonicMs() < untilMs
    try {
      let hasMore = isUploader
      while (hasMore && mayContinue()) hasMore = await client.call('compact', null)
    } catch (thrown) {
      if (!isStopped)
        logger.warn(
          { err: messageOf(thrown) },
          'Blocks in the bucket are not compacted now: it is tried again in an hour',
        )
    }
  }

  const scheduleRun = (delayMs: number): void => {
    nextRunMs = clock.monotonicMs() + delayMs
    if (!isStopped) timer = clock.after(delayMs, () => void run())
  }

  // `ClockJump.check` returns true for a while after the wall clock has jumped ahead, and the work is then skipped
  const uploadJump = new ClockJump(clock, trustAfterMs.uploads)
  const retentionJump = new ClockJump(clock, trustAfterMs.retention)
  const run = async (): Promise<void> => {
    isRunning = true
    const isClockTrusted = !uploadJump.check() && !isClockDoubted()
    const hasMore = isClockTrusted && (await upload())
    void repair.run({ isUrgent: false })
    // Compaction also applies the bucket's retention. It waits for the end of a backfill, so that it rewrites each
    // block only once.
    if (!retentionJump.check() && !hasMore) await compact()
    isRunning = false

    if (hasMore) scheduleRun(shortWaitMs)
    else if (hive !== null && troubles.upload !== null) scheduleRun(hiveRetryMs)
    else scheduleRun(uploadEveryMs)
  }

  scheduleRun(shortWaitMs)
  // When the hive reassigns work, uploads may have passed to this node, so the next run is brought forward
  const unwatch = hive?.membership.work.onChange(() => {
    if (isRunning || isUploader) return
    const isNextRunSoon = nextRunMs <= clock.monotonicMs() + shortWaitMs
    if (isNextRunSoon) return
    timer.cancel()
    scheduleRun(shortWaitMs)
  })

  return {
    troubles,
    stop() {
      isStopped = true
      repair.stop()
      timer.cancel()
      unwatch?.()
    },
  }
}
