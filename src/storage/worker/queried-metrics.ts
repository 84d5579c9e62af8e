// Remembers which metrics have been read, so that the cardinality page can mark those that nobody uses. It keeps selectors rather than
// series, which costs a query one entry in a map. In a hive, the queries of all nodes pass through here.
import { metricNameLabel } from '../../model/labels.ts'
import type { Matcher } from '../../model/matcher.ts'
import { compileMatchers } from '../../model/matching.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Head } from '../../tsdb/head/head.ts'
import { selectSeries } from '../../tsdb/head/select.ts'
import type { QueriedResponse } from '../shared/operations.ts'
import type { MetricRead, QueriedState } from '../shared/worker-protocol.ts'

/** How many metric names are remembered, how many selectors without a fixed name, and how many characters each may have. */
const namesMax = 20_000
const selectorsMax = 200
const lengthMax = 4_096
const rememberedMs = 7 * 86_400_000

/** A query uses only the metrics that it names. One such as `count({job="a"})` would otherwise make all of them look used. */
export function namesMetrics(matchers: readonly Matcher[]): boolean {
  return matchers.some(
    ({ name, kind, value }) => name === metricNameLabel && (kind === '=' || (kind === '=~' && value !== '.+' && value !== '.*')),
  )
}

export class QueriedMetrics {
  readonly #clock: Clock
  /** In both maps, the entry that was read longest ago comes first. */
  readonly #names: Map<string, MetricRead>
  readonly #selectors: Map<string, MetricRead>
  /** Reads before this time may be unknown. */
  #sinceMs: number

  constructor(clock: Clock, earlier?: QueriedState) {
    this.#clock = clock
    this.#sinceMs = earlier?.sinceMs ?? clock.nowMs()
    this.#names = new Map(earlier?.names)
    this.#selectors = new Map(earlier?.selectors)
  }

  state(): QueriedState {
    return { sinceMs: this.#sinceMs, names: [...this.#names], selectors: [...this.#selectors] }
  }

  queried(matchers: readonly Matcher[]): void {
    if (namesMetrics(matchers)) this.exported(matchers)
  }

  /** Federation and remote read use all that they select. */
  exported(matchers: readonly Matcher[]): void {
    const metric = matchers.find(({ name, kind }) => name === metricNameLabel && kind === '=')?.value
    if (metric !== undefined) this.#remember(this.#names, namesMax, metric, [])
    else this.#remember(this.#selectors, selectorsMax, JSON.stringify(matchers), matchers)
  }

  lastReads(head: Head, metrics: readonly string[]): QueriedResponse {
    const sinceMs = Math.max(this.#sinceMs, this.#clock.nowMs() - rememberedMs)
    const selectors = Array.from(this.#selectors.values(), ({ matchers, atMs }) => ({ matchers: compileMatchers(matchers), atMs }))
    const lastMs = metrics.map((metric) => {
      const named = compileMatchers([{ name: metricNameLabel, kind: '=', value: metric }])
      const selector = selectors.findLast(
        ({ matchers }) =>
          matchers.every((matcher) => matcher.name !== metricNameLabel || matcher.matches(metric)) &&
          selectSeries(head, [...named, ...matchers.filter(({ name }) => name !== metricNameLabel)], null).length > 0,
      )
      const atMs = Math.max(this.#names.get(metric)?.atMs ?? 0, selector?.atMs ?? 0)
      return atMs > this.#clock.nowMs() - rememberedMs ? atMs : 0
    })
    return { sinceMs, lastMs }
  }

  #remember(reads: Map<string, MetricRead>, readsMax: number, key: string, matchers: readonly Matcher[]): void {
    if (key.length > lengthMax) return
    if (!reads.delete(key) && reads.size >= readsMax) {
      const [oldest, { atMs }] = reads.entries().next().value!
      reads.delete(oldest)
      this.#sinceMs = Math.max(this.#sinceMs, atMs)
    }
    reads.set(key, { matchers, atMs: this.#clock.nowMs() })
  }
}
