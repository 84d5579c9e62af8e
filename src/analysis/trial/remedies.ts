// A trial runs Promhive beside a Prometheus, and compares them. This is its advice for a difference of unknown cause.
import type { Comparison, Subject } from '../../../protocols/http/trial.ts'

const remedyForResults =
  'Open both results. If no late samples or remote_read of Prometheus explain them, report this as a bug of Promhive.'

/**
 * By what was compared. `rule` and `panel`: query results. `definition`: a rule's settings. `series`: the number of
 * series in a target's scrape. `stored`: the label sets in the storages.
 */
export const remedies: Readonly<Record<Subject, string>> = {
  rule: remedyForResults,
  panel: remedyForResults,
  definition: 'Give both servers the same rule files, and reload Prometheus.',
  target: 'Give the trial the same configuration, files, credentials and network as Prometheus.',
  series: 'The entry of this target under "Stored series" shows which series differ.',
  stored:
    'Check that both scrape the target, with the same protocols and relabeling. If it resets at each scrape, use --skip-job.',
  alert:
    'Solve the differences of its rule and its targets first. If there are none, check whether its value is near the threshold.',
}

export function withRemedy(comparison: Comparison): Comparison {
  return comparison.verdict === 'different'
    ? { ...comparison, remedy: comparison.remedy ?? remedies[comparison.subject] }
    : comparison
}
