// The storage for `test rules`: series in memory that grow as time passes, an engine that reads them, and rules that
// write to them.
import { PromhiveError } from '../../core/base/errors.ts'
import { failure, success, type Result } from '../../core/base/result.ts'
import {
  nothingAppended,
  type Appender,
  type AppendResult,
  type SampleBatch,
  type SeriesHandle,
} from '../../core/model/appender.ts'
import { counterReset } from '../../core/model/histogram.ts'
import type { Histogram } from '../../core/model/histogram.ts'
import { withCounterReset } from '../../core/model/histogram-arithmetic.ts'
import { detectReset } from '../../core/model/histogram-reset.ts'
import { printHistogram } from '../../core/model/histogram-text.ts'
import type { Labels } from '../../core/model/labels.ts'
import { labelsKey, printLabels } from '../../core/model/labels.ts'
import { formatFloatF } from '../../core/model/number-text.ts'
import { isStale } from '../../core/model/staleness.ts'
import type { PromqlFeatures } from '../../promql/ast.ts'
import { matrixSeries, vectorSamplesOf } from '../../promql/engine.ts'
import { parseMetricSelector, printProblem } from '../../promql/parse/parse.ts'
import type { ScriptProblem } from '../../promql/promqltest/script.ts'
import { parseScript } from '../../promql/promqltest/script.ts'
import { parseSequence } from '../../promql/promqltest/series-description.ts'
import { MemoryStorage } from '../../promql/promqltest/storage.ts'
import type { QueryFunction, QueryVector } from '../../alerting/rules/querying.ts'
import { TestQueries, type QueryOptions } from './queries.ts'

/** A storage whose series grow as time passes, with an engine. */
export interface RuleTestStorage {
  readonly appender: Appender
  readonly query: QueryFunction
  /** Makes the samples of input series up to this time readable. Returns an error message or null. */
  loadUntil(timeMs: number): string | null
  /** All input and recorded samples up to this time, as text. */
  dump(timeMs: number): string
  close(): void
}

/**
 * Opens a storage for the series of one `load` command of promqltest's language (`load 1m\n  series values\n …`).
 * The first samples are at `startMs`.
 * @returns the storage, or a problem with its position in the script, `line:column: …`.
 */
export type OpenRuleTestStorage = (
  script: string,
  options: Readonly<{
    startMs: number
    /** Number of values that are needed of each series, because tests write `0x10000000` for one that never ends. */
    valuesMax: number
    defaultSubqueryStepMs: number
    features: PromqlFeatures
  }>,
) => Result<RuleTestStorage>

type LoadedSeries = Readonly<{ labels: Labels; samples: readonly LoadedSample[] }>
type LoadedSample = Readonly<{ timeMs: number; value: number; histogram: Histogram | null }>

/** Series start at `startMs`, with one sample for each interval. */
export const openRuleTestStorage: OpenRuleTestStorage = (script, options) => {
  const { value: series, problem } = parseLoad(script, options.startMs, options.valuesMax)
  if (problem !== null) return failure(problem)
  return success(new TestStorage(series, options))
}

/** The series of a `load` command. */
function parseLoad(script: string, startMs: number, valuesMax: number): Result<readonly LoadedSeries[]> {
  const { commands, problem } = parseScript(script, valuesMax)
  if (problem !== null) return failure(withPosition(script, problem))
  const [command] = commands
  if (command?.kind !== 'load') return failure('no "load" command found')
  const series = command.series.map(({ labels, values }) => ({
    labels,
    samples: values.flatMap(({ omitted, value, histogram }, i) =>
      omitted ? [] : [{ timeMs: startMs + i * command.stepMs, value, histogram }],
    ),
  }))
  return success(series)
}

/**
 * Adds the position to an error message: `line:column: parse error: …` if the metric is invalid, only the line if the
 * values are.
 */
function withPosition(script: string, { line, message }: ScriptProblem): string {
  const text = (script.split('\n')[line - 1] ?? '').trim()
  const { problems } = parseMetricSelector(text)
  const [first] = problems
  if (first === undefined || first.message !== message) return `${line}: parse error: ${message}`
  // The line was parsed alone, so its position says line 1
  return printProblem(text, first).replace(/^1:/, `${line}:`)
}

/** Parses a value such as `{{sum:1 count:1}}`. */
export function parseExpectedHistogram(text: string): Result<Histogram> {
  const { value: values, problem } = parseSequence(text)
  if (problem !== null) return failure(problem)
  if (values.length !== 1) return failure(`expected 1 value, got ${values.length}`)
  const { histogram, omitted, value } = values[0]!
  if (histogram === null) return failure(`expected histogram, got ${omitted ? '_' : value}`)
  return success(histogram)
}

/** A series with its newest sample. `timeMs` is −Infinity until it has one. */
type SeriesHead = { readonly labels: Labels; timeMs: number; value: number; histogram: Histogram | null }

class TestStorage implements RuleTestStorage, Appender {
  readonly #memory = new MemoryStorage()
  /** The input series. `next` is the index of the first sample that is not readable yet. */
  readonly #inputs: { readonly head: SeriesHead; readonly samples: readonly LoadedSample[]; next: number }[]
  readonly #queries: TestQueries
  /** The newest sample of each series. New samples must be later. */
  readonly #heads = new Map<string, SeriesHead>()
  /** The series that rules have opened, by the number that `open` has returned. */
  readonly #handles = new Map<SeriesHandle, SeriesHead>()
  #lastHandle = 0

