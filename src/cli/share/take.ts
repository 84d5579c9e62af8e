// `promhive tool take-changes`: applies the changes that this machine's node has received from another one.
//
// For a service, this runs as root on a file that the service has written. So it changes only what the commands
// themselves change. Its problems appear in the status of the hive, and must not quote a file.
import { closeSync, constants, fchmodSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { decodeChanges, type SharedChanges, type TakenChanges } from '../../../protocols/bus/shared-changes.ts'
import { resultSuffix } from '../../config/init-layout.ts'
import { readChangesFile } from '../../config/node/changes-file.ts'
import { digestOfChanges } from '../../config/shared-changes.ts'
import { stepsOfUser } from '../../config/shared-users.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { unlessAbsent } from '../../core/base/file-errors.ts'
import { checkEveryMs as accessFileDelayMs } from '../../web/login/access-file.ts'
import { exitCodes, type ExitCode } from '../tool/check/io.ts'
import { sleep, type ToolIo } from '../tool/tool-io.ts'
import { findOwnInstallation, type Installation } from '../init/installation.ts'
import { takeFiles } from './take-files.ts'
import { takeUser } from './take-user.ts'

export async function takeChanges(path: string, directory: string | undefined, io: ToolIo): Promise<ExitCode> {
  const changes = consume(path)
  if (changes === null) return exitCodes.success

  // A part that is refused must not hold back the others
  const problems = new Set<string>()
  const attempt = async (take: (installation: Installation) => Promise<void> | void): Promise<void> => {
    try {
      await take(findOwnInstallation(directory, io))
    } catch (thrown) {
      const quotesFile = thrown instanceof PromhiveError && thrown.code === 'CONFIG_INVALID'
      problems.add(quotesFile ? 'one of its files is invalid, or would be with the change' : messageOf(thrown))
    }
  }
  await attempt((installation) => takeFiles(changes, installation, io))

  let hasNewRights = false
  for (const user of changes.users)
    await attempt(async (installation) => {
      for (const step of stepsOfUser(readChangesFile(installation.directory).changes.users, user))
        if (await takeUser(step, installation, io)) hasNewRights = true
    })
  // The result says that the changes are in force
  if (hasNewRights) await sleep(accessFileDelayMs)

  for (const problem of problems) io.printError(`This node has not taken a change: ${problem}`)
  writeResult(path + resultSuffix, { digest: digestOfChanges(changes), problems: [...problems] })
  return exitCodes.success
}

/** Removes the file, because systemd runs this command for as long as it exists. Null if it is already gone. */
function consume(path: string): SharedChanges | null {
  const file = unlessAbsent(() => openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK))
  if (file === null) return null
  try {
    rmSync(path, { force: true })
    return decodeChanges(readFileSync(file, 'utf8'), path)
  } finally {
    closeSync(file)
  }
}

function writeResult(path: string, result: TakenChanges): void {
  rmSync(path, { force: true })
  // 'wx' follows no symbolic link
  const file = openSync(path, 'wx')
  try {
    fchmodSync(file, 0o644)
    writeFileSync(file, `${JSON.stringify(result)}\n`)
  } finally {
    closeSync(file)
  }
}
