// Decides which files a restore writes. They are those of the backup, except for what depends on the place:
// - Paths into the old directory lead into the new one, in flags and in YAML files. Links out of it keep
//   their targets.
// - The data goes to the place that the new installation can write, with that of the Alertmanager and Pushgateway.
// - A node becomes a single server, because the backup has the data of the whole hive.
import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { basename, dirname, isAbsolute, join, relative, resolve } from 'node:path'
import {
  formerNamesMarker,
  serviceSecretFile,
  sharedChangesFile,
  sharedMarker,
  startFile,
  targetDirectories,
} from '../../config/init-layout.ts'
import { pathFlags } from '../../config/node/named-paths.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { unlessAbsent } from '../../core/base/file-errors.ts'
import { isInHive } from '../../server/prometheus/settings.ts'
import { dataDirectory as serviceDataDirectory, flagsFile } from '../init/setup.ts'
import { flagName, startFileText } from '../init/start-file.ts'
import { argumentsText } from '../init/systemd-words.ts'
import { joinFlagValues, parseServiceFlags, withArguments } from '../join/service-flags.ts'
import { filesDirectory, isWithin, type Entry, type Manifest } from './manifest.ts'

export type Place = Readonly<{ directory: string; isService: boolean }>

/** `path` is absolute. `content` has the bytes of a file, or the target of a link. */
export type PlannedFile = Omit<Entry, 'content'> & Readonly<{ content: Buffer }>

export type RestorePlan = Readonly<{
  dataDirectory: string
  args: readonly string[]
  /** In the order of writing. The file with the flags is the last, because no server starts without it. */
  files: readonly PlannedFile[]
  wasNode: boolean
}>

const dataFlag = 'storage.tsdb.path'
const defaultDataFolder = 'data'
/** A backup has the files that these name at their default places. */
const stateFlags = ['alertmanager.storage.path', 'pushgateway.persistence.file']
const hiveFiles = [basename(serviceSecretFile), sharedChangesFile, 'rules/hive.yml']
const hiveMarkers = [sharedMarker, formerNamesMarker]

/** Throws if a file of the backup is damaged. */
export function planRestore(backup: string, manifest: Manifest, place: Place): RestorePlan {
  const wasNode = isInHive(parseServiceFlags(manifest.args, backup))
  const dataDirectory = dataDirectoryFor(manifest, place)
  const args = relocatedArgs(manifest, place, dataDirectory)

  const isOfHive = ({ path }: Entry): boolean => hiveFiles.includes(path) || hiveMarkers.includes(basename(path))
  const entries = manifest.entries.filter((entry) => !wasNode || !isOfHive(entry))
  const files = entries.map((entry) => ({
    ...entry,
    path: join(place.directory, entry.path),
    mode: modeFor(entry, manifest, place),
    content: relocatedContent(entry, readContent(backup, entry), manifest, place),
  }))
  return { dataDirectory, args, files: [...files, flagsFileFor(manifest, place, args)], wasNode }
}

function dataDirectoryFor(manifest: Manifest, { directory, isService }: Place): string {
  if (isService) return serviceDataDirectory
  if (isWithin(manifest.dataDirectory, manifest.directory))
    return join(directory, relative(manifest.directory, manifest.dataDirectory))
  // A copy at another path must not take the volume of the original
  return directory === manifest.directory ? manifest.dataDirectory : join(directory, defaultDataFolder)
}

