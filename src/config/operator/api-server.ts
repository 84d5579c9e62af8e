// What the clients of the Kubernetes API server in this folder share: the login, the paths of namespaces, and errors.
import { defaultHttpClientOptions } from '../../core/model/http-options.ts'
import { kubernetesAccess, type Access } from '../../ingest/discovery/kubernetes/access.ts'

type AccessPorts = Parameters<typeof kubernetesAccess>[1]

/** In place of a namespace's name: one watch for the whole cluster. */
export const allNamespaces = ''

/** The address and login from a kubeconfig file, or for '' those of the pod's service account. */
export function apiServerAccess(kubeconfigFile: string, ports: AccessPorts): Access {
  const namespaces = { ownNamespace: false, names: [] }
  return kubernetesAccess({ apiServer: '', kubeconfigFile, http: defaultHttpClientOptions, namespaces }, ports)
}

/** The error for an unsuccessful response. It quotes the beginning of the body. */
export function responseError({ status, body }: Readonly<{ status: number; body: Uint8Array }>): Error {
  const quotedCharactersMax = 200
  return new Error(`server answered ${status}: ${new TextDecoder().decode(body).slice(0, quotedCharactersMax)}`)
}

/** The namespaces that each need a watch. If none are configured, one watch covers all. */
export function namespacesToWatch(configured: readonly string[]): readonly string[] {
  return configured.length === 0 ? [allNamespaces] : configured
}

/** The part of an API path that selects the namespace, such as `namespaces/shop/`. It is empty for all namespaces. */
export function namespacePath(namespace: string): string {
  return namespace === allNamespaces ? '' : `namespaces/${encodeURIComponent(namespace)}/`
}
