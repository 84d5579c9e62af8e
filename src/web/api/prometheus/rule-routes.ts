// /api/v1/rules, /api/v1/alerts and /api/v1/alertmanagers, with Prometheus' parameters and error messages.
import { createHash } from 'node:crypto'
import type { RuleGroupAddress } from '../../../../protocols/bus/control.ts'
import type {
  AlertStatus,
  EmptySelector,
  RuleGroupStatus,
  RuleSelection,
  RuleStatus,
} from '../../../../protocols/bus/status.ts'
import type {
  AlertData,
  AlertingRuleData,
  AlertmanagersData,
  EmptySelectorData,
  RecordingRuleData,
  RulesData,
} from '../../../../protocols/http/prometheus-responses.ts'
import { appendAll } from '../../../core/base/append-all.ts'
import { type Labels, labelsToObject, labelValue, quote } from '../../../core/model/labels.ts'
import { compileMatchers } from '../../../core/model/matching.ts'
import { formatFloatE } from '../../../core/model/number-text.ts'
import { success, successInPieces } from '../edge/envelope.ts'
import type { Form } from '../edge/form.ts'
import { type ApiRoute, json, matchParameter, parameter } from './openapi-operation.ts'
import { flag, integer, listOf, oneOfTexts, ref, text } from './openapi-schemas.ts'
import { parseBoolean, invalidParameter, noLimit } from './parameters.ts'
import type { EdgeOf } from './prometheus-edge.ts'
import type { QueryLanguage } from './query-routes.ts'
import { parseSelectors } from './series-routes.ts'
import { type TargetsBackend, urlForm } from './target-routes.ts'
import { timeText } from './time-text.ts'

export interface RulesBackend {
  /** Sorted by file and group. Adds to `warnings` if some groups are missing. */
  groups(warnings?: Set<string>, selection?: RuleSelection): Promise<readonly RuleGroupStatus[]>
  /** Evaluates groups now, on the nodes that are responsible for them, and returns the results. */
  evaluateNow(address: RuleGroupAddress): Promise<readonly RuleGroupStatus[]>
  /** Pauses a group, or ends its pause if `forMs` is 0. Returns its new status. */
  pause(address: RuleGroupAddress, forMs: number): Promise<readonly RuleGroupStatus[]>
}

type Edge = EdgeOf<Readonly<{ language: QueryLanguage; rules: RulesBackend; targets: TargetsBackend }>>

const int32Max = 0x7fffffff

