// Checks the outcome of a scenario from outside, using the records of the clients and the pager, and the final query
// results of all nodes. Clients write samples, hosts are the scrape targets, and a page is a notification that the
// pager, a test webhook, has received. A slot is the scheduled time of a scrape or of a rule's evaluation.
import { clientMetric, seriesPerClient, type Client } from './client.ts'
import { evaluationMs, ruleSeries, scrapeMs } from './configuration.ts'
import { hostNames } from './hosts.ts'
import { samples, type Series } from './node-api.ts'
import type { Pager } from './pager.ts'
import type { Timeline } from './timeline.ts'

export type Figures = {
  /** Number of samples, over all series, that clients know to be acknowledged. */
  acknowledged: number
  /** Number of acknowledged samples that are missing from a node's query result. */
  lost: number
  /** Number of samples that nobody wrote, or that have another value. */
  wrong: number
  /** Number of responses, of any node at any time, that lacked acknowledged samples without a warning. */
  silent: number
  /** Number of responses with a warning or an error that samples are missing. */
  partial: number
  /** Number of those that were errors. */
  refused: number
  /** The longest time that a client waited for an acknowledgement. */
  slowestWriteSeconds: number
  /** Time without scrapes, over all hosts. */
  gapSeconds: number
  longestGapSeconds: number
  /** Number of missing evaluations of a rule. */
  ruleSlotsMissed: number
  pages: number
  /** Number of pages that repeat the previous one for their host. */
  doublePages: number
  /** Number of hosts whose last page is not the expected one. */
  missedPages: number
  /** Time from the end of the last fault until all nodes returned complete results and each shard had its replicas. */
  catchUpSeconds: number
}

/** The highest values of these figures that do not count as violations. `judge` has the figures that must be 0. */
export type Limits = Readonly<{
  partial: number
  refused: number
  slowestWriteSeconds: number
  longestGapSeconds: number
  doublePages: number
  ruleSlotsMissed: number
  catchUpSeconds: number
}>
export const defaultLimits: Limits = {
  partial: Infinity,
  refused: Infinity,
  slowestWriteSeconds: Infinity,
  longestGapSeconds: 12,
  doublePages: 0,
  ruleSlotsMissed: 0,
  catchUpSeconds: 60,
}

type Report = (problem: string) => void

/** A PromQL range that reaches back to a little before `startMs`. */
export function rangeSince(startMs: number): string {
  const spareSeconds = 5
  return `${Math.ceil((Date.now() - startMs) / 1000) + spareSeconds}s`
}

/** Compares the samples that a node returns with those that the clients wrote. */
export async function checkSamples(
  node: Readonly<{ name: string; url: string }>,
  clients: readonly Client[],
  range: string,
  report: Report,
): Promise<{ lost: number; wrong: number }> {
  let lost = 0
  let wrong = 0
  const returnedSeries = await samples(node.url, `${clientMetric}[${range}]`)
  for (const client of clients) {
    const clientSeries = returnedSeries.filter(({ metric }) => metric['client'] === client.name)
    const missingSeries = seriesPerClient - clientSeries.length
    lost += missingSeries * client.acknowledged.length
    if (missingSeries > 0 && client.acknowledged.length > 0)
      report(`${node.name} lacks ${missingSeries} series of client ${client.name}`)

    for (const { metric, values } of clientSeries) {
      const returnedValues = new Map(values)
      const missing = client.acknowledged.filter(({ timeMs }) => !returnedValues.has(timeMs))
      for (const { timeMs, value } of client.written) {
        if (returnedValues.has(timeMs) && returnedValues.get(timeMs) !== value) wrong++
        returnedValues.delete(timeMs)
      }
      // The remaining values were never written
      wrong += returnedValues.size
      lost += missing.length

      const [firstMissing] = missing
      if (firstMissing !== undefined)
        report(
          `${node.name} lacks ${missing.length} samples of series ${metric['n']} of client ${client.name}; ` +
            `the first is ${firstMissing.value}, acknowledged at ${clockTime(firstMissing.ackedMs)}`,
        )
    }
  }
  if (wrong > 0) report(`${node.name} answers with ${wrong} samples that nobody wrote`)
  return { lost, wrong }
}

