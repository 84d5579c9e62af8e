// Records the change of a command for the other nodes of a hive. The record is written together with the changed files,
// so it also spreads if the command is interrupted, or the server is stopped.
import { constants, existsSync, statSync } from 'node:fs'
import { join, relative } from 'node:path'
import { encodeChanges, type SharedChanges } from '../../../protocols/bus/shared-changes.ts'
import { serviceSecretFile, sharedMarker, targetDirectories } from '../../config/init-layout.ts'
import { readChangesFile } from '../../config/node/changes-file.ts'
import { withFiles } from '../../config/shared-changes.ts'
import { userNamed, withUserCommand, type UserCommand } from '../../config/shared-users.ts'
import { decodeText } from '../../core/base/text-file.ts'
import type { FileChange } from '../../core/ports/node/files/replace-files.ts'
import { toolPorts } from '../tool/tool-io.ts'
import { permissionsOf, type Installation } from '../init/installation.ts'

/** `write` must come after the changed files. `changes` is the part to send to the nodes. */
export type ChangeRecord = Readonly<{ write: FileChange; changes: SharedChanges }>

/** Without `isSecret`, the file must exist in its old or new state, and is secret unless all may read it. */
export type SharedWrite = FileChange & Readonly<{ isSecret?: boolean }>

/** Whether this is a node of a hive that runs NATS itself, with files that `init` or `join` has written. */
function sharesChanges({ isService, directory, flags, flagsFile }: Installation): boolean {
  if (flags['cluster.nats'] !== '' || flagsFile.bytes === null) return false
  if (isService) return flags['cluster.secret-file'] === serviceSecretFile
  // `promhive start` may have got the flags of the hive on its command line
  return flags['cluster.secret-file'] !== '' || existsSync(join(directory, targetDirectories.machines, sharedMarker))
}

export const isReadableByAll = (path: string): boolean => (statSync(path).mode & constants.S_IROTH) !== 0

export function updateRecord(
  installation: Installation,
  update: (changes: SharedChanges) => SharedChanges,
): ChangeRecord {
  const { path, bytes: before, changes: recorded } = readChangesFile(installation.directory)
  const changes = update(recorded)
  const permissions = permissionsOf(installation, { isSecret: true })
  return { write: { path, before, text: encodeChanges(changes), permissions }, changes }
}

/** Null if the installation shares nothing. */
export function recordFiles(installation: Installation, files: readonly SharedWrite[]): ChangeRecord | null {
  if (!sharesChanges(installation)) return null
  const written = files.map(({ path, before, text, isSecret }) => ({
    path: relative(installation.directory, path),
    before: before === null ? null : decodeText(before),
    text: text!,
    isSecret: isSecret ?? !isReadableByAll(path),
  }))
  const { write, changes } = updateRecord(installation, (known) => withFiles(known, written, toolPorts.clock.nowMs()))
  return { write, changes: { files: changes.files, users: [] } }
}

/** Null if the installation shares nothing. */
export function recordUser(installation: Installation, command: UserCommand): ChangeRecord | null {
  if (!sharesChanges(installation)) return null
  const { write, changes } = updateRecord(installation, ({ files, users }) => ({
    files,
    users: withUserCommand(users, command, toolPorts.clock.nowMs()),
  }))
  return { write, changes: { files: [], users: [userNamed(changes.users, command.name)] } }
}
