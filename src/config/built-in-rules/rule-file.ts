// Converts built-in rules to the groups that a rule file would give, and prints them as one.
import { stringify } from 'yaml'
import { manualLink } from '../../../protocols/http/manual.ts'
import { builtInFile } from '../../../protocols/http/saved-rules.ts'
import type { AlertingRuleOptions, RuleGroup, RuleOptions, RulePairs } from '../../alerting/rules/options.ts'
import { checkAnnotation } from '../../alerting/rules/selectors/needs.ts'
import { printDuration } from '../../core/model/duration.ts'
import { mergePairs } from '../../core/model/label-changes.ts'
import { labelsToObject } from '../../core/model/labels.ts'
import { toPairs } from '../rule-files.ts'
import type { BuiltInRule } from './rule.ts'

export function annotationsOf({ summary, selectorCheck, runbook, annotations }: BuiltInRule): Record<string, string> {
  return {
    summary,
    ...(selectorCheck !== undefined && { [checkAnnotation]: selectorCheck }),
    runbook_url: `{{ $externalURL }}/${manualLink(runbook)}`,
    ...annotations,
  }
}

export function asGroups(rules: readonly BuiltInRule[]): RuleGroup[] {
  return Array.from(
    Map.groupBy(rules, ({ group }) => group),
    ([name, members]) => ({
      name,
      file: builtInFile,
      intervalMs: null,
      queryOffsetMs: null,
      limit: 0,
      labels: [],
      rules: members.map(asRule),
      ...(members[0]!.service !== undefined && { needsMetric: members[0]!.service.metric }),
    }),
  )
}

export function asRule(rule: BuiltInRule): AlertingRuleOptions {
  return {
    kind: 'alert',
    name: rule.name,
    expr: rule.expr,
    ...(rule.precondition !== undefined && { precondition: rule.precondition }),
    forMs: rule.forMs ?? 0,
    keepFiringForMs: rule.keepFiringForMs ?? 0,
    labels: toPairs({ ...rule.labels, severity: rule.severity }),
    annotations: toPairs(annotationsOf(rule)),
    position: { line: 0, column: 0 },
  }
}

/** Groups of the same name become one, because a file cannot repeat a name. */
export function groupsText(groups: readonly RuleGroup[]): string {
  const printRule = (rule: RuleOptions, groupLabels: RulePairs) => {
    const labels = labelsToObject(mergePairs(groupLabels, rule.labels))
    if (rule.kind === 'record') return { record: rule.name, expr: rule.expr, labels }
    return {
      alert: rule.name,
      expr: rule.expr,
      for: rule.forMs > 0 ? printDuration(rule.forMs) : undefined,
      keep_firing_for: rule.keepFiringForMs > 0 ? printDuration(rule.keepFiringForMs) : undefined,
      labels,
      annotations: labelsToObject(rule.annotations),
    }
  }
  const byName = Map.groupBy(
    groups.filter(({ rules }) => rules.length > 0),
    ({ name }) => name,
  )
  const printed = Array.from(byName, ([name, namesakes]) => ({
    name,
    rules: namesakes.flatMap(({ rules, labels }) => rules.map((rule) => printRule(rule, labels))),
  }))
  return stringify({ groups: printed }, { lineWidth: 0, singleQuote: true })
}

export const ruleFileText = (rules: readonly BuiltInRule[]): string => groupsText(asGroups(rules))
