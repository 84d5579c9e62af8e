// Runs promqltest scripts against the engine. Behaviour: prometheus promql/promqltest/test.go.
// Each instant query is also evaluated at other times with `@` on every selector, and as the middle step of a range
// query. All these evaluations must give the expected result.
import { customBucketsSchema, type Histogram } from '../../core/model/histogram.ts'
import { boundsMatch, compact } from '../../core/model/histogram-arithmetic.ts'
import { spansMatch } from '../../core/model/histogram-buckets.ts'
import { printTestHistogram } from '../../core/model/histogram-text.ts'
import { ClassicHistogram, classicPart } from '../../core/model/histogram-classic.ts'
import { checkHistogram } from '../../core/model/histogram-check.ts'
import {
  compareLabels,
  labelsKey,
  labelValue,
  metricName,
  printLabels,
  withLabel,
  type Labels,
} from '../../core/model/labels.ts'
import { formatFloatG, parseGoFloat } from '../../core/model/number-text.ts'
import { isStale } from '../../core/model/staleness.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { AtModifier, Expr } from '../ast.ts'
import { Budget } from '../budget.ts'
import { matrixSeries, plan, runQuery, type QueryResult, type QueryValue, type VectorSample } from '../engine.ts'
import type { RawSeries } from '../leaf/leaf.ts'
import { almostEqual } from '../functions/quantile.ts'
import { allFeatures, parseExpr, printProblem } from '../parse/parse.ts'
import { vectorSamplesOf } from '../result.ts'
import { nodesOf } from '../walk.ts'
import {
  parseScript,
  type Command,
  type EvalCommand,
  type Expectation,
  type ExpectKind,
  type LoadedSeries,
} from './script.ts'
import type { SequenceValue } from './series-description.ts'
import { MemoryStorage, unknownStartTimeMs } from './storage.ts'

/** `problem` is null if the eval has passed. */
export type EvalOutcome = Readonly<{ line: number; expr: string; problem: string | null }>
/** `problem` is set if the script could not be parsed or loaded to its end. */
export type ScriptOutcome = Readonly<{
  evals: readonly EvalOutcome[]
  problem: Readonly<{ line: number; message: string }> | null
}>

export type RunnerOptions = Readonly<{
  delayedNameRemoval: boolean
  lookbackMs: number
  samplesMax: number
  defaultSubqueryStepMs: number
}>

/** The options with which Prometheus runs its own tests. */
export const upstreamOptions: RunnerOptions = {
  delayedNameRemoval: true,
  lookbackMs: 300_000,
  samplesMax: 10_000,
  defaultSubqueryStepMs: 60_000,
}

const relativeTolerance = 0.000001
/** A step of 0 makes a query an instant query. */
const instantStepMs = 0
/** The step of the range query that repeats an instant query. */
const rangeModeStepMs = 60_000
/** Calls whose values differ between an instant query and a range query. */
const rangeDependentCall = /(?:start|end|range|step)\(\)/

/** Runs all commands of a script, also after failures, and returns the results of its evals. */
export function runScript(text: string, options: RunnerOptions = upstreamOptions): ScriptOutcome {
  const { commands, problem } = parseScript(text)
  const storage = new MemoryStorage()
  const evals: EvalOutcome[] = []
  for (const command of commands) {
    if (command.kind === 'clear') storage.clear()
    else if (command.kind === 'load') {
      const loadProblem = load(command, storage)
      if (loadProblem !== null) return { evals, problem: { line: command.line, message: loadProblem } }
    } else {
      const evalProblem = new EvalRun(command, storage, options).run()
      evals.push({ line: command.line, expr: command.expr, problem: evalProblem })
    }
  }
  return { evals, problem }
}

