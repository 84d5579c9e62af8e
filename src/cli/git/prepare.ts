// `promhive init --git`: gives a setup of an earlier release, or of `migrate`, the files that `init` writes now.
import { existsSync } from 'node:fs'
import { PromhiveError } from '../../core/base/errors.ts'
import { nodeHost } from '../../core/ports/node/host.ts'
import { replaceFiles } from '../../core/ports/node/files/replace-files.ts'
import { findOwnInstallation } from '../init/installation.ts'
import { finishCommand, recordFile } from '../migrate/plan.ts'
import { ServerFile } from '../notify/server-file.ts'
import { exitCodes, type ExitCode } from '../tool/check/io.ts'
import { toolPorts, type ToolIo } from '../tool/tool-io.ts'
import { exposedSecrets } from './exposed-secrets.ts'
import { ignoreChangesOf } from './private-files.ts'

export async function prepareForGit(directory: string | undefined, io: ToolIo): Promise<ExitCode> {
  const installation = findOwnInstallation(directory, io)
  // The old Alertmanager could not read the new file
  if (installation.isService && existsSync(recordFile(nodeHost(toolPorts))))
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot change the files of a migration that can be undone: ${finishCommand}`,
    )

  const { flags, env, workingDirectory } = installation
  const routes = flags['alertmanager.config.file'] === '' ? null : new ServerFile(directory, io)
  const ignoreFiles = ignoreChangesOf(installation, io)
  replaceFiles(ignoreFiles)
  const written = [...ignoreFiles.map(({ path }) => path), ...(routes?.separate() ?? [])]
  for (const path of written) io.print(`Wrote ${path}.`)
  const exitCode = written.length > ignoreFiles.length ? await routes!.activate() : exitCodes.success

  const exposed = exposedSecrets(flags, { ...io, env }, workingDirectory)
  for (const problem of exposed) io.printError(`FAILED: ${problem}`)
  if (exposed.length > 0) return exitCodes.failure
  io.print('Git will not get the secrets of this setup. Replace any that you have committed before.')
  return exitCode
}