  constructor(series: readonly LoadedSeries[], options: QueryOptions) {
    this.#inputs = series.map(({ labels, samples }) => ({ head: this.#headOf(labels), samples, next: 0 }))
    this.#queries = new TestQueries(this.#memory, options)
  }

  get appender(): Appender {
    return this
  }

  loadUntil(timeMs: number): string | null {
    let problem: string | null = null
    for (const input of this.#inputs) {
      for (; input.next < input.samples.length; input.next++) {
        const sample = input.samples[input.next]!
        if (sample.timeMs > timeMs) break
        // After the first problem, the remaining samples up to this time are skipped
        if (problem === null) problem = this.#add(input.head, sample.timeMs, sample.value, sample.histogram)
      }
    }
    return problem
  }

  close(): void {
    this.#memory.clear()
  }

  readonly query: QueryFunction = (expr, timeMs, signal) => {
    try {
      return Promise.resolve(this.#queryVector(expr, timeMs, signal))
    } catch (thrown) {
      return Promise.reject(thrown as Error)
    }
  }

  dump(timeMs: number): string {
    const allSeries = matrixSeries(this.#queries.run('{__name__=~".+"}[100y]', timeMs, new AbortController().signal))
    const lines = allSeries.flatMap(({ labels, times, values, histogramTimes, histograms }) => [
      `${printLabels(labels)} =>`,
      ...Array.from(times, (ms, i) => `${formatFloatF(values[i]!)} @[${ms}]`),
      ...Array.from(histogramTimes, (ms, i) => `${printHistogram(histograms[i]!)} @[${ms}]`),
    ])
    return lines.join('\n')
  }

  #queryVector(text: string, timeMs: number, signal: AbortSignal): QueryVector {
    const value = this.#queries.run(text, timeMs, signal)
    if (value.kind !== 'vector' && value.kind !== 'scalar') {
      throw new PromhiveError('PROMQL_EXECUTION', 'rule result is not a vector or scalar')
    }
    const samples = vectorSamplesOf(value)
    return {
      labels: samples.map(({ labels }) => labels),
      values: Float64Array.from(samples, (sample) => sample.value),
      histograms: samples.map(({ histogram }) => histogram),
      warnings: [],
    }
  }

  open(labels: Labels): SeriesHandle {
    this.#lastHandle++
    this.#handles.set(this.#lastHandle, this.#headOf(labels))
    return this.#lastHandle
  }

  openBytes(): SeriesHandle {
    throw new Error('BUG: rules open series by labels')
  }

  isRefused(): boolean {
    return false
  }

  release(handle: SeriesHandle): void {
    this.#handles.delete(handle)
  }

  append(batch: SampleBatch): Promise<AppendResult> {
    let appended = 0
    let firstError: string | null = null
    const add = (handle: SeriesHandle, timeMs: number, value: number, histogram: Histogram | null): void => {
      const problem = this.#add(this.#handles.get(handle)!, timeMs, value, histogram)
      if (problem === null) appended++
      else firstError ??= problem
    }

    const noHistogram = null
    for (let i = 0; i < batch.length; i++)
      add(batch.handles[i]!, batch.times?.[i] ?? batch.timeMs, batch.values[i]!, noHistogram)
    for (const { handle, timeMs, histogram } of batch.histograms ?? []) add(handle, timeMs, histogram.sum, histogram)

    const refused = batch.length + (batch.histograms?.length ?? 0) - appended
    // All refusals count as out of order. `firstError` has the real reason.
    return Promise.resolve({ ...nothingAppended, appended, outOfOrder: refused, firstError })
  }

  #headOf(labels: Labels): SeriesHead {
    const key = labelsKey(labels)
    return this.#heads.getOrInsertComputed(key, () => ({ labels, timeMs: -Infinity, value: 0, histogram: null }))
  }

  /** Adds a sample. Returns an error message, or null; a repeated sample is not an error. */
  #add(head: SeriesHead, timeMs: number, value: number, histogram: Histogram | null): string | null {
    if (timeMs < head.timeMs) return 'out of order sample'
    if (timeMs === head.timeMs) {
      const isSame = histogram === null && head.histogram === null && Object.is(value, head.value)
      return isSame ? null : 'duplicate sample for timestamp'
    }
    const stored = histogram === null ? null : withResetHint(histogram, head.histogram)
    this.#memory.append(head.labels, timeMs, value, stored)
    head.timeMs = timeMs
    head.value = value
    head.histogram = stored
    return null
  }
}

/** Sets the counter-reset hint as a real storage would on reading, by comparing with the series' previous histogram. */
function withResetHint(histogram: Histogram, previous: Histogram | null): Histogram {
  if (previous === null) return histogram
  const hint = histogram.counterReset
  if (hint === counterReset.gauge || hint === counterReset.reset) return histogram
  if (previous.counterReset === counterReset.gauge) return histogram
  if (isStale(histogram.sum) || isStale(previous.sum)) return histogram
  return withCounterReset(histogram, detectReset(histogram, previous) ? counterReset.reset : counterReset.notReset)
}
