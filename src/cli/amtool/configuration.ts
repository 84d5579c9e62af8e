// Reads the configuration for commands that inspect one: from a file, or from a running server.
import { PromhiveError } from '../../core/base/errors.ts'
import { loadAlertmanagerConfig, parseAlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import type { AlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import { printProblem } from '../../core/schema/problem.ts'
import type { Status } from './client.ts'
import type { Session } from './session.ts'

/** @param file '' asks the server, whose answer has `<secret>` in place of secrets. */
export async function readConfiguration(file: string, session: Session): Promise<AlertmanagerConfig> {
  const { io, mode, envOf } = session
  if (file !== '' && session.hasServer) io.printError('Warning: --config.file flag overrides the --alertmanager.url.')
  if (file === '' && !session.hasServer) {
    throw new PromhiveError('BAD_REQUEST', 'You have to specify one of --config.file or --alertmanager.url flags.')
  }

  const loaded =
    file === ''
      ? await loadFromServer(session)
      : loadAlertmanagerConfig(file, { readFile: io.readFile, mode, env: envOf?.(file) })
  if (loaded.config === null) throw new PromhiveError('CONFIG_INVALID', loaded.problems.map(printProblem).join('\n'))

  for (const warning of loaded.config.variables.warnings) io.printError(`Warning: ${warning}`)
  return loaded.config
}

async function loadFromServer(session: Session) {
  const status = await session.client().get<Status>('/api/v2/status')
  return parseAlertmanagerConfig(status.config.original, 'alertmanager.yml', session.mode)
}
