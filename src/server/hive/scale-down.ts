// Determines whether a pod of a StatefulSet ends for good, which its signal does not tell: a pod whose number is not
// below `spec.replicas` was removed by scaling down. Then its node transfers all its data to others before it ends.
import { messageOf } from '../../base/errors.ts'
import { readObject, type PodDependencies } from './kubernetes-object.ts'

/**
 * @param statefulSet its name, or namespace/name.
 * @param pod the pod's name, which ends with its number.
 * @returns false also if the API server does not answer, or if no replicas remain:
 *   data that was not transferred is still on the pod's volume.
 */
export async function isScaledAway(
  statefulSet: string,
  pod: string,
  kubeconfigFile: string,
  deps: PodDependencies,
): Promise<boolean> {
  const number = Number(/-(\d+)$/.exec(pod)?.[1] ?? NaN)
  if (Number.isNaN(number)) return false
  try {
    const [name = '', namespace] = statefulSet.split('/').reverse()
    const pathIn = (inNamespace: string): string => `/apis/apps/v1/namespaces/${inNamespace}/statefulsets/${name}`
    const { metadata, spec } = await readObject(
      namespace === undefined ? pathIn : pathIn(namespace),
      kubeconfigFile,
      deps,
    )
    const replicas = spec?.replicas ?? 1
    return metadata?.deletionTimestamp === undefined && replicas > 0 && number >= replicas
  } catch (thrown) {
    deps.logger.warn(
      { err: messageOf(thrown) },
      'Cannot ask Kubernetes whether the StatefulSet was scaled down: this node exits without a drain, and keeps its samples',
    )
    return false
  }
}
