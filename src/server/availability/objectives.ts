// Answers the API of objectives for requests. It finds those that run in the rule groups, and lets their figures be
// computed with the caller's limits and scope.
import { objectiveLabel } from '../../../protocols/http/availability/objectives.ts'
import type { RuleGroup } from '../../alerting/rules/options.ts'
import type { RunningObjective } from '../../analysis/availability/request-objectives.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { mergePairs, overrideLabels } from '../../core/model/label-changes.ts'
import { labelsFromObject, labelValue } from '../../core/model/labels.ts'
import type { Scope } from '../../core/model/scope.ts'
import type { ObjectivesBackend } from '../../web/api/prometheus/availability/objective-routes.ts'
import type { ReadDependencies } from '../prometheus/read-backend.ts'

type Dependencies = Pick<ReadDependencies, 'clock' | 'loaded' | 'queries'> & Readonly<{ scopeLabel: () => string }>

export function objectivesBackend(deps: Dependencies): ObjectivesBackend {
  return async ({ period: requested, teams, scope, origin }, cancellation) => {
    const { resolvePeriod } = await import('../../analysis/availability/period.ts')
    const { listRequestObjectives } = await import('../../analysis/availability/request-objectives.ts')
    const nowMs = deps.clock.nowMs()
    const { period } = resolvePeriod(requested, nowMs)

    const { clientIp: clientIP, method, path, requester } = origin
    const client = { httpRequest: { clientIP, method, path }, requester }
    const objectives = await listRequestObjectives(period, {
      running: deps.loaded().groups.flatMap((group) => objectivesOf(group, scope)),
      async query(expr) {
        const result = await deps.queries().ruleQuery(expr, period.endMs, cancellation, client, scope?.matchers)
        // Without the series of its failures, an objective would look perfect
        if (result.lacks !== undefined) throw new PromhiveError('UNAVAILABLE', result.lacks.join('; '))
        return result
      },
      tenantLabel: deps.scopeLabel(),
      nowMs,
    })
    return { period, objectives: objectives.filter(({ team }) => teams.length === 0 || teams.includes(team)) }
  }
}

/** A tenant sees the figures of an objective with its label, but the queries only if the group is its own. */
function objectivesOf(group: RuleGroup, scope: Scope | null): RunningObjective[] {
  const { name, file, saved = null, owner = [], objectives = [], rules } = group
  const isCallers =
    scope === null ||
    (scope.includes(owner) && scope.matchers.every((matcher) => labelValue(owner, matcher.name) !== ''))
  const hasSettings =
    group.labels.length > 0 || group.intervalMs !== null || group.queryOffsetMs !== null || group.limit > 0
  const sharesGroup = hasSettings || objectives.length > 1 || rules.some(({ origin }) => origin !== 'objective')

  return objectives.flatMap((definition) => {
    const ownLabels = labelsFromObject({ ...definition.labels, [objectiveLabel]: definition.name })
    const labels = overrideLabels([], mergePairs(group.labels, ownLabels, owner))
    if (scope?.includes(labels) === false) return []
    const source = isCallers ? { definition, file, group: name, saved, sharesGroup } : null
    return { labels, percent: definition.percent, source }
  })
}
