// The meta labels of all Kubernetes objects: name, labels and annotations. Source: prometheus discovery/kubernetes.
import { labelsFrom, type Labels } from '../../../core/model/labels.ts'
import { sanitized, targetLabels as metaLabels, type Meta } from '../meta-labels.ts'
import type { RawObject } from './collection.ts'

export const prefix = '__meta_kubernetes_'

/**
 * Caches the meta label names `[…_label_app, …_labelpresent_app]` for each label or annotation name. Thousands of
 * objects have the same few names, which are then stored only once.
 */
const names = new Map<string, readonly [value: string, present: string]>()
const namesMax = 10_000

function namesOf(resource: string, kind: 'label' | 'annotation', key: string): readonly [string, string] {
  const id = `${resource} ${kind} ${key}`
  let found = names.get(id)
  if (found === undefined) {
    const end = sanitized(key)
    found = [`${prefix}${resource}_${kind}_${end}`, `${prefix}${resource}_${kind}present_${end}`]
    if (names.size >= namesMax) names.clear()
    names.set(id, found)
  }
  return found
}

export type Pair = readonly [name: string, value: string]

/**
 * The meta labels for an object's labels and annotations. `resource` is the object's kind in their names, such as
 * `pod`.
 */
export function keyPairs(resource: string, { metadata }: RawObject): Pair[] {
  const pairs: Pair[] = []
  const add = (kind: 'label' | 'annotation', values: Readonly<Record<string, string>> = {}): void => {
    for (const key in values) {
      const [value, present] = namesOf(resource, kind, key)
      pairs.push([value, values[key]!], [present, 'true'])
    }
  }
  add('label', metadata?.labels)
  add('annotation', metadata?.annotations)
  return pairs
}

/** The object's name, its labels and annotations, and `more`. */
export function objectLabels(resource: string, raw: RawObject, more: readonly Pair[] = []): Labels {
  return labelsFrom([...more, [`${prefix}${resource}_name`, raw.metadata?.name ?? ''], ...keyPairs(resource, raw)])
}

/** The labels of a target: the key `port_name` becomes `__meta_kubernetes_port_name`. */
export function targetLabels(address: string, meta: Meta): Labels {
  return metaLabels(prefix, address, meta)
}

export type Owner = Readonly<{ kind: string; name: string }>

/** The owner that controls the object: at most one of its owners does. */
export function controllerOf({ metadata }: RawObject): Owner | null {
  const owner = metadata?.ownerReferences?.find(({ controller }) => controller === true)
  return owner === undefined ? null : { kind: owner.kind ?? '', name: owner.name ?? '' }
}
