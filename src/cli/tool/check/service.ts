// `check service`: loads flags and files as `promhive serve` would. `systemctl reload` and an upgrade of the package
// also run this.
import { spawnSync } from 'node:child_process'
import { statSync } from 'node:fs'
import { PromhiveError } from '../../../base/errors.ts'
import { parseServeFlags, unsupportedFlags } from '../../../config/serve-flags.ts'
import { checkAlertmanagerFiles } from '../../../server/alertmanager/config-file.ts'
import { checkHistory } from '../../../server/history.ts'
import { loadUsable } from '../../../server/prometheus/configuration.ts'
import { actedOnFlags, checkHiveMode, checkPartsRun, settingsOf } from '../../../server/prometheus/settings.ts'
import { serviceArguments, serviceVariables } from '../../init/local-service.ts'
import { dataDirectory, flagsFile } from '../../init/setup.ts'
import { checkAccess } from '../access.ts'
import type { CheckIo, ExitCode } from './io.ts'
import { checkWebConfig } from './web-config.ts'

/**
 * @param given flags of `promhive serve`. If there are none, those of the service are used, and this process takes on
 * its user.
 */
export function checkService(given: readonly string[], io: CheckIo): ExitCode {
  const parsed = parseServeFlags(given.length > 0 ? given : enterService(io), {
    program: 'promhive serve',
    version: '',
  })
  if (parsed.kind !== 'flags')
    throw new PromhiveError('CONFIG_INVALID', parsed.kind === 'problem' ? parsed.message : parsed.text)
  const refused = unsupportedFlags(parsed, actedOnFlags)
  if (refused.length > 0) throw new PromhiveError('CONFIG_INVALID', refused.join('\n'))

  const settings = settingsOf(parsed)
  const { flags } = settings
  checkPartsRun(settings)
  checkHiveMode(settings)
  if (settings.hasHistory) checkHistory(settings, { read: io.readFile })

  const report = (file: string, { warnings }: Readonly<{ warnings: readonly string[] }>): void => {
    for (const warning of warnings) io.printError(`WARNING: ${warning}`)
    io.printError(`${file} SUCCESS`)
  }
  const named = (...paths: string[]): string[] => [...new Set(paths)].filter((path) => path !== '')
  report(settings.configFile, loadUsable(settings, io))
  for (const file of named(flags['alertmanager.config.file'])) report(file, checkAlertmanagerFiles(flags, io))

  const webFiles = named(
    flags['web.config.file'],
    flags['alertmanager.web.config.file'],
    flags['pushgateway.web.config.file'],
  )
  // Success is 0, so this returns the exit code of the first check that fails
  return checkWebConfig(webFiles, io) || checkAccess(named(flags['web.access.file']), io)
}

/**
 * Returns the flags of the service, and takes on its variables, directory and user: root could read files that the
 * service cannot.
 */
function enterService(io: CheckIo): string[] {
  if (process.getuid?.() !== 0)
    throw new PromhiveError('BAD_REQUEST', 'cannot check the service: run this command with sudo')
  const words = serviceArguments(io)
  if (words === null)
    throw new PromhiveError('NOT_FOUND', `cannot find ARGS in ${flagsFile}: run \`promhive init --service\` first`)
  Object.assign(process.env, Object.fromEntries(serviceVariables(io)))

  const { uid, gid } = statSync(dataDirectory)
  process.chdir(dataDirectory)
  // Node's type declarations lack this function
  const { initgroups } = process as unknown as { initgroups: (uid: number, gid: number) => void }
  initgroups(uid, gid)
  // After `promhive migrate`, the unit adds the groups of the former Alertmanager
  const { stdout } = spawnSync('systemctl', ['show', '--value', '--property=SupplementaryGroups', 'promhive'], {
    encoding: 'utf8',
  })
  const unitGroups = (stdout?.match(/\S+/g) ?? []).map((group) => (/^\d+$/.test(group) ? Number(group) : group))
  process.setgid!(gid)
  process.setgroups!([...process.getgroups!(), ...unitGroups])
  process.setuid!(uid)
  return words
}
