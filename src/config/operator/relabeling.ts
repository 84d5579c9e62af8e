// Converts the relabelling rules of prometheus-operator's resources to the keys of prometheus.yml.
import { withoutUnset, type Section } from './resource.ts'

export type Relabeling = Readonly<{
  sourceLabels?: readonly string[]
  separator?: string
  targetLabel?: string
  regex?: string
  modulus?: number
  replacement?: string
  action?: string
}>

/**
 * Position of each rule in its resource, such as `relabelings[0]`, for messages. Its index in the job is higher,
 * because generated rules come first.
 */
const places = new WeakMap<Section, string>()
export const placeOf = (rule: Section | undefined): string | undefined =>
  rule === undefined ? undefined : places.get(rule)

/** @param field the name of the resource's field that contains the rules, for messages. */
export function relabelRules(rules: readonly Relabeling[] = [], field = 'relabelings'): Section[] {
  const sections = rules.map(sectionOf)
  sections.forEach((section, i) => places.set(section, `${field}[${i}]`))
  return sections
}

function sectionOf({
  sourceLabels = [],
  separator,
  targetLabel,
  regex,
  modulus,
  replacement,
  action,
}: Relabeling): Section {
  return {
    ...withoutUnset({
      source_labels: sourceLabels.length > 0 ? sourceLabels : undefined,
      target_label: targetLabel,
      regex,
      modulus: modulus === 0 ? undefined : modulus,
      action: action?.toLowerCase(),
    }),
    // `withoutUnset` would remove these two fields if they are '', but '' is a meaningful value for them
    ...(separator !== undefined && { separator }),
    ...(replacement !== undefined && { replacement }),
  }
}
