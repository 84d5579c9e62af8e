// Determines whether a pod of a StatefulSet ends for good, which its signal does not tell: a pod whose number is not below `spec.replicas`
// was removed by scaling down. Then its node transfers all its data to others before it ends.
import { utf8Text } from '../../base/bytes.ts'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import { kubernetesAccess } from '../../discovery/kubernetes/access.ts'
import { defaultHttpClientOptions } from '../../model/http-options.ts'
import type { Disk } from '../../ports/disk.ts'
import type { Http } from '../../ports/http.ts'

export type ScaleDownDependencies = Readonly<{
  disk: Disk
  http: Http
  environment: Readonly<Record<string, string | undefined>>
  logger: Logger
}>

const timeoutMs = 10_000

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
  { disk, http, environment, logger }: ScaleDownDependencies,
): Promise<boolean> {
  const number = Number(/-(\d+)$/.exec(pod)?.[1] ?? NaN)
  if (Number.isNaN(number)) return false
  try {
    const [name = '', namespace] = statefulSet.split('/').reverse()
    const namespaces = { ownNamespace: namespace === undefined, names: [] }
    const access = kubernetesAccess({ apiServer: '', kubeconfigFile, http: defaultHttpClientOptions, namespaces }, { disk, environment })
    const client = http.client(access.http)
    try {
      const url = `${access.server}/apis/apps/v1/namespaces/${namespace ?? access.ownNamespace}/statefulsets/${name}`
      const { status, body } = await client.request({
        method: 'GET',
        url,
        headers: { accept: 'application/json' },
        timeoutMs,
        bodyBytesMax: 1 << 20,
      })
      if (status !== 200) throw new PromhiveError('UNAVAILABLE', `GET ${url}: status ${status}`)
      const { metadata, spec } = JSON.parse(utf8Text(body)) as { metadata?: { deletionTimestamp?: string }; spec?: { replicas?: number } }
      const replicas = spec?.replicas ?? 1
      return metadata?.deletionTimestamp === undefined && replicas > 0 && number >= replicas
    } finally {
      await client.close()
    }
  } catch (thrown) {
    logger.warn({ err: messageOf(thrown) }, 'Kubernetes does not answer whether this pod will return: this node keeps its samples')
    return false
  }
}
