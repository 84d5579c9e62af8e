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
 * What a selector needs from native histograms. `matchers` select the histograms, and `takes` says whether the
 * selector's matchers for `le` accept a bound.
 */
type Wanted = Readonly<{
  suffix: '_bucket' | '_count' | '_sum'
  matchers: readonly Matcher[]
  takes: (bound: string) => boolean
}>

/** A series of native histograms. `index` is its position in the second selection, or −1 if that does not have it. */
type Native = { readonly labels: Labels; readonly createdUs: number | null; index: number }

/** Null if the selector has no name with one of these suffixes. Patterns for names are not considered. */
function wantedOf(matchers: readonly Matcher[]): Wanted | null {
  const names = matchers.filter(({ name }) => name === metricNameLabel)
  const [only] = names
  const suffix = (['_bucket', '_count', '_sum'] as const).find((one) => only?.value.endsWith(one))
  if (only === undefined || names.length > 1 || only.kind !== '=' || suffix === undefined || only.value === suffix)
    return null
  const bounds = compileMatchers(matchers.filter(({ name }) => name === 'le'))
  const takes = (bound: string): boolean => bounds.every((matcher) => matcher.matches(bound))
  if (suffix !== '_bucket' && !takes('')) return null
  const others = matchers.filter(({ name }) => name !== metricNameLabel && name !== 'le')
  return {
    suffix,
    matchers: [...others, equals(metricNameLabel, only.value.slice(0, -suffix.length)), equals('le', '')],
    takes,
  }
}

/** The matchers of the native histograms that a selector also finds; null if it finds none. */
export function nativeMatchers(matchers: readonly Matcher[]): readonly Matcher[] | null {
  return wantedOf(matchers)?.matchers ?? null
}

export function withNativeAsClassic(source: SeriesSource, budget: Budget): SeriesSource {
  return {
    select(query) {
      const wanted = wantedOf(query.matchers)
      return wanted === null ? source.select(query) : new BothKinds(source, query, wanted, budget)
    },
  }
}

/** Whether a set must be read in order: reading a native histogram invalidates the selection of the classic series. */
export function isSequential(set: SeriesSet): boolean {
  return set instanceof BothKinds && set.hasBoth
}

/**
 * Classic series, followed by those made from native histograms. A source has only one set at a time. So native
 * histograms are selected twice: first to find their bounds, and again when the classic series have been read. Only one
 * series is in memory at a time.
 */
class BothKinds implements SeriesSet {
  readonly #source: SeriesSource
  readonly #budget: Budget
  readonly #query: SelectQuery
  readonly #suffix: Wanted['suffix']
  readonly #classic: SeriesSet
  /** For each converted series: its native histogram, and in `#bounds` its `le`, which is '' for counts and sums. */
  readonly #natives: Native[] = []
  readonly #bounds: string[] = []
  readonly #hasCreationTimes: boolean
  /** The second selection of the native histograms; null until one of them is read. */
  #set: SeriesSet | null = null
  /** The native histogram whose samples are in `#columns`. Its buckets are read one after the other. */
  #open: Native | null = null
  readonly #columns = new SampleColumns()

