// For a trial, which runs Promhive beside a Prometheus: compares the targets of Promhive (`ours`, `own`) and Prometheus
// (`theirs`, `other`), and the number of series in their scrapes. The servers discover and scrape at different moments,
// so a mismatch counts only if it lasts.
import type { ActiveTarget } from '../../../../protocols/bus/status.ts'
import type { Comparison, Outcome } from '../../../../protocols/http/trial.ts'
import { largest, smallest } from '../../../core/base/extremes.ts'
import { describeChange, predates, type VersionChangeId } from '../../../config/version-changes/changes.ts'
import { parseDuration } from '../../../core/model/duration.ts'
import {
  compareText,
  labelsEqual,
  labelsKey,
  labelValue,
  metricNameLabel,
  printLabels,
  printSeries,
  withLabel,
} from '../../../core/model/labels.ts'
import { graphLinks, notCompared } from './expressions.ts'
import type { Points } from './results.ts'
import { withoutDefaultPort } from './series-changes.ts'

export const seriesCountMetric = 'scrape_samples_post_metric_relabeling'

/** `lacksContentType`: Promhive has refused the target's last response for lack of a usable Content-Type. */
export type ScrapedTarget = ActiveTarget & Readonly<{ lacksContentType?: boolean }>
/** `counts` is the result of a query for `seriesCountMetric`. */
export type Scraping = Readonly<{ targets: readonly ScrapedTarget[]; counts: Points }>
/**
 * The same target on both servers; undefined where it is missing. `isSettled` is false while a mismatch may only mean
 * that one server is late.
 */
export type TargetPair = Readonly<{
  name: string
  own: ScrapedTarget | undefined
  other: ScrapedTarget | undefined
  isSettled: boolean
}>
/** When a mismatch was first seen and, if it concerns the number of series, each server's recent numbers. */
type Mismatch = Readonly<{ sinceMs: number; ours: number[]; theirs: number[] }>

/** Both servers delay updates of their targets in two stages of 5 s each. */
const discoveryMs = 10_000
/** The longest default of `refresh_interval`. */
const refreshMs = 300_000
/** The least and the most checks from which the variation of a series count is estimated. */
const checksMin = 3
const checksKept = 5
const waiting = notCompared('Waits for further scrapes.')

export class TargetComparison {
  /** As of the last check. */
  pairs: TargetPair[] = []
  #mismatches = new Map<string, Mismatch>()
  /** The time of the first check. */
  #firstMs: number | null = null

