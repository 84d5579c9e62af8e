// Finds the fields that a user has changed in a saved rule, so that only they are rewritten. The web form is filled
// from /api/v1/rules, where the expression is reformatted and has no comments, and the labels include those of the
// group. Saving the whole form would therefore alter text that the user has not touched.
import { mergePairs } from '../../core/model/label-changes.ts'
import { labelPairs } from '../../core/model/labels.ts'
import type { PromqlFeatures } from '../../promql/ast.ts'
import { readExpression } from '../../alerting/rules/expression.ts'
import type { RuleOptions, RulePairs } from '../../alerting/rules/options.ts'
import type { KeyPath } from '../../core/yaml/list-edit.ts'

/**
 * The paths of the YAML keys that have changed, such as `['labels', 'team']`. Null unless both versions are alerting
 * rules: the rule is then replaced as a whole.
 */
export function changedFields(
  before: RuleOptions | undefined,
  after: RuleOptions,
  groupLabels: RulePairs,
  features: PromqlFeatures,
): KeyPath[] | null {
  if (before?.kind !== 'alert' || after.kind !== 'alert') return null

  const isSameByKey = {
    alert: after.name === before.name,
    // The form may return the expression unchanged, but reformatted
    expr: after.expr === before.expr || after.expr === readExpression(before.expr, features).text,
    for: after.forMs === before.forMs,
    keep_firing_for: after.keepFiringForMs === before.keepFiringForMs,
  }
  const changedKeys = Object.entries(isSameByKey).filter(([, isSame]) => !isSame)
  return [
    ...changedKeys.map(([key]): KeyPath => [key]),
    ...changedPairs('labels', mergePairs(groupLabels, before.labels), mergePairs(groupLabels, after.labels)),
    ...changedPairs('annotations', before.annotations, after.annotations),
  ]
}

function changedPairs(key: string, before: RulePairs, after: RulePairs): KeyPath[] {
  const oldValues = new Map(labelPairs(before))
  const newValues = new Map(labelPairs(after))
  return [...new Set([...oldValues.keys(), ...newValues.keys()])]
    .filter((name) => oldValues.get(name) !== newValues.get(name))
    .map((name) => [key, name])
}
