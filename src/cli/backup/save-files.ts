// Copies the files of an installation's directory into a backup, and finds those that the backup will lack.
//
// No list of names decides what belongs to an installation: all is taken, except data directories and backups. But
// `init` may have run in a home directory. So of what the configuration does not use, hidden folders and large entries
// are left out too.
import { hash } from 'node:crypto'
import * as fs from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { namedPaths, pathsToRead } from '../../config/node/named-paths.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { isDenied, unlessAbsent, unlessUnusable } from '../../core/base/file-errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { makeDurableDirectory, replaceFile } from '../../core/ports/disk.ts'
import { hasBackupMark, incompleteFolder } from '../../storage/data-directory/backup-mark.ts'
import { blockNames } from '../../storage/tsdb/block/directory.ts'
import { migrationDropInFile } from '../init/setup.ts'
import { startFileText } from '../init/start-file.ts'
import { toolPorts, type ToolIo } from '../tool/tool-io.ts'
import type { Installation } from '../init/installation.ts'
import { filesDirectory, isWithin, writeManifest, type Entry } from './manifest.ts'

const { disk } = toolPorts
const unusedBytesMax = 16 << 20
/** What an entry counts at least, so that the limit also bounds their number. */
const entryBytesMin = 16 << 10
const unitSettingsDirectory = dirname(migrationDropInFile)
/** Those of a node. A backup is restored as a single server. */
const hiveUnitSettings = ['hive.conf', 'changes.conf']

type Found = Readonly<{ path: string; stat: fs.Stats }>

/** Returns a line for each thing that the backup lacks. */
export function saveFiles(installation: Installation, dataDirectory: string, backup: string, io: ToolIo): string[] {
  const { directory, isService, args, flags, flagsFile } = installation
  const named = namedPaths(flags, io, installation.env, installation.workingDirectory)
  const usedPaths = pathsToRead(named, io).filter((path) => fs.existsSync(path))
  const omissions: string[] = []

  const found: Found[] = []
  for (const name of fs.readdirSync(directory).sort()) {
    const path = join(directory, name)
    // The history in git is no part of the installation, so its absence needs no remark
    if (path === flagsFile.path || name === '.git') continue
    const isUsed = [...usedPaths, ...named.globs].some((used) => isWithin(used, path))
    const contents = isUsed ? [...walk(path, dataDirectory)] : unusedContents(path, dataDirectory)
    if (contents === null) omissions.push(`${path}, which the configuration does not name`)
    for (const one of contents ?? []) found.push(one)
  }

  makeDurableDirectory(disk, filesDirectory(backup))
  const entries = found.flatMap((one) => saveEntry(one, installation, backup) ?? [])

  // A link may lead a path out of the directory. One that leads into it is not saved, so that path is missing too
  const realDirectory = fs.realpathSync(directory)
  const savedPaths = new Set(entries.map(({ path }) => join(realDirectory, path)))
  const outside = usedPaths
    .filter((path) => !isWithin(path, directory) || !savedPaths.has(fs.realpathSync(path)))
    .map((path) => (isWithin(path, directory) ? fs.realpathSync(path) : path))
  const flagsText = flagsFile.bytes === null ? startFileText(args) : decodeText(flagsFile.bytes)
  const flagsMode = flagsFile.bytes === null ? 0o644 : modeOf(fs.statSync(flagsFile.path), directory)
  const server = { isService, directory, dataDirectory, args: [...args], flagsText, flagsMode }
  writeManifest(disk, backup, { ...server, entries, outside })

  for (const path of outside) omissions.push(`${path}, which the server needs`)
  if (flags['objstore.config-file'] !== '' || flags['objstore.config'] !== '')
    omissions.push('the samples that only the bucket has')
  if (isService)
    for (const name of disk.list(unitSettingsDirectory).filter((file) => !hiveUnitSettings.includes(file)))
      omissions.push(`${unitSettingsDirectory}/${name}, which changes the unit`)
  if (!isService && flags['config.expand-env']) omissions.push('the environment variables for --config.expand-env')
  return omissions
}