/** Appends the samples of a command. @returns the problem, if its classic histograms cannot be converted. */
export function load(command: Command & { kind: 'load' }, storage: MemoryStorage): string | null {
  for (const { labels, values, startOffsets } of command.series) {
    values.forEach((value, i) => {
      if (value.omitted) return
      const timeMs = i * command.stepMs
      const startOffsetMs = startOffsets === null ? null : startOffsets[i]!
      const startTimeMs = startOffsetMs === null ? unknownStartTimeMs : timeMs + startOffsetMs
      const valueOrSum = value.histogram === null ? value.value : value.histogram.sum
      storage.append(labels, timeMs, valueOrSum, value.histogram, startTimeMs)
    })
  }
  return command.withNhcb ? loadNhcb(command, storage) : null
}

/** Also loads classic histograms as native histograms with custom buckets (NHCB). Returns the problem, or null. */
function loadNhcb(command: Command & { kind: 'load' }, storage: MemoryStorage): string | null {
  for (const { labels, byStep } of collectClassicHistograms(command.series))
    for (const [step, classic] of byStep) {
      const converted = classic.convert()
      if (converted.problem !== null) return converted.problem
      const histogram = converted.value
      const problem = checkHistogram(histogram)
      if (problem !== null) return problem
      storage.append(labels, step * command.stepMs, histogram.sum, histogram)
    }
  return null
}

type ClassicSeries = Readonly<{ labels: Labels; byStep: Map<number, ClassicHistogram> }>

/** Joins the `_bucket`, `_count` and `_sum` series of each classic histogram. */
function collectClassicHistograms(series: readonly LoadedSeries[]): Iterable<ClassicSeries> {
  const byKey = new Map<string, ClassicSeries>()
  for (const { labels, values } of series) {
    const name = classicPart(metricName(labels))
    if (name === null) continue
    // Only buckets use the bound
    const bound = name.part === 'bucket' ? parseGoFloat(labelValue(labels, 'le')) : 0
    if (bound === null || Number.isNaN(bound)) continue

    // An empty value removes a label
    const baseLabels = withLabel(withLabel(labels, '__name__', name.base), 'le', '')
    const key = labelsKey(baseLabels)
    if (!byKey.has(key)) byKey.set(key, { labels: baseLabels, byStep: new Map() })
    const { byStep } = byKey.get(key)!

    values.forEach((value, step) => {
      if (value.omitted || value.histogram !== null) return
      if (!byStep.has(step)) byStep.set(step, new ClassicHistogram())
      const classic = byStep.get(step)!
      if (name.part === 'bucket') classic.addBucket(bound, value.value)
      else if (name.part === 'count') classic.setCount(value.value)
      else classic.setSum(value.value)
    })
  }
  return byKey.values()
}

/** An eval did not give what the script expects. */
class ExpectationError extends Error {}

class EvalRun {
  readonly #command: EvalCommand
  readonly #storage: MemoryStorage
  readonly #options: RunnerOptions

  constructor(command: EvalCommand, storage: MemoryStorage, options: RunnerOptions) {
    this.#command = command
    this.#storage = storage
    this.#options = options
  }

