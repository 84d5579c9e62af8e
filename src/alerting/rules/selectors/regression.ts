// Finds regressions: reasons why a selector that once had series has none now. vanishing.ts finds vanished metrics.
// This file finds two more causes, also from stored samples: the metric has lost a label, or a sender without `up` has
// renamed it.
//
// `expectAfterMs` is how long something must have existed for its loss to count. A selector "is current" if it has a
// sample within the lookback.
import { suggestionOf } from '../../../../protocols/http/similar-names.ts'
import { labelPairs, labelValue, metricNameLabel, type Labels } from '../../../core/model/labels.ts'
import { equals, type Matcher } from '../../../core/model/matcher.ts'
import { compileMatchers } from '../../../core/model/matching.ts'
import { matcherOfValues } from '../../../core/model/scope.ts'
import type { RuleGroup, RuleOptions } from '../options.ts'
import type { Diagnosis } from './diagnosis.ts'
import { exactName } from './needs.ts'
import { epochMs, type Selector, type StoredSeries } from './stored-series.ts'
import { countsFailures, type ExpectedSource } from './vanishing.ts'

export type Regression = Readonly<{
  cause: 'vanished' | 'label' | 'renamed'
  lost: Readonly<{ metric: string; label?: string }>
  /** The explanation for users, in whole sentences. */
  text: string
  /** The regression is over when one of these has series. */
  repairedBy: readonly Selector[]
}>
export type RuleRegression = Readonly<{ group: RuleGroup; rule: RuleOptions; regression: Regression }>

/** The number of series that are examined. */
const seriesMax = 200
/** The number of times at which `wasSteady` looks for series. */
const steadinessProbes = 4
/** The series that replace ended ones must begin within this many lookbacks. */
const successorLookbacks = 2

const metricMatcher = (metric: string): Matcher => equals(metricNameLabel, metric)
const hasLabelMatcher = (name: string): Matcher => ({ name, kind: '!=', value: '' })
/** Matches the values that a label has in these series. */
const matcherOfValuesIn = (series: readonly Labels[], name: string): Matcher =>
  matcherOfValues(name, [...new Set(series.map((labels) => labelValue(labels, name)))])
const labelNames = (series: readonly Labels[]): Set<string> =>
  new Set(series.flatMap((labels) => Array.from(labelPairs(labels), ([name]) => name)))

export function vanishedMetric(selector: Selector, { metric, job, instance, newNames }: ExpectedSource): Regression {
  return {
    cause: 'vanished',
    lost: { metric },
    text: `The target ${instance} of job ${job} is up, but no longer has the metric ${metric}.${suggestionOf(newNames)}`,
    repairedBy: [selector, [metricMatcher(metric), equals('job', job), equals('instance', instance)]],
  }
}

/** For a selector without series. Null unless the evidence is clear. */
export async function findRegression(
  stored: StoredSeries,
  selector: Selector,
  { reason, lastSampleMs }: Diagnosis,
  expectAfterMs: number,
): Promise<Regression | null> {
  // The selector must name one metric, and the storage must have had samples of it
  if (exactName(selector) === '' || reason === 'unknown') return null

  // The matchers that fail if their label is missing
  const required = compileMatchers(selector).filter(
    ({ name, isEmptyMatch }) => name !== metricNameLabel && !isEmptyMatch,
  )
  for (const name of new Set(required.map(({ name }) => name))) {
    const regression = await lostLabel(stored, selector, name, expectAfterMs)
    if (regression !== null) return regression
  }
  if (reason !== 'ended' || lastSampleMs === null) return null
  return renamedBySender(stored, selector, lastSampleMs, expectAfterMs)
}

/**
 * Checks whether the selector's metric has lost `label`. The matched value does not matter: `code="500"` may never have
 * had series, but still needs the label `code`.
 */
