// The enforced namespace label: settings can require a label with the namespace of the resource on all its series.
import { relabelRules, type Relabeling } from './relabeling.ts'
import type { Resource, Section } from './resource.ts'
import type { MonitorSettings } from './settings.ts'

/**
 * Converts relabelling rules for prometheus.yml. If a namespace label is enforced, appends a rule that sets it. That
 * rule comes last, so that no other rule can change the label.
 * @param field the name of the resource's field that has the rules, for messages.
 */
export function withNamespaceLabel(
  resource: Resource,
  { prometheus }: MonitorSettings,
  rules: readonly Relabeling[] = [],
  field = 'relabelings',
): Section[] {
  const label = enforcedNamespaceLabel(resource, prometheus)
  if (label === '') return relabelRules(rules, field)
  return relabelRules([...rules, { targetLabel: label, replacement: resource.namespace }], field)
}

/** Name of the label; '' if none is enforced, or this resource is exempt. */
export function enforcedNamespaceLabel(
  { kind, namespace, name }: Resource,
  settings: MonitorSettings['prometheus'],
): string {
  const pluralKind = `${kind.toLowerCase()}s`
  const isExempt = (settings.excludedFromEnforcement ?? []).some((exemption) => {
    if (exemption.resource !== pluralKind || exemption.namespace !== namespace) return false
    // An entry without a name exempts all resources of its kind in its namespace
    const exemptName = exemption.name ?? ''
    return exemptName === '' || exemptName === name
  })
  return isExempt ? '' : (settings.enforcedNamespaceLabel ?? '')
}
