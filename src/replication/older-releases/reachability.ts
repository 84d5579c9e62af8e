// A node that starts asks the others whether they reach it, before it reports itself as available. Releases up to 0.7
// give an empty response to that question.
import type { Reachability } from '../../../protocols/bus/peer-responses.ts'

/** A node reaches a restarted one once the DNS cache of Kubernetes has expired. */
const dnsCacheMs = 30_000

/** Replaces such an empty response: assumes that the older node reaches this one from `dnsCacheMs` after its start. */
export function assumedReachability(sinceStartMs: number): Reachability {
  return { isReached: sinceStartMs >= dnsCacheMs, isAvailable: true }
}