export function ruleRoutes(edge: Edge): ApiRoute[] {
  const { rules, language, targets } = edge.backend
  return [
    {
      methods: ['GET'],
      path: '/api/v1/rules',
      right: 'read',
      forTenants: true,
      openapi: {
        tag: 'rules',
        id: 'rules',
        summary: 'Rule groups with their rules and alerts',
        parameters: [
          parameter('type', 'Only rules of this type.', oneOfTexts('alert', 'record'), { example: 'alert' }),
          parameter('rule_name[]', 'Only rules of these names.', listOf(text), { example: ['InstanceDown'] }),
          parameter('rule_group[]', 'Only these groups.', listOf(text), { example: ['node'] }),
          parameter('file[]', 'Only groups of these files.', listOf(text), { example: ['/etc/prometheus/rules.yml'] }),
          matchParameter('Only rules whose labels fit one of these selectors.'),
          parameter('exclude_alerts', 'Whether alerts are left out.', flag, { example: true }),
          parameter(
            'group_limit',
            'Maximum number of groups in the answer, whose groupNextToken then selects the next page.',
            integer,
            { example: 100 },
          ),
          parameter('group_next_token', 'The groupNextToken of the previous page; only with group_limit.', text, {
            example: '3a5b…',
          }),
        ],
        response: json('RulesOutputBody', ref('RuleDiscovery')),
      },
      serverOnly: true,
      handler: async ({ form, query }) => {
        // Throws if a parameter is malformed
        form.demand()
        const ruleNames = new Set(form.all('rule_name[]'))
        const groupNames = new Set(form.all('rule_group[]'))
        const files = new Set(form.all('file[]'))
        const selectors = parseSelectors(language, form.all('match[]')).map(compileMatchers)
        // The remaining parameters are read only from the URL
        const urlParameters = urlForm(query)
        const type = urlParameters.first('type').toLowerCase()
        if (type !== '' && type !== 'alert' && type !== 'record')
          throw invalidParameter('type', `not supported value ${quote(type)}`)
        const excludeAlerts = parseExcludeAlerts(urlParameters)
        const { limit, token } = parsePage(urlParameters)

        const matchesSelectors = (labels: Labels): boolean =>
          selectors.length === 0 ||
          selectors.some((matchers) => matchers.every((matcher) => matcher.matches(labelValue(labels, matcher.name))))
        const isSelected = (rule: RuleStatus): boolean => {
          if (ruleNames.size > 0 && !ruleNames.has(rule.name)) return false
          const ruleType = rule.kind === 'alerting' ? 'alert' : 'record'
          if (type !== '' && type !== ruleType) return false
          return matchesSelectors(rule.labels)
        }

        const groups: RulesData['groups'][number][] = []
        let alertBytes = 0
        let nextToken: string | null = null
        let hasReachedPage = token === ''
        const warnings = new Set<string>()
        for (const group of await rules.groups(warnings)) {
          if (!hasReachedPage) {
            if (token !== groupToken(group.file, group.name)) continue
            hasReachedPage = true
          }
          if (groupNames.size > 0 && !groupNames.has(group.name)) continue
          if (files.size > 0 && !files.has(group.file)) continue
          const selectedRules = group.rules.filter(isSelected)
          if (selectedRules.length === 0) continue
          if (limit !== noLimit && groups.length === limit) {
            nextToken = groupToken(group.file, group.name)
            break
          }
          groups.push(groupData(group, selectedRules, { excludeAlerts }))
          if (!excludeAlerts) alertBytes += estimatedJsonBytes(alertsOf(selectedRules))
        }
        if (!hasReachedPage)
          throw invalidParameter('group_next_token', `invalid group_next_token '${token}'. were rule groups changed?`)

        const data: RulesData = nextToken === null ? { groups } : { groups, groupNextToken: nextToken }
        return successInPieces(data, alertBytes, [...warnings])
      },
    },
    {
      methods: ['GET'],
      path: '/api/v1/alerts',
      right: 'read',
      forTenants: true,
      openapi: {
        tag: 'alerts',
        id: 'alerts',
        summary: 'Alerts that are pending or firing',
        response: json('AlertsOutputBody', ref('AlertDiscovery')),
      },
      serverOnly: true,
      handler: async () => {
        const warnings = new Set<string>()
        const groups = await rules.groups(warnings, { onlyAlerts: true })
        const alerts = groups.flatMap((group) => alertsOf(group.rules))
        return successInPieces({ alerts: alerts.map(alertData) }, estimatedJsonBytes(alerts), [...warnings])
      },
    },
    {
      methods: ['GET'],
      path: '/api/v1/alertmanagers',
      right: 'read',
      forTenants: true,
      openapi: {
        tag: 'alerts',
        id: 'alertmanagers',
        summary: 'Alertmanagers alerts are sent to',
        response: json('AlertmanagersOutputBody', ref('AlertmanagerDiscovery')),
      },
      serverOnly: true,
      handler: async () => {
        const { active, dropped } = await targets.alertmanagers()
        const data: AlertmanagersData = {
          activeAlertmanagers: active.map((url) => ({ url })),
          droppedAlertmanagers: dropped.map((url) => ({ url })),
        }
        return success(data)
      },
    },
  ]
}

/** @param rules the group's rules that the request selects. */
export function groupData(
  group: RuleGroupStatus,
  rules: readonly RuleStatus[],
  { excludeAlerts }: Readonly<{ excludeAlerts: boolean }>,
): RulesData['groups'][number] {
  return {
    name: group.name,
    file: group.file,
    rules: rules.map((rule) => ruleData(rule, excludeAlerts)),
    interval: group.intervalMs / 1000,
    limit: group.limit,
    evaluationTime: group.evaluationMs / 1000,
    lastEvaluation: timeText(group.lastEvaluationMs),

    // The remaining fields are extensions of Promhive.
    // After a downtime, queries lack recent samples until this time, so earlier alerts are kept until then
    ...(group.warmUpUntilMs !== undefined && { warmUpUntil: timeText(group.warmUpUntilMs) }),
    ...(group.pausedUntilMs !== undefined && { pausedUntil: timeText(group.pausedUntilMs) }),
    // Which node of a hive evaluates the group and why, if that is unusual
    ...(group.ownerReason !== undefined && { ownerReason: group.ownerReason }),
    // The labels of the group's tenant
    ...(group.owner !== undefined && { owner: labelsToObject(group.owner) }),
    // Set if the group was saved through the API
    ...(group.saved !== undefined && { saved: group.saved }),
  }
}

