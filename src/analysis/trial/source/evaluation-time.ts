// Finds a timestamp at which Prometheus has evaluated a rule group, so that a trial can compare the group's rules at
// that very time. Some differences show only then, because the group's own samples then lie exactly on the edges of a
// range. For example, with an interval of a minute, `rate(recorded[1m])` has two samples in Prometheus 2. Prometheus 3
// and Promhive leave out the sample at the start, and have no result.
//
// The API only says when an evaluation began, which is a little after its timestamp. So the timestamp is read from the
// samples that the group has written.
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
    const { result } = await prometheus.get<Vector>('query', parameters)
    const [newest] = result
    if (newest === undefined) continue

    const [, timestampSeconds] = newest.value
    const timeMs = Math.round(Number(timestampSeconds) * 1000)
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
