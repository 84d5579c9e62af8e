// How far the alerts of a trial may differ from those of Prometheus, although both work correctly.
import type { AlertStatus, RuleGroupStatus } from '../../../protocols/bus/status.ts'
import { largest } from '../../base/extremes.ts'
import { parseDuration } from '../../model/duration.ts'
import { labelPairs, labelValue, withoutLabels, type Labels } from '../../model/labels.ts'
import type { AlertContext } from './alerts.ts'
import { impairedRules, whySeriesAreMissing, type ScrapingState } from './scraping-state.ts'

/** Removes the labels whose templates show the address of the server, which is another one in a trial. */
export function withoutServerAddress(
  alerts: readonly AlertStatus[],
  groups: readonly RuleGroupStatus[],
): AlertStatus[] {
  const byRule = new Map<string, Set<string>>()
  for (const rule of groups.flatMap(({ rules }) => rules))
    for (const [name, template] of labelPairs(rule.labels))
      if (/\{\{.*\b([eE]xternalURL|pathPrefix)\b/s.test(template))
        byRule.set(rule.name, new Set(byRule.get(rule.name)).add(name))

  return alerts.map((alert) => {
    const names = byRule.get(labelValue(alert.labels, 'alertname'))
    return names === undefined ? alert : { ...alert, labels: withoutLabels(alert.labels, names) }
  })
}

export function alertContext(state: ScrapingState): AlertContext {
  const { groups, facts } = state
  const targets = state.targets.flatMap(({ own }) => own ?? [])
  const rules = Map.groupBy(
    groups.flatMap(({ rules: own, intervalMs }) => own.map(({ name }) => ({ name, intervalMs }))),
    ({ name }) => name,
  )
  const rulesOf = (labels: Labels) => rules.get(labelValue(labels, 'alertname')) ?? []
  const jobs = new Map(
    targets.map(({ labels, scrapeInterval }) => [labelValue(labels, 'job'), parseDuration(scrapeInterval).ms]),
  )
  const slowestMs = Math.min(facts.lookbackMs, largest([facts.scrapeIntervalMs, ...jobs.values()]))
  const impaired = impairedRules(state)
  const whyMissing = whySeriesAreMissing(state)
  const skippedJobs = new Set(state.skipped.map(({ labels }) => labelValue(labels, 'job')))

  return {
    // A scrape may run until its timeout, and a recording rule may stand between it and the alert
    toleranceMs: (labels) =>
      2 * (jobs.get(labelValue(labels, 'job')) ?? slowestMs) +
      2 * largest([facts.evaluationIntervalMs, ...rulesOf(labels).map(({ intervalMs }) => intervalMs)]) +
      10_000,
    handicap(labels) {
      if (impaired.has(labelValue(labels, 'alertname'))) return 'The trial lacked earlier samples that its rule needs.'
      const job = labelValue(labels, 'job')
      return jobs.has(job) && !skippedJobs.has(job) ? '' : whyMissing
    },
  }
}
