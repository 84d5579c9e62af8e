// Writes built-in rules in the form of a rule file.
import { stringify } from 'yaml'
import { manualLink } from '../../../protocols/http/manual.ts'
import { checkAnnotation } from '../../alerting/rules/selectors/needs.ts'
import { printDuration } from '../../core/model/duration.ts'
import type { BuiltInRule } from './rule.ts'

export function annotationsOf({ summary, selectorCheck, runbook, annotations }: BuiltInRule): Record<string, string> {
  return {
    summary,
    ...(selectorCheck !== undefined && { [checkAnnotation]: selectorCheck }),
    runbook_url: `{{ $externalURL }}/${manualLink(runbook)}`,
    ...annotations,
  }
}

export function ruleFileText(rules: readonly BuiltInRule[]): string {
  const groups = Array.from(
    Map.groupBy(rules, ({ group }) => group),
    ([name, members]) => ({
      name,
      rules: members.map((rule) => ({
        alert: rule.name,
        expr: rule.expr,
        for: rule.forMs ? printDuration(rule.forMs) : undefined,
        keep_firing_for: rule.keepFiringForMs ? printDuration(rule.keepFiringForMs) : undefined,
        labels: { severity: rule.severity },
        annotations: annotationsOf(rule),
      })),
    }),
  )
  return stringify({ groups }, { lineWidth: 0, singleQuote: true })
}
