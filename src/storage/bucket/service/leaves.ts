// Runs the leaves of a query in the history thread, over series that stream from the bucket. Only the results stay in
// memory.
//
//   time              ───────────────────────────────────────────────────▶
//   own blocks        ████████████████
//   storage                           ████████████      ██████████████████
//   partner's blocks  ████████████████████████████████████████████
//   steps run here    ╰─────────────────╯        ╰────────╯
//
// Each step of this server's series is evaluated on one side. Steps that read a time which the storage may lack, or a
// gap that a partner may fill, are evaluated here, with the local samples of their windows. Series of other servers are
// evaluated here at all steps.
//
// A leaf is a selector with the work that is done for each of its series. A source is a server with blocks in the
// bucket: this one, a partner (a replica that scrapes the same targets), or another. Sets of steps are arrays with 1 or
// 0 for each step.
import { appendAll } from '../../../core/base/append-all.ts'
import type { TimeRange } from '../block-choice.ts'
import { timesRead, type HistorySelector, type MissingPart, type Reading } from '../query-access.ts'
import { finestSamples, type LocalSeries, type Selection } from '../selection.ts'
import { SeriesSamples, type SampleUse } from '../series-samples.ts'
import type { Source } from '../sources.ts'
import { replicaOrder } from '../target-outages.ts'
import { multiply } from '../../../core/model/histogram-arithmetic.ts'
import { labelPairs, labelsKey } from '../../../core/model/labels.ts'
import { equals } from '../../../core/model/matcher.ts'
import type { SampleColumns, SeriesSet, SeriesSource } from '../../../core/model/samples.ts'
import { leafSteps, packLeafResult, type Budget, type Leaf, type LeafResult } from '../../../promql/engine.ts'
import { mergeLeafResults } from '../../../promql/leaf/merge.ts'
import { clearSteps } from '../../../promql/leaf/overlay.ts'
import { rangeOfSteps } from '../../../promql/leaf/windows.ts'
import { LiveMemory } from '../../../promql/memory.ts'
import { nativeMatchers } from '../../../promql/native-as-classic.ts'
import { vectorSamples } from '../../../promql/vector.ts'
import { selectorOf, stepsWithin, type Resolution } from './leaf-selector.ts'
import { localBytes, localLabels, localSeries } from './local-series.ts'
import type { HistoryLeaf, LeafResponse, LocalStorage } from './protocol.ts'

export type LeafDependencies = Readonly<{
  /** The query's access to the bucket. */
  reading: Reading
  /** Requests this server's local samples from the main thread. */
  storage: LocalStorage
  budget: Budget
  /** The memory of the query's finished results. */
  kept: LiveMemory
  resolution: Resolution
  /** Up to this number of samples, a pass reads raw ones whatever the resolution allows. 0 turns that off. */
  rawSamplesMax: number
  /** Lets other work of the thread run. */
  pause: () => Promise<void>
}>

/** One pass over series: those of some sources, for some steps. */
type Pass = Readonly<{
  selector: HistorySelector & SampleUse
  sources: readonly Source[]
  /** The series that the selector has found in the bucket. */
  selection: Selection
  /** Whether it reads downsampled points because the raw samples are too many. */
  isForCost: boolean
  /** The storage's series, which are merged with those of the bucket. Null in a pass over other servers' series. */
  local: LocalSeries | null
  /** 1 for each step that is not evaluated in this pass. */
  omitted: Uint8Array
}>

/**
 * The most ranges of steps that get a pass each. Each pass allocates rows for all steps, so beyond this the closest
 * ranges are joined.
 */
const rangesMax = 4
/** Partial aggregates of this many batches are merged into one. */
const batchesToMerge = 8

/**
 * The response's `results` replace those of the storage at its marked `steps`. querying.ts turns the other fields into
 * warnings, including the samples that cannot be read. Throws the errors of the budget, and PROMQL_EXECUTION.
 */
export async function runHistoryLeaf(request: HistoryLeaf, deps: LeafDependencies): Promise<LeafResponse> {
  // The option `sparse` lets a leaf stop early at short-lived series, so that the query restarts in slices of time.
  // Only results from the storage can cause that restart, so the option is dropped.
  const { sparse: _, isSurvey = false, ...plain } = request.leaf
  // A survey only estimates the size of a result, so it needs neither series nor aggregates
  const leaf = isSurvey ? { ...plain, wantsVector: false, aggregates: [] } : plain
  const { reading } = deps

  const selector = selectorOf(leaf, deps.resolution)
  // Native histograms that are shown as classic ones need a second selector
  const native = leaf.features.nativeAsClassic === true ? nativeMatchers(leaf.matchers) : null
  const selectors = native === null ? [selector] : [selector, { ...selector, matchers: native }]

  let steps = ownSteps(request, reading)
  let passes = (await Promise.all(selectors.map((one) => separatePasses(leaf, one, steps, deps)))).flat()
  if (await haveCommonSeries(passes, deps.storage)) {
    // Read all sources together at all steps, so that equal series are merged
    steps = steps.map(() => 1)
    passes = await Promise.all(selectors.map((one) => passOf(one, reading.sources, new Uint8Array(steps.length), deps)))
  }

  const results: LeafResult[] = []
  const missing: MissingPart[] = reading.unlisted(selector)
  for (const pass of passes) {
    appendAll(results, await runPass(leaf, pass, request.isSkippedLocally, deps))
    appendAll(missing, reading.missing(pass.selector, pass.selection.parts, pass.sources))
  }

  const tooCoarse = reading.tooCoarse(selector).map(({ startMs, endMs }) => ({ startMs, endMs }))
  const downsampled = passes.flatMap(({ selection, isForCost }) =>
    selection.parts
      .filter(({ block, series }) => block.resolutionMs > 0 && series > 0)
      .map(({ startMs, endMs }) => ({ startMs, endMs, isForCost })),
  )
  return { steps, downsampled, results: results.map((result) => packLeafResult(result).message), missing, tooCoarse }
}

