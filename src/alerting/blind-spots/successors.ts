// Finds the pods that have been replaced. An agent that runs in or beside a pod ends with it, and writes no staleness
// markers, so a rollout ends `up` just as a dead machine does. The difference is that a similar pod begins at about the
// same time. Other targets have no successors: a machine that joins a job says nothing about one that has died.
import { labelPairs, labelsKey, labelValue, valuesKey, withoutLabels, type Labels } from '../../core/model/labels.ts'

type Target = Readonly<{ labels: Labels }>
export type Successor = Readonly<{ labels: Labels; firstSeenMs: number }>
/** A successor that was first seen before `replacedFromMs` has run beside the target, and has not replaced it. */
export type Predecessor = Readonly<{ labels: Labels; replacedFromMs: number }>

const podNameLabels = ['pod', 'pod_name', 'kubernetes_pod_name', 'k8s_pod_name']
const nodeLabels = ['node', 'kubernetes_node', 'k8s_node_name']
/** The labels in which the pods of one workload usually differ. */
export const podLabels = new Set([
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

export const isPod = ({ labels }: Target): boolean => podNameLabels.some((name) => labelValue(labels, name) !== '')
const workloadKey = ({ labels }: Target): string => labelsKey(withoutLabels(labels, podLabels))

/**
 * Returns a key function for pods that may differ in any label, such as a commit hash. A label value that also occurs
 * on an older target, such as the cluster's name, is not specific to one rollout. So the key has only such values,
 * besides job, namespace and `placeLabels`.
 */
function sharedLabelsKeyFunction(older: readonly Target[], placeLabels: readonly string[]): (pod: Target) => string {
  const pairKeys = ({ labels }: Target) => Array.from(labelPairs(withoutLabels(labels, podLabels)), labelsKey)
  const shared = new Set(older.flatMap(pairKeys))
  return (pod) =>
    labelsKey([
      valuesKey(pod.labels, ['job', 'namespace', ...placeLabels]),
      ...pairKeys(pod).filter((pair) => shared.has(pair)),
    ])
}

/**
 * Returns those of the `ended` pods that a new, similar pod has replaced. Each successor replaces at most one
 * pod, and earlier ones in `ended` have priority.
 * @param successors all targets that are alive.
 * @param placeLabels the tenant's label and the agent labels, which no rollout changes.
 */
export function replacedPods(
  ended: readonly Predecessor[],
  successors: readonly Successor[],
  placeLabels: readonly string[],
): Set<Predecessor> {
  const earliestReplacementMs = ended.reduce((ms, { replacedFromMs }) => Math.min(ms, replacedFromMs), Infinity)
  const older = successors.filter(({ firstSeenMs }) => firstSeenMs < earliestReplacementMs)
  const recent = successors.filter((target) => isPod(target) && target.firstSeenMs >= earliestReplacementMs)
  // The ways in which a new pod can be similar to an ended one. They are tried in this order, and two pods are similar
  // if their keys are equal.
  const comparisons = [workloadKey, sharedLabelsKeyFunction(older, placeLabels)]

  const replaced = new Set<Predecessor>()
  const unused = new Set(recent.sort((a, b) => a.firstSeenMs - b.firstSeenMs))
  for (const keyOf of comparisons) {
    const successorsByKey = Map.groupBy(unused, keyOf)
    for (const target of ended.filter(isPod)) {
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
