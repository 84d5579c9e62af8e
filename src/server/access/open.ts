// Opens the access control of a program. Its code is loaded only with --web.access.file.
import type { AccessSource } from '../../api/edge/access/options.ts'
import type { AccessFileDependencies } from './access-file.ts'

/** Null if `path` is ''. Rejects with CONFIG_INVALID. */
export async function openAccess(path: string, deps: AccessFileDependencies): Promise<AccessSource | null> {
  if (path === '') return null
  const { AccessFile } = await import('./access-file.ts')
  return new AccessFile(path, deps)
}
