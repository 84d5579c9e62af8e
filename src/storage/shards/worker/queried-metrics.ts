// Remembers which metrics have been read, so that the cardinality page can mark those that nobody uses. It keeps
// selectors rather than series, which costs a query one entry in a map. In a hive, the queries of all nodes pass
// through here.
import { metricNameLabel } from '../../../core/model/labels.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import { compileMatchers } from '../../../core/model/matching.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { Head } from '../../tsdb/head/head.ts'
import { selectSeries } from '../../tsdb/head/select.ts'
import type { QueriedResponse } from '../shared/operations.ts'
import type { MetricRead, QueriedState } from '../shared/inherited-state.ts'

/**
 * How many metric names are remembered, how many selectors without a fixed name, and how many characters each may have.
 */
const namesMax = 20_000
const selectorsMax = 200
const lengthMax = 4_096
/** The characters of all names together. Clients choose the names, which need not be those of existing metrics. */
const charactersMax = 2_000_000
const rememberedMs = 7 * 86_400_000

/**
 * A query uses only the metrics that it names. One such as `count({job="a"})` would otherwise make all of them look
 * used.
 */
export function namesMetrics(matchers: readonly Matcher[]): boolean {
  return matchers.some(
    ({ name, kind, value }) =>
      name === metricNameLabel && (kind === '=' || (kind === '=~' && value !== '.+' && value !== '.*')),
  )
}

class RecentReads {
  /** The entry that was read longest ago comes first. */
  readonly byKey = new Map<string, MetricRead>()
  readonly #readsMax: number
  #characters = 0

  constructor(readsMax: number, earlier: Iterable<readonly [string, MetricRead]> = []) {
    this.#readsMax = readsMax
    for (const [key, read] of earlier) this.add(key, read)
  }

  /** Returns the time of the newest read that was forgotten to make room; 0 if none was. */
  add(key: string, read: MetricRead): number {
    if (!this.byKey.delete(key)) this.#characters += key.length
    this.byKey.set(key, read)
    let forgottenMs = 0
    while (this.byKey.size > this.#readsMax || this.#characters > charactersMax) {
      const [oldest, { atMs }] = this.byKey.entries().next().value!
      this.byKey.delete(oldest)
      this.#characters -= oldest.length
      forgottenMs = Math.max(forgottenMs, atMs)
    }
    return forgottenMs
  }
}

export class QueriedMetrics {
  readonly #clock: Clock
  readonly #names: RecentReads
  readonly #selectors: RecentReads
  /** Reads before this time may be unknown. */
  #sinceMs: number

  constructor(clock: Clock, earlier?: QueriedState) {
    this.#clock = clock
    this.#sinceMs = earlier?.sinceMs ?? clock.nowMs()
    this.#names = new RecentReads(namesMax, earlier?.names)
    this.#selectors = new RecentReads(selectorsMax, earlier?.selectors)
  }

  state(): QueriedState {
    return { sinceMs: this.#sinceMs, names: [...this.#names.byKey], selectors: [...this.#selectors.byKey] }
  }

  queried(matchers: readonly Matcher[]): void {
    if (namesMetrics(matchers)) this.exported(matchers)
  }

  /** Federation and remote read use all that they select. */
  exported(matchers: readonly Matcher[]): void {
    const metric = matchers.find(({ name, kind }) => name === metricNameLabel && kind === '=')?.value
    if (metric !== undefined) this.#remember(this.#names, metric, [])
    else this.#remember(this.#selectors, JSON.stringify(matchers), matchers)
  }

  lastReads(head: Head, metrics: readonly string[]): QueriedResponse {
    const sinceMs = Math.max(this.#sinceMs, this.#clock.nowMs() - rememberedMs)
    const selectors = Array.from(this.#selectors.byKey.values(), ({ matchers, atMs }) => ({
      matchers: compileMatchers(matchers),
      atMs,
    }))
    const lastMs = metrics.map((metric) => {
      const named = compileMatchers([{ name: metricNameLabel, kind: '=', value: metric }])
      const selector = selectors.findLast(
        ({ matchers }) =>
          matchers.every((matcher) => matcher.name !== metricNameLabel || matcher.matches(metric)) &&
          selectSeries(head, [...named, ...matchers.filter(({ name }) => name !== metricNameLabel)], null).length > 0,
      )
      const atMs = Math.max(this.#names.byKey.get(metric)?.atMs ?? 0, selector?.atMs ?? 0)
      return atMs > this.#clock.nowMs() - rememberedMs ? atMs : 0
    })
    return { sinceMs, lastMs }
  }

  #remember(reads: RecentReads, key: string, matchers: readonly Matcher[]): void {
    if (key.length <= lengthMax)
      this.#sinceMs = Math.max(this.#sinceMs, reads.add(key, { matchers, atMs: this.#clock.nowMs() }))
  }
}