function relocatedArgs(manifest: Manifest, place: Place, dataDirectory: string): string[] {
  // A service needs absolute paths. Those of a directory are relative, so that it can be moved
  const valueFor = (path: string): string =>
    place.isService || !isWithin(path, place.directory) ? path : relative(place.directory, path) || '.'
  const oldWorkingDirectory = manifest.isService ? serviceDataDirectory : manifest.directory

  const oldArgs = joinFlagValues(manifest.args)
  const args = oldArgs.flatMap((arg) => {
    const name = flagName(arg) ?? ''
    const value = arg.slice(`--${name}=`.length)
    if (name.startsWith('cluster.') || stateFlags.includes(name)) return []
    if (name === dataFlag) return `--${name}=${valueFor(dataDirectory)}`

    const isPath = isAbsolute(value) || (value !== '' && pathFlags.includes(name))
    if (!isPath) return arg
    const oldPath = resolve(oldWorkingDirectory, value)
    if (isWithin(oldPath, manifest.directory))
      return `--${name}=${valueFor(join(place.directory, relative(manifest.directory, oldPath)))}`
    return isAbsolute(value) ? arg : `--${name}=${oldPath}`
  })

  const isDefault = !place.isService && dataDirectory === join(place.directory, defaultDataFolder)
  const needsDataFlag = !isDefault && !args.some((arg) => flagName(arg) === dataFlag)
  return needsDataFlag ? [...args, `--${dataFlag}=${valueFor(dataDirectory)}`] : args
}

function flagsFileFor(manifest: Manifest, place: Place, args: readonly string[]): PlannedFile {
  const isSameKind = manifest.isService === place.isService
  const isUnchanged = isSameKind && args.join('\n') === joinFlagValues(manifest.args).join('\n')
  const serviceText = (): string => (isSameKind ? withArguments(manifest.flagsText, args) : `${argumentsText(args)}\n`)
  const newText = place.isService ? serviceText() : startFileText(args)
  return {
    path: place.isService ? flagsFile : join(place.directory, startFile),
    kind: 'file',
    mode: modeFor({ path: '', kind: 'file', mode: manifest.flagsMode }, manifest, place),
    isOfService: false,
    content: Buffer.from(isUnchanged ? manifest.flagsText : newText),
  }
}

function readContent(backup: string, { path, kind, content }: Entry): Buffer {
  if (kind !== 'file') return Buffer.from(content)
  const copy = join(filesDirectory(backup), path)
  const bytes = unlessAbsent(() => readFileSync(copy))
  if (bytes !== null && hash('sha256', bytes) === content) return bytes
  throw new PromhiveError('STORAGE_CORRUPT', `cannot restore ${backup}: ${copy} is missing or has been changed`)
}

function relocatedContent({ kind, path }: Entry, content: Buffer, manifest: Manifest, place: Place): Buffer {
  // A relative link out of the directory would lead nowhere from another place
  if (kind === 'link' && place.directory !== manifest.directory) {
    const target = resolve(manifest.directory, dirname(path), String(content))
    if (!isWithin(target, manifest.directory)) return Buffer.from(target)
  }

  const mayHavePaths = kind === 'link' || /\.ya?ml$/.test(path)
  if (!mayHavePaths) return content

  // Latin-1 maps each byte to a character and back, so all other bytes stay as they are
  const asBytes = (text: string): string => Buffer.from(text).toString('latin1')
  const oldPrefix = new RegExp(`(?<=^|[\\s'"[,])${RegExp.escape(asBytes(manifest.directory))}/`, 'g')
  const text = content.toString('latin1').replace(oldPrefix, () => `${asBytes(place.directory)}/`)
  return Buffer.from(text, 'latin1')
}

/** A service reads private files through its group, and writes targets. A directory's server runs as their owner. */
function modeFor(
  { path, kind, mode }: Pick<Entry, 'path' | 'kind' | 'mode'>,
  manifest: Manifest,
  { isService }: Place,
): number {
  if (isService === manifest.isService) return mode
  const isPublic = (mode & 0o004) !== 0
  if (!isService) return mode & (isPublic ? 0o755 : 0o700)

  const isTargetDirectory = Object.values<string>(targetDirectories).includes(path)
  if (isTargetDirectory) return (mode & 0o755) | 0o070
  return (mode & 0o755) | (kind === 'directory' ? 0o050 : 0o040)
}