  constructor(source: SeriesSource, query: SelectQuery, { suffix, matchers, takes }: Wanted, budget: Budget) {
    this.#source = source
    this.#budget = budget
    // `names: null` asks for all labels of each series.
    this.#query = { ...query, matchers, names: null }
    this.#suffix = suffix
    const natives = source.select(this.#query)
    for (let i = 0; i < natives.length; i++) {
      natives.read(i, this.#columns)
      budget.tick(16 + this.#columns.length)
      const native = { labels: natives.labels(i), createdUs: natives.createdUs?.(i) ?? null, index: -1 }
      budget.reserve(labelSetBytes(native.labels))
      for (const bound of suffix === '_bucket' ? boundsOf(this.#columns) : isNative(this.#columns) ? [''] : []) {
        if (bound !== '' && !takes(bound)) continue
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
    this.#set?.close?.()
  }

  get hasBoth(): boolean {
    return this.#classic.length > 0 && this.#natives.length > 0
  }

  get length(): number {
    return this.#classic.length + this.#natives.length
  }

  #nativeSet(): SeriesSet {
    if (this.#set !== null) return this.#set
    // The query may have paused since the first selection, so series may have other positions now
    const set = this.#source.select(this.#query)
    const byLabels = new Map(Array.from(new Set(this.#natives), (native) => [labelsKey(native.labels), native]))
    for (let i = 0; i < set.length; i++) {
      this.#budget.tick(16)
      const native = byLabels.get(labelsKey(set.labels(i)))
      if (native !== undefined) native.index = i
    }
    return (this.#set = set)
  }

  labels(index: number): Labels {
    // The position among the converted series; negative for a classic one.
    const made = index - this.#classic.length
    if (made < 0) return this.#classic.labels(index)
    const { labels } = this.#natives[made]!
    const name = this.#query.matchers.find(({ name: label }) => label === metricNameLabel)!.value + this.#suffix
    return withLabel(withLabel(labels, metricNameLabel, name), 'le', this.#bounds[made]!)
  }

  createdUs(index: number): number | null {
    if (!this.#hasCreationTimes) return null
    const made = index - this.#classic.length
    return (made < 0 ? this.#classic.createdUs?.(index) : this.#natives[made]!.createdUs) ?? null
  }

  read(index: number, into: SampleColumns): void {
    const made = index - this.#classic.length
    if (made < 0) return this.#classic.read(index, into)
    const native = this.#natives[made]!
    const columns = this.#columns
    const set = this.#nativeSet()
    into.clear()
    if (native.index < 0) return
    if (native !== this.#open) set.read(native.index, columns)
    this.#open = native
    into.reserve(columns.length)
    const { histograms, times, startTimes, bits } = columns
    for (let i = 0; i < columns.length; i++) {
      const histogram = isStaleAt(bits, i) ? null : (histograms?.[i] ?? null)
      this.#budget.tick(16 + (histogram?.customBounds?.length ?? 0))
      const value = histogram === null ? null : classicValue(histogram, this.#suffix, this.#bounds[made]!)
      into.push(times[i]!, value ?? 0, null, startTimes?.[i] ?? 0)
      if (value !== null) continue
      // Without a staleness marker, the series would keep its last value for the lookback
      into.bits[i * 2] = staleLow
      into.bits[i * 2 + 1] = staleHigh
    }
  }
}

/** Null if the histogram has no custom buckets, or not this bound. */
function classicValue(histogram: Histogram, suffix: Wanted['suffix'], bound: string): number | null {
  if (!usesCustomBuckets(histogram)) return null
  if (suffix !== '_bucket') return suffix === '_count' ? histogram.count : histogram.sum
  const bounds = Array.from(histogram.customBounds ?? [], openMetricsFloat)
  const bucket = bound === '+Inf' ? bounds.length : bounds.indexOf(bound)
  return bucket < 0 ? null : cumulativeCounts(histogram, bounds.length + 1)[bucket]!
}

function isNative({ histograms, length }: SampleColumns): boolean {
  return histograms !== null && histograms.slice(0, length).some((one) => one !== null && usesCustomBuckets(one))
}

/** All upper bounds that a series has had; the last one is infinite. */
function boundsOf({ histograms, length }: SampleColumns): string[] {
  const found = new Set<string>()
  let last: Float64Array | null = null
  for (let i = 0; i < length; i++) {
    const histogram = histograms?.[i] ?? null
    if (histogram === null || !usesCustomBuckets(histogram) || (last !== null && histogram.customBounds === last))
      continue
    last = histogram.customBounds
    for (const bound of last ?? []) found.add(openMetricsFloat(bound))
    found.add('+Inf')
  }
  return [...found]
}
