// The list `objectives` of a rule group, which Prometheus does not have (docs/objectives.md). Being part of a group, an
// objective is checked, saved, shared in a hive and restricted to a tenant like any rule.
import {
  objectiveLabel,
  objectiveNamePattern,
  parseObjectivePercent,
  rateQuery,
  requestAlertNames,
  windowPlaceholder,
  type ObjectiveDefinition,
} from '../../../protocols/http/availability/objectives.ts'
import type { RuleGroup } from '../../alerting/rules/options.ts'
import { quote } from '../../core/model/labels.ts'
import { alwaysPrinted, field, list, map, struct, text, type Report, type ValueOf } from '../../core/schema/schema.ts'

export const objectiveSchema = struct('config.Objective', {
  name: alwaysPrinted(text()),
  objective: alwaysPrinted(text()),
  failed: alwaysPrinted(text()),
  total: alwaysPrinted(text()),
  labels: field(map(text())),
  disabled: field(list(text())),
})

export type WrittenObjective = ValueOf<typeof objectiveSchema>

/** The generated rules set these themselves. */
const reservedLabels = [objectiveLabel, 'alertname', 'severity']

/**
 * Null after a problem was reported.
 * @param checkExpr returns the problem with a query, or null.
 */
export function readObjective(
  written: WrittenObjective,
  checkExpr: (expr: string) => string | null,
  report: Report,
): ObjectiveDefinition | null {
  const { name, failed, total, labels, disabled } = written
  const problems: Parameters<Report>[] = []

  if (!objectiveNamePattern.test(name))
    problems.push(['name', '"name" must be up to 100 letters, digits and the characters _ . -'])
  const { value: percent, problem } = parseObjectivePercent(written.objective)
  if (problem !== null) problems.push(['objective', `"objective" ${problem}`])

  for (const key of ['failed', 'total'] as const) {
    const queryProblem = problemOfQuery(written[key], checkExpr)
    if (queryProblem !== null) problems.push([key, `"${key}" ${queryProblem}`])
  }
  if (failed.trim() === total.trim() && total !== '')
    problems.push(['failed', '"failed" is the same as "total", so every request would count as failed'])

  for (const [label, value] of Object.entries(labels)) {
    if (reservedLabels.includes(label))
      problems.push([['labels', label], `its rules set the label ${label} themselves`])
    if (value.includes('{{')) problems.push([['labels', label], `the label ${label} cannot be a template`])
  }

  for (const alert of disabled.filter((given) => !requestAlertNames.includes(given)))
    problems.push(['disabled', `"disabled" has ${quote(alert)}, but its alerts are ${requestAlertNames.join(' and ')}`])

  for (const [where, message] of problems) report(where, message)
  return percent === null || problems.length > 0 ? null : { name, percent, failed, total, labels, disabled }
}

function problemOfQuery(query: string, checkExpr: (expr: string) => string | null): string | null {
  if (query.trim() !== '' && checkExpr(rateQuery(query, '5m')) === null) return null
  const usual =
    'must be a counter, such as http_requests_total{job="shop"}, ' +
    `or a rate with the range [${windowPlaceholder}], such as rate(http_requests_total[${windowPlaceholder}])`
  // The position of a mistake in the generated query would not be that in the user's
  const mistake =
    query.trim() === '' ? null : checkExpr(query.replaceAll(windowPlaceholder, '5m'.padEnd(windowPlaceholder.length)))
  return mistake === null ? usual : `${usual}: ${mistake}`
}

/** Two objectives of one name would record the same series. Returns a problem if `group` has one that `others` have. */
export function repeatedObjective(group: RuleGroup, others: readonly RuleGroup[]): string | null {
  for (const { name } of group.objectives ?? []) {
    const other = others.find(({ objectives }) => objectives?.some((objective) => objective.name === name))
    if (other !== undefined)
      return `the objective ${quote(name)} is already in the group ${quote(other.name)} of ${other.file}`
  }
  return null
}
