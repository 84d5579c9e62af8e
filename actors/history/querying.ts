// Adds samples from the bucket to queries. For each leaf (a part of a query that reads samples), it fetches the series that local storage
// does not cover. If some of them cannot be read, it works out which steps of the result must be omitted.
//
//   leaves that begin before the local samples, or for which other servers have blocks
//     ─▶ history thread ─▶ series and missing parts ─▶ steps to omit
import type { Cancellation } from '../../src/base/cancel.ts'
import { largest, smallest } from '../../src/base/extremes.ts'
import type { Aggregate } from '../../src/history/downsampling/downsampled.ts'
import type { HistorySeries } from '../../src/history/gathered-series.ts'
import type { HistorySelector, MissingPart } from '../../src/history/reader.ts'
import type { LookedAt } from '../../src/history/thinning.ts'
import type { TimeRange } from '../../src/history/cover.ts'
import type { Matcher } from '../../src/model/matcher.ts'
import type { Clock } from '../../src/ports/clock.ts'
import type { Leaf } from '../../src/promql/engine.ts'
import type { HistoryClient } from './client.ts'

export type HistoryQueriesDependencies = Readonly<{
  client: HistoryClient
  clock: Clock
  /** The time from which this server's storage has all its samples. */
  localStartMs: () => Promise<number>
  samplesMax: number
  /** Whether queries with large steps may use downsampled points. */
  downsampling: boolean
}>
type Query = Readonly<{ query: string; startMs: number; endMs: number; timeoutMs: number }>
export type FromHistory = Readonly<{
  /** The series of each leaf. */
  series: readonly (readonly HistorySeries[])[]
  /** Steps in these closed ranges must be omitted, because they need samples that cannot be read. */
  hidden: readonly TimeRange[]
  /** For each leaf, the time from which samples of local storage are used. */
  localFromMs: readonly number[]
  /** Warnings that describe the missing samples. */
  lacks: readonly string[]
}>

/** The maximum wait for the history, because it also delays results with recent samples. */
const waitMsMax = 30_000
/** Half of the timeout remains for the rest of the query. */
const waitFor = (timeoutMs: number): number => Math.min(waitMsMax, timeoutMs / 2)

/** Nearly all targets are scraped at least this often. */
const scrapedAgainMs = 60_000

/** How long the start of the local samples is cached; retention changes it. */
const localStartKeptMs = 10_000

export class HistoryQueries {
  readonly #deps: HistoryQueriesDependencies
  #localStart: Readonly<{ ms: number; askedMs: number }> | null = null

  constructor(deps: HistoryQueriesDependencies) {
    this.#deps = deps
  }

  /** Returns null if this server's storage has all required samples. Throws QUERY_LIMIT and QUERY_CANCELED. */
  async read(leaves: readonly Leaf[], query: Query, signal: Cancellation): Promise<FromHistory | null> {
    const ownUntilMs = await this.#neededUntilMs(leaves)
    if (ownUntilMs === null) return null
    const { client, samplesMax, downsampling } = this.#deps
    const selectors = leaves.map((leaf) => selectorOf(leaf, downsampling))
    const { series, missing, coarseUntilMs } = await client.call(
      'read',
      { selectors, ownUntilMs, samplesMax, timeoutMs: waitFor(query.timeoutMs) },
      signal,
    )
    const hidden = missing.flatMap((parts, i) => parts.map((part) => stepsOn(part, leaves[i]!, query)))
    return { series, hidden, localFromMs: coarseUntilMs, lacks: lacksOf(missing.flat()) }
  }

  /** The label sets of series that match at least one selector. */
  async labels(matchers: readonly (readonly Matcher[])[], range: TimeRange, signal?: Cancellation): Promise<FromHistory | null> {
    const ownUntilMs = await this.#neededUntilMs([range])
    if (ownUntilMs === null) return null
    const selectors = matchers.map((one) => ({
      ...range,
      matchers: one,
      lookedAt: null,
      resolutionMaxMs: Infinity,
      aggregate: 'average' as const,
    }))
    const { client, samplesMax } = this.#deps
    const { series, missing } = await client.call(
      'read',
      { selectors, ownUntilMs, samplesMax, timeoutMs: waitMsMax, labelsOnly: true },
      signal,
    )
    return { series, hidden: [], localFromMs: [], lacks: lacksOf(missing.flat()) }
  }

