// Releases up to 0.7 give an empty response when they are asked whether they reach a node.
import type { Reachability } from '../../../protocols/bus/peer-responses.ts'

/** A node reaches a restarted one once the DNS cache of Kubernetes has expired. */
const dnsCacheMs = 30_000

/** Replaces such an empty response: assumes that the older node reaches this one from `dnsCacheMs` after its start. */
export function assumedReachability(sinceStartMs: number): Reachability {
  return { isReached: sinceStartMs >= dnsCacheMs, isAvailable: true }
}
