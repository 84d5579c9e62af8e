// Determines whether a pod of a StatefulSet is being removed permanently, or only restarted. The termination signal is
// the same in both cases. A pod whose number is not below `spec.replicas` was removed by scaling down, so its node must
// transfer all its data to other nodes before it exits.
import { messageOf } from '../../core/base/errors.ts'
import { readObject, type PodDependencies } from './kubernetes-object.ts'

/**
 * @param statefulSet its name, or namespace/name.
 * @param pod the pod's name, which ends with its number.
 * @returns false also if the API server does not respond. That is safe, because the data stays on the pod's volume.
 */
export async function isScaledAway(
  statefulSet: string,
  pod: string,
  kubeconfigFile: string,
  deps: PodDependencies,
): Promise<boolean> {
  const [, podNumber] = /-(\d+)$/.exec(pod) ?? []
  if (podNumber === undefined) return false

  try {
    // Reversed, because the namespace is optional
    const [name = '', namespace] = statefulSet.split('/').reverse()
    const pathIn = (inNamespace: string): string => `/apis/apps/v1/namespaces/${inNamespace}/statefulsets/${name}`
    // Given a function, `readObject` fills in the pod's own namespace
    const path = namespace === undefined ? pathIn : pathIn(namespace)
    const { metadata, spec } = await readObject(path, kubeconfigFile, deps)

    const podCount = spec?.replicas ?? 1
    // If the StatefulSet is deleted or scaled to zero, no node remains to take the data
    const areAllPodsEnding = metadata?.deletionTimestamp !== undefined || podCount <= 0
    return !areAllPodsEnding && Number(podNumber) >= podCount
  } catch (thrown) {
    deps.logger.warn(
      { err: messageOf(thrown) },
      'Cannot ask Kubernetes whether the StatefulSet was scaled down: this node exits without a drain, and keeps its samples',
    )
    return false
  }
}
