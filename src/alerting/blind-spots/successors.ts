// Finds the targets that have been replaced. An agent writes no staleness markers for itself, or for what changes while
// it restarts, so a rollout of agents or a new external label ends `up` just as a dead machine does. The difference is
// that a similar target begins at about the same time.
import { labelsKey, valuesKey, withoutLabels, type Labels } from '../../core/model/labels.ts'

export type Successor = Readonly<{ labels: Labels; firstSeenMs: number }>
/** A successor that was first seen before `replacedFromMs` has run beside the target, and has not replaced it. */
export type Predecessor = Readonly<{ labels: Labels; replacedFromMs: number }>

/** The labels in which the pods of one workload usually differ. */
const podLabels = new Set([
  'instance',
  'pod',
  'pod_name',
  'pod_ip',
  'pod_uid',
  'uid',
  'kubernetes_pod_name',
  'k8s_pod_name',
  'k8s_pod_uid',
  'pod_template_hash',
  'pod_template_generation',
  'controller_revision_hash',
  'container_id',
  'node',
  'kubernetes_node',
  'k8s_node_name',
  'version',
  'app_kubernetes_io_version',
  'helm_sh_chart',
])

/** Each successor replaces at most one target, and earlier ones in the list have priority. */
export function replacedTargets(
  ended: readonly Predecessor[],
  successors: readonly Successor[],
  tenantLabel: string,
): Set<Predecessor> {
  const sameTarget = ({ labels }: Successor | Predecessor) => valuesKey(labels, ['job', 'instance', tenantLabel])
  const sameWorkload = ({ labels }: Successor | Predecessor) => labelsKey(withoutLabels(labels, podLabels))

  const replaced = new Set<Predecessor>()
  const unused = new Set(successors.toSorted((a, b) => a.firstSeenMs - b.firstSeenMs))
  for (const keyOf of [sameWorkload, sameTarget]) {
    const similar = Map.groupBy(unused, keyOf)
    for (const target of ended) {
      if (replaced.has(target)) continue
      const candidates = similar.get(keyOf(target)) ?? []
      const index = candidates.findIndex(({ firstSeenMs }) => firstSeenMs >= target.replacedFromMs)
      if (index < 0) continue
      replaced.add(target)
      unused.delete(candidates.splice(index, 1)[0]!)
    }
  }
  return replaced
}
