// Finds out why a selector has no series, by leaving out its matchers:
//
//   node_md_disks{job="node", state="failed"}  ─▶  node_md_disks{job="node"}  ─▶  node_md_disks
//   the selector                                   the metric of its targets      the metric
//
// A selector is current if it has a sample within the lookback, and empty otherwise.
import type { EmptySelector } from '../../../../protocols/bus/status.ts'
import { suggestionOf } from '../../../../protocols/http/similar-names.ts'
import { isLegacyMetricName, metricNameLabel, quote } from '../../../core/model/labels.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import { compileMatchers } from '../../../core/model/matching.ts'
import { printMatcher } from '../../../promql/print.ts'
import { exactName } from './needs.ts'
import { renamedNames } from './renamed-names.ts'
import { precisionMs, type Selector, type StoredSeries } from './stored-series.ts'
import { expectedSources, type ExpectedSource } from './vanishing.ts'

export type Diagnosis = Readonly<{
  /** `unknown`: no sample is stored; `ended`: its series have ended; `labels`: the current series have other labels. */
  reason: EmptySelector['reason']
  message: string
  /** Null if no sample is stored. */
  lastSampleMs: number | null
  /** The targets that should still expose the metric. */
  sources: readonly ExpectedSource[]
  /** The diagnosis holds while `empty` has no sample since `sinceMs`, and `current` has series. */
  premises: Readonly<{ empty: Selector; sinceMs: number; current: Selector | null }>
}>

const valuesShown = 5
const valueLengthMax = 100

/** For a selector without a sample within the lookback. */
export async function diagnose(stored: StoredSeries, selector: Selector): Promise<Diagnosis> {
  const targetLabels = await stored.targetLabels()
  const onTargets = withOnlyMatchers(selector, ({ name }) => name === metricNameLabel || targetLabels.has(name))
  const metricOnly = withOnlyMatchers(onTargets, ({ name }) => name === metricNameLabel)

  // Tries ever wider selectors until one has series. That one is `current`, which stays null if none has. `empty` is
  // the widest selector without series
  let empty = selector
  let current: Selector | null = null
  for (const wider of [onTargets, metricOnly]) {
    if (wider === empty || current !== null) continue
    if (await stored.isCurrent(wider)) current = wider
    else empty = wider
  }

  const lastOfEmptyMs = await stored.lastSampleMs(empty)
  // `precisionMs` is added because the time of the last sample is rounded down
  const emptySinceMs = lastOfEmptyMs === null ? stored.nowMs - stored.lookbackMs : lastOfEmptyMs + precisionMs
  const premises = { empty, sinceMs: emptySinceMs, current }

  // Finds when the series ended on the selector's own targets, because other jobs may have had the metric for longer
  const ended = empty === metricOnly ? onTargets : empty
  const needsOwnSearch = ended !== empty && lastOfEmptyMs !== null
  const endedMs = needsOwnSearch ? await stored.lastSampleMs(ended) : lastOfEmptyMs
  const sources = endedMs === null ? [] : await expectedSources(stored, ended, endedMs)
  const findings = { lastSampleMs: endedMs ?? lastOfEmptyMs, sources, premises }

  // If the metric has series and no target has lost it, the labels are the cause. The exception is a metric that the
  // selector's own targets once had, and that only other targets have now.
  const hasEndedOnTargets = endedMs !== null && current !== onTargets
  if (current !== null && sources.length === 0 && !hasEndedOnTargets)
    return { ...findings, reason: 'labels', message: await explainMismatch(stored, selector, current) }

  // The series existed once
  if (findings.lastSampleMs !== null) {
    const suggestion = suggestionOf(sources[0]?.newNames ?? [])
    return {
      ...findings,
      reason: 'ended',
      message: `${selectorText(endedMs === null ? empty : ended)} has ended.${suggestion}`,
    }
  }

  // The storage has never had such a series
  const name = exactName(selector)
  const suggestion = name === '' ? '' : suggestionOf(renamedNames(name, await stored.metricNames()))
  return {
    ...findings,
    reason: 'unknown',
    message: `${selectorText(empty)} is unknown: ${stored.storageName} has no sample of it.${suggestion}`,
  }
}

/** Whether an earlier diagnosis is still valid, which takes fewer reads than a new one. */
export async function stillHolds(
  stored: StoredSeries,
  { premises: { empty, sinceMs, current } }: Diagnosis,
): Promise<boolean> {
  if (await stored.hasSamples(empty, sinceMs)) return false
  return current === null || (await stored.isCurrent(current))
}

/** Drops the other matchers. Returns the same object if none is dropped, or if the rest would select everything. */
function withOnlyMatchers(selector: Selector, isKept: (matcher: Matcher) => boolean): Selector {
  const remaining = selector.filter(isKept)
  if (remaining.length === selector.length) return selector
  const requiresLabel = compileMatchers(remaining).some(({ isEmptyMatch }) => !isEmptyMatch)
  return requiresLabel ? remaining : selector
}

/**
 * Names the matcher that excludes everything.
 * @param current a part of the selector that has series.
 */
async function explainMismatch(stored: StoredSeries, selector: Selector, current: Selector): Promise<string> {
  const suspectMatchers = selector.filter((matcher) => !current.includes(matcher))
  for (const suspect of suspectMatchers) {
    const others = selector.filter((matcher) => matcher !== suspect)
    if (await stored.isCurrent(others)) return exclusionText(suspect, others, await stored.values(suspect.name, others))
  }

  // Several matchers are wrong, as when a wrong job has left a dashboard's variable empty. The job is then the cause,
  // so matchers with empty values are tried last
  const withValue = suspectMatchers.filter(({ value }) => value !== '')
  const withoutValue = suspectMatchers.filter(({ value }) => value === '')
  for (const suspect of [...withValue, ...withoutValue]) {
    const values = await stored.values(suspect.name, current)
    if (values.length > 0 && !(await stored.isCurrent([...current, suspect])))
      return exclusionText(suspect, current, values)
  }

  const conditions = suspectMatchers.map((matcher) => printMatcher(matcher)).join(' and ')
  return `No series of ${selectorText(current)} has ${conditions}.`
}

function exclusionText(suspect: Matcher, others: Selector, values: readonly string[]): string {
  const shown = values.slice(0, valuesShown).map((value) => quote(value.slice(0, valueLengthMax)))
  const labelText =
    values.length === 0 ? `They have no label ${suspect.name}` : `Their label ${suspect.name} is ${shown.join(' or ')}`
  const moreText = values.length > valuesShown ? ', among others' : ''
  return `${printMatcher(suspect)} excludes every series of ${selectorText(others)}. ${labelText}${moreText}.`
}

export function selectorText(selector: Selector): string {
  // Only a name that needs no quotes can stand before the braces
  const name = isLegacyMetricName(exactName(selector)) ? exactName(selector) : ''
  const isExactName = (matcher: Matcher): boolean => matcher.name === metricNameLabel && matcher.kind === '='
  const inBraces = name === '' ? selector : selector.filter((matcher) => !isExactName(matcher))
  const texts = inBraces.map((matcher) => printMatcher(matcher))
  return texts.length === 0 ? name : `${name}{${texts.join(',')}}`
}
