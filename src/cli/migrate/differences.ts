// The final check of `promhive migrate`: compares what Prometheus and Alertmanager reported before the move with what
// Promhive reports after it.
import type { Observation } from './plan.ts'

/** A target or a rule. Its health is `up` or `down` for a target, `ok` or `err` for a rule, and at first `unknown`. */
type TargetOrRule = Readonly<{ name: string; health: string; error: string }>

/** A sentence for each difference. A target or rule that already failed before the move may still fail. */
export function differencesOf(before: Observation, after: Observation): string[] {
  return [
    ...compareHealth('target', before.targets, after.targets),
    ...compareHealth('rule', before.rules, after.rules),
    ...compareSelectors(before, after),
    ...compareSilences(before, after),
    ...compareOldResults(before, after),
  ]
}

/** The number of targets and rules that have not been scraped or evaluated yet. */
export function untriedCount({ targets, rules }: Observation): number {
  return [...targets, ...rules].filter(({ health }) => health === 'unknown').length
}

function compareHealth(
  kind: 'target' | 'rule',
  before: readonly TargetOrRule[],
  after: readonly TargetOrRule[],
): string[] {
  const differences: string[] = []
  // Rules may share a name
  const unmatched = Map.groupBy(after, ({ name }) => name)
  for (const { name, health } of before) {
    const counterpart = unmatched.get(name)?.shift()
    const wasHealthy = ['up', 'ok'].includes(health)
    if (counterpart === undefined) differences.push(`The ${kind} ${name} is missing.`)
    else if (wasHealthy && ['down', 'err'].includes(counterpart.health))
      differences.push(`The ${kind} ${name} fails: ${counterpart.error}`)
  }
  for (const { name } of [...unmatched.values()].flat()) differences.push(`The ${kind} ${name} is new.`)
  return differences
}

/** Each selector in a rule must still find series in the same jobs. */
function compareSelectors(before: Observation, after: Observation): string[] {
  const jobsBySelector = new Map(after.selectors.map(({ selector, jobs }) => [selector, jobs]))
  // The last samples of a slow job may have left the lookback before Promhive's first scrape
  const unscrapedJobs = new Set(after.targets.filter(({ health }) => health === 'unknown').map(({ job }) => job))

  return before.selectors.flatMap(({ selector, jobs }) =>
    jobs
      .filter((job) => !unscrapedJobs.has(job) && !jobsBySelector.get(selector)?.includes(job))
      .map((job) => `A rule needs ${selector}, which job ${job} no longer has.`),
  )
}

function compareSilences(before: Observation, after: Observation): string[] {
  const remainingIds = new Set(after.silences.map(({ id }) => id))
  return before.silences
    .filter(({ id, isExpired }) => !isExpired && !remainingIds.has(id))
    .map(({ id }) => `The silence ${id} is missing.`)
}

/** `oldResults` are the results of fixed queries for a time before the move. */
function compareOldResults(before: Observation, after: Observation): string[] {
  const remainingResults = new Set(after.oldResults)
  return before.oldResults
    .filter((result) => !remainingResults.has(result))
    .map((result) => `An old query lacks a result. ${result}`)
}
