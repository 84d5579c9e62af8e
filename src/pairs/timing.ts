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
 * that a pause is not taken for the interval. `stepMs` and `previousMs` are 0 at first.
 */
export function nextStepMs(stepMs: number, previousMs: number, distanceMs: number): number {
  if (stepMs === 0) return Math.min(distanceMs, unknownStepMs)
  const medianMs = Math.max(Math.min(distanceMs, previousMs), Math.min(Math.max(distanceMs, previousMs), stepMs))
  return Math.min(medianMs, 2 * stepMs)
}