  /** Returns null if everything is as expected. */
  run(): string | null {
    try {
      const { expr, problems } = parseExpr(this.#command.expr, allFeatures)
      if (expr === null) {
        const message = printProblem(this.#command.expr, problems[0]!)
        if (!this.#expectsFailure()) throw new ExpectationError(`cannot parse: ${message}`)
        this.#checkFailure(message)
        return null
      }
      if (this.#command.isRange) this.#runRange(expr)
      else this.#runInstant(expr)
      return null
    } catch (thrown) {
      if (thrown instanceof ExpectationError) return thrown.message
      throw thrown
    }
  }

  #expectsFailure(): boolean {
    return this.#command.expects.has('fail')
  }

  #query(expr: Expr, startMs: number, endMs: number, stepMs: number): QueryResult {
    const { lookbackMs, samplesMax, defaultSubqueryStepMs, delayedNameRemoval } = this.#options
    const features = { delayedNameRemoval, useStartTimestamps: true, typeAndUnitLabels: false }
    return runQuery(
      plan(expr, { startMs, endMs, stepMs, lookbackMs, defaultSubqueryStepMs, features }),
      this.#storage,
      new Budget({ samplesMax }),
    )
  }

  /** The result; null if the query has failed as expected. */
  #queryUnlessFailing(expr: Expr, startMs: number, endMs: number, stepMs: number): QueryResult | null {
    let result: QueryResult
    try {
      result = this.#query(expr, startMs, endMs, stepMs)
    } catch (thrown) {
      if (thrown instanceof Error && thrown.name !== 'PromhiveError') throw thrown
      if (!this.#expectsFailure()) throw new ExpectationError(`query failed: ${messageOf(thrown)}`)
      this.#checkFailure(messageOf(thrown))
      return null
    }
    if (this.#expectsFailure()) throw new ExpectationError('expected an error but got none')
    return result
  }

  #checkFailure(message: string): void {
    const wanted = this.#command.expects.get('fail')![0]!
    if (!matches(wanted, message))
      throw new ExpectationError(`expected error ${printExpectation(wanted)}, got: ${message}`)
  }

  #runRange(expr: Expr): void {
    const { startMs, endMs, stepMs } = this.#command
    const result = this.#queryUnlessFailing(expr, startMs, endMs, stepMs)
    if (result === null) return
    this.#checkAnnotations(result)
    this.#compareMatrix(result.value, startMs, endMs, stepMs)
  }

  #runInstant(expr: Expr): void {
    const timeMs = this.#command.startMs
    this.#runInstantAt(expr, timeMs)

    // With `@` on every selector, the result must be the same at any evaluation time.
    const pinned = withAtModifiers(expr, timeMs)
    if (pinned === null) return
    // Some times before and after the pinned one, as in Prometheus' runner
    const times = timeMs === 0 ? [-1000, 0, 1000] : [-10 * timeMs, 0, Math.trunc(timeMs / 5), timeMs, 10 * timeMs]
    for (const evaluationMs of times) {
      try {
        this.#runInstantAt(pinned, evaluationMs)
      } catch (thrown) {
        if (thrown instanceof ExpectationError)
          throw new ExpectationError(`with @ ${timeMs / 1000} at ${evaluationMs / 1000}: ${thrown.message}`)
        throw thrown
      }
    }
  }

  #runInstantAt(expr: Expr, timeMs: number): void {
    const command = this.#command
    const result = this.#queryUnlessFailing(expr, timeMs, timeMs, instantStepMs)
    if (result === null) return
    this.#checkAnnotations(result)
    this.#compare(result.value)

