// The meta labels of all Kubernetes objects: name, labels and annotations. Source: prometheus discovery/kubernetes.
import { labelsFrom, type Labels } from '../../../core/model/labels.ts'
import { sanitized, targetLabels as metaLabels, type Meta } from '../meta-labels.ts'
import type { RawObject } from './collection.ts'

export const prefix = '__meta_kubernetes_'

/** The two meta labels for one label or annotation, such as `…_label_app` and `…_labelpresent_app`. */
type MetaNames = Readonly<{ valueLabel: string; presenceLabel: string }>

/** Thousands of objects have the same few labels and annotations. With this cache, their names are stored only once. */
const nameCache = new Map<string, MetaNames>()
const cachedNamesMax = 10_000

function metaNames(resource: string, kind: 'label' | 'annotation', key: string): MetaNames {
  const cacheKey = `${resource} ${kind} ${key}`
  let names = nameCache.get(cacheKey)
  if (names === undefined) {
    const suffix = sanitized(key)
    names = {
      valueLabel: `${prefix}${resource}_${kind}_${suffix}`,
      presenceLabel: `${prefix}${resource}_${kind}present_${suffix}`,
    }
    if (nameCache.size >= cachedNamesMax) nameCache.clear()
    nameCache.set(cacheKey, names)
  }
  return names
}

export type Pair = readonly [name: string, value: string]

/**
 * The meta labels for an object's labels and annotations. `resource` is the object's kind in their names, such as
 * `pod`.
 */
export function labelAndAnnotationPairs(resource: string, { metadata }: RawObject): Pair[] {
  const pairs: Pair[] = []
  const add = (kind: 'label' | 'annotation', values: Readonly<Record<string, string>> = {}): void => {
    for (const key in values) {
      const { valueLabel, presenceLabel } = metaNames(resource, kind, key)
      pairs.push([valueLabel, values[key]!], [presenceLabel, 'true'])
    }
  }
  add('label', metadata?.labels)
  add('annotation', metadata?.annotations)
  return pairs
}

/** The object's name, its labels and annotations, and `extraPairs`. */
export function objectLabels(resource: string, raw: RawObject, extraPairs: readonly Pair[] = []): Labels {
  const name: Pair = [`${prefix}${resource}_name`, raw.metadata?.name ?? '']
  return labelsFrom([...extraPairs, name, ...labelAndAnnotationPairs(resource, raw)])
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
