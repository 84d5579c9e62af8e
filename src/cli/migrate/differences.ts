// The final check of `promhive migrate`: compares what Prometheus and Alertmanager reported before the move with what
// Promhive reports after it.
import type { Observation } from './plan.ts'

/** A target or a rule. Its health is `up` or `down` for a target, `ok` or `err` for a rule, and at first `unknown`. */
type Part = Readonly<{ name: string; health: string; error: string }>

/** A sentence for each difference. A target or rule that already failed before the move may still fail. */
export function differencesOf(before: Observation, after: Observation): string[] {
  const silenceIds = new Set(after.silences.map(({ id }) => id))
  const lostSilences = before.silences.filter(({ id, isExpired }) => !isExpired && !silenceIds.has(id))
  // `oldResults` are those of fixed queries for a time before the move. `selectors` are those of the rules, each with
  // the jobs in which it finds series
  const results = new Set(after.oldResults)
  const jobsNow = new Map(after.selectors.map(({ selector, jobs }) => [selector, jobs]))
  // The last samples of a slow job may have left the lookback before Promhive's first scrape
  const unscrapedJobs = new Set(after.targets.filter(({ health }) => health === 'unknown').map(({ job }) => job))

  return [
    ...compareParts('target', before.targets, after.targets),
    ...compareParts('rule', before.rules, after.rules),
    ...before.selectors.flatMap(({ selector, jobs }) =>
      jobs
        .filter((job) => !unscrapedJobs.has(job) && !jobsNow.get(selector)?.includes(job))
        .map((job) => `A rule needs ${selector}, which job ${job} no longer has.`),
    ),
    ...lostSilences.map(({ id }) => `The silence ${id} is missing.`),
    ...before.oldResults
      .filter((result) => !results.has(result))
      .map((result) => `An old query lacks a result. ${result}`),
  ]
}

/** The number of targets and rules that have not been scraped or evaluated yet. */
export function untriedCount({ targets, rules }: Observation): number {
  return [...targets, ...rules].filter(({ health }) => health === 'unknown').length
}

function compareParts(kind: 'target' | 'rule', before: readonly Part[], after: readonly Part[]): string[] {
  const differences: string[] = []
  // Rules may share a name
  const unmatched = Map.groupBy(after, ({ name }) => name)
  for (const { name, health } of before) {
    const now = unmatched.get(name)?.shift()
    if (now === undefined) differences.push(`The ${kind} ${name} is missing.`)
    else if (['up', 'ok'].includes(health) && ['down', 'err'].includes(now.health))
      differences.push(`The ${kind} ${name} fails: ${now.error}`)
  }
  for (const { name } of [...unmatched.values()].flat()) differences.push(`The ${kind} ${name} is new.`)
  return differences
}