/** Finds missed scrapes and rule evaluations, from the gaps in the series that a node returns. */
export async function checkSlots(
  url: string,
  range: string,
  sinceMs: number,
  timeline: Timeline,
): Promise<Pick<Figures, 'gapSeconds' | 'longestGapSeconds' | 'ruleSlotsMissed'>> {
  const scraped = await samples(url, `up{job="hosts"}[${range}]`)
  let gapMs = 0
  let longestMs = 0
  for (const host of hostNames) {
    const upSeries = scraped.find(({ metric }) => metric['instance'] === host)
    for (const [fromMs, toMs] of gapsIn(upSeries, scrapeMs, sinceMs)) {
      const missedMs = toMs - fromMs - scrapeMs
      gapMs += missedMs
      longestMs = Math.max(longestMs, missedMs)
      timeline.note(host, `not scraped for ${(missedMs / 1000).toFixed(1)} s`, fromMs, toMs)
    }
  }

  const [evaluated] = await samples(url, `${ruleSeries}[${range}]`)
  let ruleSlotsMissed = 0
  for (const [fromMs, toMs] of gapsIn(evaluated, evaluationMs, sinceMs)) {
    const slots = Math.round((toMs - fromMs) / evaluationMs) - 1
    ruleSlotsMissed += slots
    timeline.note('rules', `${slots} evaluations are missing`, fromMs, toMs)
  }
  return { gapSeconds: gapMs / 1000, longestGapSeconds: longestMs / 1000, ruleSlotsMissed }
}

/** The gaps of more than 1.5 intervals between two samples, as [from, to]. Without samples, all the time is a gap. */
function gapsIn(series: Series | undefined, intervalMs: number, sinceMs: number): (readonly [number, number])[] {
  const sampleTimes = (series?.values ?? []).map(([timeMs]) => timeMs).filter((timeMs) => timeMs >= sinceMs)
  const times = sampleTimes.length === 0 ? [sinceMs, Date.now()] : sampleTimes
  const spans = times.slice(1).map((toMs, i) => [times[i]!, toMs] as const)
  return spans.filter(([fromMs, toMs]) => toMs - fromMs > intervalMs * 1.5)
}

/** @param expected the last notification that the pager should have had for each host. */
export function checkPages(
  pager: Pager,
  expected: ReadonlyMap<string, 'firing' | 'resolved'>,
): Pick<Figures, 'pages' | 'doublePages' | 'missedPages'> {
  const missed = [...expected].filter(([host, status]) => pager.last(host) !== status)
  return { pages: pager.pages.length, doublePages: pager.doubles().length, missedPages: missed.length }
}

/** Describes each violation: a figure that exceeds its limit. */
export function judge(figures: Figures, limits: Limits): string[] {
  const { lost, wrong, silent, longestGapSeconds, ruleSlotsMissed, doublePages, missedPages, catchUpSeconds } = figures
  const seconds = (value: number): string => `${value.toFixed(1)} s`

  const violations: string[] = []
  if (lost > 0) violations.push(`${lost} acknowledged samples are lost`)
  if (wrong > 0) violations.push(`${wrong} samples are there that nobody wrote`)
  if (silent > 0) violations.push(`${silent} answers lacked samples without a warning`)
  if (figures.partial > limits.partial) violations.push(`${figures.partial} answers were partial`)
  if (figures.refused > limits.refused) violations.push(`${figures.refused} queries failed for missing samples`)
  if (figures.slowestWriteSeconds > limits.slowestWriteSeconds)
    violations.push(`a write took ${seconds(figures.slowestWriteSeconds)}`)
  if (longestGapSeconds > limits.longestGapSeconds)
    violations.push(`a host was not scraped for ${seconds(longestGapSeconds)}`)
  if (ruleSlotsMissed > limits.ruleSlotsMissed) violations.push(`${ruleSlotsMissed} evaluations of a rule are missing`)
  if (doublePages > limits.doublePages) violations.push(`${doublePages} pages came twice`)
  if (missedPages > 0) violations.push(`${missedPages} pages never came`)
  if (catchUpSeconds > limits.catchUpSeconds) violations.push(`it took ${seconds(catchUpSeconds)} to catch up`)
  return violations
}

/** The time of day in UTC, such as 12:34:56.789. */
const clockTime = (atMs: number): string => new Date(atMs).toISOString().slice(11, 23)
