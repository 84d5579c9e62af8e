// The in-memory state that storage workers pass on to the workers that replace them.
import { smallest } from '../../../core/base/extremes.ts'
import type { Matcher } from '../../../core/model/matcher.ts'

export type InheritedState = Readonly<{ queried: QueriedState; scrub: ScrubState }>

/**
 * The scrub reads all files once a day, to find damage. `waitMs` is the time until its next pass, or 0 during a pass.
 * `verified` has the blocks that the current pass, or else the last one, has read.
 */
export type ScrubState = Readonly<{ waitMs: number; verified: readonly string[] }>

/** The metrics and selectors that have been read, with the time of the last read; see ../worker/queried-metrics.ts. */
export type QueriedState = Readonly<{
  /** When the recording of reads began. */
  startMs: number
  /** The time of the newest read that was forgotten to make room; 0 if none was. */
  forgottenMs: number
  /** The reads by metric name, and by the key of a selector. */
  names: readonly (readonly [name: string, read: MetricRead])[]
  selectors: readonly (readonly [key: string, read: MetricRead])[]
}>
export type MetricRead = Readonly<{ matchers: readonly Matcher[]; atMs: number }>

export function combinedState(states: readonly InheritedState[]): InheritedState {
  const waitMs = smallest(states.map(({ scrub }) => scrub.waitMs))
  // Only a pass that is still running needs to know which blocks it has read
  const isPassRunning = waitMs === 0
  const verified = isPassRunning ? states.flatMap(({ scrub }) => scrub.verified) : []
  // Every query reads from all workers, so they have the same list of queried metrics
  return { queried: states[0]!.queried, scrub: { waitMs, verified: [...new Set(verified)] } }
}
