// --enable-feature=promql-native-histograms-as-classic: selectors for …_bucket, …_count or …_sum also find native
// histograms with custom buckets, and return them as classic series. Source: prometheus
// storage/native_histograms_as_classic.go.
import { labelSetBytes } from '../core/base/query-memory/estimate.ts'
import type { Histogram } from '../core/model/histogram.ts'
import { usesCustomBuckets } from '../core/model/histogram-arithmetic.ts'
import { cumulativeCounts } from '../core/model/histogram-classic.ts'
import { labelsKey, metricNameLabel, withLabel, type Labels } from '../core/model/labels.ts'
import { equals, type Matcher } from '../core/model/matcher.ts'
import { compileMatchers } from '../core/model/matching.ts'
import { openMetricsFloat } from '../core/model/number-text.ts'
import { SampleColumns, type SelectQuery, type SeriesSet, type SeriesSource } from '../core/model/samples.ts'
import { isStaleAt, staleHigh, staleLow } from '../core/model/staleness.ts'
import type { Budget } from './budget.ts'

/**
 * What a selector needs from native histograms. `matchers` select the histograms, and `acceptsBound` says whether the
 * selector's matchers for `le` accept a bound.
 */
type NativeSelector = Readonly<{
  suffix: '_bucket' | '_count' | '_sum'
  matchers: readonly Matcher[]
  acceptsBound: (bound: string) => boolean
}>

/** A series of native histograms. `index` is its position in the second selection; null if that does not have it. */
type Native = { readonly labels: Labels; readonly createdUs: number | null; index: number | null }

const classicSuffixes = ['_bucket', '_count', '_sum'] as const
/** The `le` of a count or sum. As always in PromQL, an empty value means that the label is absent. */
const noBound = ''
/** The work for one series or one histogram, in the units of `budget.tick`. */
const workPerItem = 16

/** Null if the selector has no name with one of the `classicSuffixes`. Patterns for names are not considered. */
function nativeSelectorFor(matchers: readonly Matcher[]): NativeSelector | null {
  const nameMatchers = matchers.filter(({ name }) => name === metricNameLabel)
  if (nameMatchers.length !== 1 || nameMatchers[0]!.kind !== '=') return null
  const classicName = nameMatchers[0]!.value
  const suffix = classicSuffixes.find((candidate) => classicName.endsWith(candidate))
  if (suffix === undefined || classicName === suffix) return null

  const boundMatchers = compileMatchers(matchers.filter(({ name }) => name === 'le'))
  const acceptsBound = (bound: string): boolean => boundMatchers.every((matcher) => matcher.matches(bound))
  if (suffix !== '_bucket' && !acceptsBound(noBound)) return null

  const nativeName = classicName.slice(0, -suffix.length)
  const others = matchers.filter(({ name }) => name !== metricNameLabel && name !== 'le')
  return { suffix, matchers: [...others, equals(metricNameLabel, nativeName), equals('le', noBound)], acceptsBound }
}

/** The matchers of the native histograms that a selector also finds; null if it finds none. */
export function nativeMatchers(matchers: readonly Matcher[]): readonly Matcher[] | null {
  return nativeSelectorFor(matchers)?.matchers ?? null
}

export function withNativeAsClassic(source: SeriesSource, budget: Budget): SeriesSource {
  return {
    select(query) {
      const nativeSelector = nativeSelectorFor(query.matchers)
      return nativeSelector === null
        ? source.select(query)
        : new ClassicAndConvertedSet(source, query, nativeSelector, budget)
    },
  }
}

/** Whether a set must be read in order: reading a native histogram invalidates the selection of the classic series. */
export function isSequential(set: SeriesSet): boolean {
  return set instanceof ClassicAndConvertedSet && set.hasBoth
}

/**
 * Classic series, followed by those made from native histograms. A source has only one set at a time. So native
 * histograms are selected twice: first to find their bounds, and again when the classic series have been read. Only one
 * series is in memory at a time.
 */
class ClassicAndConvertedSet implements SeriesSet {
  readonly #source: SeriesSource
  readonly #budget: Budget
  readonly #query: SelectQuery
  readonly #suffix: NativeSelector['suffix']
  readonly #classic: SeriesSet
  /** For each converted series: its native histogram, and in `#bounds` its `le`. */
  readonly #natives: Native[] = []
  readonly #bounds: string[] = []
  readonly #hasCreationTimes: boolean
  /** The second selection of the native histograms; null until one of them is read. */
  #secondSelection: SeriesSet | null = null
  /** The native histogram whose samples are in `#columns`. Its buckets are read one after the other. */
  #loadedNative: Native | null = null
  readonly #columns = new SampleColumns()

