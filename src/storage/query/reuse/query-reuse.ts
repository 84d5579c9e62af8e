// Lets one range query reuse the steps of its previous refresh. It runs in the query's coordinator.
//
//   kept        ├───────────────────────────┤
//   requested        ├────────────────────────────┤
//   changed                               ├───────┤
//   evaluated                          ├──────────┤
//
// Only the sources know what has changed, and a further request to them would cost every refresh a round trip. So the
// query guesses where the changes begin, evaluates the steps from there on, and gets the facts with their results. If
// the guess was too late, or anything is in doubt, it starts again with more steps.
//
// The evaluated part begins with the last unchanged step. So it also covers the steps of a subquery that lie between
// the windows of two steps, whose errors and warnings belong to the response.
import type { StepReuse } from '../../../../protocols/http/query-plan.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { smallest } from '../../../core/base/extremes.ts'
import type { Steps } from '../../../core/base/steps.ts'
import { printLabels } from '../../../core/model/labels.ts'
import type { Budget, Evaluation, Plan, QueryResult } from '../../../promql/engine.ts'
import type { Grid } from '../../../promql/leaf/leaf.ts'
import { rangeDependenceOf } from '../../../promql/plan/range-dependence.ts'
import { firstStepOf } from '../../../promql/plan/slicing.ts'
import { freeVector } from '../../../promql/vector.ts'
import type { QueryRequest, ReportedLeafResult } from '../../shards/shared/query-protocol.ts'
import type { ChangesRequest, ReadReport, ReuseOutcome } from '../../shards/shared/reuse-protocol.ts'
import type { Cost, KeptSteps, Matrix, Provenance } from './kept-steps.ts'
import { obstacleTexts, type Obstacle } from './obstacles.ts'
import { SourceReads } from './source-reads.ts'
import type { StepCache } from './step-cache.ts'

/** Fewer steps save less than planning the query twice costs. */
const stepsMin = 8
/** Scrapes and rules write their samples with the time at which they began, so the newest steps usually change. */
const unsettledMs = 120_000
/** A single step would be evaluated by the rules of an instant query. */
const evaluatedStepsMin = 2
/** After this many attempts with a part of the steps, all are evaluated. */
const partialAttemptsMax = 2
/** The peak of samples also depends on which operations are pushed down, so it must stay this far below its limit. */
const peakMargin = 2
/** A response shows only so many annotations of each level, and their order depends on the range. */
const annotationsMax = 10

export class QueryReuse {
  outcome: ReuseOutcome = { kind: 'evaluated' }
  /** For an explanation; undefined until the query has its result. */
  explanation: StepReuse | undefined
  readonly #cache: StepCache
  readonly #key: string
  readonly #request: QueryRequest
  readonly #grid: Grid
  readonly #oldestSampleMs: number
  /** Why the plan can never reuse steps; null if it can. */
  readonly #obstacle: Obstacle | null
  readonly #kept: KeptSteps | null
  readonly #isCheck: boolean
  /** The steps that the current attempt does not evaluate. */
  #reusedSteps: number
  #attempts = 1
  #reads = new SourceReads()
  #leafPeak = 0

  /** @param plan that of the whole range. */
  constructor(cache: StepCache, key: string, request: QueryRequest, plan: Plan) {
    this.#cache = cache
    this.#key = key
    this.#request = request
    this.#grid = plan.grid
    this.#oldestSampleMs = smallest(plan.leaves.map(({ leaf }) => leaf.startMs))
    this.#obstacle = this.#obstacleOf(plan)
    this.#kept = this.#obstacle === null ? cache.hold(key) : null

    // An explanation describes the evaluation of all steps
    const expected = request.form === 'plan' ? 0 : this.#reusableSteps(this.#expectedChangeMs())
    this.#isCheck = expected > 0 && cache.takeCheck()
    this.#reusedSteps = this.#isCheck ? 0 : expected
  }

  /** Whether the current attempt evaluates only the newest steps. */
  get isPartial(): boolean {
    return this.#reusedSteps > 0
  }

  /** The first step that the current attempt evaluates. */
  get startMs(): number {
    return this.#grid.startMs + this.#reusedSteps * this.#grid.stepMs
  }

