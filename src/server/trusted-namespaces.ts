// Decides which namespaces of Kubernetes are trusted if no flag lists them. The chart lists the same ones by default.
import { decodeText } from '../core/base/text-file.ts'
import type { Disk } from '../core/ports/disk.ts'

const namespaceFile = '/var/run/secrets/kubernetes.io/serviceaccount/namespace'

/** '' outside a pod. */
export function ownNamespace(disk: Pick<Disk, 'exists' | 'read'>): string {
  return disk.exists(namespaceFile) ? decodeText(disk.read(namespaceFile)).trim() : ''
}

/**
 * The namespace of this pod, and that of its Prometheus resource. Who may write there controls the server anyway.
 * @param prometheus `namespace/name`, or ''.
 */
export function defaultTrustedNamespaces(disk: Pick<Disk, 'exists' | 'read'>, prometheus = ''): string[] {
  return [ownNamespace(disk), prometheus.split('/')[0]!].filter((name) => name !== '')
}

/**
 * The namespaces whose resources may name files. Null stands for all, as in prometheus-operator: without an access
 * file, the server does not tell its users apart.
 */
export function fileNamespaces(
  flag: readonly string[],
  { hasAccessFile, trusted }: Readonly<{ hasAccessFile: boolean; trusted: readonly string[] }>,
): readonly string[] | null {
  const listed = flag.filter((name) => name !== '')
  if (listed.length > 0) return listed
  return hasAccessFile ? trusted : null
}
