// Whether a row, tab or panel is shown. Grafana's new format makes that depend on variables and on the length of the
// time range.
import type { ConditionData } from '../../../protocols/http/dashboards.ts'
import { durationMs } from '../time/times.ts'
import { compile, isQuick } from './patterns/patterns.ts'
import { allValue, valuesOf, type Scope } from './variables/variables.ts'

/** Null if that cannot be decided, or not without blocking the page. */
function isMet({ kind, variable, value, isNegated }: ConditionData['rules'][number], scope: Scope): boolean | null {
  if (kind === 'rangeAtMost') return Number(scope['__range_ms']) <= (durationMs(value) ?? Infinity)
  const held = scope[variable]
  if (typeof held !== 'object') return null
  const values = held.chosen.length === 0 ? [''] : valuesOf(held)
  if (kind === 'equals')
    return (values.includes(value) || (held.chosen[0] === allValue && /^(\$__)?all$/i.test(value))) !== isNegated
  const pattern = compile(`/${value}/`)
  if (pattern === null || !values.every(({ length }) => isQuick(pattern.source, length))) return null
  return values.some((one) => pattern.test(one)) !== isNegated
}

/** In doubt, it is shown. */
export function isShown(condition: ConditionData | undefined, scope: Scope): boolean {
  if (condition === undefined) return true
  const results = condition.rules.map((rule) => isMet(rule, scope))
  return (
    results.includes(null) ||
    (condition.needsAll ? !results.includes(false) : results.includes(true)) !== condition.hides
  )
}
