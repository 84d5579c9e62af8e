// The series from which rules learn a check's objective and maintenance, and how fast its error budget is spent.
import { checkMetrics } from '../../../protocols/http/checks.ts'
import {
  objectiveMetrics,
  parseObjectivePercent,
  ratioOfPercent,
} from '../../../protocols/http/availability/objectives.ts'

const gauge = (name: string, help: string, value: number): string =>
  `# HELP ${name} ${help}\n# TYPE ${name} gauge\n${name} ${value}\n`

/** An objective for requests may name any check, so this does not depend on the check's own. */
export const maintenanceMetricText = gauge(checkMetrics.maintenance, 'A maintenance window covers the check.', 1)
export const mutedMetricText = gauge(checkMetrics.muted, 'The check fails, and a broad silence mutes its alert.', 1)

/**
 * In Prometheus' text format; '' without a valid objective. A failure carries its own weight in seconds, so that a sum
 * of these samples is right after a change of the interval, and has none of the time in which no check ran.
 * @param downtimeMs the check's interval if it has failed outside of maintenance, and otherwise 0.
 */
export function printObjectiveMetrics(objective: string, downtimeMs: number): string {
  const { value: percent, problem } = parseObjectivePercent(objective)
  if (problem !== null) return ''

  const ratio = gauge(
    objectiveMetrics.ofCheck,
    'The share of the time that the check must be up.',
    ratioOfPercent(percent),
  )
  if (downtimeMs === 0) return ratio
  return ratio + gauge(objectiveMetrics.downtime, 'The time for which this failed check stands.', downtimeMs / 1000)
}