/** A path, and all below it except data. Links are not followed: a service could point one at a file of root. */
function* walk(path: string, dataDirectory: string): Iterable<Found> {
  const stat = fs.lstatSync(path, { throwIfNoEntry: false })
  if (stat === undefined || path === dataDirectory) return
  if (stat.isFile() || stat.isSymbolicLink()) yield { path, stat }
  if (!stat.isDirectory() || hasData(path)) return

  yield { path, stat }
  for (const name of fs.readdirSync(path).sort()) yield* walk(join(path, name), dataDirectory)
}

/** Whether this is a backup, even an unfinished one, or a data directory. */
function hasData(directory: string): boolean {
  const signs = [incompleteFolder, 'promhive/layout.json']
  if (hasBackupMark(disk, directory) || signs.some((name) => fs.existsSync(join(directory, name)))) return true
  return blockNames(disk, directory).length > 0
}

/** Null if the path is left out, because it is a hidden folder, too large or unreadable. */
function unusedContents(path: string, dataDirectory: string): Found[] | null {
  const isHiddenFolder = /\/\.[^/]+$/.test(path) && unlessAbsent(() => fs.lstatSync(path))?.isDirectory() === true
  if (isHiddenFolder) return null

  return unlessUnusable(() => {
    const contents: Found[] = []
    let bytes = 0
    for (const found of walk(path, dataDirectory)) {
      bytes += Math.max(entryBytesMin, found.stat.size)
      if (bytes > unusedBytesMax) return null
      if (found.stat.isFile()) fs.accessSync(found.path, fs.constants.R_OK)
      contents.push(found)
    }
    return contents
  })
}

/** Null if the file has been removed meanwhile. */
function saveEntry({ path, stat }: Found, { directory, isService }: Installation, backup: string): Entry | null {
  const relativePath = relative(directory, path)
  const copy = join(filesDirectory(backup), relativePath)
  const common = { path: relativePath, mode: modeOf(stat, directory), isOfService: isService && stat.uid !== 0 }
  if (stat.isSymbolicLink()) return { ...common, kind: 'link', content: targetOf(path, directory) }
  if (stat.isDirectory()) {
    makeDurableDirectory(disk, copy)
    return { ...common, kind: 'directory', content: '' }
  }

  const bytes = readFile(path)
  if (bytes === null) return null
  replaceFile(disk, copy, bytes, `${filesDirectory(backup)}.tmp`)
  return { ...common, kind: 'file', content: hash('sha256', bytes) }
}

/** A restore takes `..` from the directory's name. If that name has a link, `..` really leads elsewhere. */
function targetOf(link: string, directory: string): string {
  const target = fs.readlinkSync(link)
  const namedTarget = resolve(dirname(link), target)
  const realTarget = resolve(fs.realpathSync(dirname(link)), target)
  return isWithin(namedTarget, directory) || namedTarget === realTarget ? target : realTarget
}

/** A restore may write to a directory that all can enter, so the entries inherit the protection of this one. */
function modeOf({ mode }: fs.Stats, directory: string): number {
  const directoryMode = fs.statSync(directory).mode
  const groupBits = directoryMode & fs.constants.S_IXGRP ? 0o070 : 0
  const othersBits = directoryMode & fs.constants.S_IXOTH ? 0o007 : 0
  return mode & (0o700 | groupBits | othersBits)
}

function readFile(path: string): Buffer | null {
  const { O_RDONLY, O_NOFOLLOW, O_NONBLOCK } = fs.constants
  let descriptor: number | null
  try {
    descriptor = unlessAbsent(() => fs.openSync(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK))
  } catch (thrown) {
    if (!isDenied(thrown)) throw thrown
    throw new PromhiveError('BAD_REQUEST', `cannot back up ${path}: run this command as its owner`, {}, thrown)
  }
  if (descriptor === null) return null
  try {
    return fs.readFileSync(descriptor)
  } finally {
    fs.closeSync(descriptor)
  }
}
