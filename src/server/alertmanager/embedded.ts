// The Alertmanager inside `promhive serve`. It has its own address, files and metrics, and gets alerts by function
// calls.
import type { Disk } from '../../core/ports/disk.ts'
import {
  receiverRoutes,
  untestableIntegrations,
  type ReceiverRoute,
  type UntestableIntegration,
} from '../../alerting/alertmanager/receivers/addresses.ts'
import { Destinations } from '../../alerting/alertmanager/receivers/destinations.ts'
import type { Handler } from '../../web/api/edge/routes.ts'
import type { Logger } from '../../core/base/logger.ts'
import { parseAlertmanagerFlags } from '../../config/alertmanager/alertmanager-flags.ts'
import { embeddedAlertmanagerFlagTable } from '../../config/alertmanager/embedded-flags.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { printFlag } from '../../config/flag-parser.ts'
import { memoryLimit } from '../../core/ports/node/memory-limit.ts'
import type { AccessFile } from '../../web/login/access-file.ts'
import { appliesAccessFile } from '../embedded-listeners.ts'
import { ownNamesOf } from '../loopback-only.ts'
import { budgetOf, type Settings } from '../prometheus/settings.ts'
import type { Alertmanager } from '../../../actors/alertmanager/alertmanager.ts'
import type { OwnAlertmanager } from '../../../actors/alertmanager/own-alertmanager.ts'
import type { AppliedFiles } from './applied-files.ts'
import { AlertmanagerServer, type Host } from './server.ts'
import { alertmanagerSettings } from './settings.ts'
import type { AlertmanagerTrial } from './outside.ts'

type ServerSettings = Pick<Settings, 'flags' | 'features' | 'dataDirectory'>

export type EmbeddedAlertmanager = Readonly<{
  start: (host: Pick<Host, 'notices' | 'store' | 'hive' | 'incidents' | 'incidentRoutes' | 'onWrite'>) => Promise<void>
  /** The interface through which the server's own rules deliver alerts. Null before the start. */
  own: () => OwnAlertmanager | null
  /**
   * Looks up a handler of the Alertmanager's API; null if there is none.
   * @param key the access right that the route needs, its HTTP method and its path, separated by spaces.
   */
  handler: (key: string) => Handler | null
  /** Null before the start. */
  running: () => Alertmanager | null
  silences: () => AlertmanagerServer['silences']
  /** The servers to which the receivers connect. These are network routes, unrelated to the routes of alerts. */
  receiverRoutes: (disk: Disk) => ReceiverRoute[]
  untestableIntegrations: (disk: Disk) => UntestableIntegration[]
  /** Null before the start. */
  appliedFiles: () => AppliedFiles | null
  reload: () => Promise<void>
  /** With --config.auto-reload, reloads soon if the files have changed. */
  checkFiles: () => void
  /** Reads only the time zone data again. */
  reloadZones: () => Promise<void>
  stop: () => Promise<void>
}>

/** By default, alerts may take up to this share of the memory. */
const alertsMemoryShare = 1 / 8

/**
 * Reads the configuration.
 * @param trial set by `promhive try`, in which nobody is notified.
 * @throws PromhiveError CONFIG_INVALID
 */
export function embeddedAlertmanager(
  { flags, features, dataDirectory }: ServerSettings,
  access: AccessFile | null,
  logger: Logger,
  trial?: AlertmanagerTrial,
): EmbeddedAlertmanager {
  // Where the receivers that users save through the API may connect
  const destinations = new Destinations(flags['alertmanager.allowed-destination'].filter((text) => text !== ''))

  const args = standaloneArguments({ flags, features, dataDirectory })
  const parsed = parseAlertmanagerFlags(args, { name: 'alertmanager', version: '' })
  if (parsed.kind !== 'flags')
    throw new PromhiveError('CONFIG_INVALID', parsed.kind === 'problem' ? parsed.message : parsed.text)

  const shareOfMachine = 1
  const alertsBytes = memoryLimit(shareOfMachine) * alertsMemoryShare
  const settings = alertmanagerSettings(parsed.flags, parsed.features, alertsBytes, budgetOf(flags).limitBytes)
  const server = new AlertmanagerServer(settings, logger, access, trial)

  return {
    start: (host) =>
      server.start({
        ...host,
        destinations,
        appliesAccessFile: appliesAccessFile('alertmanager', flags),
        ownNames: ownNamesOf(flags, 'alertmanager.'),
      }),
    own: () => server.own,
    handler: (key) => server.handler(key),
    running: () => server.alertmanager,
    silences: () => server.silences,
    receiverRoutes: (disk) =>
      server.alertmanager === null ? [] : receiverRoutes(server.alertmanager, destinations, disk),
    untestableIntegrations: (disk) =>
      server.alertmanager === null ? [] : untestableIntegrations(server.alertmanager.config, disk),
    appliedFiles: () => server.appliedFiles,
    reload: () => server.reload(),
    checkFiles: () => server.checkFiles(),
    reloadZones: () => server.reloadZones(),
    stop: () => server.stop(),
  }
}

/** Translates the server's flags, mostly --alertmanager.‹name›, into the command line of a standalone Alertmanager. */
function standaloneArguments({ flags, features, dataDirectory }: ServerSettings): string[] {
  const args = embeddedAlertmanagerFlagTable.flatMap((flag) => {
    const { name } = flag
    // A standalone Alertmanager does not have these two flags
    if (name === 'alertmanager.allowed-destination' || name === 'web.enable-silences') return []

    const needsDefaultPath = name === 'alertmanager.storage.path' && flags[name] === ''
    const value = needsDefaultPath ? `${dataDirectory}/alertmanager` : flags[name]
    const standaloneName = name.slice('alertmanager.'.length)
    if (typeof value === 'boolean') return value ? [`--${standaloneName}`] : []

    // The value of a repeatable flag is a list
    const texts = typeof value === 'object' ? value : [printFlag(flag, value)]
    return texts.map((text) => `--${standaloneName}=${text}`)
  })

  if (flags['config.expand-env']) args.push('--config.expand-env')
  if (flags['config.auto-reload'] || features.has('auto-reload-config'))
    args.push('--config.auto-reload', `--config.auto-reload-interval=${flags['config.auto-reload-interval']}ms`)
  args.push(`--config.fallback-path=${flags['config.fallback-path']}`)
  return args
}
