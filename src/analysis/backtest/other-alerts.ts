// Reconstructs what other rules have sent to the Alertmanager, from the stored series ALERTS. Their alerts affect the
// notifications of a backtest, because they share groups with its alerts or inhibit them. A backtest replays alerting
// rules over the past. A posting is an alert as a rule has sent it at one time.
import { matchesAll } from '../../alerting/alertmanager/matching/matchers.ts'
import { backtestLimits } from '../../core/base/limits.ts'
import { labelsKey, labelValue, printLabels, withLabel, withoutLabels, type Labels } from '../../core/model/labels.ts'
import { resolvedRetentionMs } from '../../alerting/rules/alerting-rule.ts'
import type { Allowance } from './allowance.ts'
import { configsFor, type Routing } from './notification-replay.ts'
import type { Posting } from './rule-replay.ts'
import { instantAt, type Source } from './source.ts'

export type OtherAlertsQuery = Readonly<{
  startMs: number
  endMs: number
  /** The labels of the backtest's own alerts, as the Alertmanager gets them. */
  own: readonly Labels[]
  /** Whether a stored alert is from a rule that the backtest replaces. */
  isReplaced: (labels: Labels) => boolean
  routing: Routing
  /** The evaluation interval to assume if an alert has too few samples to show its own. */
  intervalMs: number
  resendDelayMs: number
}>

/** `series` is the alert's series in ALERTS, `sent` the labels that the Alertmanager gets, and `samples` a count. */
type StoredAlert = Readonly<{ series: Labels; sent: Labels; samples: number }>

const storedAlertsMax = 20_000
const samplesPerQuery = 50_000
/** The labels that a series of ALERTS has in addition to those of its alert. */
const seriesLabels: ReadonlySet<string> = new Set(['__name__', 'alertstate'])

/** Returns the postings of the stored alerts that matter, with their labels as sent; null if there are too many. */
export async function otherAlerts(
  query: OtherAlertsQuery,
  source: Source,
  allowance: Allowance,
): Promise<Posting[] | null> {
  const { startMs, endMs, isReplaced, routing } = query
  const counts = await source(
    `count_over_time(ALERTS{alertstate="firing"}[${endMs - startMs}ms])`,
    instantAt(endMs),
    storedAlertsMax + 1,
  )
  if (counts.length > storedAlertsMax) return null
  const stored = counts.flatMap(({ labels: series, values }): StoredAlert[] => {
    const labels = withoutLabels(series, seriesLabels)
    const sent = isReplaced(labels) ? null : routing.relabel(labels)
    return sent === null ? [] : [{ series: withLabel(series, '__name__', 'ALERTS'), sent, samples: values[0]! }]
  })
  const relevant = await relevantAmong(stored, query, allowance)
  if (relevant.reduce((sum, { samples }) => sum + samples, 0) > backtestLimits.otherSamplesMax) return null
  const postings: Posting[] = []
  for (const alert of relevant) {
    for (const posting of postingsOf(alert.sent, await sampleTimes(alert, query, source, allowance), query))
      postings.push(posting)
    if (postings.length > backtestLimits.otherPostingsMax) return null
  }
  return postings
}

