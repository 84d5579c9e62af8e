// The Alertmanager inside `promhive serve`. It has its own address, files and metrics, and gets alerts by function
// calls.
import type { Disk } from '../../core/ports/disk.ts'
import { receiverRoutes, type ReceiverRoute } from '../../alerting/alertmanager/receivers/addresses.ts'
import { Destinations } from '../../alerting/alertmanager/receivers/destinations.ts'
import type { Handler } from '../../web/api/edge/routes.ts'
import type { Logger } from '../../core/base/logger.ts'
import { parseAlertmanagerFlags } from '../../config/alertmanager/alertmanager-flags.ts'
import { embeddedAlertmanagerFlagTable } from '../../config/alertmanager/embedded-flags.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { printFlag } from '../../config/flag-parser.ts'
import { memoryLimit } from '../../core/ports/node/memory-limit.ts'
import type { AccessFile } from '../../web/login/access-file.ts'
import { budgetOf, type Settings } from '../prometheus/settings.ts'
import type { Alertmanager } from '../../../actors/alertmanager/alertmanager.ts'
import type { OwnAlertmanager } from '../../../actors/alertmanager/own-alertmanager.ts'
import { AlertmanagerServer, type Host } from './server.ts'
import { alertmanagerSettings } from './settings.ts'
import type { AlertmanagerTrial } from './outside.ts'

export type EmbeddedAlertmanager = Readonly<{
  start: (host: Pick<Host, 'notices' | 'store' | 'hive' | 'incidents' | 'incidentRoutes'>) => Promise<void>
  /** The interface through which the server's own rules deliver alerts. Null before the start. */
  own: () => OwnAlertmanager | null
  /** Looks up a handler of the Alertmanager's API by a key of the form `‹right› ‹method› ‹path›`; null if none. */
  handler: (key: string) => Handler | null
  /** Null before the start. */
  running: () => Alertmanager | null
  /** The servers to which the receivers connect. These are network routes, unrelated to the routes of alerts. */
  receiverRoutes: (disk: Disk) => ReceiverRoute[]
  reload: () => Promise<void>
  /** Reads only the time zone data again. */
  reloadZones: () => Promise<void>
  stop: () => Promise<void>
}>

/** Reads the configuration. @throws PromhiveError CONFIG_INVALID */
export function embeddedAlertmanager(
  { flags, features, dataDirectory }: Pick<Settings, 'flags' | 'features' | 'dataDirectory'>,
  access: AccessFile | null,
  logger: Logger,
  trial?: AlertmanagerTrial,
): EmbeddedAlertmanager {
  // Where the receivers that users save through the API may connect
  const destinations = new Destinations(flags['alertmanager.allowed-destination'].filter((text) => text !== ''))

  // Translates the server's --alertmanager.‹name› flags into the command line of a standalone Alertmanager
  const args = embeddedAlertmanagerFlagTable.flatMap((flag) => {
    const { name } = flag
    // A standalone Alertmanager does not have these two flags
    if (name === 'alertmanager.allowed-destination' || name === 'web.enable-silences') return []
    const value =
      name === 'alertmanager.storage.path' && flags[name] === '' ? `${dataDirectory}/alertmanager` : flags[name]
    const ownName = name.slice('alertmanager.'.length)
    if (typeof value === 'boolean') return value ? [`--${ownName}`] : []
    // A list is the value of a repeatable flag
    const texts = typeof value === 'object' ? value : [printFlag(flag, value)]
    return texts.map((text) => `--${ownName}=${text}`)
  })
  if (flags['config.expand-env']) args.push('--config.expand-env')
  if (flags['config.auto-reload'] || features.has('auto-reload-config'))
    args.push('--config.auto-reload', `--config.auto-reload-interval=${flags['config.auto-reload-interval']}ms`)
  args.push(`--config.fallback-path=${flags['config.fallback-path']}`)

  const parsed = parseAlertmanagerFlags(args, { name: 'alertmanager', version: '' })
  if (parsed.kind !== 'flags')
    throw new PromhiveError('CONFIG_INVALID', parsed.kind === 'problem' ? parsed.message : parsed.text)

  // By default, alerts may take up to an eighth of the memory
  const settings = alertmanagerSettings(parsed.flags, parsed.features, memoryLimit(1) / 8, budgetOf(flags).limitBytes)
  const server = new AlertmanagerServer(settings, logger, access, trial)

  return {
    // If tenants can save routes, shared routes also group alerts by the tenant label (`separatesGroups`)
    start: (host) => server.start({ ...host, destinations, separatesGroups: flags['web.enable-config-api'] }),
    own: () => server.own,
    handler: (key) => server.handler(key),
    running: () => server.alertmanager,
    receiverRoutes: (disk) =>
      server.alertmanager === null ? [] : receiverRoutes(server.alertmanager, destinations, disk),
    reload: () => server.reload(),
    reloadZones: () => server.reloadZones(),
    stop: () => server.stop(),
  }
}
