// Finds the time at which a cron job counts as late. That is `grace` after its next run is due, unless the
// server was down while the next report was expected:
//
//   last report                     due − grace         due          deadline
//        ├───────────────────────────────┬───────────────┼─── grace ────┤
//                                        └─── a report is expected ─────┘
//
// The job then gets a few minutes for its command's next retry, or for its next run if it is frequent. Waiting for the
// next run of a nightly job would be a guess that the last one has happened, and could cost a real page.
import { nextDueMs } from './cron-runs.ts'
import { cronRetriesMs } from './cron-token.ts'
import type { CronCheck } from './definition.ts'

export type Downtime = Readonly<{ startMs: number; endMs: number }>
/** `mayBeLost`: the server was down for longer than the job's command retries, while its report was expected. */
export type CronDeadline = Readonly<{ deadlineMs: number; mayBeLost: boolean }>
/**
 * A job's last report. Otherwise the time since which the job is checked, or has its present schedule: a report is then
 * expected at any time.
 */
export type WaitStart = Readonly<{ atMs: number; isReport: boolean }>

/** The pauses between retries double, so the next one comes within the length of the downtime, plus this time. */
const retrySlackMs = 10_000
/** Covers all retries, and the next run of a job that runs every five minutes. */
export const extensionMsMax = 360_000

/** @param downtimes in the order of time. */
export function cronDeadline(
  { timing, graceMs }: Pick<CronCheck, 'timing' | 'graceMs'>,
  last: WaitStart,
  downtimes: readonly Downtime[],
): CronDeadline {
  const dueMs = nextDueMs(timing, last.atMs)
  const expectedFromMs = last.isReport ? Math.max(last.atMs, dueMs - graceMs) : last.atMs
  let deadlineMs = dueMs + graceMs
  const periodMs = deadlineMs - last.atMs
  let mayBeLost = false

  for (const { startMs, endMs } of downtimes) {
    // A job that was late before a downtime stays late
    if (endMs <= expectedFromMs || startMs >= deadlineMs) continue

    const lengthMs = endMs - startMs
    deadlineMs = Math.max(deadlineMs, endMs + Math.min(lengthMs + retrySlackMs, periodMs, extensionMsMax))
    mayBeLost ||= lengthMs > cronRetriesMs
  }
  return { deadlineMs, mayBeLost }
}