  /** The label names, if `name` is null, or the values of this label. */
  async labelTexts(
    name: string | null,
    { matchers, startMs, endMs }: TimeRange & Readonly<{ matchers: readonly (readonly Matcher[])[] }>,
    signal?: Cancellation,
  ): Promise<Readonly<{ texts: readonly string[]; lacks: readonly string[] }>> {
    const ownUntilMs = await this.#neededUntilMs([{ startMs, endMs }])
    if (ownUntilMs === null) return { texts: [], lacks: [] }
    const { texts, missing } = await this.#deps.client.call(
      'labelTexts',
      { name, matchers, startMs, endMs, ownUntilMs, timeoutMs: waitMsMax },
      signal,
    )
    return { texts, lacks: lacksOf(missing) }
  }

  async #neededUntilMs(ranges: readonly TimeRange[]): Promise<number | null> {
    const startMs = ranges.reduce((start, range) => Math.min(start, range.startMs), Infinity)
    const localStartMs = await this.#localStartMs()
    const othersEndMs = this.#deps.client.status?.othersEndMs ?? -Infinity
    return startMs < Math.max(localStartMs, othersEndMs) ? localStartMs : null
  }

  async #localStartMs(): Promise<number> {
    const nowMs = this.#deps.clock.monotonicMs()
    if (this.#localStart === null || nowMs - this.#localStart.askedMs > localStartKeptMs)
      this.#localStart = { ms: await this.#deps.localStartMs(), askedMs: nowMs }
    return this.#localStart.ms
  }
}

function selectorOf(leaf: Leaf, downsampling: boolean): HistorySelector {
  const { matchers, startMs, endMs } = leaf
  const resolutionMaxMs = downsampling ? resolutionFor(leaf) : 0
  return { matchers, startMs, endMs, lookedAt: lookedAtBy(leaf), resolutionMaxMs, aggregate: aggregateFor(leaf) }
}

function lookedAtBy({ work, grid, shiftMs, fixedMs, lookbackMs }: Leaf): LookedAt | null {
  const times = fixedMs === null ? { firstMs: grid.startMs - shiftMs, stepMs: grid.stepMs } : { firstMs: fixedMs, stepMs: 0 }
  const { steps } = grid
  if (work.kind === 'lookback' && work.mode !== 'smoothed') return { ...times, steps, windowMs: lookbackMs, newestOnly: true }
  if (work.kind === 'range' && !work.call.anchored && !work.call.smoothed)
    return { ...times, steps, windowMs: work.call.rangeMs, newestOnly: false }
  return null
}

const aggregates: Readonly<Record<string, Aggregate>> = {
  increase: 'counter',
  irate: 'counter',
  max_over_time: 'max',
  min_over_time: 'min',
  rate: 'counter',
}
/** Functions that need raw samples, which downsampled blocks do not contain. */
const needingSamples = new Set(['changes', 'resets'])

function aggregateFor({ work }: Leaf): Aggregate {
  return (work.kind === 'range' ? aggregates[work.call.func] : undefined) ?? 'average'
}

/**
 * The coarsest usable resolution: a fifth of the step, as in Thanos. For a range function, it is at most half of the range, so that the
 * range contains two points.
 */
function resolutionFor({ work, grid }: Leaf): number {
  if (grid.steps < 2 || work.kind === 'raw') return 0
  if (work.kind === 'lookback') return grid.stepMs / 5
  return needingSamples.has(work.call.func) ? 0 : Math.min(grid.stepMs / 5, work.call.rangeMs / 2)
}

/** The time range of the query steps that depend on the given part of a leaf's samples. */
function stepsOn({ startMs, endMs }: TimeRange, leaf: Leaf, query: Query): TimeRange {
  // with @, every step may use the same samples
  if (query.query.includes('@')) return { startMs: -Infinity, endMs: Infinity }
  // An instant selector needs only the newest sample, and one scrape after the gap every series has a newer one.
  const spareMs = leaf.work.kind === 'lookback' ? Math.max(0, leaf.lookbackMs - scrapedAgainMs) : 0
  return { startMs: startMs + (query.endMs - leaf.endMs), endMs: endMs + (query.startMs - leaf.startMs) - spareMs }
}

/** One sentence for each reason, with the affected time range. */
function lacksOf(missing: readonly MissingPart[]): string[] {
  return Array.from(Map.groupBy(missing, ({ why }) => why), ([why, parts]) => {
    const from = smallest(parts.map(({ startMs }) => startMs))
    const to = largest(parts.map(({ endMs }) => endMs))
    return `partial response: samples from ${timeText(from)} to ${timeText(to)} are missing: ${why}`
  }) // prettier-ignore
}

function timeText(ms: number): string {
  return Number.isFinite(ms) && Math.abs(ms) < 8.64e15 ? new Date(ms).toISOString() : 'the beginning'
}
