// `static_configs`: targets in the configuration itself.
import { alwaysPrinted, field, labelSet, list, struct, text, type ValueOf } from '../../../core/schema/schema.ts'
import { labelsFrom, labelsFromObject } from '../../../core/model/labels.ts'
import type { TargetGroup } from '../../../core/model/target-group.ts'
import type { DiscoverySection, OptionsOf } from '../section.ts'
import type { Mechanism } from '../mechanism.ts'

// The long string is the Go type that Prometheus' error messages name. `alwaysPrinted` keys appear in the printed
// configuration even if they are empty.
const group = struct('struct { Targets []string "yaml:\\"targets\\""; Labels model.LabelSet "yaml:\\"labels\\"" }', {
  targets: alwaysPrinted(list(text())),
  labels: field(labelSet()),
})
export type StaticGroup = ValueOf<typeof group>

const section: DiscoverySection<'static', { groups: readonly TargetGroup[] }> = {
  kind: 'static',
  key: 'static_configs',
  list: list(group, '[]*targetgroup.Group', 'empty or null section in static_configs'),
  /** All groups of the list become one mechanism. A group's source, which identifies it, is its index: '0', '1', … */
  toOptions(values) {
    if (values.length === 0) return []
    const groups = (values as readonly StaticGroup[]).map(({ targets, labels }, i) =>
      Object.freeze({
        source: String(i),
        targets: Object.freeze(targets.map((address) => labelsFrom([['__address__', address]]))),
        labels: labelsFromObject(labels),
      }),
    )
    return [Object.freeze({ kind: 'static', groups: Object.freeze(groups) })]
  },
}

export const staticDiscovery = { ...section, open }

function open(options: OptionsOf<typeof section>): Mechanism {
  return { start: (emit) => emit(options.groups), stop: () => {} }
}
