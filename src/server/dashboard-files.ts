// Lists and reads the files of dashboards: those below --web.dashboards, and those that users have saved in the data
// directory. Mounted ConfigMaps consist of symbolic links, so links are followed, but only within the directory.
import { isUtf8 } from 'node:buffer'
import { accessSync, constants, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { isShortage, unlessUnusable } from '../core/base/file-errors.ts'
import { pathExists } from '../core/ports/node/exists.ts'
import type { DashboardFiles } from '../web/dashboards/library.ts'
import { isForeignFile } from '../core/ports/foreign-files.ts'
import { readBelow } from './assets.ts'
import { documentKinds } from '../config/saved/kinds.ts'
import { decodeUtf16 } from '../core/base/text-file.ts'

const depthMax = 8
/** Paths are relative to the directory of dashboards, so this is the directory itself. */
const rootPath = ''

/** Decodes UTF-16 or UTF-8. Invalid bytes become replacement characters, which `encodingProblem` then reports. */
export function decodeDashboardFile(bytes: Uint8Array): string {
  return decodeUtf16(bytes) ?? new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes)
}

/** Null if no directory was given. */
export function dashboardFiles(directory: string): DashboardFiles | null {
  if (directory === '') return null
  return {
    name: '--web.dashboards',
    list: () => filesBelow(directory, rootPath),
    read: (path) => {
      const bytes = readBelow(directory, path)
      return bytes === null ? null : decodeDashboardFile(bytes)
    },
    whyReadOnly: (path) => whyReadOnly(directory, path),
  }
}

export const savedDirectory = (dataDirectory: string): string =>
  `${dataDirectory}/${documentKinds.sharedDashboards.directory}`

/** The directory is created by the first save. */
export function savedFiles(directory: string): DashboardFiles {
  const files = dashboardFiles(directory)!
  return {
    ...files,
    name: 'saved dashboards',
    prefix: '‹data directory›/dashboards/',
    list: () => (pathExists(directory) ? files.list() : []),
  }
}

/** Why a dashboard cannot be saved to this file, or into this directory; null if it can. */
function whyReadOnly(directory: string, path: string): string | null {
  try {
    const file = join(realpathSync(directory), path)
    if (realpathSync(file) !== file) return 'its file is a link, as in a mounted ConfigMap'
    accessSync(file, constants.W_OK)
    if (statSync(file).isDirectory()) return null

    accessSync(dirname(file), constants.W_OK)
    // Saving would replace the invalid bytes
    return isUtf8(readFileSync(file)) ? null : 'its file is not in UTF-8'
  } catch (thrown) {
    // A temporary error, such as too many open files, says nothing about the file
    if (isShortage(thrown)) throw thrown
    return 'the server may not write its file'
  }
}

function filesBelow(directory: string, folder: string, depth = 0): ReturnType<DashboardFiles['list']> {
  const names = readdirSync(join(directory, folder)).toSorted()
  return names.flatMap((name) => {
    // Kubernetes stores the versions of a ConfigMap in hidden directories. The visible names link to their files
    if (name.startsWith('.')) return []
    // Skips the files that operating systems and file managers leave behind
    if (isForeignFile(name)) return []

    const path = folder === rootPath ? name : `${folder}/${name}`
    const files = unlessUnusable(() => {
      const stat = statSync(join(directory, path))
      if (stat.isDirectory()) return depth < depthMax ? filesBelow(directory, path, depth + 1) : []
      if (!/\.(json|ya?ml)$/i.test(name)) return []

      // Changes whenever the file is written or replaced
      const version = `${stat.ino} ${stat.mtimeMs} ${stat.ctimeMs}`
      return [{ path, sizeBytes: stat.size, version }]
    })
    return files ?? []
  })
}
