// Releases up to 0.7 give an empty response when they are asked whether they reach a node.
import type { Reachability } from '../../../protocols/bus/peer-responses.ts'

/** A node reaches a restarted one once the DNS cache of Kubernetes has expired. */
const dnsCacheMs = 30_000

/** The report that stands in for an empty response. */
export function assumedReachability(sinceStartMs: number): Reachability {
  return { isReached: sinceStartMs >= dnsCacheMs, isAvailable: true }
}
