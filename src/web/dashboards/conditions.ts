// Reads the conditions under which a row, tab or panel is shown: the "conditional rendering" of Grafana's new format.
// Rules on variables and on the length of the time range are supported; those on the presence of data are not.
import type { ConditionData } from '../../../protocols/http/dashboards/dashboards.ts'
import { recordOf, recordsOf, textOf, type Json } from './json.ts'

/** A list with the converted rule; empty if the rule is not supported. */
function ruleOf({ kind, spec }: Json): ConditionData['rules'] {
  const { variable, operator, value } = recordOf(spec)
  const rule = { variable: textOf(variable), value: textOf(value), isNegated: textOf(operator).startsWith('not') }
  if (kind === 'ConditionalRenderingTimeRangeSize') return [{ ...rule, kind: 'rangeAtMost' }]
  if (operator === 'equals' || operator === 'notEquals') return [{ ...rule, kind: 'equals' }]
  return operator === 'matches' || operator === 'notMatches' ? [{ ...rule, kind: 'matches' }] : []
}

/**
 * With an unsupported rule, there is no condition, so the row or panel is always shown. `remarks` then tells the user
 * what is not applied.
 */
export function conditionOf(panel: Json): Readonly<{ condition: ConditionData | null; remarks: readonly string[] }> {
  const { visibility, condition, items } = recordOf(panel['condition'])
  const writtenRules = recordsOf(items)
  const hides = visibility === 'hide'
  const rules = writtenRules.flatMap(ruleOf)

  const areAllSupported = rules.length === writtenRules.length
  if (areAllSupported)
    return { condition: rules.length === 0 ? null : { hides, needsAll: condition !== 'or', rules }, remarks: [] }

  // "Show if there is data" and "hide if there is none" need no remark, because an empty panel says why it is empty
  const hidesOnlyIfEmpty = writtenRules.every(({ kind, spec }) => {
    const matchesIfData = recordOf(spec)['value']
    return kind === 'ConditionalRenderingData' && matchesIfData !== hides
  })
  return { condition: null, remarks: hidesOnlyIfEmpty ? [] : ['the condition that hides it'] }
}
