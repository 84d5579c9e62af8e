// Makes sure that a server uses what `promhive add` or `remove` has changed, or says how. A check that no server has
// loaded would notify nobody.
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { sharedMarker, targetDirectories } from '../../config/init-layout.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { unitProperty } from '../init/service-environment.ts'
import { run } from '../init/service.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import { pathOf, type Installation } from '../init/installation.ts'

/**
 * To be called after a change of prometheus.yml or of rules. The server watches the files of targets by itself.
 * @param manualAdvice is printed if the user has to reload the server.
 */
export function reloadServer({ flags, isService }: Installation, io: ToolIo, manualAdvice: string): void {
  if (flags['config.auto-reload']) return io.print('The server reads these changes within 30 seconds.')
  if (!isService || unitProperty('ActiveState') !== 'active') return io.print(manualAdvice)

  try {
    run(['systemctl', 'reload', 'promhive'])
  } catch (thrown) {
    const advice = 'The files are written, but the check may not run. To see why: sudo promhive check'
    throw new PromhiveError('UNAVAILABLE', `${messageOf(thrown)}\n${advice}`)
  }
  io.print('Reloaded the service.')
}

/** The nodes of a hive share only the files of targets, and only in a directory that `promhive init` has written. */
export function hiveAdvice(installation: Installation, changed: 'targets' | 'configuration'): string[] {
  const { flags, isService } = installation
  const configFile = pathOf(installation, flags['config.file'])
  const sharesTargets = existsSync(join(dirname(configFile), targetDirectories.machines, sharedMarker))
  const hasExternalNats = flags['cluster.nats'].length > 0
  const isNode = sharesTargets || flags['cluster.secret-file'] !== '' || hasExternalNats
  if (!isNode || (sharesTargets && changed === 'targets')) return []

  const step =
    isService && !hasExternalNats
      ? 'run `sudo promhive cluster pull THIS-NODE` on each of the others'
      : 'copy the changed files to each of the others, and reload it'
  return [`Only this node of the hive has the change, until you ${step}.`]
}
