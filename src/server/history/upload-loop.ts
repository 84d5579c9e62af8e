// Uploads new blocks to the bucket and compacts it, at regular intervals.
import { messageOf } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import type { Clock, Timer } from '../../ports/clock.ts'
import type { HistoryClient } from '../../../actors/history/client.ts'
import type { HiveShipping } from '../../../actors/history/hive-shipping.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import { ClockJump, trustAfterMs } from '../storage/clock-jump.ts'

/** How often new blocks are looked for, to upload them. */
const uploadEveryMs = 30_000
/** The same after the start, and when this becomes the work of this node of a hive. */
const firstUploadMs = 3_000
/** The same after a failure in a hive: often a node has only just joined or left. */
const againMs = 10_000

export type UploadLoop = Readonly<{
  /** Why the last upload failed; '' if it succeeded. */
  trouble(): string
  stop(): void
}>

/** @param shipping null, like `membership`, if the server is not in a hive. */
export function startUploadLoop(
  client: HistoryClient,
  shipping: HiveShipping | null,
  membership: Pick<Membership, 'work' | 'clocks'> | null,
  { clock, logger }: Readonly<{ clock: Clock; logger: Logger }>,
): UploadLoop {
  /** Whether this node uploads and compacts now. */
  let isAtWork = shipping === null
  let timer: Timer
  let trouble = ''
  const isClockDoubted = (): boolean => membership?.clocks.isDoubted ?? false
  const upload = async (): Promise<void> => {
    try {
      isAtWork = shipping === null || (await shipping.isAtWork())
      await client.call(isAtWork ? 'upload' : 'drop', null)
      await shipping?.run()
      trouble = ''
    } catch (thrown) {
      const why = messageOf(thrown)
      if (why !== trouble && !closed) logger.warn({ err: why }, 'Blocks cannot be uploaded now: they stay here until they are')
      trouble = why
    }
  }
  const compact = async (): Promise<void> => {
    // a backlog is worked off job by job, until it is time for uploads again
    const untilMs = clock.monotonicMs() + uploadEveryMs
    try {
      for (let hasMore = isAtWork; hasMore && !closed && !isClockDoubted() && clock.monotonicMs() < untilMs;)
        hasMore = await client.call('compact', null)
    } catch (thrown) {
      if (!closed) logger.warn({ err: messageOf(thrown) }, 'Blocks in the bucket are not compacted now: it is tried again in an hour')
    }
  }
  let closed = false
  let isRunning = false
  let dueMs = 0
  const uploadAfter = (delayMs: number): void => {
    dueMs = clock.monotonicMs() + delayMs
    if (!closed) timer = clock.after(delayMs, () => void run())
  }
  const [uploadJump, retentionJump] = [new ClockJump(clock, trustAfterMs.uploads), new ClockJump(clock, trustAfterMs.retention)]
  const run = async (): Promise<void> => {
    isRunning = true
    if (!uploadJump.check() && !isClockDoubted()) await upload()
    // compaction also applies the bucket's retention
    if (!retentionJump.check()) await compact()
    isRunning = false
    uploadAfter(shipping !== null && trouble !== '' ? againMs : uploadEveryMs)
  }
  uploadAfter(firstUploadMs)
  const unwatch = membership?.work.onChange(() => {
    if (isRunning || isAtWork || dueMs <= clock.monotonicMs() + firstUploadMs) return
    timer.cancel()
    uploadAfter(firstUploadMs)
  })
  return {
    trouble: () => trouble,
    stop() {
      closed = true
      timer.cancel()
      unwatch?.()
    },
  }
}
