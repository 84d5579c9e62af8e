// Label selectors of Kubernetes: matches them against labels, and converts them to text for the API server and to
// relabelling rules.
// Source: apimachinery meta/v1.LabelSelector.
import { PromhiveError } from '../../core/base/errors.ts'
import { sanitized } from '../../ingest/discovery/meta-labels.ts'
import { compareText } from '../../core/model/labels.ts'
import type { Section } from './resource.ts'

export type LabelSelector = Readonly<{
  matchLabels?: Readonly<Record<string, string>>
  matchExpressions?: readonly Readonly<{ key: string; operator: string; values?: readonly string[] }>[]
}>
type Requirement = Readonly<{
  key: string
  operator: 'In' | 'NotIn' | 'Exists' | 'DoesNotExist'
  values: readonly string[]
}>

/**
 * All requirements of a selector: its labels sorted by key, then its expressions in their order. Throws for an unknown
 * operator.
 */
function requirementsOf({ matchLabels = {}, matchExpressions = [] }: LabelSelector): Requirement[] {
  const result: Requirement[] = Object.entries(matchLabels)
    .sort(([a], [b]) => compareText(a, b))
    .map(([key, value]) => ({ key, operator: 'In', values: [value] }))
  for (const { key, operator, values = [] } of matchExpressions) {
    const takesValues = operator === 'In' || operator === 'NotIn'
    if (!takesValues && operator !== 'Exists' && operator !== 'DoesNotExist')
      throw invalidConfig(`"${operator}" is not a valid label selector operator`)
    if (takesValues && values.length === 0)
      throw invalidConfig(`for 'in', 'notin' operators, values set can't be empty: ${key}`)
    if (!takesValues && values.length > 0)
      throw invalidConfig(`values set must be empty for exists and does not exist: ${key}`)
    result.push({ key, operator, values })
  }
  return result
}

function invalidConfig(message: string): PromhiveError {
  return new PromhiveError('CONFIG_INVALID', message)
}

export function selects(selector: LabelSelector, labels: Readonly<Record<string, string>>): boolean {
  return requirementsOf(selector).every(({ key, operator, values }) => {
    const value = Object.hasOwn(labels, key) ? labels[key] : undefined
    if (operator === 'Exists') return value !== undefined
    if (operator === 'DoesNotExist') return value === undefined
    const isListed = value !== undefined && values.includes(value)
    return operator === 'In' ? isListed : !isListed
  })
}

/** `app=web,tier in (a,b),!legacy` */
export function selectorText(selector: LabelSelector): string {
  return requirementsOf(selector)
    .toSorted((a, b) => compareText(a.key, b.key))
    .map(({ key, operator, values }) => {
      if (operator === 'Exists') return key
      if (operator === 'DoesNotExist') return `!${key}`
      if (operator === 'In' && values.length === 1) return `${key}=${values[0]}`
      return `${key} ${operator.toLowerCase()} (${values.toSorted(compareText).join(',')})`
    })
    .join(',')
}

/**
 * Rules that keep the targets of selected services, pods or ingresses.
 * As in prometheus-operator, the values are used as regular expressions.
 */
export function selectorRules(resource: 'service' | 'pod' | 'ingress', selector: LabelSelector): Section[] {
  return requirementsOf(selector).map(({ key, operator, values }) => {
    // As in discovery's labels, characters that a label name cannot have become underscores
    const name = sanitized(key)
    const presenceLabel = `__meta_kubernetes_${resource}_labelpresent_${name}`
    const action = operator === 'In' || operator === 'Exists' ? 'keep' : 'drop'
    if (values.length === 0) return { action, source_labels: [presenceLabel], regex: 'true' }

    const valueLabel = `__meta_kubernetes_${resource}_label_${name}`
    return { action, source_labels: [valueLabel, presenceLabel], regex: `(${values.join('|')});true` }
  })
}
