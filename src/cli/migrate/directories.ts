// Chooses Promhive's data directory for `promhive migrate`, finds it again later, and sets its contents aside.
import { lstatSync, realpathSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import type { Host } from '../../core/ports/host.ts'
import { findFlagValue } from '../../config/flag-parser.ts'
import { serviceArguments } from '../init/service-arguments.ts'
import { dataDirectory } from '../init/setup.ts'
import { refusal, type Plan } from './plan.ts'

/** The prefix of the folders in which `--back` leaves Promhive's data. */
export const formerPrefix = 'former-'

/** The service's working directory, and the usual place of its data. */
export const stateDirectory = ({ root }: Host): string => root + dataDirectory

/** The path itself if it exists, and otherwise the directory in which it would be created. */
export const nearestExisting = (host: Host, path: string): string =>
  host.disk.exists(path) ? path : nearestExisting(host, dirname(path))

/** Whether two paths are on the same mount, which hard links require. They need not exist yet. */
export async function shareMount(host: Host, a: string, b: string): Promise<boolean> {
  const mountPointOf = (path: string): Promise<string> => host.mountPointOf(nearestExisting(host, path))
  return (await mountPointOf(a)) === (await mountPointOf(b))
}

/** The service has its own temporary directories, and /run does not survive a reboot. */
export const isTemporary = ({ root }: Pick<Host, 'root'>, path: string): boolean =>
  ['/tmp/', '/var/tmp/', '/run/', '/var/run/'].some((prefix) => `${path}/`.startsWith(root + prefix))

/**
 * Keeps the data on the file system that was sized for it: the usual directory if it is a mount of its own or shares
 * Prometheus' mount, and otherwise a directory beside or within Prometheus'.
 */
export async function defaultDataDirectory(host: Host, oldDirectory: string): Promise<string> {
  const usualDirectory = stateDirectory(host)
  const hasOwnDisk = !(await shareMount(host, usualDirectory, dirname(usualDirectory)))
  if (hasOwnDisk || (await shareMount(host, usualDirectory, oldDirectory))) return usualDirectory

  const realOldDirectory = realpathSync(oldDirectory)
  const isMountPoint = !(await shareMount(host, realOldDirectory, dirname(realOldDirectory)))
  // A mount point has no sibling on its file system, so use a folder within it. That folder cannot be named `promhive`,
  // which would mark Prometheus' directory as one that Promhive has run on
  return isMountPoint ? `${realOldDirectory}/promhive-data` : resolve(realOldDirectory, '../promhive')
}

/** Throws if the service could not start on this directory. */
export function checkDataDirectory(host: Host, directory: string): void {
  for (const path of [stateDirectory(host), directory])
    if (lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === false)
      throw refusal(`${path} is a symbolic link or a file. Remove it, and choose a directory with --storage.tsdb.path`)
  if (isTemporary(host, directory))
    throw refusal(`${directory} is temporary. Choose another directory with --storage.tsdb.path`)
}

/** What a server has left in a data directory. */
export const serverEntries = ({ disk }: Host, directory: string): string[] =>
  disk.list(directory).filter((name) => !name.startsWith(formerPrefix))

/**
 * Where Promhive has its data now. Its flags may have been edited since the move, and may be invalid, so they are
 * searched instead of parsed.
 */
export function promhiveDirectories(host: Host, plan: Plan): Readonly<{ samples: string; alertmanager: string }> {
  const serviceFlags = serviceArguments({ readFile: (path) => host.disk.read(host.root + path) }) ?? []
  const pathFromFlag = (flag: string, defaultPath: string): string => {
    const path = resolve(stateDirectory(host), findFlagValue(serviceFlags, flag) || defaultPath)
    return host.disk.exists(path) ? path : defaultPath
  }
  const samples = pathFromFlag('storage.tsdb.path', plan.dataDirectory)
  return { samples, alertmanager: pathFromFlag('alertmanager.storage.path', `${samples}/alertmanager`) }
}

/** A server creates the folder `promhive` in its data directory at its first start. */
export const hasPromhiveRun = (host: Host, plan: Plan): boolean =>
  host.disk.exists(`${promhiveDirectories(host, plan).samples}/promhive`)

/** Moves these entries of the data directory, in this order, to a dated folder in it. Returns that folder. */
export function setAside(host: Host, plan: Plan, names: readonly string[]): string {
  const { disk, clock } = host
  const timestamp = new Date(clock.nowMs()).toISOString().replaceAll(':', '')
  const folder = `${plan.dataDirectory}/${formerPrefix}${timestamp}`
  host.asUser(plan.account, () => {
    disk.makeDirectory(folder)
    disk.makePrivate?.(folder)
    for (const name of names) disk.rename(`${plan.dataDirectory}/${name}`, `${folder}/${name}`)
    disk.syncDirectory(plan.dataDirectory)
  })
  return folder
}
