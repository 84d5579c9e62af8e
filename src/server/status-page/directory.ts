// Opens a directory for the status page. Its path may come from a browser, and a web server will make it public, so it
// must have nothing to do with the server's own files.
import { realpathSync } from 'node:fs'
import { basename, dirname, isAbsolute, join, resolve } from 'node:path'
import { refusal } from '../../analysis/status-page/input.ts'
import { directoryFolder } from '../../analysis/status-page/publishing/directory.ts'
import type { Folder } from '../../analysis/status-page/publishing/stored-page.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { quote } from '../../core/model/labels.ts'
import type { Disk } from '../../core/ports/disk.ts'
import type { Settings } from '../prometheus/settings.ts'

const pathLengthMax = 1_000

export function readDirectory(given: string): string {
  if (!isAbsolute(given) || /\p{Cc}/u.test(given) || given.length > pathLengthMax)
    throw refusal(`cannot use ${quote(given.slice(0, pathLengthMax))}: give a full path, such as /var/www/status`)
  return resolve(given)
}

/** Follows links, also in a path whose last parts do not exist yet. */
function realPath(path: string): string {
  try {
    return realpathSync(path)
  } catch (thrown) {
    const { code } = thrown as NodeJS.ErrnoException
    if (code !== 'ENOENT' && code !== 'EACCES') throw thrown
    return join(realPath(dirname(path)), basename(path))
  }
}

/** The directories from which the server reads, or in which it stores, with a name for each. */
function ownDirectories({ flags, dataDirectory, configFile }: Settings): (readonly [name: string, path: string])[] {
  const parentOf = (file: string): string => (file === '' ? '' : dirname(file))
  const directories = [
    ['data', dataDirectory],
    ['data', flags['alertmanager.storage.path']],
    ['configuration', parentOf(configFile)],
    ['configuration', parentOf(flags['alertmanager.config.file'])],
    ['configuration', flags['config.fallback-path']],
    ['dashboards', flags['web.dashboards']],
    ['console templates', flags['web.console.templates']],
    ['console templates', flags['web.console.libraries']],
    ['user assets', flags['web.user-assets']],
  ] as const
  return directories.filter(([, path]) => path !== '')
}

const isWithin = (path: string, directory: string): boolean => join(path, '/').startsWith(join(directory, '/'))

/** @param node this node's number in its hive. */
export function openDirectory(path: string, settings: Settings, disk: Disk, node: number): Folder {
  const real = realPath(path)
  for (const [name, given] of ownDirectories(settings)) {
    const own = realPath(resolve(given))
    // A configuration file in a container may be in the root directory
    if ((isWithin(real, own) && own !== '/') || isWithin(own, real))
      throw refusal(`cannot use ${path}: the server has its ${name} there. Choose a place such as /var/www/status`)
  }

  const folder = directoryFolder(disk, path, String(node))
  return { ...folder, write: (file) => folder.write(file).catch((thrown: unknown) => explain(thrown, path)) }
}

function explain(thrown: unknown, path: string): never {
  const errno = thrown instanceof PromhiveError ? thrown.detail['errno'] : undefined
  const command = `sudo promhive status-page publish --directory=${path}`
  const reasons: Readonly<Record<string, string>> = {
    EACCES: `the server may not write there. For the service, \`${command}\` creates a new directory that it may`,
    EROFS:
      'it is read-only for the server. The service can write below /var/www, if that existed at its start: ' +
      '`sudo systemctl restart promhive`. For other places, give its unit ReadWritePaths=',
  }
  throw refusal(`cannot write to ${path}: ${reasons[String(errno)] ?? messageOf(thrown)}`)
}
