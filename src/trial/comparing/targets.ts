// Compares the targets of both servers, and the number of series in their scrapes. The servers discover and scrape at different moments,
// so a mismatch counts only if it lasts.
import type { ActiveTarget } from '../../../protocols/bus/status.ts'
import type { Comparison, Outcome } from '../../../protocols/http/trial.ts'
import { largest, smallest } from '../../base/extremes.ts'
import { parseDuration } from '../../model/duration.ts'
import {
  compareText,
  labelsEqual,
  labelsKey,
  labelValue,
  metricNameLabel,
  printLabels,
  printSeries,
  withLabel,
  type Labels,
} from '../../model/labels.ts'
import { isBefore } from '../source/prometheus.ts'
import { graphLinks, notCompared } from './expressions.ts'
import type { Points } from './results.ts'

export const seriesCountMetric = 'scrape_samples_post_metric_relabeling'

/** `counts` is the result of a query for `seriesCountMetric`. */
export type Scraping = Readonly<{ targets: readonly ActiveTarget[]; counts: Points }>
type Mismatch = Readonly<{ sinceMs: number; ours: number[]; theirs: number[] }>

/** Both servers delay updates of their targets, twice by 5 s. */
const discoveryMs = 10_000
/** The longest default of `refresh_interval`. */
const refreshMs = 300_000
const checksKept = 5
const waiting = notCompared('Waits for further scrapes.')

export class TargetComparison {
  #mismatches = new Map<string, Mismatch>()
  #firstMs: number | null = null

  check(ours: Scraping, theirs: Scraping, version: string, nowMs: number): Comparison[] {
    const firstMs = (this.#firstMs ??= nowMs)
    const before = this.#mismatches
    this.#mismatches = new Map()
    const follow = (key: string): Mismatch => {
      const mismatch = before.get(key) ?? { sinceMs: nowMs, ours: [], theirs: [] }
      this.#mismatches.set(key, mismatch)
      return mismatch
    }
    const [ownByKey, otherByKey] = [byKey(ours), byKey(theirs)]
    return [...new Map([...ownByKey, ...otherByKey])].flatMap(([key, { scrapePool, labels, scrapeInterval }]): Comparison[] => {
      const [own, other] = [ownByKey.get(key), otherByKey.get(key)]
      const name = `${scrapePool} › ${labelValue(labels, 'instance')}`
      const settleMs = 2 * parseDuration(scrapeInterval).ms + discoveryMs
      const outcome = compareTarget(own, other, version)
      if (outcome.verdict !== 'equal') {
        const { sinceMs } = follow(`${key} ${own?.health} ${other?.health}`)
        const awaitsRefresh = (own === undefined || other === undefined) && sinceMs > firstMs
        const hasLasted = nowMs - sinceMs > settleMs + (awaitsRefresh ? refreshMs : 0)
        return [{ subject: 'target', name, ...(hasLasted ? { ...outcome, links: { ours: 'targets', theirs: 'targets' } } : waiting) }]
      }
      const series = printSeries(withLabel(labels, metricNameLabel, seriesCountMetric))
      const countIn = ({ counts }: Scraping): number => Number(counts.get(series)?.values().next().value)
      const compareCounts = (a: number, b: number): Outcome => {
        if (own!.health === 'down') return notCompared('The target is down for both.')
        if (Number.isNaN(a + b)) return waiting
        if (a === b) return { verdict: 'equal', detail: `${a} series` }
        const seen = follow(key)
        for (const [list, count] of [
          [seen.ours, a],
          [seen.theirs, b],
        ] as const)
          if (list.push(count) > checksKept) list.shift()
        if (nowMs - seen.sinceMs <= settleMs || seen.ours.length < 3) return waiting
        const variation = Math.max(largest(seen.ours) - smallest(seen.ours), largest(seen.theirs) - smallest(seen.theirs))
        if (Math.abs(a - b) <= 2 * variation) return notCompared('The number changes from scrape to scrape.')
        return { verdict: 'different', detail: `${a} series in Promhive, and ${b} in Prometheus.`, links: graphLinks(series) }
      }
      return [
        { subject: 'target', name, ...outcome },
        { subject: 'series', name, ...compareCounts(countIn(ours), countIn(theirs)) },
      ]
    })
  }
}

function byKey({ targets }: Scraping): Map<string, ActiveTarget> {
  const withoutPort = (labels: Labels): Labels => withLabel(labels, 'instance', labelValue(labels, 'instance').replace(/:(80|443)$/, ''))
  const keyOf = ({ scrapePool, labels }: ActiveTarget): string => `${scrapePool} ${labelsKey(withoutPort(labels))}`
  const sorted = targets.toSorted((a, b) => compareText(a.scrapeUrl, b.scrapeUrl))
  return new Map(
    Map.groupBy(sorted, keyOf)
      .entries()
      .flatMap(([key, alike]) => alike.map((one, i) => [`${key} ${i}`, one] as const)),
  )
}

function compareTarget(own: ActiveTarget | undefined, other: ActiveTarget | undefined, version: string): Outcome {
  const differs = (detail: string): Outcome => ({ verdict: 'different', detail })
  const changed = (change: string, detail: string): Outcome =>
    isBefore(version, 3) ? { verdict: 'version', detail: `Since Prometheus 3.0, ${change}. ${detail}` } : differs(detail)
  if (own === undefined || other === undefined)
    return differs(`Only ${own ? 'Promhive' : 'Prometheus'} has the target ${printLabels((own ?? other)!.labels)}.`)
  if (own.health === 'unknown' || other.health === 'unknown') return waiting
  if (own.health !== other.health) {
    const detail = `It is ${own.health} in Promhive, and ${other.health} in Prometheus: ${own.lastError || other.lastError}`
    return own.lastError.includes('fallback_scrape_protocol') ? changed('a target needs a valid Content-Type', detail) : differs(detail)
  }
  if (!labelsEqual(own.labels, other.labels))
    return changed('no default port is added', `Promhive has the instance ${labelValue(own.labels, 'instance')}.`)
  if (parseDuration(own.scrapeInterval).ms !== parseDuration(other.scrapeInterval).ms)
    return differs(`Its interval is ${own.scrapeInterval} in Promhive, and ${other.scrapeInterval} in Prometheus.`)
  return { verdict: 'equal', detail: own.health }
}
