// Opens the access file, which says who may log in and with which rights. The code that implements it is loaded only
// with --web.access.file.
import type { Logger } from '../core/base/logger.ts'
import type { Clock } from '../core/ports/clock.ts'
import { directoryOf } from '../core/ports/disk.ts'
import { nodeClock } from '../core/ports/node/clock.ts'
import { nodeDisk } from '../core/ports/node/disk.ts'
import type { Settings } from './prometheus/settings.ts'
import type { AccessFile, AccessFileDependencies } from '../web/login/access-file.ts'
import type { HiveNode } from './hive/open.ts'
import { SignOutStore } from './sign-outs.ts'

/** An access file, with the sign-outs that a hive shares. */
export type OpenAccess = AccessFile & Readonly<{ signOuts: SignOutStore }>
type Dependencies = Omit<AccessFileDependencies, 'signOuts'> & Readonly<{ clock: Clock }>

/** Null if `path` is '', because the flag is not given. Rejects with CONFIG_INVALID. */
export async function openAccess(path: string, deps: Dependencies): Promise<OpenAccess | null> {
  if (path === '') return null
  const accessFileModule = await import('../web/login/access-file.ts')

  // A program that stores no secret has no directory, and keeps its sign-outs in memory
  const secretPath = deps.ownSecret.path
  const signOutsPath = secretPath === undefined ? null : `${directoryOf(secretPath)}/sign-outs.json`
  const signOuts = new SignOutStore({ ...deps, disk: nodeDisk(), path: signOutsPath })
  return Object.assign(new accessFileModule.AccessFile(path, { ...deps, signOuts }), { signOuts })
}

/** The access file of `promhive serve`, which its Alertmanager and Pushgateway share. */
export function serverAccess(
  { flags, dataDirectory }: Settings,
  hiveNode: () => HiveNode | null,
  logger: Logger,
): Promise<OpenAccess | null> {
  // The labels that tell the two servers of an HA pair apart. They cannot serve as the tenant label
  const replicaLabels = [...flags['web.remote-write-receiver.replica-label'], ...flags['query.replica-label']]
  // If the access file names no secret for login cookies, the hive's secret is used, or else one stored at `path`
  const ownSecret = {
    shared: () => hiveNode()?.hive.membership.table.secret ?? null,
    signing: () => hiveNode()?.sessionSecrets() ?? null,
    path: `${dataDirectory}/promhive/cookie-secret`,
  }
  return openAccess(flags['web.access.file'], { clock: nodeClock(), logger, replicaLabels, ownSecret })
}
