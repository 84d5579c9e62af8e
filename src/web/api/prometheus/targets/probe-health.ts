// The health of checks and blackbox probes. Their scrapes succeed even if what they probe is down, so it is read from
// their newest samples.
import type { ActiveTarget, ProbeProblem, ProbeProblems } from '../../../../../protocols/bus/status.ts'
import { checkMetrics } from '../../../../../protocols/http/checks.ts'
import type { Cancellation } from '../../../../core/base/cancel.ts'
import { hashOfLabels } from '../../../../core/model/label-bytes.ts'
import { metricNameLabel, withoutLabels, type Labels } from '../../../../core/model/labels.ts'
import { equals } from '../../../../core/model/matcher.ts'
import { noLimit } from '../parameters.ts'
import type { SeriesBackend } from '../series-routes.ts'

export type ProbeSource = Readonly<{ series: Pick<SeriesBackend, 'latest'>; queries: Readonly<{ lookbackMs: number }> }>

const problems = {
  failed: { metric: 'probe_success', value: 0, health: 'down' },
  notRun: { metric: checkMetrics.error, value: 1, health: 'unknown' },
} as const

const nameLabel: ReadonlySet<string> = new Set([metricNameLabel])

/** The labels of the probes with this problem. Uses no PromQL, so that open pages do not fill the query log. */
export async function probesWith(
  problem: ProbeProblem,
  { series, queries }: ProbeSource,
  endMs: number,
  signal: Cancellation,
): Promise<Labels[]> {
  const { metric, value } = problems[problem]
  const query = { matchers: [[equals(metricNameLabel, metric)]], startMs: endMs - queries.lookbackMs, endMs }
  const { labels, values } = await series.latest({ ...query, limit: noLimit }, signal)
  return labels.filter((_, i) => values[i] === value).map((seriesLabels) => withoutLabels(seriesLabels, nameLabel))
}

export async function probeProblems(source: ProbeSource, nowMs: number, signal: Cancellation): Promise<ProbeProblems> {
  const hashesOf = async (problem: ProbeProblem): Promise<number[]> =>
    (await probesWith(problem, source, nowMs, signal)).map(hashOfLabels)
  const [failed, notRun] = await Promise.all([hashesOf('failed'), hashesOf('notRun')])
  return { failed, notRun }
}

/** A target that is not up keeps its health, because the samples of its probe are from earlier scrapes. */
export function withProbeHealth(
  targets: readonly ActiveTarget[],
  { failed, notRun }: ProbeProblems = { failed: [], notRun: [] },
): readonly ActiveTarget[] {
  const problemsByHash = new Map<number, ProbeProblem>()
  for (const hash of failed) problemsByHash.set(hash, 'failed')
  for (const hash of notRun) problemsByHash.set(hash, 'notRun')
  if (problemsByHash.size === 0) return targets

  return targets.map((target) => {
    const probe = target.health === 'up' ? problemsByHash.get(hashOfLabels(target.labels)) : undefined
    return probe === undefined ? target : { ...target, health: problems[probe].health, probe }
  })
}
