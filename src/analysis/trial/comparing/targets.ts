// For a trial, which runs Promhive beside a Prometheus: compares the targets of Promhive (`ours`) and Prometheus
// (`theirs`), and the number of series in their scrapes. The servers discover and scrape at different moments,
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
  ours: ScrapedTarget | undefined
  theirs: ScrapedTarget | undefined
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
const checksMax = 5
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
    this.#firstMs ??= nowMs
    const firstMs = this.#firstMs

    // A mismatch is forgotten unless this check tracks it again
    const previousMismatches = this.#mismatches
    this.#mismatches = new Map()
    const track = (key: string): Mismatch => {
      const mismatch = previousMismatches.get(key) ?? { sinceMs: nowMs, ours: [], theirs: [] }
      this.#mismatches.set(key, mismatch)
      return mismatch
    }

    this.pairs = []
    const oursByKey = byKey(ours)
    const theirsByKey = byKey(theirs)
    const allByKey = new Map([...oursByKey, ...theirsByKey])
    const comparisons: Comparison[] = []
    for (const [key, { scrapePool, labels, scrapeInterval }] of allByKey) {
      const ourTarget = oursByKey.get(key)
      const theirTarget = theirsByKey.get(key)
      const name = `${scrapePool} › ${labelValue(labels, 'instance')}`
      const settleMs = 2 * parseDuration(scrapeInterval).ms + discoveryMs

      const outcome = compareTarget(ourTarget, theirTarget, version)
      if (outcome.verdict !== 'equal') {
        // The health is part of the key, so that a change of it begins a new mismatch
        const { sinceMs } = track(`${key} ${ourTarget?.health} ${theirTarget?.health}`)
        // After the first check, one server may see a target come or go a whole refresh before the other
        const awaitsRefresh = (ourTarget === undefined || theirTarget === undefined) && sinceMs > firstMs
        const hasLasted = nowMs - sinceMs > settleMs + (awaitsRefresh ? refreshMs : 0)
        this.pairs.push({ name, ours: ourTarget, theirs: theirTarget, isSettled: hasLasted && outcome !== waiting })

        const reported = hasLasted ? { ...outcome, links: { ours: 'targets', theirs: 'targets' } } : waiting
        comparisons.push({ subject: 'target', name, ...reported })
        continue
      }
      this.pairs.push({ name, ours: ourTarget, theirs: theirTarget, isSettled: true })

      const series = printSeries(withLabel(labels, metricNameLabel, seriesCountMetric))
      const context = { series, nowMs, settleMs, track: () => track(key) }
      const countOutcome =
        ourTarget!.health === 'down'
          ? notCompared('The target is down for both.')
          : compareCounts(countIn(ours, series), countIn(theirs, series), context)
      comparisons.push({ subject: 'target', name, ...outcome }, { subject: 'series', name, ...countOutcome })
    }
    return comparisons
  }
}

/** The value of a series of `seriesCountMetric`, which has one point; NaN if the series is missing. */
function countIn({ counts }: Scraping, series: string): number {
  const [value] = counts.get(series)?.values() ?? []
  return Number(value)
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
  ourCount: number,
  theirCount: number,
  { series, nowMs, settleMs, track }: CountContext,
): Outcome {
  if (Number.isNaN(ourCount) || Number.isNaN(theirCount)) return waiting
  if (ourCount === theirCount) return { verdict: 'equal', detail: `${ourCount} series`, series: ourCount }

  const mismatch = track()
  remember(mismatch.ours, ourCount)
  remember(mismatch.theirs, theirCount)
  if (nowMs - mismatch.sinceMs <= settleMs || mismatch.ours.length < checksMin) return waiting

  // The servers must differ by clearly more than the count varies on either of them
  const variation = Math.max(
    largest(mismatch.ours) - smallest(mismatch.ours),
    largest(mismatch.theirs) - smallest(mismatch.theirs),
  )
  if (Math.abs(ourCount - theirCount) <= 2 * variation) return notCompared('The number changes from scrape to scrape.')

  return {
    verdict: 'different',
    detail: `${ourCount} series in Promhive, and ${theirCount} in Prometheus.`,
    series: Math.max(ourCount, theirCount),
    links: graphLinks(series),
  }
}

function remember(recentCounts: number[], count: number): void {
  recentCounts.push(count)
  if (recentCounts.length > checksMax) recentCounts.shift()
}

/** Targets with the same pool and labels are numbered in the order of their URLs. */
function byKey({ targets }: Scraping): Map<string, ScrapedTarget> {
  const keyOf = ({ scrapePool, labels }: ActiveTarget): string =>
    `${scrapePool} ${labelsKey(withoutDefaultPort(labels))}`
  const sorted = targets.toSorted((a, b) => compareText(a.scrapeUrl, b.scrapeUrl))
  const numbered = new Map<string, ScrapedTarget>()
  for (const [key, alike] of Map.groupBy(sorted, keyOf)) {
    for (const [i, target] of alike.entries()) numbered.set(`${key} ${i}`, target)
  }
  return numbered
}

function compareTarget(
  ourTarget: ScrapedTarget | undefined,
  theirTarget: ActiveTarget | undefined,
  version: string,
): Outcome {
  const differs = (detail: string): Outcome => ({ verdict: 'different', detail })
  // If Prometheus is older than a known change of behaviour, its version explains the mismatch
  const differsByVersion = (id: VersionChangeId, detail: string): Outcome => {
    const change = describeChange(id)
    return predates(version, id)
      ? { ...change, verdict: 'version', detail: `${change.detail} ${detail}` }
      : differs(detail)
  }

  if (ourTarget === undefined) return differs(`Only Prometheus has the target ${printLabels(theirTarget!.labels)}.`)
  if (theirTarget === undefined) return differs(`Only Promhive has the target ${printLabels(ourTarget.labels)}.`)
  if (ourTarget.health === 'unknown' || theirTarget.health === 'unknown') return waiting
  if (ourTarget.health !== theirTarget.health) {
    const error = ourTarget.lastError || theirTarget.lastError
    const detail = `It is ${ourTarget.health} in Promhive, and ${theirTarget.health} in Prometheus: ${error}`
    return ourTarget.lacksContentType ? differsByVersion('contentType', detail) : differs(detail)
  }
  // The targets have the same key, so their labels can differ only in a default port (:80 or :443)
  if (!labelsEqual(ourTarget.labels, theirTarget.labels))
    return differsByVersion('defaultPort', `Promhive has the instance ${labelValue(ourTarget.labels, 'instance')}.`)
  if (parseDuration(ourTarget.scrapeInterval).ms !== parseDuration(theirTarget.scrapeInterval).ms)
    return differs(
      `Its interval is ${ourTarget.scrapeInterval} in Promhive, and ${theirTarget.scrapeInterval} in Prometheus.`,
    )
  return { verdict: 'equal', detail: ourTarget.health }
}
