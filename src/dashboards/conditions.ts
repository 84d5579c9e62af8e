// The conditions under which Grafana's new format shows a row, tab or panel.
import type { ConditionData } from '../../protocols/http/dashboards.ts'
import { recordOf, recordsOf, textOf, type Json } from './json.ts'

function ruleOf({ kind, spec }: Json): ConditionData['rules'] {
  const { variable, operator, value } = recordOf(spec)
  const rule = { variable: textOf(variable), value: textOf(value), isNegated: textOf(operator).startsWith('not') }
  if (kind === 'ConditionalRenderingTimeRangeSize') return [{ ...rule, kind: 'rangeAtMost' }]
  if (operator === 'equals' || operator === 'notEquals') return [{ ...rule, kind: 'equals' }]
  return operator === 'matches' || operator === 'notMatches' ? [{ ...rule, kind: 'matches' }] : []
}

/** With an unsupported rule, there is no condition, so the row or panel is always shown. */
export function conditionOf(panel: Json): Readonly<{ condition: ConditionData | null; remarks: readonly string[] }> {
  const { visibility, condition, items } = recordOf(panel['condition'])
  const given = recordsOf(items)
  const hides = visibility === 'hide'
  const rules = given.flatMap(ruleOf)
  if (rules.length === given.length)
    return { condition: rules.length === 0 ? null : { hides, needsAll: condition !== 'or', rules }, remarks: [] }
  // Where Grafana only hides an empty panel, the panel says why it is empty
  const hidesEmpty = given.every(
    ({ kind, spec }) => kind === 'ConditionalRenderingData' && recordOf(spec)['value'] !== hides,
  )
  return { condition: null, remarks: hidesEmpty ? [] : ['the condition that hides it'] }
}
