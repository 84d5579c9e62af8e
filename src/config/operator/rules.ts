// Converts a PrometheusRule to rule groups. They have the format of a rule file, except for keys that only other
// programs use.
import { PromhiveError } from '../../core/base/errors.ts'
import { parseRuleFile, type RuleChecks } from '../rule-files.ts'
import type { PromqlFeatures } from '../../promql/ast.ts'
import { setMatcher } from '../../promql/parse/edit.ts'
import { parseExpr } from '../../promql/parse/parse.ts'
import { printExpr } from '../../promql/print.ts'
import type { RuleGroup } from '../../alerting/rules/options.ts'
import { resourceFilePrefix } from '../../alerting/rules/slots.ts'
import { enforcedNamespaceLabel } from './namespace-label.ts'
import { withoutUnset, type Resource } from './resource.ts'
import type { MonitorSettings } from './settings.ts'

type RuleSpec = Readonly<{
  record?: string
  alert?: string
  expr: string | number
  for?: string
  keep_firing_for?: string
  labels?: Readonly<Record<string, string>>
  annotations?: Readonly<Record<string, string>>
}>
type GroupSpec = Readonly<{
  name: string
  interval?: string
  query_offset?: string
  partial_response_strategy?: string
  rules?: readonly RuleSpec[]
}>
export type PrometheusRuleSpec = Readonly<{ groups?: readonly GroupSpec[] }>

export function ruleGroups(
  resource: Resource<PrometheusRuleSpec>,
  settings: MonitorSettings,
  checks: RuleChecks,
  features: PromqlFeatures,
): readonly RuleGroup[] {
  const { spec, namespace, name, createdAt = '' } = resource
  const { prometheus } = settings
  // The label that must have the resource's namespace on all its series; '' if none is enforced
  const enforcedLabel = enforcedNamespaceLabel(resource, prometheus)
  const isEnforced = enforcedLabel !== ''
  // `settings.namespace` is that of the Prometheus resource, which has defaults for all groups
  const hasPrometheusResource = settings.namespace !== ''
  const groupDefaults = hasPrometheusResource
    ? withoutUnset({ interval: prometheus.evaluationInterval ?? '30s', query_offset: prometheus.ruleQueryOffset })
    : {}

  // `partial_response_strategy` is dropped, because only Thanos knows it. So are an empty `interval` and `for`
  const groups = (spec.groups ?? []).map(({ partial_response_strategy: _, interval, rules = [], ...group }) => ({
    ...groupDefaults,
    ...group,
    ...(interval && { interval }),
    rules: rules.map((rule) => {
      const restricted = isEnforced ? restrictToNamespace(rule, enforcedLabel, namespace, features) : rule
      const { for: pendingFor, expr, ...otherFields } = restricted
      return { ...otherFields, expr: String(expr), ...(pendingFor && { for: pendingFor }) }
    }),
  }))

  // JSON is YAML, so the groups go through the parser of rule files
  const { groups: parsedGroups, problems } = parseRuleFile(
    JSON.stringify({ groups }),
    `${resourceFilePrefix}${namespace}/${name}`,
    checks,
  )
  if (problems.length > 0) throw new PromhiveError('CONFIG_INVALID', problems.map(({ message }) => message).join('; '))

  // An `owner` is a list of label names and values, to which the group's evaluation is restricted
  return parsedGroups.map((group) => ({
    ...group,
    namespace,
    createdAt,
    ...(isEnforced && { owner: [enforcedLabel, namespace] }),
  }))
}

/**
 * Adds the enforced namespace label to a rule's selectors and labels, as prometheus-operator does, so that the API
 * shows the same rule. Where this rewrite is not enough, the group's `owner` enforces the label during evaluation.
 */
function restrictToNamespace(
  rule: RuleSpec,
  enforcedLabel: string,
  namespace: string,
  features: PromqlFeatures,
): RuleSpec {
  const { expr, problems } = parseExpr(String(rule.expr), features)
  if (expr === null || problems.length > 0) return rule // reported when the rule is checked
  const matcher = { name: enforcedLabel, kind: '=', value: namespace } as const
  return { ...rule, expr: printExpr(setMatcher(expr, matcher)), labels: { ...rule.labels, [enforcedLabel]: namespace } }
}