/** The alerts in the groups of the backtest's alerts, and those that may inhibit any alert in these groups. */
async function relevantAmong(
  stored: readonly StoredAlert[],
  { own, routing }: OtherAlertsQuery,
  allowance: Allowance,
): Promise<StoredAlert[]> {
  const configs = configsFor(own, routing)
  const inhibitRules = configs.flatMap((one) => one.inhibitRules)
  // A key for each notification group of an alert: the route, and the values by which it groups
  const groupsOf = (labels: Labels): string[] =>
    configs.flatMap(({ tree }) => tree.match(labels)).map((one) => labelsKey([one.id, ...one.groupLabels(labels)]))
  // A key for each inhibit rule that matches the alert on this side. A source inhibits the targets that share a key.
  const inhibitionsOf = (labels: Labels, side: 'sourceMatchers' | 'targetMatchers'): string[] =>
    inhibitRules.flatMap((rule, i) =>
      matchesAll(rule[side], labels)
        ? [labelsKey([String(i), ...rule.equal.map((name) => labelValue(labels, name))])]
        : [],
    )
  const groups = new Set<string>()
  const targets = new Set<string>()
  const found = new Set<StoredAlert>()
  for (const labels of own) {
    for (const key of groupsOf(labels)) groups.add(key)
    for (const key of inhibitionsOf(labels, 'targetMatchers')) targets.add(key)
    await allowance.pace()
  }
  for (const alert of stored) {
    await allowance.pace()
    if (!groupsOf(alert.sent).some((key) => groups.has(key))) continue
    found.add(alert)
    for (const key of inhibitionsOf(alert.sent, 'targetMatchers')) targets.add(key)
  }
  for (const alert of stored) {
    await allowance.pace()
    if (inhibitionsOf(alert.sent, 'sourceMatchers').some((key) => targets.has(key))) found.add(alert)
  }
  return [...found]
}

/** The times of the evaluations at which an alert was firing. */
async function sampleTimes(
  alert: StoredAlert,
  { startMs, endMs }: OtherAlertsQuery,
  source: Source,
  allowance: Allowance,
): Promise<number[]> {
  const key = labelsKey(alert.series)
  // Read in ranges that have about `samplesPerQuery` samples each
  const widthMs = Math.ceil((endMs - startMs) / Math.ceil(alert.samples / samplesPerQuery))
  const times: number[] = []
  for (let fromMs = startMs; fromMs < endMs; fromMs += widthMs) {
    const toMs = Math.min(endMs, fromMs + widthMs)
    const found = await source(`${printLabels(alert.series)}[${toMs - fromMs}ms]`, instantAt(toMs), storedAlertsMax)
    // The selector also finds series with more labels, and Prometheus 2 includes a sample at the start of the range
    for (const ms of Array.from(found.find(({ labels }) => labelsKey(labels) === key)?.timesMs ?? []))
      if (ms > fromMs) times.push(ms)
    await allowance.pace()
  }
  return times
}

/**
 * Derives the postings of an alert from the times of its samples. An alert is sent when it begins to fire. From the
 * first evaluation without it, it is sent repeatedly as resolved.
 */
function* postingsOf(labels: Labels, times: readonly number[], query: OtherAlertsQuery): Generator<Posting> {
  const rule = labelValue(labels, 'alertname')
  const gaps = times.slice(1).map((ms, i) => ms - times[i]!)
  // The median
  const usualGapMs = Float64Array.from(gaps).sort()[gaps.length >> 1]
  // Few samples may all be from separate incidents, so their gaps say nothing about the interval
  const intervalMs =
    usualGapMs !== undefined && (usualGapMs < query.intervalMs || gaps.length > 2) ? usualGapMs : query.intervalMs
  // An alert is sent again at the first evaluation after the resend delay
  const resendMs = (Math.floor(query.resendDelayMs / intervalMs) + 1) * intervalMs
  // `first` and `last` enclose one run of samples in which no evaluation is missing
  for (let first = 0, last = 0; last < times.length; last++) {
    const nextMs = times[last + 1] ?? Infinity
    if (nextMs - times[last]! <= 1.5 * intervalMs) continue
    const startsAtMs = times[first]!
    const endsAtMs = times[last]! + intervalMs
    // One posting that stays valid beyond the resolution stands for all repetitions of the firing alert
    yield { rule, atMs: startsAtMs, labels, startsAtMs, endsAtMs: endsAtMs + resendMs }
    for (let atMs = endsAtMs; atMs < nextMs && atMs <= endsAtMs + resolvedRetentionMs; atMs += resendMs)
      yield { rule, atMs, labels, startsAtMs, endsAtMs }
    first = last + 1
  }
}