  /** What to ask of the sources with each read; undefined if their reports are of no use. */
  get changesRequest(): ChangesRequest | undefined {
    if (this.#obstacle !== null) return undefined
    return { since: this.#kept?.provenance.versions ?? [], startMs: this.#oldestSampleMs }
  }

  /** For a query that has read its only source itself. */
  noteRead(report: ReadReport): void {
    this.#reads.note([report])
  }

  /** @param results by source, then by leaf. @param isPlain as in `ProvideRequest`. */
  noteStage(results: readonly (readonly ReportedLeafResult[])[], { isPlain }: Readonly<{ isPlain: boolean }>): void {
    const reports = results.flatMap(([first]) => first?.report ?? [])
    if (isPlain && reports.length === results.length) this.#reads.note(reports)
    else this.#reads.areTracked = false
    // The coordinator's budget does not count the samples of a leaf that has run in a single source
    for (const { result } of results.flat()) this.#leafPeak = Math.max(this.#leafPeak, result.stats.peak)
  }

  /**
   * Finishes the evaluation of an attempt, and returns the result of the whole range. Returns null if the query must
   * start again at `startMs`.
   */
  *resultSteps(evaluation: Evaluation, budget: Budget): Steps<QueryResult | null> {
    try {
      return this.#complete(yield* evaluation.resultSteps(), budget)
    } catch (thrown) {
      // The first error of the whole range may be another one
      if (this.isPartial && thrown instanceof PromhiveError && thrown.code === 'PROMQL_EXECUTION')
        return this.#startAgain(0)
      throw thrown
    }
  }

  /** To be called once, when the query ends. */
  close(): void {
    // Otherwise a query whose newest steps exceed a limit would never be evaluated in full again
    if (this.isPartial && this.outcome.kind !== 'reused') this.#cache.drop(this.#key)
    this.#kept?.release()
  }

  #complete(result: QueryResult, budget: Budget): QueryResult | null {
    const { value } = result
    const obstacle = this.#obstacle ?? this.#obstacleIn(result)
    if (obstacle !== null || value.kind !== 'matrix') return this.#withoutReuse(result, obstacle ?? 'sliced')

    const provenance = this.#provenanceOf(result)
    const unchangedUntilMs = this.#unchangedUntilMs()
    if (this.isPartial) return this.#withKeptSteps(result, value, provenance, unchangedUntilMs, budget)

    if (this.#request.form === 'plan') {
      this.explanation = { steps: this.#grid.steps, reusableSteps: this.#reusableSteps(unchangedUntilMs) }
      return result
    }
    if (this.#isCheck) this.#check(value, this.#unchangedSteps(unchangedUntilMs), budget)
    this.#cache.keep(this.#key, value, provenance)
    return result
  }

  #obstacleOf(plan: Plan): Obstacle | null {
    const { pushdownFromMs = -Infinity, stats, estimate } = this.#request
    if (plan.grid.steps < stepsMin || plan.leaves.length === 0) return 'small'
    if (stats !== 'none' || estimate !== null) return 'statistics'
    // From `pushdownFromMs` on, only the shards are read
    if (this.#oldestSampleMs < pushdownFromMs) return 'otherSources'
    return rangeDependenceOf(plan)
  }

  #obstacleIn({ value, annotations }: QueryResult): Obstacle | null {
    if (!this.#reads.areTracked) return 'untracked'
    if (annotations.isDependentOnRange) return 'order'
    // The details of an annotation count its occurrences at all steps
    if (annotations.entries.length > annotationsMax || annotations.entries.some(({ detail }) => detail !== null))
      return 'annotations'
    return value.kind === 'matrix' && value.vector.histograms !== null ? 'histograms' : null
  }

  #withoutReuse(result: QueryResult, obstacle: Obstacle): QueryResult | null {
    if (this.isPartial) return this.#startAgain(0)
    this.explanation = { steps: this.#grid.steps, reusableSteps: 0, reason: obstacleTexts[obstacle] }
    // An obstacle of the request, such as `stats`, says nothing about the kept steps
    if (this.#obstacle === null && this.#request.form !== 'plan') this.#cache.drop(this.#key)
    return result
  }

  #withKeptSteps(
    result: QueryResult,
    newest: Matrix,
    provenance: Provenance,
    unchangedUntilMs: number,
    budget: Budget,
  ): QueryResult | null {
    const kept = this.#kept!
    // Nobody knows which steps an annotation belongs to. But one that both parts have is also one of the whole range
    if (provenance.annotations !== kept.provenance.annotations) return this.#startAgain(0)

    // The whole range costs at most as much as its parts. If that could exceed a limit, the evaluation must decide
    const cost = sumOf(kept.provenance.cost, provenance.cost)
    if (!this.#allows(cost)) return this.#startAgain(0)

    const reusable = this.#reusableSteps(unchangedUntilMs)
    if (reusable < this.#reusedSteps) return this.#startAgain(this.#attempts < partialAttemptsMax ? reusable : 0)

    const value = kept.followedBy(newest, this.#grid, budget)
    freeVector(newest.vector)
    this.#cache.keep(this.#key, value, { ...provenance, cost })
    this.outcome = { kind: 'reused', steps: this.#reusedSteps }
    return { ...result, value }
  }

  /** Compares only unchanged steps, so a write since the previous refresh, or during this one, is no difference. */
  #check(fresh: Matrix, steps: number, budget: Budget): void {
    if (steps === 0) return
    const difference = this.#kept!.differenceFrom(fresh, steps, budget)
    this.outcome =
      difference === null
        ? { kind: 'confirmed' }
        : { kind: 'different', series: printLabels(difference.labels), timeMs: difference.timeMs }
  }

  #startAgain(reusedSteps: number): null {
    this.#reusedSteps = reusedSteps
    this.#attempts++
    this.#reads = new SourceReads()
    return null
  }

  #provenanceOf({ annotations, stats }: QueryResult): Provenance {
    const { versions, untrackedFromMs, changedFromMs } = this.#reads
    return {
      versions,
      untrackedFromMs,
      changedFromMs: changedFromMs === -Infinity ? Infinity : changedFromMs,
      annotations: JSON.stringify(annotations.entries),
      cost: {
        peakSamples: Math.max(this.#leafPeak, stats.peakSamples),
        series: stats.seriesTouched,
        samplesRead: stats.samplesRead,
      },
    }
  }

  #allows({ peakSamples, series, samplesRead }: Cost): boolean {
    const { samplesMax, seriesMax, samplesReadMax } = this.#request
    return (
      peakSamples * peakMargin <= samplesMax &&
      (seriesMax === 0 || series <= seriesMax) &&
      (samplesReadMax === 0 || samplesRead <= samplesReadMax)
    )
  }

  /** A guess. A writer that was behind at the previous refresh is probably still behind. */
  #expectedChangeMs(): number {
    if (this.#kept === null || !this.#allows(this.#kept.provenance.cost)) return -Infinity
    const { grid, provenance } = this.#kept
    const lastStepMs = grid.startMs + (grid.steps - 1) * grid.stepMs
    return Math.min(lastStepMs - unsettledMs, provenance.changedFromMs, provenance.untrackedFromMs)
  }

  /** Kept steps before this time are what the current attempt would have evaluated. */
  #unchangedUntilMs(): number {
    const reads = this.#reads
    if (this.#kept === null || !reads.haveSources(this.#kept.provenance.versions)) return -Infinity
    return Math.min(reads.changedFromMs, reads.untrackedFromMs, this.#kept.provenance.untrackedFromMs)
  }

  /** How many of the first requested steps are kept, and are before `untilMs`. */
  #unchangedSteps(untilMs: number): number {
    if (this.#kept === null) return 0
    const { startMs, stepMs, steps } = this.#grid
    const first = firstStepOf(this.#grid, this.#kept.grid)
    if (first < 0) return 0
    return Math.max(0, Math.min(steps, this.#kept.grid.steps - first, Math.ceil((untilMs - startMs) / stepMs)))
  }

  /** How many steps need no evaluation; 0 if they are too few to be worth the risk of another attempt. */
  #reusableSteps(untilMs: number): number {
    const { steps } = this.#grid
    const reusable = Math.min(this.#unchangedSteps(untilMs) - 1, steps - evaluatedStepsMin)
    return reusable >= steps / 4 ? reusable : 0
  }
}

function sumOf(a: Cost, b: Cost): Cost {
  return {
    peakSamples: a.peakSamples + b.peakSamples,
    series: a.series + b.series,
    samplesRead: a.samplesRead + b.samplesRead,
  }
}
