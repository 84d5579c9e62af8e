// The choices of `promhive init`, and the command line of the server that follows from them.
import { join } from 'node:path'
import { isLoopback } from '../../core/model/net/address.ts'
import { defaultBlackboxAddress } from '../../server/targets/jobs.ts'
import {
  accessFileName,
  serviceDirectory,
  targetDirectories,
  variablesFileName,
  webFileName,
} from '../../config/init-layout.ts'
import { pathPrefixOf, reachableAddress, browserUrlOf } from './addresses.ts'
import { retryFlag } from './alertmanager-file.ts'
import type { Destination } from './destinations.ts'
import type { Exporter } from './exporters.ts'

export { defaultBlackboxAddress, serviceDirectory }
/** The systemd environment file whose variable ARGS has the flags of the service. */
export const flagsFile = `${serviceDirectory}/promhive.env`
/** For secrets: this file is private. `flagsFile` is readable by all, so that every user's tools find the service. */
export const variablesFile = `${serviceDirectory}/${variablesFileName}`
/** The service's directories with the target files of `promhive add`. */
export const targetPaths = Object.values(targetDirectories).map((path) => join(serviceDirectory, path))
export const dataDirectory = '/var/lib/promhive'
/** The settings that `promhive migrate` adds to the service's unit. */
export const migrationDropInFile = '/etc/systemd/system/promhive.service.d/migration.conf'
/** The PATH that systemd gives a service. */
export const serviceSearchPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'

export type Setup = Readonly<{
  /** True for a systemd service, and false for a directory in which `promhive start` runs. */
  isService: boolean
  /** In Promhive's image, the volume that has both the data and that directory. */
  volume: string | undefined
  /** Replaces the loopback address in the label `instance`, so that notifications name this machine. */
  machineName: string | null
  exporters: readonly Exporter[]
  destinations: readonly Destination[]
  /** Gets a request every minute while alerting works. */
  heartbeatUrl: string | null
  heartbeatProxyUrl: string | null
  /** The interval of scrapes and rule evaluations. */
  intervalMs: number
  /** Thresholds of the built-in rules. */
  diskPercent: number
  downAfterMs: number
  /** Null leaves it to the server's flags. */
  retentionMs: number | null
  /** The password of the user admin; null if the server needs no login. */
  password: string | null
  /** Where the server and its Alertmanager listen. */
  address: string
  alertmanagerAddress: string
  /** The blackbox exporter that probes web sites; null if the server checks them itself. */
  blackboxAddress: string | null
  externalUrl: string
}>

/** The flags of `promhive serve`, in groups that fit on a line. */
export function serveFlags(
  { isService, volume, address, alertmanagerAddress, externalUrl, password }: Setup,
  directory: string,
): string[][] {
  const inDirectory = (name: string): string => join(directory, name)
  const hasPassword = password !== null

  // The server's web pages may make changes, such as silences, only with a password or on loopback. Otherwise the links
  // in notifications lead to the Alertmanager's own address instead
  const allowsSilences = hasPassword || (isLoopback(address) && isLoopback(`${new URL(externalUrl).hostname}:`))
  const alertmanagerUrl = allowsSilences ? externalUrl : browserUrlOf(alertmanagerAddress) + pathPrefixOf(externalUrl)

  const groups = [
    [
      `--config.file=${inDirectory('prometheus.yml')}`,
      '--config.auto-reload',
      `--alertmanager.config.file=${inDirectory('alertmanager.yml')}`,
    ],
    [
      `--web.listen-address=${address}`,
      `--web.external-url=${externalUrl}`,
      ...(allowsSilences ? ['--web.enable-silences', '--web.enable-target-editing'] : []),
    ],
    [`--alertmanager.web.listen-address=${alertmanagerAddress}`, `--alertmanager.web.external-url=${alertmanagerUrl}`],
    ['--alertmanager.silences.send-resolved', retryFlag],
    ['--storage.keep-availability', '--storage.dense-if-new'],
  ]

  if (hasPassword)
    groups.push([`--web.config.file=${inDirectory(webFileName)}`, `--web.access.file=${inDirectory(accessFileName)}`])
  // The health checks of a container have no password
  if (volume !== undefined) groups.push([`--storage.tsdb.path=${volume}`, '--web.open-probes'])

  const isInstalled = isService || volume !== undefined
  if (isInstalled && hasPassword)
    groups.push(['--web.enable-admin-api', '--web.enable-config-api', '--web.enable-dashboard-editing'])
  if (!isInstalled && allowsSilences) groups.push(['--web.enable-dashboard-editing'])
  return groups
}

/** Where programs on this machine reach the server. */
export const localUrl = ({ address, externalUrl }: Setup): string =>
  `http://${reachableAddress(address)}${pathPrefixOf(externalUrl)}`
