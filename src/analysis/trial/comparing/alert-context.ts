// A trial runs Promhive beside a Prometheus. This file decides how far their alerts may differ although both work
// correctly: by a tolerance in time, or because the trial lacks samples.
import type { AlertStatus, RuleGroupStatus } from '../../../../protocols/bus/status.ts'
import { largest } from '../../../core/base/extremes.ts'
import { parseDuration } from '../../../core/model/duration.ts'
import { labelPairs, labelValue, withoutLabels } from '../../../core/model/labels.ts'
import type { AlertContext } from './alerts.ts'
import { impairedRules, whySeriesAreMissing, type ScrapingState } from './scraping-state.ts'

/** Matches a template that uses `externalURL` or `pathPrefix`. */
const showsServerAddress = /\{\{.*\b([eE]xternalURL|pathPrefix)\b/s
const toleranceMarginMs = 10_000

/** Removes the labels whose templates show the address of the server, which is another one in a trial. */
export function withoutServerAddress(
  alerts: readonly AlertStatus[],
  groups: readonly RuleGroupStatus[],
): AlertStatus[] {
  const labelNamesByRule = new Map<string, Set<string>>()
  for (const rule of groups.flatMap(({ rules }) => rules)) {
    for (const [name, template] of labelPairs(rule.labels)) {
      if (!showsServerAddress.test(template)) continue
      const names = labelNamesByRule.get(rule.name) ?? new Set()
      names.add(name)
      labelNamesByRule.set(rule.name, names)
    }
  }

  return alerts.map((alert) => {
    const names = labelNamesByRule.get(labelValue(alert.labels, 'alertname'))
    return names === undefined ? alert : { ...alert, labels: withoutLabels(alert.labels, names) }
  })
}

export function alertContext(state: ScrapingState): AlertContext {
  // The targets come in pairs, of which `ours` is Promhive's. It is missing if only Prometheus has the target.
  const targets = state.targets.flatMap(({ ours }) => ours ?? [])
  const intervalsByJob = new Map(
    targets.map(({ labels, scrapeInterval }) => [labelValue(labels, 'job'), parseDuration(scrapeInterval).ms]),
  )
  return {
    toleranceMs: toleranceOf(state, intervalsByJob),
    whyLacksSamples: explainMissingSamples(state, intervalsByJob),
  }
}

/**
 * How much earlier or later than in Prometheus an alert may change its state. `facts` has the settings of Prometheus.
 */
function toleranceOf(
  { groups, facts }: ScrapingState,
  intervalsByJob: ReadonlyMap<string, number>,
): AlertContext['toleranceMs'] {
  const rules = groups.flatMap((group) => group.rules.map(({ name }) => ({ name, intervalMs: group.intervalMs })))
  const rulesByName = Map.groupBy(rules, ({ name }) => name)
  const slowestScrapeMs = Math.min(facts.lookbackMs, largest([facts.scrapeIntervalMs, ...intervalsByJob.values()]))

  return (labels) => {
    const scrapeMs = intervalsByJob.get(labelValue(labels, 'job')) ?? slowestScrapeMs
    const alertRules = rulesByName.get(labelValue(labels, 'alertname')) ?? []
    const evaluationMs = largest([facts.evaluationIntervalMs, ...alertRules.map(({ intervalMs }) => intervalMs)])

    // A scrape may run until its timeout, and a recording rule may stand between it and the alert
    return 2 * scrapeMs + 2 * evaluationMs + toleranceMarginMs
  }
}

/** Why the trial may have lacked the samples for an alert; null if it had them. */
function explainMissingSamples(
  state: ScrapingState,
  intervalsByJob: ReadonlyMap<string, number>,
): AlertContext['whyLacksSamples'] {
  // The names of the rules that lack samples from before the trial, and of those that depend on them
  const impaired = impairedRules(state)
  // Why Prometheus may have sources of series that the trial lacks, such as skipped jobs; null if it has none
  const whyMissing = whySeriesAreMissing(state)
  const skippedJobs = new Set(state.skipped.map(({ labels }) => labelValue(labels, 'job')))

  return (labels) => {
    if (impaired.has(labelValue(labels, 'alertname'))) return 'The trial lacked earlier samples that its rule needs.'

    const job = labelValue(labels, 'job')
    const isFullyScraped = intervalsByJob.has(job) && !skippedJobs.has(job)
    return isFullyScraped ? null : whyMissing
  }
}