    // A range query can return neither a range vector nor a string
    if (command.rangeVector !== null || command.expectedString !== null) return
    if (!rangeDependentCall.test(command.expr)) this.#runInRangeMode(expr, timeMs, result.value.kind)
  }

  /** Repeats an instant query as a range query of three steps, and checks the middle one. */
  #runInRangeMode(expr: Expr, timeMs: number, instantKind: QueryValue['kind']): void {
    let rangeResult: QueryResult
    try {
      rangeResult = this.#query(expr, timeMs - rangeModeStepMs, timeMs + rangeModeStepMs, rangeModeStepMs)
    } catch (thrown) {
      if (thrown instanceof Error && thrown.name !== 'PromhiveError') throw thrown
      throw new ExpectationError(`in range mode: query failed: ${messageOf(thrown)}`)
    }
    // The result of a range query is always sorted by labels
    if (this.#command.expects.has('ordered')) return

    const samples: VectorSample[] = []
    for (const series of matrixSeries(rangeResult.value)) {
      const floatIndex = series.times.indexOf(timeMs)
      const histogramIndex = series.histogramTimes.indexOf(timeMs)
      if (floatIndex >= 0)
        samples.push({ labels: series.labels, timeMs, value: series.values[floatIndex]!, histogram: null })
      else if (histogramIndex >= 0)
        samples.push({ labels: series.labels, timeMs, value: 0, histogram: series.histograms[histogramIndex]! })
    }

    try {
      if (instantKind === 'scalar') this.#compareScalar(samples[0]!.value)
      else this.#compareVector(samples)
    } catch (thrown) {
      if (thrown instanceof ExpectationError) throw new ExpectationError(`in range mode: ${thrown.message}`)
      throw thrown
    }
  }

  #checkAnnotations(result: QueryResult): void {
    const { expects, wantsWarning, wantsInfo, expr } = this.#command
    const { warnings, infos } = result.annotations.print(expr)
    if (wantsWarning && warnings.length === 0) throw new ExpectationError('expected warnings but got none')
    if (wantsInfo && infos.length === 0) throw new ExpectationError('expected infos but got none')
    this.#checkLevel('warn', 'no_warn', warnings, expects)
    this.#checkLevel('info', 'no_info', infos, expects)
  }

  /** Checks the warnings or the infos. `wanted` and `unwanted` are the two kinds of `expect` lines for that level. */
  #checkLevel(
    wanted: ExpectKind,
    unwanted: ExpectKind,
    actual: readonly string[],
    expects: ReadonlyMap<ExpectKind, readonly Expectation[]>,
  ): void {
    if (expects.has(unwanted) && actual.length > 0)
      throw new ExpectationError(`unexpected ${wanted}: ${actual.join(' | ')}`)

    const expectations = expects.get(wanted)
    if (expectations === undefined) return
    if (actual.length === 0)
      throw new ExpectationError(`expected ${wanted} ${printExpectation(expectations[0]!)} but there is none`)
    for (const expectation of expectations)
      if (!actual.some((text) => matches(expectation, text)))
        throw new ExpectationError(`expected ${wanted} ${printExpectation(expectation)}, got: ${actual.join(' | ')}`)
    for (const text of actual)
      if (!expectations.some((expectation) => matches(expectation, text)))
        throw new ExpectationError(`unexpected ${wanted}: ${text}`)
  }

  #compare(value: QueryValue): void {
    const { rangeVector, expectedString } = this.#command
    if (value.kind === 'string') {
      if (value.value !== (expectedString ?? ''))
        throw new ExpectationError(`expected string "${expectedString}", got "${value.value}"`)
    } else if (value.kind === 'scalar') this.#compareScalar(value.value)
    else if (value.kind === 'vector') this.#compareVector(vectorSamplesOf(value))
    else {
      const times = rangeVector ?? { startMs: 0, endMs: 0, stepMs: 0 }
      this.#compareMatrix(value, times.startMs, times.endMs, times.stepMs)
    }
  }

  #compareScalar(actual: number): void {
    const { expectedScalar } = this.#command
    if (expectedScalar === null)
      throw new ExpectationError(`expected vector or matrix, got scalar ${formatFloatG(actual)}`)
    if (!isClose(expectedScalar, actual))
      throw new ExpectationError(`expected scalar ${formatFloatG(expectedScalar)}, got ${formatFloatG(actual)}`)
  }

  #compareVector(samples: readonly VectorSample[]): void {
    const { expected, expectedScalar, expects } = this.#command
    if (expectedScalar !== null)
      throw new ExpectationError(`expected scalar, got vector ${samples.map(printSample).join(' ')}`)

    const expectedByKey = new Map(
      expected.map((series, i) => [labelsKey(series.labels), { series, position: i }] as const),
    )
    samples.forEach((sample, position) => {
      const printedLabels = printLabels(sample.labels)
      const wanted = expectedByKey.get(labelsKey(sample.labels))
      if (wanted === undefined) throw new ExpectationError(`unexpected series ${printSample(sample)}`)
      const want = wanted.series.values[0]!
      if (expects.has('ordered') && wanted.position !== position)
        throw new ExpectationError(
          `expected ${printedLabels} at position ${wanted.position + 1}, was at ${position + 1}`,
        )
      if (want.histogram === null && sample.histogram === null) {
        if (!isClose(want.value, sample.value))
          throw new ExpectationError(
            `expected ${printWanted(want)} for ${printedLabels}, got ${formatFloatG(sample.value)}`,
          )
      } else if (want.histogram === null || sample.histogram === null || !histogramsMatch(want, sample.histogram))
        throw new ExpectationError(`expected ${printWanted(want)} for ${printedLabels}, got ${printSample(sample)}`)
    })

    const seen = new Set(samples.map((sample) => labelsKey(sample.labels)))
    for (const [key, { series }] of expectedByKey)
      if (!seen.has(key))
        throw new ExpectationError(
          `expected series ${printLabels(series.labels)} ${series.values.map(printWanted).join(' ')} not found`,
        )
  }

  #compareMatrix(value: QueryValue, startMs: number, endMs: number, stepMs: number): void {
    const { expected, expectedScalar, expects } = this.#command
    if (expects.has('ordered')) throw new ExpectationError('expected ordered result, but query returned a matrix')
    const actualSeries = matrixSeries(value)
    if (expectedScalar !== null)
      throw new ExpectationError(`expected scalar, got matrix with ${actualSeries.length} series`)

    for (let i = 1; i < actualSeries.length; i++) {
      const previous = actualSeries[i - 1]!.labels
      const current = actualSeries[i]!.labels
      if (compareLabels(previous, current) > 0)
        throw new ExpectationError(
          `matrix is not sorted by labels: ${printLabels(previous)} before ${printLabels(current)}`,
        )
    }

    const expectedByKey = new Map(expected.map((series) => [labelsKey(series.labels), series] as const))
    for (const series of actualSeries) {
      const wanted = expectedByKey.get(labelsKey(series.labels))
      if (wanted === undefined) throw new ExpectationError(`unexpected series ${printRaw(series)}`)
      compareSeries(series, wanted.values, startMs, endMs, stepMs)
    }

    const seen = new Set(actualSeries.map((series) => labelsKey(series.labels)))
    for (const [key, series] of expectedByKey)
      if (!seen.has(key)) throw new ExpectationError(`expected series ${printLabels(series.labels)} not found`)
  }
}