  /**
   * Returns a comparison for each target and, if the target is equal, another for its number of series. `version` is
   * that of Prometheus.
   */
  check(ours: Scraping, theirs: Scraping, version: string, nowMs: number): Comparison[] {
    const firstMs = (this.#firstMs ??= nowMs)
    // A mismatch is forgotten unless this check tracks it again
    const before = this.#mismatches
    this.#mismatches = new Map()
    const track = (key: string): Mismatch => {
      const mismatch = before.get(key) ?? { sinceMs: nowMs, ours: [], theirs: [] }
      this.#mismatches.set(key, mismatch)
      return mismatch
    }

    this.pairs = []
    const ownByKey = byKey(ours)
    const otherByKey = byKey(theirs)
    return [...new Map([...ownByKey, ...otherByKey])].flatMap(
      ([key, { scrapePool, labels, scrapeInterval }]): Comparison[] => {
        const own = ownByKey.get(key)
        const other = otherByKey.get(key)
        const name = `${scrapePool} › ${labelValue(labels, 'instance')}`
        const settleMs = 2 * parseDuration(scrapeInterval).ms + discoveryMs

        const outcome = compareTarget(own, other, version)
        if (outcome.verdict !== 'equal') {
          // The health is part of the key, so that a change of it begins a new mismatch
          const { sinceMs } = track(`${key} ${own?.health} ${other?.health}`)
          // After the first check, one server may see a target come or go a whole refresh before the other
          const awaitsRefresh = (own === undefined || other === undefined) && sinceMs > firstMs
          const hasLasted = nowMs - sinceMs > settleMs + (awaitsRefresh ? refreshMs : 0)
          this.pairs.push({ name, own, other, isSettled: hasLasted && outcome !== waiting })
          return [
            {
              subject: 'target',
              name,
              ...(hasLasted ? { ...outcome, links: { ours: 'targets', theirs: 'targets' } } : waiting),
            },
          ]
        }
        this.pairs.push({ name, own, other, isSettled: true })

        const series = printSeries(withLabel(labels, metricNameLabel, seriesCountMetric))
        // The value of the series' only point; NaN if the series is missing
        const countIn = ({ counts }: Scraping): number => Number(counts.get(series)?.values().next().value)
        const ofCounts =
          own!.health === 'down'
            ? notCompared('The target is down for both.')
            : compareCounts(countIn(ours), countIn(theirs), { series, nowMs, settleMs, track: () => track(key) })

        return [
          { subject: 'target', name, ...outcome },
          { subject: 'series', name, ...ofCounts },
        ]
      },
    )
  }
}

type CountContext = Readonly<{
  /** The target's series of `seriesCountMetric`, for links. */
  series: string
  nowMs: number
  /** How long a mismatch must last to count. */
  settleMs: number
  /** Begins or continues the target's mismatch. */
  track: () => Mismatch
}>

/** Compares the numbers of series in a target's last scrapes. A count is NaN if its server has none yet. */
function compareCounts(
  ownCount: number,
  otherCount: number,
  { series, nowMs, settleMs, track }: CountContext,
): Outcome {
  if (Number.isNaN(ownCount + otherCount)) return waiting
  if (ownCount === otherCount) return { verdict: 'equal', detail: `${ownCount} series`, series: ownCount }

  const seen = track()
  remember(seen.ours, ownCount)
  remember(seen.theirs, otherCount)
  if (nowMs - seen.sinceMs <= settleMs || seen.ours.length < checksMin) return waiting

  // The servers must differ by clearly more than the count varies on either of them
  const variation = Math.max(largest(seen.ours) - smallest(seen.ours), largest(seen.theirs) - smallest(seen.theirs))
  if (Math.abs(ownCount - otherCount) <= 2 * variation) return notCompared('The number changes from scrape to scrape.')

  return {
    verdict: 'different',
    detail: `${ownCount} series in Promhive, and ${otherCount} in Prometheus.`,
    series: Math.max(ownCount, otherCount),
    links: graphLinks(series),
  }
}

function remember(recentCounts: number[], count: number): void {
  if (recentCounts.push(count) > checksKept) recentCounts.shift()
}

/** Targets with the same pool and labels are numbered in the order of their URLs. */
function byKey({ targets }: Scraping): Map<string, ScrapedTarget> {
  const keyOf = ({ scrapePool, labels }: ActiveTarget): string =>
    `${scrapePool} ${labelsKey(withoutDefaultPort(labels))}`
  const sorted = targets.toSorted((a, b) => compareText(a.scrapeUrl, b.scrapeUrl))
  return new Map(
    Map.groupBy(sorted, keyOf)
      .entries()
      .flatMap(([key, alike]) => alike.map((one, i) => [`${key} ${i}`, one] as const)),
  )
}

function compareTarget(own: ScrapedTarget | undefined, other: ActiveTarget | undefined, version: string): Outcome {
  const differs = (detail: string): Outcome => ({ verdict: 'different', detail })
  // If Prometheus is older than a known change of behaviour, its version explains the mismatch
  const changed = (id: VersionChangeId, detail: string): Outcome => {
    const change = describeChange(id)
    return predates(version, id)
      ? { ...change, verdict: 'version', detail: `${change.detail} ${detail}` }
      : differs(detail)
  }

  if (own === undefined || other === undefined)
    return differs(`Only ${own ? 'Promhive' : 'Prometheus'} has the target ${printLabels((own ?? other)!.labels)}.`)
  if (own.health === 'unknown' || other.health === 'unknown') return waiting
  if (own.health !== other.health) {
    const detail = `It is ${own.health} in Promhive, and ${other.health} in Prometheus: ${own.lastError || other.lastError}`
    return own.lacksContentType ? changed('contentType', detail) : differs(detail)
  }
  // The targets have the same key, so their labels can differ only in a default port (:80 or :443)
  if (!labelsEqual(own.labels, other.labels))
    return changed('defaultPort', `Promhive has the instance ${labelValue(own.labels, 'instance')}.`)
  if (parseDuration(own.scrapeInterval).ms !== parseDuration(other.scrapeInterval).ms)
    return differs(`Its interval is ${own.scrapeInterval} in Promhive, and ${other.scrapeInterval} in Prometheus.`)
  return { verdict: 'equal', detail: own.health }
}
