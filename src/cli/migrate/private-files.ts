// Gives Promhive access to an alertmanager.yml that only the Alertmanager's user may read. Promhive runs as Prometheus'
// user with the groups of both services, so the Alertmanager's group gets that right until the way back.
import { realpathSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { messageOf } from '../../core/base/errors.ts'
import type { Account } from '../../core/ports/systemd.ts'
import type { Context } from './context.ts'
import type { Plan } from './plan.ts'

/** The ids of the groups `users` and `nogroup`, whose many members must not get the receivers' secrets. */
const commonGroups = [100, 65_534]
const rootUid = 0

/** Masks for the mode of a file. */
const groupAndOthersBits = 0o077
const permissionBits = 0o7777

/**
 * The file and its directory, if they are private to `owner`. Each comes with its group and mode, so that these can be
 * restored on the way back.
 */
export function privateFilesOf(configFile: string, owner: Account, reader: Account): Plan['privateFiles'] {
  const canReadAlready = reader.uid === rootUid || reader.uid === owner.uid
  if (canReadAlready || commonGroups.includes(owner.gid)) return []

  const file = realpathSync(configFile)
  return [dirname(file), file].flatMap((path) => {
    const { uid, gid, mode } = statSync(path)
    const isPrivate = uid === owner.uid && (mode & groupAndOthersBits) === 0
    return isPrivate ? [{ path, gid, mode: mode & permissionBits }] : []
  })
}

/**
 * The commands that grant the access. The unit runs them before each start, because configuration management may have
 * reset the mode. They run as the owner, who could otherwise redirect root by a symbolic link.
 */
export function grantCommands({ privateFiles, alertmanager }: Pick<Plan, 'privateFiles' | 'alertmanager'>): string[][] {
  if (alertmanager === undefined) return []
  const { uid, gid } = alertmanager.account
  const asOwner = ['setpriv', `--reuid=${uid}`, `--regid=${gid}`, '--clear-groups']
  return privateFiles.flatMap(({ path }) => [
    [...asOwner, 'chgrp', String(gid), path],
    [...asOwner, 'chmod', 'g+rX', path],
  ])
}

export async function restorePrivateFiles(context: Context, { privateFiles, alertmanager }: Plan): Promise<void> {
  if (alertmanager === undefined) return
  for (const { path, gid, mode } of privateFiles) {
    // An owner can give a file only to one of its own groups
    const account = { ...alertmanager.account, groups: [...alertmanager.account.groups, gid] }
    try {
      await context.run(['chmod', mode.toString(8), path], { account })
      await context.run(['chgrp', String(gid), path], { account })
    } catch (thrown) {
      context.print(`WARNING: ${messageOf(thrown)}`)
    }
  }
}