function compareSeries(
  series: RawSeries,
  wanted: readonly SequenceValue[],
  startMs: number,
  endMs: number,
  stepMs: number,
): void {
  let floatIndex = 0
  let histogramIndex = 0
  const printedLabels = printLabels(series.labels)
  const throwMismatch = (timeMs: number, want: string): never => {
    throw new ExpectationError(`expected ${want} at ${timeMs / 1000} for ${printedLabels}, got ${printRaw(series)}`)
  }

  wanted.forEach((want, i) => {
    const timeMs = startMs + i * stepMs
    if (timeMs > endMs)
      throw new ExpectationError(
        `expected ${wanted.length} points for ${printedLabels}, but the time range cannot have so many`,
      )
    if (want.omitted) return
    if (want.histogram === null) {
      if (series.times[floatIndex] !== timeMs || !isClose(want.value, series.values[floatIndex]!))
        throwMismatch(timeMs, printWanted(want))
      floatIndex++
    } else {
      if (
        series.histogramTimes[histogramIndex] !== timeMs ||
        !histogramsMatch(want, series.histograms[histogramIndex]!)
      )
        throwMismatch(timeMs, printWanted(want))
      histogramIndex++
    }
  })

  if (floatIndex !== series.times.length || histogramIndex !== series.histograms.length)
    throw new ExpectationError(
      `expected ${floatIndex} floats and ${histogramIndex} histograms for ${printedLabels}, got ${printRaw(series)}`,
    )
}

