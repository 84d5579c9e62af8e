// Lets one range query reuse the steps of its previous refresh. It runs in the query's coordinator: the storage
// worker that combines what the sources, the workers with the shards, have read. Each source reports what has changed.
//
// decision.ts says how many steps to reuse. This class collects the facts for those decisions, joins the kept steps
// with the new ones, and updates the cache. A query makes one attempt, or more if its guess proves wrong.
import type { StepReuse } from '../../../../protocols/http/query-plan.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { smallest } from '../../../core/base/extremes.ts'
import type { Steps } from '../../../core/base/steps.ts'
import { printLabels } from '../../../core/model/labels.ts'
import type { Budget, Evaluation, Plan, QueryResult } from '../../../promql/engine.ts'
import { rangeDependenceOf } from '../../../promql/plan/range-dependence.ts'
import { freeVector } from '../../../promql/vector.ts'
import type { QueryRequest, ReportedLeafResult } from '../../shards/shared/query-protocol.ts'
import type { ChangesRequest, ReadReport, ReuseOutcome } from '../../shards/shared/reuse-protocol.ts'
import { evaluateAll, forecast, guess, needsSeriesCount, review, unchangedSteps } from './decision.ts'
import type { Decision, Refresh } from './decision.ts'
import type { KeptSteps, Matrix, ResultMetadata } from './kept-steps.ts'
import { explainReason, type Reason } from './reasons.ts'
import { countedSelectors } from './series-count.ts'
import { SourceReads } from './source-reads.ts'
import type { StepCache } from './step-cache.ts'

/** Fewer steps save less than planning the query twice costs. */
const stepsMin = 8
/** A response shows only so many annotations of each level, and their order depends on the range. */
const annotationsMax = 10

export class QueryReuse {
  outcome: ReuseOutcome = { kind: 'evaluated' }
  /** Only for the form `plan`, once the query has its result. */
  explanation: StepReuse | undefined
  readonly #cache: StepCache
  readonly #key: string
  readonly #plan: Plan
  /** An explanation evaluates all steps, and leaves the cache as it is. */
  readonly #isExplanation: boolean
  /** Why this request can never reuse steps; null if it can. */
  readonly #requestReason: Reason | null
  /** Null if no result is kept. */
  readonly #refresh: (Refresh & Readonly<{ kept: KeptSteps }>) | null
  /** Whether the query evaluates all steps in order to compare them with the kept ones. */
  readonly #isCheck: boolean
  #attempt = { number: 1, reusedSteps: 0, reads: new SourceReads() }
  #discardReason: ResultMetadata['discardReason'] = null
  /** The most samples that any leaf (a part that reads one selector) has had in memory in a source. */
  #leafPeak = 0

