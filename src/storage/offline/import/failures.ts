// Classifies the failures of requests to a source, and waits before another attempt.
import { doubledWaitMs } from '../../../core/base/back-off.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { retryAfterMs } from '../../../core/base/retry-after.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import { isUnsent } from '../../../core/ports/http-request.ts'

export type RetryDependencies = Readonly<{
  clock: Clock
  sleep(ms: number): Promise<void>
  onRetry(failure: PromhiveError, waitMs: number): void
}>

const backOff = { firstMs: 500, maxMs: 60_000 }
/** The waits of these retries add up to four minutes, in which a source can restart. */
const retriesMax = 10
const retryAfterMsMax = 10 * 60_000

/** Bad Request, Content Too Large and Unprocessable Content. */
const refusalStatuses = [400, 413, 422]
/** Request Timeout and Too Many Requests. */
const temporaryClientStatuses = [408, 429]

/** The HTTP status. Null unless the source has responded with an error. */
export function statusOf(thrown: unknown): number | null {
  const status = thrown instanceof PromhiveError ? thrown.detail['httpStatus'] : null
  return typeof status === 'number' ? status : null
}

/** Whether the request may have been too large. Servers have no common status or text for their limits. */
export function isRefusal(thrown: unknown): thrown is PromhiveError {
  if (!(thrown instanceof PromhiveError)) return false
  const status = statusOf(thrown)
  return thrown.code === 'TOO_LARGE' || (status !== null && refusalStatuses.includes(status))
}

/** Whether a response has ended too early, which is how a server reports a limit after it has sent its status. */
export function isCutOff(thrown: unknown): boolean {
  const wasAccepted = statusOf(thrown) === null && !isUnsent(thrown)
  return wasAccepted && thrown instanceof PromhiveError && ['UNAVAILABLE', 'DECODE'].includes(thrown.code)
}

/** Whether the same request may succeed later. */
export function isTemporary(thrown: unknown): thrown is PromhiveError {
  if (!(thrown instanceof PromhiveError)) return false
  const status = statusOf(thrown)
  if (status !== null) return status >= 500 || temporaryClientStatuses.includes(status)
  return ['UNAVAILABLE', 'QUERY_TIMEOUT', 'DECODE'].includes(thrown.code)
}

/**
 * Waits for the next attempt, or throws the failure if there should be none.
 * @param retries how many attempts in a row have failed before this one.
 */
export async function waitForRetry(thrown: unknown, retries: number, deps: RetryDependencies): Promise<void> {
  if (!isTemporary(thrown) || retries >= retriesMax) throw thrown

  const { retryAfter } = thrown.detail
  const requestedMs = typeof retryAfter === 'string' ? retryAfterMs(retryAfter, deps.clock.nowMs()) : 0
  const waitMs = Math.max(doubledWaitMs(backOff, retries), Math.min(requestedMs, retryAfterMsMax))
  deps.onRetry(thrown, waitMs)
  await deps.sleep(waitMs)
}