/** Marks the steps at which this server's series are evaluated here. */
function ownSteps({ leaf, isSkippedLocally, incomplete }: HistoryLeaf, { sources, scope }: Reading): Uint8Array {
  if (isSkippedLocally) return new Uint8Array(leaf.grid.steps).fill(1)
  const own = sources.filter(({ kind }) => kind !== 'other')
  const steps = stepsWithin(
    leaf,
    own.flatMap((source) => timesRead(source.kind, source, scope)),
  )

  // Add the steps at which local samples have gaps (`incomplete`), if a partner has blocks there
  if (incomplete === null) return steps
  const fillable = stepsWithin(
    leaf,
    own.filter(({ kind }) => kind === 'partner'),
  )
  return steps.map((isOlder, k) => isOlder | (incomplete[k]! & fillable[k]!))
}

/** One pass for other servers' series, and one for each range of this server's steps. */
function separatePasses(
  leaf: Leaf,
  selector: Pass['selector'],
  steps: Uint8Array,
  deps: LeafDependencies,
): Promise<Pass[]> {
  const { sources } = deps.reading
  const own = sources.filter(({ kind }) => kind !== 'other')
  const others = sources.filter(({ kind }) => kind === 'other')
  // A pass reads only the samples for its range of steps, but computes all steps. `runPass` clears the omitted ones.
  const ownPass = ([from, to]: readonly [number, number]): Promise<Pass> => {
    const omitted = steps.map((isOwn, k) => Number(isOwn === 0 || k < from || k >= to))
    return passOf({ ...selector, ...rangeOfSteps(leaf, from, to) }, own, omitted, deps)
  }
  return Promise.all([
    passOf(selector, others, new Uint8Array(steps.length), deps, { hasLocal: false }),
    ...stepRanges(leaf, steps).map(ownPass),
  ])
}

/** Selects the series of a pass. Prefers raw samples to downsampled points, if there are few enough. */
async function passOf(
  selector: Pass['selector'],
  sources: readonly Source[],
  omitted: Uint8Array,
  { reading, storage, budget, rawSamplesMax }: LeafDependencies,
  { hasLocal = true } = {},
): Promise<Pass> {
  const select = (one: HistorySelector): Promise<Selection> =>
    reading.select(one, sources, (bytes) => budget.expect(bytes))
  const [selection, local] = await Promise.all([
    select(selector),
    hasLocal ? localSeries(storage, selector, reading.scope) : null,
  ])
  const pass = { selector, sources, selection, local, omitted, isForCost: false }
  if (rawSamplesMax <= 0 || !reading.hasFiner(selector, sources)) return pass

  // The estimate comes from the coarse blocks, whose indexes are much smaller
  if (finestSamples(selection.parts) > rawSamplesMax) return { ...pass, isForCost: true }
  const finest = { ...selector, resolutionMaxMs: 0 }
  const raw = await select(finest)
  // The indexes of the raw blocks may not fit into the cache
  return raw.parts.some(({ failure }) => failure?.code === 'STORAGE_FULL')
    ? pass
    : { ...pass, selector: finest, selection: raw }
}

/** Ranges [from, to) that contain all marked steps. Those whose windows overlap are one range. */
function stepRanges(leaf: Leaf, steps: Uint8Array): (readonly [number, number])[] {
  const marked = Array.from(steps.keys()).filter((k) => steps[k] === 1)
  if (marked.length === 0) return []

  const timeOf = (k: number): TimeRange => rangeOfSteps(leaf, k, k + 1)
  // Split at the widest gaps. A break is the index in `marked` at which a new range begins.
  const breaks = Array.from(marked.keys())
    .filter(
      (i) => i > 0 && marked[i]! > marked[i - 1]! + 1 && timeOf(marked[i]!).startMs > timeOf(marked[i - 1]!).endMs,
    )
    .sort((a, b) => marked[b]! - marked[b - 1]! - (marked[a]! - marked[a - 1]!))
    .slice(0, rangesMax - 1)
    .sort((a, b) => a - b)
  return [0, ...breaks].map((first, i) => [marked[first]!, marked[(breaks[i] ?? marked.length) - 1]! + 1])
}

/**
 * Whether this server has a series of another one as well, as after federation. Separate passes would count it twice.
 */
