// The parts of a query's messages that let it reuse the steps of an earlier one (src/storage/query/reuse/).
import type { Matcher } from '../../../core/model/matcher.ts'

/** The state of one source of samples: a storage worker, together with the shards that were read from it. */
export type SourceVersion = Readonly<{ source: string; version: number }>

/**
 * Asks the storage workers for a `ReadReport`. Nodes of 0.8 ignore it, so steps that they have read are never reused.
 */
export type ChangesRequest = Readonly<{
  /** The versions of the sources that the earlier query has read; empty if there was no earlier query. */
  since: readonly SourceVersion[]
  /** The time of the oldest sample that the response depends on, including its reused steps. */
  startMs: number
  /** Asks for the number of series that these selectors find. Nodes of 0.9 ignore it. */
  counted?: readonly CountedSelector[]
}>

/** A selector with the times of the whole range. Its series count once for each of its `uses` in the query. */
export type CountedSelector = Readonly<{ matchers: readonly Matcher[]; startMs: number; endMs: number; uses: number }>

/** Describes one read of a source. `version` is the source's version when the read began. */
export type ReadReport = SourceVersion &
  Readonly<{
    /** The oldest time that has changed between the earlier query and the end of this read; Infinity if none has. */
    changedFromMs: number
    /** From this time on, the read may differ from `version`, for example because it has hidden an append. */
    untrackedFromMs: number
    /** The answer to `ChangesRequest.counted`. */
    series?: number
  }>

/** The outcome of a query that was allowed to reuse steps. */
export type ReuseOutcome =
  | Readonly<{ kind: 'reused'; steps: number }>
  | Readonly<{ kind: 'evaluated' }>
  /** The query was evaluated in full as a check, and the steps that it could have reused were right. */
  | Readonly<{ kind: 'confirmed' }>
  /** That check found a difference. This is the first series and time that differ. */
  | Readonly<{ kind: 'different'; series: string; timeMs: number }>
