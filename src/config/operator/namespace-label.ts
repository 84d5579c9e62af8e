// The enforced namespace label: settings can require a label with the namespace of the resource on all its series.
import { relabelRules, type Relabeling } from './relabeling.ts'
import type { Resource, Section } from './resource.ts'
import type { MonitorSettings } from './settings.ts'

/**
 * Relabelling rules, followed by one that sets the enforced namespace label, if the settings require it,
 * so that earlier rules cannot change it.
 * @param field the name of the resource's field that has the rules, for messages.
 */
export function withNamespaceLabel(
  resource: Resource,
  { prometheus }: MonitorSettings,
  rules: readonly Relabeling[] = [],
  field = 'relabelings',
): Section[] {
  const label = enforcedNamespaceLabel(resource, prometheus)
  return relabelRules(label === '' ? rules : [...rules, { targetLabel: label, replacement: resource.namespace }], field)
}

/** Name of the label; '' if none is enforced, or this resource is exempt. */
export function enforcedNamespaceLabel(
  { kind, namespace, name }: Resource,
  settings: MonitorSettings['prometheus'],
): string {
  // An entry without a name exempts all resources of its kind in its namespace
  const excepted = (settings.excludedFromEnforcement ?? []).some(
    (one) =>
      one.resource === `${kind.toLowerCase()}s` && one.namespace === namespace && ['', name].includes(one.name ?? ''),
  )
  return excepted ? '' : (settings.enforcedNamespaceLabel ?? '')
}