/** The token that selects the page beginning with this group. It depends only on the group's file and name. */
export function groupToken(file: string, name: string): string {
  return createHash('sha256').update(`${file};${name}`).digest('hex')
}

function parseExcludeAlerts(form: Form): boolean {
  const text = form.first('exclude_alerts').toLowerCase()
  if (text === '') return false
  const value = parseBoolean(text)
  if (value === null) {
    throw invalidParameter(
      'exclude_alerts',
      `error converting exclude_alerts: strconv.ParseBool: parsing ${quote(text)}: invalid syntax`,
    )
  }
  return value
}

function parsePage(form: Form): { limit: number; token: string } {
  const text = form.first('group_limit')
  const token = form.first('group_next_token')
  if (token !== '' && text === '') {
    throw invalidParameter('group_next_token', 'group_limit needs to be present in order to paginate over the groups')
  }
  if (text === '') return { limit: noLimit, token: '' }

  const limit = Number(text)
  const isInteger = /^[+-]?\d+$/.test(text)
  if (!isInteger || Math.abs(limit) > int32Max) {
    const reason = isInteger ? 'value out of range' : 'invalid syntax'
    throw invalidParameter(
      'group_limit',
      `group_limit needs to be a valid number: strconv.ParseInt: parsing ${quote(text)}: ${reason}`,
    )
  }
  if (limit <= 0) throw invalidParameter('group_limit', 'group_limit needs to be greater than 0')
  return { limit, token }
}

function ruleData(rule: RuleStatus, excludeAlerts: boolean): RecordingRuleData | AlertingRuleData {
  const commonFields = {
    name: rule.name,
    query: rule.query,
    labels: labelsToObject(rule.labels),
    health: rule.health,
    ...(rule.lastError !== '' && { lastError: rule.lastError }),
    evaluationTime: rule.evaluationMs / 1000,
    lastEvaluation: timeText(rule.lastEvaluationMs),
    ...(rule.emptySelectors !== undefined && { emptySelectors: rule.emptySelectors.map(emptySelectorData) }),
    ...(rule.isBuiltIn && { builtIn: rule.isBuiltIn }),
  }
  // Adding to the object is several times quicker than spreading it
  if (rule.kind === 'recording') return Object.assign(commonFields, { type: 'recording' as const })
  return Object.assign(commonFields, {
    type: 'alerting' as const,
    state: rule.state,
    duration: rule.holdMs / 1000,
    keepFiringFor: rule.keepFiringMs / 1000,
    annotations: labelsToObject(rule.annotations),
    alerts: excludeAlerts ? null : rule.alerts.map(alertData),
  })
}

/** An extension of Promhive: a selector of a rule that finds no series. */
function emptySelectorData({ lastSampleMs, ...selector }: EmptySelector): EmptySelectorData {
  return { ...selector, ...(lastSampleMs !== undefined && { lastSample: timeText(lastSampleMs) }) }
}

function alertsOf(rules: readonly RuleStatus[]): AlertStatus[] {
  const alerts: AlertStatus[] = []
  for (const rule of rules) if (rule.kind === 'alerting') appendAll(alerts, rule.alerts)
  return alerts
}

/** Estimates the size of the alerts' JSON, which decides whether the response is streamed. */
function estimatedJsonBytes(alerts: readonly AlertStatus[]): number {
  // Stands for the name and the punctuation around each value
  const overheadBytes = 32
  const bytesOf = (pairs: Labels): number => {
    let bytes = 0
    for (let i = 1; i < pairs.length; i += 2) bytes += overheadBytes + pairs[i]!.length
    return bytes
  }
  return alerts.reduce((bytes, { labels, annotations }) => bytes + bytesOf(labels) + bytesOf(annotations), 0)
}

function alertData(alert: AlertStatus): AlertData {
  return {
    labels: labelsToObject(alert.labels),
    annotations: labelsToObject(alert.annotations),
    state: alert.state,
    activeAt: timeText(alert.activeAtMs),
    ...(alert.keepFiringSinceMs !== 0 && { keepFiringSince: timeText(alert.keepFiringSinceMs) }),
    value: formatFloatE(alert.value),
  }
}