async function haveCommonSeries(passes: readonly Pass[], storage: LocalStorage): Promise<boolean> {
  for (const { selector, selection, local } of passes) {
    if (local !== null || selection.length === 0) continue

    // Such a local series would have the other server's external labels (`added`)
    const groups = new Map(selection.parts.map(({ source }) => [labelsKey(source.added), source.added]))
    const matchers = Array.from(groups.values(), (added) => [
      ...selector.matchers,
      ...Array.from(labelPairs(added), (pair) => equals(...pair)),
    ])
    const own = passes.flatMap((pass) => (pass.local === null ? [] : pass.selection.labels()))
    if ([...own, ...(await localLabels(storage, matchers, selector))].some((labels) => selection.has(labels)))
      return true
  }
  return false
}

/** Evaluates the leaf on a pass's series, in batches. @param isSkippedLocally the storage has not run this leaf. */
async function runPass(
  leaf: Leaf,
  pass: Pass,
  isSkippedLocally: boolean,
  { reading, storage, budget, kept, pause }: LeafDependencies,
): Promise<LeafResult[]> {
  const { selector, selection, local, omitted } = pass
  // Without `wantsVector`, the leaf returns only partial aggregates, and no series
  const hasOnlyAggregates = !leaf.wantsVector && leaf.work.kind !== 'raw'
  const samplesBefore = budget.current
  let results: LeafResult[] = []

  budget.checkSeries(selection.length)
  const inputBytes = selection.sizeBytes + (local === null ? 0 : localBytes(local))
  budget.reserve(inputBytes)

  // Decide which replica's samples are preferred. The series of `up` show when each failed to scrape a target.
  const order = await replicaOrder(selection, selector, {
    reading,
    sources: pass.sources,
    local: local && ((ofUp) => localSeries(storage, ofUp, reading.scope)),
    expect: (bytes) => budget.expect(bytes),
    pause,
  })

  for await (const batch of selection.batches(new SeriesSamples(selector, order), local)) {
    const work = leafSteps(leaf, batchAsSeriesSource(leaf, batch, selector.matchers !== leaf.matchers), budget)
    let step = work.next()
    for (; step.done !== true; step = work.next()) await pause()

    const result = step.value
    if (omitted.includes(1)) clearSteps(result, omitted)
    // Unlike in the storage, only the samples that stay in memory count against --query.max-samples
    result.stats.peak = samplesIn(result)
    budget.take(result.stats.peak)
    results.push(result)
    if (!hasOnlyAggregates || results.length < batchesToMerge) continue

    // Merge the partial aggregates, and give the freed samples and memory back to the budget
    results = [mergeLeafResults(leaf, results, budget)]
    results[0]!.stats.peak = samplesIn(results[0]!)
    budget.give(budget.current - samplesBefore - results[0]!.stats.peak)
    const merged = new LiveMemory()
    merged.addLeaf(results[0]!)
    budget.settle(() => kept.bytes + merged.bytes + inputBytes)
  }

  for (const result of results) kept.addLeaf(result)
  // The inputs are no longer needed, so only the results stay reserved
  budget.settle(() => kept.bytes)
  // The storage has also run this leaf and counted the local series, which must not count twice
  if (results.length > 0 && !isSkippedLocally) results[0]!.stats.series -= local?.labels.length ?? 0
  return results
}

/** Counts all forms of a result: series, those that topk keeps, non-empty cells of aggregates, and raw samples. */
function samplesIn({ vector, kept, parts, raw, profiles }: LeafResult): number {
  let samples = 0
  for (const one of [vector, ...kept]) if (one !== null) samples += vectorSamples(one)
  for (const part of parts) if (part !== null) samples += part.state.reduce((sum, state) => sum + Math.sign(state), 0)
  for (const series of raw ?? []) samples += series.times.length + series.histograms.length
  for (const { levels } of profiles ?? []) samples += levels.length
  return samples
}

const noSeries: SeriesSet = { length: 0, labels: () => [], read: () => {} }

/**
 * Presents a batch as the only data that the leaf can select.
 * @param isNative whether the batch has the native histograms that the leaf shows as classic ones, for which it selects
 * a second time.
 */
function batchAsSeriesSource({ matchers, work }: Leaf, batch: SeriesSet, isNative: boolean): SeriesSource {
  const func = work.kind === 'range' ? work.call.func : ''
  const read = (index: number, into: SampleColumns): void => {
    batch.read(index, into)
    if (into.histograms !== null && into.weights !== null) weighHistograms(into, func)
  }
  // The leaf selects native histograms with other matchers than its own. The batch serves only one of the selections.
  return { select: (query) => ((query.matchers !== matchers) === isNative ? { ...batch, read } : noSeries) }
}

/**
 * A downsampled point is the mean of `weights[i]` samples, but the engine applies weights only to floats. So histograms
 * are counted as floats, and multiplied by their weights for a sum.
 */
function weighHistograms(columns: SampleColumns, func: string): void {
  const { histograms, weights } = columns
  if (func === 'count_over_time') columns.histograms = null
  else if (func === 'sum_over_time')
    columns.histograms = histograms!.map((one, i) => one && multiply(one, weights![i]!))
}
