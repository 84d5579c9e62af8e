// The scrape interval of an HA pair, called its step, and the wait for a failed server. The election and the storage
// both use these.

/** The interval that is assumed until a sender has sent two samples: Prometheus' default. */
export const unknownStepMs = 60_000

/** Senders hold samples back for up to 5 s (`batch_send_deadline`), so a smaller margin would fail healthy servers. */
const failoverMarginMsMin = 7_500
/** Keeps the wait within the lookback of queries, for intervals of up to two minutes. */
const failoverMarginMsMax = 30_000
/** The shortest distance grows slowly, so that a longer interval is learned after some dozens of scrapes. */
const shortestGrowthFactor = 1 + 1 / 32
const jitterFactor = 1.1

/** How far the standby of an HA pair must be ahead of the elected server before the latter counts as failed. */
export function failoverMs(stepMs: number): number {
  const marginMs = Math.min(Math.max(stepMs / 2, failoverMarginMsMin), failoverMarginMsMax)
  return stepMs + marginMs
}

/**
 * Updates an estimate of the scrape interval. It changes only if two distances in a row agree, and at most doubles, so
 * that a pause is not taken for the interval. `stepMs` and `previousDistanceMs` are 0 at first. `distanceMs` is the
 * time between the last two samples, and `previousDistanceMs` the distance before that.
 */
export function nextStepMs(stepMs: number, previousDistanceMs: number, distanceMs: number): number {
  if (stepMs === 0) return Math.min(distanceMs, unknownStepMs)
  // The median of the old estimate and the two distances.
  const shorterMs = Math.min(distanceMs, previousDistanceMs)
  const longerMs = Math.max(distanceMs, previousDistanceMs)
  const medianMs = Math.max(shorterMs, Math.min(longerMs, stepMs))
  return Math.min(medianMs, 2 * stepMs)
}

/**
 * Updates the shortest recent distance between two samples of one server, which is 0 at first.
 * @param distanceMs from the server's newest sample: negative for a late sample, and infinite for its first.
 */
export function nextShortestMs(shortestMs: number, distanceMs: number): number {
  const absoluteDistanceMs = Math.abs(distanceMs)
  if (absoluteDistanceMs === 0 || absoluteDistanceMs === Infinity) return shortestMs
  if (shortestMs === 0) return absoluteDistanceMs
  const isInOrder = distanceMs > 0
  return Math.min(absoluteDistanceMs, isInOrder ? shortestMs * shortestGrowthFactor : shortestMs)
}

/**
 * The step that is used to decide whether a sample of the other server covers a sample; 0 while it is unknown. Scrapes
 * that arrive out of order can make the estimated step a multiple of the real interval. Elsewhere that only delays a
 * failover, but here it would drop samples. So the step is capped at the shortest distance, plus a tenth for jitter.
 */
export function coverStepMs(stepMs: number, shortestMs: number): number {
  return shortestMs === 0 ? stepMs : Math.min(stepMs, jitterFactor * shortestMs)
}
