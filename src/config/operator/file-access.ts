// Decides which resources of prometheus-operator may name files of the pod. A resource also says where to send a file's
// content, so its author could read the token of the service account, and with it every Secret that the pod may read.
import { PromhiveError } from '../../core/base/errors.ts'
import { snakeCase } from './resource.ts'

export type FileAccess = Readonly<{
  /** Namespaces whose resources may name files; `*` = all. Null = all, with a warning for each such resource. */
  namespaces: readonly string[] | null
  /** The flag that sets `namespaces`, for messages. */
  flag: string
}>

/**
 * Matches the names of fields whose values are paths, after conversion to snake case. A list of names would not do:
 * most fields of a resource are copied to the configuration without this program knowing them by name.
 */
const pathKey = /(?:^|_)(?:files?|file_path|key_path)$/
/** Maps whose keys the user chooses, such as a label `log_file`. */
const userMaps = new Set([
  'labels',
  'matchLabels',
  'params',
  'endpointParams',
  'proxyConnectHeader',
  'attributes',
  'nodeMeta',
])

/** Whether the authors in a namespace must not get at the server's credentials, in files or in its configuration. */
export function isUntrusted(namespace: string, { namespaces }: FileAccess): boolean {
  return namespaces !== null && !namespaces.includes('*') && !namespaces.includes(namespace)
}

/**
 * Returns a warning if the resource names files and no namespaces are configured, otherwise null.
 * @throws PromhiveError CONFIG_INVALID if it names files and may not.
 */
export function checkFileAccess(
  { namespace, spec }: Readonly<{ namespace: string; spec: unknown }>,
  access: FileAccess,
): string | null {
  if (access.namespaces !== null && !isUntrusted(namespace, access)) return null
  const fields = fileFields(spec).join(', ')
  if (fields === '') return null
  if (access.namespaces === null)
    return `${fields}: its author can read any file of this pod; restrict this with --${access.flag}`
  throw new PromhiveError(
    'CONFIG_INVALID',
    `${fields}: resources in namespace ${namespace} may not name files: use a Secret, or add the namespace to --${access.flag} (fileNamespaces in the Helm chart)`,
  )
}

/** The fields that name files, such as `endpoints[0].bearerTokenFile`. */
function fileFields(value: unknown, parentPath = ''): string[] {
  if (Array.isArray(value)) return value.flatMap((item: unknown, i) => fileFields(item, `${parentPath}[${i}]`))
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([key, child]: [string, unknown]) => {
    if (userMaps.has(key) || child === null || child === '') return []
    const field = parentPath === '' ? key : `${parentPath}.${key}`
    // A Unix socket, such as Docker's, is a file of the pod too
    const isSocket = key === 'host' && typeof child === 'string' && /^\s*unix:/i.test(child)
    return isSocket || pathKey.test(snakeCase(key)) ? [field] : fileFields(child, field)
  })
}
