// How far the alerts of a trial may differ from those of Prometheus, although both work correctly.
import type { ActiveTarget, RuleGroupStatus, RuleStatus } from '../../../protocols/bus/status.ts'
import { largest } from '../../base/extremes.ts'
import { parseDuration } from '../../model/duration.ts'
import { labelValue, type Labels } from '../../model/labels.ts'
import { featuresOf } from '../obstacles.ts'
import type { PrometheusFacts } from '../source/prometheus.ts'
import type { AlertContext } from './alerts.ts'

/** The rules that fail because a trial cannot read their earlier samples. */
export function rulesWithoutPast(groups: readonly RuleGroupStatus[]): RuleStatus[] {
  return groups.flatMap(({ rules }) => rules.filter(({ lastError }) => /\b(a|the) trial |remote_read: /.test(lastError)))
}

export function alertContext(groups: readonly RuleGroupStatus[], targets: readonly ActiveTarget[], facts: PrometheusFacts): AlertContext {
  const rules = Map.groupBy(
    groups.flatMap(({ rules: own, intervalMs }) => own.map(({ name }) => ({ name, intervalMs }))),
    ({ name }) => name,
  )
  const rulesOf = (labels: Labels) => rules.get(labelValue(labels, 'alertname')) ?? []
  const jobs = new Map(targets.map(({ labels, scrapeInterval }) => [labelValue(labels, 'job'), parseDuration(scrapeInterval).ms]))
  const slowestMs = Math.min(facts.lookbackMs, largest([facts.scrapeIntervalMs, ...jobs.values()]))
  const receives =
    ['web.enable-remote-write-receiver', 'web.enable-otlp-receiver'].some((name) => facts.flags[name] === 'true') ||
    featuresOf(facts.flags).some((name) => name.endsWith('-receiver')) ||
    /^remote_read:/m.test(facts.configYaml)
  // A first evaluation waits for as long as Prometheus is slow
  const waiting = groups.flatMap((group) => group.rules.filter(({ health }) => health === 'unknown'))
  const impaired = new Set([...waiting, ...rulesWithoutPast(groups)].map(({ name }) => name))
  // The loop also visits the names that it adds, so it follows chains of recording rules
  for (const name of impaired)
    for (const group of groups) for (const rule of group.rules) if (rule.query.includes(name)) impaired.add(rule.name)
  return {
    // A scrape may run until its timeout, and a recording rule may stand between it and the alert
    toleranceMs: (labels) =>
      2 * (jobs.get(labelValue(labels, 'job')) ?? slowestMs) +
      2 * largest([facts.evaluationIntervalMs, ...rulesOf(labels).map(({ intervalMs }) => intervalMs)]) +
      10_000,
    handicap(labels) {
      if (impaired.has(labelValue(labels, 'alertname'))) return 'The trial lacked earlier samples that its rule needs.'
      return receives && !jobs.has(labelValue(labels, 'job'))
        ? 'Prometheus also gets samples from other servers, which the trial lacks.'
        : ''
    },
  }
}
