// The filter of a panel that lists alerts.
import type { LabelSet } from '../../text.ts'
import { tests } from '../patterns/patterns.ts'

/** Whether labels match a text such as `job=~"a|b", severity="page"`. Any other text must be part of the alert's name. */
export function matchesAlertFilter(labels: LabelSet, filter: string): boolean {
  const matchers = [...filter.matchAll(/(\w+)\s*(=~|!~|!=|=)\s*"((?:[^"\\]|\\.)*)"/g)]
  if (matchers.length === 0) return (labels['alertname'] ?? '').toLowerCase().includes(filter.toLowerCase())
  return matchers.every(([, name, operator, quoted]) => {
    const [actual, wanted] = [labels[name!] ?? '', quoted!.replace(/\\(["\\])/g, '$1')]
    const isMatch = operator!.endsWith('~') ? tests(`/^(?:${wanted})$/s`, actual) : actual === wanted
    return isMatch !== operator!.startsWith('!')
  })
}