  constructor(
    source: SeriesSource,
    query: SelectQuery,
    { suffix, matchers, acceptsBound }: NativeSelector,
    budget: Budget,
  ) {
    this.#source = source
    this.#budget = budget
    // `names: null` asks for all labels of each series.
    this.#query = { ...query, matchers, names: null }
    this.#suffix = suffix

    const natives = source.select(this.#query)
    for (let i = 0; i < natives.length; i++) {
      natives.read(i, this.#columns)
      budget.tick(workPerItem + this.#columns.length)
      const native = { labels: natives.labels(i), createdUs: natives.createdUs?.(i) ?? null, index: null }
      budget.reserve(labelSetBytes(native.labels))
      for (const bound of convertedBounds(this.#columns, suffix)) {
        if (bound !== noBound && !acceptsBound(bound)) continue
        this.#natives.push(native)
        this.#bounds.push(bound)
      }
    }

    this.#classic = source.select(query)
    // A set has creation times for all of its series or for none. Series in blocks have none
    const hasClassicTimes = this.#classic.length === 0 || (this.#classic.createdUs?.(0) ?? null) !== null
    this.#hasCreationTimes = hasClassicTimes && this.#natives.every(({ createdUs }) => createdUs !== null)
  }

  close(): void {
    this.#classic.close?.()
    this.#secondSelection?.close?.()
  }

  get hasBoth(): boolean {
    return this.#classic.length > 0 && this.#natives.length > 0
  }

  get length(): number {
    return this.#classic.length + this.#natives.length
  }

  #selectNativesAgain(): SeriesSet {
    if (this.#secondSelection !== null) return this.#secondSelection

    // The query may have paused since the first selection, so series may have other positions now
    const set = this.#source.select(this.#query)
    const byLabels = new Map(Array.from(new Set(this.#natives), (native) => [labelsKey(native.labels), native]))
    for (let i = 0; i < set.length; i++) {
      this.#budget.tick(workPerItem)
      const native = byLabels.get(labelsKey(set.labels(i)))
      if (native !== undefined) native.index = i
    }
    this.#secondSelection = set
    return set
  }

  labels(index: number): Labels {
    // The position among the converted series; negative for a classic one.
    const convertedIndex = index - this.#classic.length
    if (convertedIndex < 0) return this.#classic.labels(index)
    const { labels } = this.#natives[convertedIndex]!
    const nativeName = this.#query.matchers.find(({ name }) => name === metricNameLabel)!.value
    const renamed = withLabel(labels, metricNameLabel, nativeName + this.#suffix)
    return withLabel(renamed, 'le', this.#bounds[convertedIndex]!)
  }

  createdUs(index: number): number | null {
    if (!this.#hasCreationTimes) return null
    const convertedIndex = index - this.#classic.length
    if (convertedIndex < 0) return this.#classic.createdUs?.(index) ?? null
    return this.#natives[convertedIndex]!.createdUs
  }

  read(index: number, into: SampleColumns): void {
    const convertedIndex = index - this.#classic.length
    if (convertedIndex < 0) return this.#classic.read(index, into)

    const native = this.#natives[convertedIndex]!
    const columns = this.#columns
    const set = this.#selectNativesAgain()
    into.clear()
    if (native.index === null) return
    if (native !== this.#loadedNative) set.read(native.index, columns)
    this.#loadedNative = native

    into.reserve(columns.length)
    const { histograms, times, startTimes, bits } = columns
    for (let i = 0; i < columns.length; i++) {
      const histogram = isStaleAt(bits, i) ? null : (histograms?.[i] ?? null)
      this.#budget.tick(workPerItem + (histogram?.customBounds?.length ?? 0))
      const value = histogram === null ? null : classicValue(histogram, this.#suffix, this.#bounds[convertedIndex]!)
      into.push(times[i]!, value ?? 0, null, startTimes?.[i] ?? 0)
      if (value !== null) continue
      // Write a staleness marker, as two 32-bit words. Otherwise the series would keep its last value for the lookback
      into.bits[i * 2] = staleLow
      into.bits[i * 2 + 1] = staleHigh
    }
  }
}

/** Null if the histogram has no custom buckets, or not this bound. */
function classicValue(histogram: Histogram, suffix: NativeSelector['suffix'], bound: string): number | null {
  if (!usesCustomBuckets(histogram)) return null
  if (suffix !== '_bucket') return suffix === '_count' ? histogram.count : histogram.sum
  const bounds = Array.from(histogram.customBounds ?? [], openMetricsFloat)
  const bucket = bound === '+Inf' ? bounds.length : bounds.indexOf(bound)
  return bucket < 0 ? null : cumulativeCounts(histogram, bounds.length + 1)[bucket]!
}

/** The `le` of each classic series with this suffix that the samples of one series give. */
function convertedBounds(columns: SampleColumns, suffix: NativeSelector['suffix']): string[] {
  if (suffix === '_bucket') return boundsOf(columns)
  return hasCustomBuckets(columns) ? [noBound] : []
}

function hasCustomBuckets({ histograms, length }: SampleColumns): boolean {
  if (histograms === null) return false
  return histograms.slice(0, length).some((histogram) => histogram !== null && usesCustomBuckets(histogram))
}

/** All upper bounds that a series has had; the last one is infinite. */
function boundsOf({ histograms, length }: SampleColumns): string[] {
  const bounds = new Set<string>()
  let lastBounds: Float64Array | null = null
  for (let i = 0; i < length; i++) {
    const histogram = histograms?.[i] ?? null
    if (histogram === null || !usesCustomBuckets(histogram)) continue
    // Consecutive histograms usually share one array of bounds
    if (lastBounds !== null && histogram.customBounds === lastBounds) continue
    lastBounds = histogram.customBounds
    for (const bound of lastBounds ?? []) bounds.add(openMetricsFloat(bound))
    bounds.add('+Inf')
  }
  return [...bounds]
}
