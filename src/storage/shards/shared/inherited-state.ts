// What storage workers pass on to those that replace them, because it is not on the disk.
import { smallest } from '../../../core/base/extremes.ts'
import type { Matcher } from '../../../core/model/matcher.ts'

export type InheritedState = Readonly<{ queried: QueriedState; scrub: ScrubState }>

/** `waitMs` is 0 while a pass is in progress. `verified` has the blocks that it, or else the last pass, has read. */
export type ScrubState = Readonly<{ waitMs: number; verified: readonly string[] }>

/** The metrics and selectors that have been read, with the time of the last read; see ../worker/queried-metrics.ts. */
export type QueriedState = Readonly<{
  startMs: number
  forgottenMs: number
  names: readonly (readonly [string, MetricRead])[]
  selectors: readonly (readonly [string, MetricRead])[]
}>
export type MetricRead = Readonly<{ matchers: readonly Matcher[]; atMs: number }>

export function combinedState(states: readonly InheritedState[]): InheritedState {
  const waitMs = smallest(states.map(({ scrub }) => scrub.waitMs))
  const verified = waitMs === 0 ? states.flatMap(({ scrub }) => scrub.verified) : []
  // Every query reads from all workers, so they have the same list of queried metrics
  return { queried: states[0]!.queried, scrub: { waitMs, verified: [...new Set(verified)] } }
}
