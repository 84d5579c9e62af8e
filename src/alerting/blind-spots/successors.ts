// Finds the targets that have been replaced. An agent writes no staleness markers for itself, or for what changes while
// it restarts, so a rollout of agents, a renamed job or a new external label ends `up` just as a dead machine does. The
// difference is that a similar target begins at about the same time.
import { labelPairs, labelsKey, labelValue, valuesKey, withoutLabels, type Labels } from '../../core/model/labels.ts'

type Target = Readonly<{ labels: Labels }>
export type Successor = Readonly<{ labels: Labels; firstSeenMs: number }>
/** A successor that was first seen before `replacedFromMs` has run beside the target, and has not replaced it. */
export type Predecessor = Readonly<{ labels: Labels; replacedFromMs: number }>

const podNameLabels = ['pod', 'pod_name', 'kubernetes_pod_name', 'k8s_pod_name']
const nodeLabels = ['node', 'kubernetes_node', 'k8s_node_name']
/** The labels in which the pods of one workload usually differ. */
const podLabels = new Set([
  ...podNameLabels,
  ...nodeLabels,
  'instance',
  'pod_ip',
  'pod_uid',
  'uid',
  'k8s_pod_uid',
  'pod_template_hash',
  'pod_template_generation',
  'controller_revision_hash',
  'container_id',
  'version',
  'app_kubernetes_io_version',
  'helm_sh_chart',
])

const jobLabel = new Set(['job'])

const isPod = ({ labels }: Target): boolean => podNameLabels.some((name) => labelValue(labels, name) !== '')
const workloadKey = ({ labels }: Target): string => labelsKey(withoutLabels(labels, podLabels))
const keyWithoutJob = ({ labels }: Target): string => labelsKey(withoutLabels(labels, jobLabel))

/**
 * Returns a key function for pods that may differ in any label, such as a commit hash. A label value that also occurs
 * on an older target, such as the cluster's name, is not specific to one rollout. So the key has only such values,
 * besides job, namespace and tenant.
 */
function sharedLabelsKeyFunction(older: readonly Target[], tenantLabel: string): (pod: Target) => string {
  const pairKeys = ({ labels }: Target) => Array.from(labelPairs(withoutLabels(labels, podLabels)), labelsKey)
  const shared = new Set(older.flatMap(pairKeys))
  return (pod) =>
    labelsKey([
      valuesKey(pod.labels, ['job', 'namespace', tenantLabel]),
      ...pairKeys(pod).filter((pair) => shared.has(pair)),
    ])
}

/**
 * Returns those of the `ended` targets that a new, similar target has replaced. Each successor replaces at most one
 * target, and earlier ones in `ended` have priority.
 * @param successors all targets that are alive.
 */
export function replacedTargets(
  ended: readonly Predecessor[],
  successors: readonly Successor[],
  tenantLabel: string,
): Set<Predecessor> {
  const earliestReplacementMs = ended.reduce((ms, { replacedFromMs }) => Math.min(ms, replacedFromMs), Infinity)
  const older = successors.filter(({ firstSeenMs }) => firstSeenMs < earliestReplacementMs)
  const recent = successors.filter(({ firstSeenMs }) => firstSeenMs >= earliestReplacementMs)
  const instanceKey = ({ labels }: Target) => valuesKey(labels, ['job', 'instance', tenantLabel])
  // The ways in which a new target can be similar to an ended one. They are tried in this order, and two targets are
  // similar if their keys are equal.
  const comparisons = [
    { keyOf: workloadKey, targets: ended },
    { keyOf: instanceKey, targets: ended },
    { keyOf: keyWithoutJob, targets: ended },
    { keyOf: sharedLabelsKeyFunction(older, tenantLabel), targets: ended.filter(isPod) },
  ]

  const replaced = new Set<Predecessor>()
  const unused = new Set(recent.sort((a, b) => a.firstSeenMs - b.firstSeenMs))
  for (const { keyOf, targets } of comparisons) {
    const successorsByKey = Map.groupBy(unused, keyOf)
    for (const target of targets) {
      if (replaced.has(target)) continue
      const candidates = successorsByKey.get(keyOf(target)) ?? []
      const index = candidates.findIndex(({ firstSeenMs }) => firstSeenMs >= target.replacedFromMs)
      if (index < 0) continue
      replaced.add(target)
      const [successor] = candidates.splice(index, 1)
      unused.delete(successor!)
    }
  }
  return replaced
}

/**
 * Returns the pods, among those listed as silent, whose workload has come back under new pod names, however late. All
 * live pods of the workload must have begun after the pod was listed (`sinceMs`): if an older one is alive, a new pod
 * need not be a replacement. Machines are left out, because one that is added a week later does not replace a dead one.
 */
export function returnedPods<Listed extends Target & Readonly<{ sinceMs: number }>>(
  listed: readonly Listed[],
  alive: readonly Successor[],
): Listed[] {
  const pods = listed.filter(isPod)
  if (pods.length === 0) return []
  const keyOf = (pod: Target): string => labelsKey([workloadKey(pod), valuesKey(pod.labels, nodeLabels)])
  const workloads = Map.groupBy(alive.filter(isPod), keyOf)
  return pods.filter((pod) => workloads.get(keyOf(pod))?.every(({ firstSeenMs }) => firstSeenMs > pod.sinceMs))
}
