// Repeats on this node what `promhive user` has done on another. It edits only the lines of that user, so other edits
// by hand are neither lost nor spread.
import { isTokenHash, type SharedUser } from '../../../protocols/bus/shared-changes.ts'
import { readChangesFile } from '../../config/node/changes-file.ts'
import { editsOfUser, mergeUsers, missingUsers, userNamed, type UserEdits } from '../../config/shared-users.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { replaceFiles } from '../../core/ports/node/files/replace-files.ts'
import { selfScrapeUser } from '../init/password.ts'
import { oneLine } from '../tool/terminal-text.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import type { Installation } from '../init/installation.ts'
import { Logins } from '../user/logins.ts'
import { roleNames } from '../user/roles.ts'
import { findRunningServer } from '../user/running-server.ts'
import { isReadableByAll, updateRecord } from './record.ts'

/** No reason names the user, because viewers see the status of the hive. */
const refusal = (why: string): Error => new PromhiveError('BAD_REQUEST', why)

/** Throws if this node must keep its files. Resolves with whether the access file has changed. */
export async function takeUser(user: SharedUser, installation: Installation, io: ToolIo): Promise<boolean> {
  const { name } = user
  const local = readChangesFile(installation.directory).changes.users
  if (missingUsers(local, [user]).length === 0) return false
  if (name === selfScrapeUser) throw refusal("no command changes the server's own user")

  const edits = editsOfUser(local, user)
  const logins = new Logins(installation)
  if (edits.isRemoved) remove(name, logins)
  const isChangedByCommand = userNamed(local, name).password !== null
  if (edits.password !== null && isTokenHash(edits.password.hash)) setToken(name, edits.password.hash, edits, logins)
  else setPassword(name, edits, logins, { isChangedByCommand })
  await setRole(name, edits, logins, installation)

  const drafts = [logins.access, logins.web].filter(({ isEdited }) => isEdited)
  const failed = drafts.find(({ problem }) => problem !== null)
  if (failed !== undefined) throw refusal(`its ${failed.path} can only be edited by hand`)
  logins.check()

  const record = updateRecord(installation, (changes) => ({ ...changes, users: mergeUsers(changes.users, [user]) }))
  replaceFiles([...drafts.map((draft) => draft.change()), record.write])
  for (const { path } of drafts) io.print(oneLine(`Changed ${name} in ${path}.`))
  return logins.access.isEdited
}

function remove(name: string, logins: Logins): void {
  if (logins.users.includes(name) && logins.users.length === 1 && !logins.hasAccessFile)
    throw refusal('without its last user, it would admit everybody')
  logins.remove(name)
}

function setToken(name: string, sha256: string, { isAdded }: UserEdits, logins: Logins): void {
  if (!logins.hasAccessFile) throw refusal('its first token needs new flags and a restart')
  if (logins.names().includes(name)) throw refusal('it has a user with the name of a new token')
  // A new token must not bring back one that was removed by hand
  if (!isAdded && !logins.isToken(name)) throw refusal('it lacks a token that was replaced')
  logins.setToken(name, sha256)
}

function setPassword(
  name: string,
  { password, isAdded, isRemoved }: UserEdits,
  logins: Logins,
  { isChangedByCommand }: Readonly<{ isChangedByCommand: boolean }>,
): void {
  if (password === null) return
  const currentHash = isRemoved ? undefined : logins.hashOf(name)
  if (currentHash === password.hash) return

  if (!logins.hasWebFile || (logins.users.length === 0 && !logins.hasAccessFile))
    throw refusal('its first password needs new flags and a restart')
  // A new password must not bring back somebody who was removed by hand
  if (!isAdded && currentHash === undefined) throw refusal('it lacks a user whose password was changed')
  if (isAdded && currentHash !== undefined && !isChangedByCommand)
    throw refusal('it has its own user with the name of a new one, who is not overwritten')
  if (password.isSecret && isReadableByAll(logins.web.path))
    throw refusal(`every user may read its ${logins.web.path}, which would get the hash of a password`)
  logins.setHash(name, password.hash)
}

async function setRole(name: string, edits: UserEdits, logins: Logins, installation: Installation): Promise<void> {
  if (edits.role === null) return
  const role = roleNames.find((known) => known === edits.role!.name)
  if (role === undefined) throw refusal('it does not know a role of a later release')

  const isKnown = edits.isAdded || (!edits.isRemoved && (logins.names().includes(name) || logins.isToken(name)))
  if (!isKnown && !logins.hasIdentityProvider()) throw refusal('it lacks a user whose role was changed')

  // A server that was started without an access file gives every user all rights
  if (role !== 'admin') {
    const protection = (await findRunningServer(installation, logins.servesTls))?.protection ?? 'roles'
    if (!logins.hasAccessFile || protection !== 'roles') throw refusal('its first role needs new flags and a restart')
  }
  if (logins.hasAccessFile) logins.setRole(name, role)
}
