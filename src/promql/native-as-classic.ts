// --enable-feature=promql-native-histograms-as-classic: selectors for …_bucket, …_count or …_sum also find native histograms with custom
// buckets, and return them as classic series. Source: prometheus storage/native_histograms_as_classic.go.
import { usesCustomBuckets } from '../model/histogram-arithmetic.ts'
import { cumulativeCounts } from '../model/histogram-classic.ts'
import { metricNameLabel, withLabel, type Labels } from '../model/labels.ts'
import { equals, type Matcher } from '../model/matcher.ts'
import { compileMatchers } from '../model/matching.ts'
import { openMetricsFloat } from '../model/number-text.ts'
import { SampleColumns, type SelectQuery, type SeriesSet, type SeriesSource } from '../model/samples.ts'
import { isStaleAt } from '../model/staleness.ts'
import type { Budget } from './budget.ts'

/** What a selector needs from native histograms. */
type Wanted = Readonly<{ suffix: '_bucket' | '_count' | '_sum'; matchers: readonly Matcher[]; takes: (bound: string) => boolean }>

/** Null if the selector has no name with one of these suffixes. Patterns for names are not considered. */
function wantedOf(matchers: readonly Matcher[]): Wanted | null {
  const names = matchers.filter(({ name }) => name === metricNameLabel)
  const [only] = names
  const suffix = (['_bucket', '_count', '_sum'] as const).find((one) => only?.value.endsWith(one))
  if (only === undefined || names.length > 1 || only.kind !== '=' || suffix === undefined || only.value === suffix) return null
  const bounds = compileMatchers(matchers.filter(({ name }) => name === 'le'))
  const takes = (bound: string): boolean => bounds.every((matcher) => matcher.matches(bound))
  if (suffix !== '_bucket' && !takes('')) return null
  const others = matchers.filter(({ name }) => name !== metricNameLabel && name !== 'le')
  return { suffix, matchers: [...others, equals(metricNameLabel, only.value.slice(0, -suffix.length)), equals('le', '')], takes }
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

/**
 * Classic series, followed by those made from native histograms. A source has only one set at a time. So native histograms are selected
 * twice: first to find their bounds, and again when the classic series have been read. Only one series is in memory at a time.
 */
class BothKinds implements SeriesSet {
  readonly #source: SeriesSource
  readonly #budget: Budget
  readonly #query: SelectQuery
  readonly #suffix: Wanted['suffix']
  readonly #classic: SeriesSet
  /** For each series that is made: its native histogram, and its bound; '' for counts and sums. */
  readonly #natives: number[] = []
  readonly #bounds: string[] = []
  #set: SeriesSet | null = null
  #open = -1
  readonly #columns = new SampleColumns()

  constructor(source: SeriesSource, query: SelectQuery, { suffix, matchers, takes }: Wanted, budget: Budget) {
    this.#source = source
    this.#budget = budget
    this.#query = { ...query, matchers }
    this.#suffix = suffix
    const natives = source.select(this.#query)
    for (let i = 0; i < natives.length; i++) {
      natives.read(i, this.#columns)
      budget.tick(16 + this.#columns.length)
      for (const bound of suffix === '_bucket' ? boundsOf(this.#columns) : isNative(this.#columns) ? [''] : []) {
        if (bound !== '' && !takes(bound)) continue
        this.#natives.push(i)
        this.#bounds.push(bound)
      }
    }
    this.#classic = source.select(query)
  }

  get length(): number {
    return this.#classic.length + this.#natives.length
  }

  #nativeSet(): SeriesSet {
    return (this.#set ??= this.#source.select(this.#query))
  }

  labels(index: number): Labels {
    const made = index - this.#classic.length
    if (made < 0) return this.#classic.labels(index)
    const labels = this.#nativeSet().labels(this.#natives[made]!)
    const name = this.#query.matchers.find(({ name: label }) => label === metricNameLabel)!.value + this.#suffix
    return withLabel(withLabel(labels, metricNameLabel, name), 'le', this.#bounds[made]!)
  }

  createdUs(index: number): number | null {
    const made = index - this.#classic.length
    return (made < 0 ? this.#classic.createdUs?.(index) : this.#nativeSet().createdUs?.(this.#natives[made]!)) ?? null
  }

  read(index: number, into: SampleColumns): void {
    const made = index - this.#classic.length
    if (made < 0) return this.#classic.read(index, into)
    const native = this.#natives[made]!
    const columns = this.#columns
    const set = this.#nativeSet()
    if (native !== this.#open) set.read(native, columns)
    this.#open = native
    into.clear()
    into.reserve(columns.length)
    const { histograms, times, startTimes, bits } = columns
    for (let i = 0; i < columns.length; i++) {
      const histogram = histograms?.[i] ?? null
      if (histogram === null || !usesCustomBuckets(histogram)) continue
      this.#budget.tick(16 + (histogram.customBounds?.length ?? 0))
      const at = into.length
      if (isStaleAt(bits, i)) into.push(times[i]!, 0, null, startTimes?.[i] ?? 0)
      else if (this.#suffix === '_count') into.push(times[i]!, histogram.count, null, startTimes?.[i] ?? 0)
      else if (this.#suffix === '_sum') into.push(times[i]!, histogram.sum, null, startTimes?.[i] ?? 0)
      else {
        const bounds = Array.from(histogram.customBounds ?? [], openMetricsFloat)
        const bucket = this.#bounds[made] === '+Inf' ? bounds.length : bounds.indexOf(this.#bounds[made]!)
        if (bucket < 0) continue
        into.push(times[i]!, cumulativeCounts(histogram, bounds.length + 1)[bucket]!, null, startTimes?.[i] ?? 0)
      }
      // Copied as bits, because a staleness marker that is copied as a number may be lost
      if (isStaleAt(bits, i)) into.bits.set(bits.subarray(i * 2, i * 2 + 2), at * 2)
    }
  }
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
    if (histogram === null || !usesCustomBuckets(histogram) || (last !== null && histogram.customBounds === last)) continue
    last = histogram.customBounds
    for (const bound of last ?? []) found.add(openMetricsFloat(bound))
    found.add('+Inf')
  }
  return [...found]
}
