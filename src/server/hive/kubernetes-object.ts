// Reads one object from the API server of Kubernetes, for a node that runs in a pod.
import { utf8Text } from '../../core/base/bytes.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { kubernetesAccess } from '../../ingest/discovery/kubernetes/access.ts'
import { defaultHttpClientOptions } from '../../core/model/http-options.ts'
import type { Disk } from '../../core/ports/disk.ts'
import type { Http } from '../../core/ports/http.ts'

export type PodDependencies = Readonly<{
  disk: Disk
  http: Http
  environment: Readonly<Record<string, string | undefined>>
  logger: Logger
}>

type KubernetesObject = Readonly<{
  metadata?: Readonly<{ deletionTimestamp?: string; labels?: Readonly<Record<string, string>> }>
  spec?: Readonly<{ replicas?: number }>
}>

const timeoutMs = 10_000
const bodyBytesMax = 1 << 20

/**
 * Throws if the object cannot be read.
 * @param path the object's path in the API, or a function that builds the path from the pod's own namespace.
 */
export async function readObject(
  path: string | ((ownNamespace: string) => string),
  kubeconfigFile: string,
  { disk, http, environment }: PodDependencies,
): Promise<KubernetesObject> {
  const needsOwnNamespace = typeof path !== 'string'
  const namespaces = { ownNamespace: needsOwnNamespace, names: [] }
  // Finds the API server and the credentials: in the kubeconfig file or, if that is '', from the pod's service account
  const access = kubernetesAccess(
    { apiServer: '', kubeconfigFile, http: defaultHttpClientOptions, namespaces },
    { disk, environment },
  )

  const client = http.client(access.http)
  try {
    const resolvedPath = needsOwnNamespace ? path(access.ownNamespace) : path
    const url = access.server + resolvedPath
    const headers = { accept: 'application/json' }
    const { status, body } = await client.request({ method: 'GET', url, headers, timeoutMs, bodyBytesMax })
    if (status !== 200) throw new PromhiveError('UNAVAILABLE', `GET ${url}: status ${status}`)
    return JSON.parse(utf8Text(body)) as KubernetesObject
  } finally {
    await client.close()
  }
}
