// The scrape interval of an HA pair, called its step, and the wait for a failed server. The election and the storage
// both use these.

/** The interval that is assumed until a sender has sent two samples: Prometheus' default. */
export const unknownStepMs = 60_000

/**
 * How far the standby of an HA pair must be ahead of the elected server before that one counts as failed. Senders hold
 * samples back for up to 5 s (`batch_send_deadline`). The upper bound keeps the wait within the lookback of queries,
 * for intervals of up to two minutes.
 */
export function failoverMs(stepMs: number): number {
  return stepMs + Math.min(Math.max(stepMs / 2, 7_500), 30_000)
}

/**
 * Updates an estimate of the scrape interval. It changes only if two distances in a row agree, and at most doubles, so
 * that a pause is not taken for the interval. `stepMs` and `previousMs` are 0 at first. `distanceMs` is the time
 * between the last two samples, and `previousMs` the distance before that.
 */
export function nextStepMs(stepMs: number, previousMs: number, distanceMs: number): number {
  if (stepMs === 0) return Math.min(distanceMs, unknownStepMs)
  // The median of the old estimate and the two distances.
  const medianMs = Math.max(Math.min(distanceMs, previousMs), Math.min(Math.max(distanceMs, previousMs), stepMs))
  return Math.min(medianMs, 2 * stepMs)
}

/**
 * Updates the shortest recent distance between two samples of one server, which is 0 at first. It grows slowly, so that
 * a longer interval is learned after some dozens of scrapes.
 * @param distanceMs from the server's newest sample: negative for a late sample, and infinite for its first.
 */
export function nextShortestMs(shortestMs: number, distanceMs: number): number {
  const lengthMs = Math.abs(distanceMs)
  if (lengthMs === 0 || lengthMs === Infinity) return shortestMs
  if (shortestMs === 0) return lengthMs
  return Math.min(lengthMs, distanceMs > 0 ? shortestMs * (1 + 1 / 32) : shortestMs)
}

/**
 * The step that is used to decide whether a sample of the other server covers a sample; 0 while it is unknown. Scrapes
 * that arrive out of order can make the estimated step a multiple of the real interval. Elsewhere that only delays a
 * failover, but here it would drop samples. So the step is capped at the shortest distance, plus a tenth for jitter.
 */
export function coverStepMs(stepMs: number, shortestMs: number): number {
  return shortestMs === 0 ? stepMs : Math.min(stepMs, 1.1 * shortestMs)
}
