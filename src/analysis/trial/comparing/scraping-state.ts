// A trial runs Promhive beside a Prometheus. This is what the trial scrapes and evaluates at one moment, and what it
// lacks only because it is a trial.
import type { ActiveTarget, RuleGroupStatus, RuleStatus } from '../../../../protocols/bus/status.ts'
import { featuresOf } from '../obstacles.ts'
import type { PrometheusFacts } from '../source/prometheus.ts'
import type { TargetPair } from './targets.ts'

export type ScrapingState = Readonly<{
  /** The version, flags and configuration of Prometheus. */
  facts: PrometheusFacts
  /** The targets of both servers, each paired with its counterpart if it has one. */
  targets: readonly TargetPair[]
  /** The targets of Prometheus in the jobs of --skip-job. */
  skipped: readonly ActiveTarget[]
  /** The rule groups of the trial. */
  groups: readonly RuleGroupStatus[]
  /** The metrics that the rules of either server record. */
  recordedNames: readonly string[]
  /** The queries of rules that have not got their samples from before the trial, which are read from Prometheus. */
  queriesWithoutPast: ReadonlySet<string>
}>

/** The rules that fail because a trial cannot read their earlier samples. */
export function rulesWithoutPast({ groups, queriesWithoutPast }: ScrapingState): RuleStatus[] {
  return groups.flatMap(({ rules }) =>
    rules.filter(({ health, query }) => health === 'err' && queriesWithoutPast.has(query)),
  )
}

/** The names of the rules that lack earlier samples, and of those that depend on them. */
export function impairedRules(state: ScrapingState): Set<string> {
  const rules = state.groups.flatMap((group) => group.rules)
  // The health is `unknown` before a rule's first evaluation, which waits until Prometheus has sent the earlier samples
  const waiting = rules.filter(({ health }) => health === 'unknown')
  const impaired = new Set([...waiting, ...rulesWithoutPast(state)].map(({ name }) => name))

  // The loop also visits the names that it adds, so it follows chains of recording rules
  for (const name of impaired) {
    for (const rule of rules) if (rule.query.includes(name)) impaired.add(rule.name)
  }
  return impaired
}

/** Why Prometheus may have series from other sources than the trial's targets; null if it has none. */
export function whySeriesAreMissing({ facts, skipped }: ScrapingState): string | null {
  if (skipped.length > 0) return 'The trial lacks the series of the jobs in --skip-job.'

  return getsRemoteSamples(facts) ? 'Prometheus also gets samples from other servers, which the trial lacks.' : null
}

function getsRemoteSamples({ flags, configYaml }: PrometheusFacts): boolean {
  const receiverFlags = ['web.enable-remote-write-receiver', 'web.enable-otlp-receiver']
  if (receiverFlags.some((name) => flags[name] === 'true')) return true
  // Older versions turn these receivers on by --enable-feature
  if (featuresOf(flags).some((name) => name.endsWith('-receiver'))) return true
  return /^remote_read:/m.test(configYaml)
}