async function lostLabel(
  stored: StoredSeries,
  selector: Selector,
  label: string,
  expectAfterMs: number,
): Promise<Regression | null> {
  const metric = exactName(selector)
  const targetLabels = await stored.targetLabels()
  // The matchers for the metric and its targets, except those for `label`
  const onTargets = selector.filter(
    ({ name }) => name === metricNameLabel || (name !== label && targetLabels.has(name)),
  )
  const withLabel = [...onTargets, hasLabelMatcher(label)]

  // The metric must still exist, but only without the label, which it had steadily before
  if (await stored.isCurrent(withLabel)) return null
  if (!(await stored.isCurrent(onTargets))) return null
  const lastMs = await stored.lastSampleMs(withLabel)
  if (lastMs === null || !(await wasSteady(stored, withLabel, lastMs, expectAfterMs))) return null

  const former = await stored.seriesAt(withLabel, lastMs, seriesMax)
  if (former.length === 0) return null
  const withoutLabel = [...onTargets, matcherOfValuesIn(former, 'job'), equals(label, '')]
  // A label that only some series had, such as `error`, ends with its last value
  if (await stored.existsAt(withoutLabel, lastMs - expectAfterMs)) return null

  const current = await stored.seriesAt(withoutLabel, stored.nowMs, seriesMax)
  if (current.length === 0) return null
  // The series must come from the same targets, or from pods that have replaced them
  const isSuccessor =
    (await stored.isCurrent([...withoutLabel, matcherOfValuesIn(former, 'instance')])) ||
    (await stored.hasSamples(withoutLabel, lastMs, lastMs + successorLookbacks * stored.lookbackMs))
  if (!isSuccessor) return null

  const newNames = [...labelNames(current).difference(labelNames(former))]
  return {
    cause: 'label',
    lost: { metric, label },
    text: `The metric ${metric} no longer has the label ${label}.${suggestionOf(newNames)}`,
    repairedBy: [withLabel],
  }
}

/**
 * Checks whether an OTLP sender has renamed the metric. OTLP has no `up` that would show a healthy target without the
 * metric, and its SDKs send a metric only after its first use. So the only evidence accepted is a new name that adds
 * words, such as a unit, to the old one, and that began when the old one ended.
 */
async function renamedBySender(
  stored: StoredSeries,
  selector: Selector,
  lastMs: number,
  expectAfterMs: number,
): Promise<Regression | null> {
  const metric = exactName(selector)
  const former = await stored.seriesAt(selector, lastMs, seriesMax)
  if (former.length === 0) return null

  const jobs = matcherOfValuesIn(former, 'job')
  const inJobs = [metricMatcher(metric), jobs]
  const isOtlp =
    (await stored.isCurrent([metricMatcher('target_info'), jobs])) &&
    !(await stored.isCurrent([metricMatcher('up'), jobs]))
  if (!isOtlp) return null
  if (await stored.isCurrent(inJobs)) return null
  if (!(await wasSteady(stored, inJobs, lastMs, expectAfterMs))) return null

  const stem = `${metric.replace(/_total$/, '')}_`
  const newNames: string[] = []
  for (const name of await stored.values(metricNameLabel, [jobs])) {
    // A new name such as `…_errors` is no evidence, because such metrics are often created with the first failure
    if (!name.startsWith(stem) || countsFailures.test(name.slice(stem.length))) continue
    const series = [metricMatcher(name), jobs]
    const existedBefore = await stored.hasSamples(series, epochMs, lastMs - expectAfterMs)
    if (existedBefore) continue
    const beganInTime = await stored.hasSamples(series, lastMs, lastMs + successorLookbacks * stored.lookbackMs)
    if (beganInTime) newNames.push(name)
  }
  if (newNames.length === 0) return null
  const text = `Its senders no longer have the metric ${metric}.${suggestionOf(newNames)}`
  return { cause: 'renamed', lost: { metric }, text, repairedBy: [inJobs] }
}

/** Whether the selector had series throughout `expectAfterMs` before its end. A downtime of the server is no break. */
async function wasSteady(
  stored: StoredSeries,
  selector: Selector,
  lastMs: number,
  expectAfterMs: number,
): Promise<boolean> {
  if (!(await stored.hasSamples(selector, epochMs, lastMs - expectAfterMs))) return false
  const metric = [metricMatcher(exactName(selector))]
  for (let i = 1; i <= steadinessProbes; i++) {
    const timeMs = Math.floor(lastMs - (expectAfterMs * i) / steadinessProbes)
    if (await stored.existsAt(selector, timeMs)) continue
    // If other series existed at that time, the server was running, and the break is real
    for (const otherSelector of [metric, [metricMatcher('up')], [metricMatcher('target_info')]])
      if (await stored.existsAt(otherSelector, timeMs)) return false
  }
  return true
}
