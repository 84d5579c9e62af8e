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
  const ofTargets = withOnlyMatchers(selector, ({ name }) => name === metricNameLabel || targetLabels.has(name))
  const metric = withOnlyMatchers(ofTargets, ({ name }) => name === metricNameLabel)

  // Tries ever wider selectors until one has series. That one is `current`, which stays null if none has. `empty` is
  // the widest selector without series
  let empty = selector
  let current: Selector | null = null
  for (const wider of [ofTargets, metric]) {
    if (wider === empty || current !== null) continue
    if (await stored.isCurrent(wider)) current = wider
    else empty = wider
  }

  const lastOfEmptyMs = await stored.lastSampleMs(empty)
  const premises = {
    empty,
    // The time of the last sample is rounded down to `precisionMs`
    sinceMs: lastOfEmptyMs === null ? stored.nowMs - stored.lookbackMs : lastOfEmptyMs + precisionMs,
    current,
  }

  // Finds when the series ended on the selector's own targets, because other jobs may have had the metric for longer
  const ended = empty === metric ? ofTargets : empty
  const endedMs = ended === empty || lastOfEmptyMs === null ? lastOfEmptyMs : await stored.lastSampleMs(ended)
  const sources = endedMs === null ? [] : await expectedSources(stored, ended, endedMs)
  const found = { lastSampleMs: endedMs ?? lastOfEmptyMs, sources, premises }

  // The labels are the cause if the metric has series and no target has lost it, and if either such series never
  // existed, or the selector's own targets still expose the metric
  if (current !== null && sources.length === 0 && (endedMs === null || current === ofTargets))
    return { ...found, reason: 'labels', message: await mismatchOf(stored, selector, current) }

  // The series existed once
  if (found.lastSampleMs !== null) {
    const suggestion = suggestionOf(sources[0]?.newNames ?? [])
    return {
      ...found,
      reason: 'ended',
      message: `${selectorText(endedMs === null ? empty : ended)} has ended.${suggestion}`,
    }
  }

  // The storage has never had such a series
  const name = exactName(selector)
  const suggestion = name === '' ? '' : suggestionOf(renamedNames(name, await stored.metricNames()))
  return {
    ...found,
    reason: 'unknown',
    message: `${selectorText(empty)} is unknown: ${stored.storageName} has no sample of it.${suggestion}`,
  }
}

/** Whether an earlier diagnosis is still valid, which takes fewer reads than a new one. */
export async function stillHolds(
  stored: StoredSeries,
  { premises: { empty, sinceMs, current } }: Diagnosis,
): Promise<boolean> {
  return !(await stored.hasSamples(empty, sinceMs)) && (current === null || (await stored.isCurrent(current)))
}

/** Drops the other matchers. Returns the same object if none is dropped, or if the rest would select everything. */
function withOnlyMatchers(selector: Selector, isKept: (matcher: Matcher) => boolean): Selector {
  const kept = selector.filter(isKept)
  return kept.length < selector.length && compileMatchers(kept).some(({ isEmptyMatch }) => !isEmptyMatch)
    ? kept
    : selector
}

/**
 * Names the matcher that excludes everything.
 * @param current a part of the selector that has series.
 */
async function mismatchOf(stored: StoredSeries, selector: Selector, current: Selector): Promise<string> {
  const suspects = selector.filter((matcher) => !current.includes(matcher))
  for (const suspect of suspects) {
    const others = selector.filter((matcher) => matcher !== suspect)
    if (await stored.isCurrent(others)) return exclusionText(suspect, others, await stored.values(suspect.name, others))
  }

  // Several matchers are wrong, as when a wrong job has left a dashboard's variable empty. The job is then the cause,
  // so matchers with empty values are tried last
  for (const suspect of suspects.toSorted((a, b) => Number(a.value === '') - Number(b.value === ''))) {
    const values = await stored.values(suspect.name, current)
    if (values.length > 0 && !(await stored.isCurrent([...current, suspect])))
      return exclusionText(suspect, current, values)
  }

  return `No series of ${selectorText(current)} has ${suspects.map((matcher) => printMatcher(matcher)).join(' and ')}.`
}

function exclusionText(suspect: Matcher, others: Selector, values: readonly string[]): string {
  const shown = values.slice(0, valuesShown).map((value) => quote(value.slice(0, valueLengthMax)))
  const had =
    values.length === 0 ? `They have no label ${suspect.name}` : `Their label ${suspect.name} is ${shown.join(' or ')}`
  const more = values.length > valuesShown ? ', among others' : ''
  return `${printMatcher(suspect)} excludes every series of ${selectorText(others)}. ${had}${more}.`
}

export function selectorText(selector: Selector): string {
  const name = isLegacyMetricName(exactName(selector)) ? exactName(selector) : ''
  const texts = selector
    .filter((one) => one.name !== metricNameLabel || one.kind !== '=' || name === '')
    .map((one) => printMatcher(one))
  return texts.length === 0 ? name : `${name}{${texts.join(',')}}`
}