/** Whether two numbers are equal within a millionth. A staleness marker equals only another one. */
function isClose(a: number, b: number): boolean {
  if (isStale(a) || isStale(b)) return isStale(a) && isStale(b)
  return almostEqual(a, b, relativeTolerance)
}

/** Compares within the tolerance. The counter reset hint counts only if the script states it. */
function histogramsMatch(want: SequenceValue, actual: Histogram): boolean {
  const a = compact(want.histogram!)
  const b = compact(actual)
  const areCountsClose = (x: Float64Array, y: Float64Array): boolean =>
    x.length === y.length && x.every((count, i) => isClose(count, y[i]!))
  return (
    a.schema === b.schema &&
    isClose(a.count, b.count) &&
    isClose(a.sum, b.sum) &&
    (a.schema !== customBucketsSchema || boundsMatch(a.customBounds, b.customBounds)) &&
    a.zeroThreshold === b.zeroThreshold &&
    isClose(a.zeroCount, b.zeroCount) &&
    spansMatch(a.negativeSpans, b.negativeSpans) &&
    areCountsClose(a.negativeBuckets, b.negativeBuckets) &&
    spansMatch(a.positiveSpans, b.positiveSpans) &&
    areCountsClose(a.positiveBuckets, b.positiveBuckets) &&
    (!want.hintSet || a.counterReset === b.counterReset)
  )
}

function matches({ message, regex }: Expectation, text: string): boolean {
  if (regex !== null) return regex.test(text)
  return message === null || message === text
}

function printExpectation({ message, regex }: Expectation): string {
  if (regex !== null) return `/${regex.source}/`
  return message === null ? '(any)' : `"${message}"`
}

function printWanted(want: SequenceValue): string {
  return want.histogram === null ? formatFloatG(want.value) : printTestHistogram(want.histogram)
}

function printSample(sample: VectorSample): string {
  const value = sample.histogram === null ? formatFloatG(sample.value) : printTestHistogram(sample.histogram)
  return `${printLabels(sample.labels)} ${value}`
}

function printRaw(series: RawSeries): string {
  const floats = Array.from(series.values, (value, i) => `${formatFloatG(value)}@${series.times[i]! / 1000}`)
  const histograms = series.histograms.map(
    (histogram, i) => `${printTestHistogram(histogram)}@${series.histogramTimes[i]! / 1000}`,
  )
  return `${printLabels(series.labels)} ${[...floats, ...histograms].join(' ')}`
}

/** Functions whose result may depend on the evaluation time even if all selectors have an `@`. */
const timeDependentFunctions: ReadonlySet<string> = new Set([
  'days_in_month',
  'day_of_month',
  'day_of_week',
  'day_of_year',
  'end',
  'hour',
  'minute',
  'month',
  'year',
  'predict_linear',
  'range',
  'start',
  'step',
  'time',
  'timestamp',
])

/**
 * The expression with `@ time` on all selectors and subqueries that have no `@`; null if its result still depends on
 * the time.
 */
function withAtModifiers(expr: Expr, timeMs: number): Expr | null {
  const at: AtModifier = { kind: 'time', timeMs }
  if (nodesOf(expr).some((node) => node.kind === 'call' && timeDependentFunctions.has(node.func))) return null
  const visit = (node: Expr): Expr => {
    switch (node.kind) {
      case 'selector':
        return node.at === null ? { ...node, at } : node
      case 'matrix':
        return { ...node, selector: visit(node.selector) as typeof node.selector }
      case 'subquery':
        // The expression inside is evaluated at the times of the subquery
        return node.at === null ? { ...node, at } : node
      case 'call':
        return { ...node, args: node.args.map(visit) }
      case 'aggregate':
        return { ...node, expr: visit(node.expr), param: node.param === null ? null : visit(node.param) }
      case 'binary':
        return { ...node, left: visit(node.left), right: visit(node.right) }
      case 'unary':
      case 'paren':
        return { ...node, expr: visit(node.expr) }
      default:
        return node
    }
  }
  return visit(expr)
}
