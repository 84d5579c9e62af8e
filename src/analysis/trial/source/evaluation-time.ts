// Finds a timestamp at which Prometheus has evaluated a rule group. The samples that a group writes are whole intervals
// apart from its evaluations, so only at such a timestamp do they lie on the edge of a range. Prometheus 3 leaves out
// the sample at the start, so that `rate(recorded[1m])` with an interval of a minute finds nothing.
//
// The API only says when an evaluation began, a little after its timestamp. So that is read from the group's samples.
import type { RuleGroupStatus, RuleStatus } from '../../../../protocols/bus/status.ts'
import type { Prometheus } from './prometheus.ts'

type Vector = Readonly<{ result: readonly Readonly<{ value: readonly [number, string] }>[] }>

/** The latest such timestamp up to `untilMs`. For a group that writes no samples, `untilMs` itself. */
export async function evaluationTimeOf(
  { rules, intervalMs, lastEvaluationMs }: RuleGroupStatus,
  untilMs: number,
  prometheus: Pick<Prometheus, 'get'>,
): Promise<number> {
  // The group has not been evaluated yet
  if (lastEvaluationMs === 0) return untilMs

  for (const selector of new Set(rules.flatMap(writtenSeries))) {
    const parameters = { query: `max(timestamp(${selector}))`, time: String(lastEvaluationMs / 1000) }
    const [newest] = (await prometheus.get<Vector>('query', parameters)).result
    if (newest === undefined) continue

    const timeMs = Math.round(Number(newest.value[1]) * 1000)
    // Move by whole intervals to the last evaluation up to `untilMs`
    return timeMs + Math.floor((untilMs - timeMs) / intervalMs) * intervalMs
  }
  return untilMs
}

/** The selector of the series that a rule writes; none for an alerting rule without alerts. */
function writtenSeries(rule: RuleStatus): string[] {
  const name = JSON.stringify(rule.name)
  if (rule.kind === 'recording') return [`{__name__=${name}}`]
  return rule.state === 'inactive' ? [] : [`ALERTS{alertname=${name}}`]
}