  /** @param plan the plan of the whole range. */
  constructor(cache: StepCache, key: string, request: QueryRequest, plan: Plan) {
    this.#cache = cache
    this.#key = key
    this.#plan = plan
    this.#isExplanation = request.form === 'plan'
    this.#requestReason = reasonInRequest(request, plan)

    const kept = this.#requestReason === null ? cache.hold(key) : null
    this.#refresh = kept && { grid: plan.grid, limits: request, kept }

    const decision = this.#refresh === null || this.#isExplanation ? null : guess(this.#refresh)
    const canReuse = decision?.kind === 'reuse'
    // `takeCheck` counts this query, and picks about one in a hundred
    this.#isCheck = canReuse && cache.takeCheck()
    if (canReuse && !this.#isCheck) this.#attempt.reusedSteps = decision.steps
  }

  /** Whether the current attempt evaluates only the newest steps. */
  get isPartial(): boolean {
    return this.#attempt.reusedSteps > 0
  }

  /** The first step that the current attempt evaluates. */
  get startMs(): number {
    const { startMs, stepMs } = this.#plan.grid
    return startMs + this.#attempt.reusedSteps * stepMs
  }

  /** What to ask of the sources with the next read; undefined if their reports are of no use. */
  get changesRequest(): ChangesRequest | undefined {
    if (this.#requestReason !== null) return undefined
    const request = { since: this.#refresh?.kept.metadata.versions ?? [], startMs: oldestSampleMs(this.#plan) }
    const isFirstRead = this.#attempt.reads.isEmpty
    const countsSeries = this.isPartial && isFirstRead && needsSeriesCount(this.#refresh!)
    return countsSeries ? { ...request, counted: countedSelectors(this.#plan) } : request
  }

  /** For a query that has read its only source itself. */
  noteRead(report: ReadReport): void {
    this.#attempt.reads.note([report])
  }

  /**
   * Notes the reports of one stage, a round of leaves.
   * @param results by source, then by leaf. The first result of each source has its report.
   * @param isPlain true if no source has added a warning or an info so far, or has replaced or hidden steps.
   */
  noteStage(results: readonly (readonly ReportedLeafResult[])[], { isPlain }: Readonly<{ isPlain: boolean }>): void {
    const { reads } = this.#attempt
    const reports = results.flatMap(([first]) => first?.report ?? [])
    if (isPlain && reports.length === results.length) reads.note(reports)
    else reads.areTracked = false
    // The coordinator's budget does not count the samples of a leaf that has run in a single source
    for (const { result } of results.flat()) this.#leafPeak = Math.max(this.#leafPeak, result.stats.peak)
  }

  /**
   * Finishes the evaluation of an attempt, and returns the result of the whole range. Returns null if the query must
   * start again at `startMs`.
   */
  *resultSteps(evaluation: Evaluation, budget: Budget): Steps<QueryResult | null> {
    if (!this.isPartial) {
      const result = yield* evaluation.resultSteps()
      if (this.#isExplanation) this.#explain(result)
      else this.#cacheResult(result, budget)
      return result
    }

    const newest = yield* resultOrNull(evaluation)
    // An error is not reported here, because a full evaluation may meet a different one first
    const next = newest === null ? evaluateAll('failedSteps') : this.#joinWithKept(newest, budget)
    if (next.kind === 'joined') return next.result

    const reusedSteps = next.kind === 'reuse' ? next.steps : 0
    this.#attempt = { number: this.#attempt.number + 1, reusedSteps, reads: new SourceReads() }
    if (next.kind === 'evaluateAll') this.#discardReason = next.reason
    return null
  }

  /** To be called once, when the query ends. */
  close(): void {
    // Otherwise a query whose newest steps exceed a limit would never be evaluated in full again
    if (this.isPartial && this.outcome.kind !== 'reused') this.#cache.drop(this.#key)
    this.#refresh?.kept.release()
  }

  /** Returns the result of the whole range, or the decision for another attempt. */
  #joinWithKept(newest: QueryResult, budget: Budget): Readonly<{ kind: 'joined'; result: QueryResult }> | Decision {
    const { matrix, metadata, reason } = this.#inspect(newest)
    if (reason !== null) return evaluateAll(reason)

    const refresh = this.#refresh!
    const { number, reusedSteps, reads } = this.#attempt
    const { annotations, cost } = metadata
    const verdict = review(refresh, { number, reusedSteps, report: reads, annotations, cost })
    if (verdict.kind !== 'accept') return verdict

    const value = refresh.kept.followedBy(matrix, refresh.grid, budget)
    freeVector(matrix.vector)
    this.#cache.keep(this.#key, value, { ...metadata, cost: verdict.cost })
    this.outcome = { kind: 'reused', steps: reusedSteps }
    return { kind: 'joined', result: { ...newest, value } }
  }

  /** Keeps the result of a full evaluation for the next refresh. */
  #cacheResult(result: QueryResult, budget: Budget): void {
    // A request with `stats`, for example, says nothing about the steps that other requests have kept
    if (this.#requestReason !== null) return

    const { matrix, metadata, reason } = this.#inspect(result)
    if (reason === 'sliced') return this.#cache.noteSliced(this.#key)
    if (reason !== null) return this.#cache.drop(this.#key)

    if (this.#isCheck) this.#compareWithKept(matrix, budget)
    this.#cache.keep(this.#key, matrix, metadata)
  }

  /** Compares only unchanged steps, so a write since the previous refresh, or during this one, is no difference. */
  #compareWithKept(fresh: Matrix, budget: Budget): void {
    const refresh = this.#refresh!
    const steps = unchangedSteps(refresh, this.#attempt.reads)
    if (steps === 0) return
    const difference = refresh.kept.differenceFrom(fresh, steps, budget)
    this.outcome =
      difference === null
        ? { kind: 'confirmed' }
        : { kind: 'different', series: printLabels(difference.labels), timeMs: difference.timeMs }
  }

  #explain(result: QueryResult): void {
    const { steps } = this.#plan.grid
    const decision = this.#nextDecision(result)
    this.explanation =
      decision.kind === 'reuse'
        ? { steps, reusableSteps: decision.steps }
        : { steps, reusableSteps: 0, ...explainReason(decision.reason) }
  }

  /** What a refresh would do now, given the result of a full evaluation. */
  #nextDecision(result: QueryResult): Decision {
    if (this.#requestReason !== null) return evaluateAll(this.#requestReason)
    const { matrix, metadata, reason } = this.#inspect(result)
    if (reason !== null) return evaluateAll(reason)
    if (this.#refresh === null) return evaluateAll(this.#cache.whyMissing(this.#key, matrix, metadata))
    return forecast(this.#refresh, this.#attempt.reads)
  }

  /** The current attempt's result in the form in which it can be kept, or the reason why it cannot be. */
  #inspect({ value, annotations, stats }: QueryResult): Inspection {
    const { areTracked, versions, untrackedFromMs, changedFromMs } = this.#attempt.reads
    if (!areTracked) return { reason: 'untracked' }
    if (annotations.isDependentOnRange) return { reason: 'order' }
    // The details of an annotation count its occurrences at all steps
    const hasDetails = annotations.entries.some(({ detail }) => detail !== null)
    if (hasDetails || annotations.entries.length > annotationsMax) return { reason: 'annotations' }
    // The result of a range query is a matrix unless it was evaluated in slices
    if (value.kind !== 'matrix') return { reason: 'sliced' }
    if (value.vector.histograms !== null) return { reason: 'histograms' }

    const metadata = {
      versions,
      untrackedFromMs,
      // A change for all times, such as a new block, says nothing about late writers
      changedFromMs: changedFromMs === -Infinity ? Infinity : changedFromMs,
      annotations: JSON.stringify(annotations.entries),
      cost: {
        peakSamples: Math.max(this.#leafPeak, stats.peakSamples),
        series: stats.seriesTouched,
        samplesRead: stats.samplesRead,
      },
      discardReason: this.#discardReason,
    }
    return { matrix: value, metadata, reason: null }
  }
}

type Inspection =
  | Readonly<{ matrix: Matrix; metadata: ResultMetadata; reason: null }>
  | Readonly<{ matrix?: never; metadata?: never; reason: Reason }>

/** Why a request can never reuse steps; null if it can. */
function reasonInRequest({ pushdownFromMs = -Infinity, stats, estimate }: QueryRequest, plan: Plan): Reason | null {
  if (plan.grid.steps < stepsMin || plan.leaves.length === 0) return 'small'
  if (stats !== 'none' || estimate !== null) return 'statistics'
  // From `pushdownFromMs` on, only the shards are read
  if (oldestSampleMs(plan) < pushdownFromMs) return 'otherSources'
  return rangeDependenceOf(plan)
}

const oldestSampleMs = ({ leaves }: Plan): number => smallest(leaves.map(({ leaf }) => leaf.startMs))

/** Null if the query is invalid for its data, as with duplicate series in a join. Other errors are thrown. */
function* resultOrNull(evaluation: Evaluation): Steps<QueryResult | null> {
  try {
    return yield* evaluation.resultSteps()
  } catch (thrown) {
    if (thrown instanceof PromhiveError && thrown.code === 'PROMQL_EXECUTION') return null
    throw thrown
  }
}
