// Lists, adds and removes the scrape targets in a directory that `promhive init` wrote. Each added target gets a file
// of its own, which file_sd_configs reads. With one file for all, `add` would have to rewrite what people have edited,
// and two commands at once could lose a target.
import { closeSync, constants, linkSync, openSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import { nodeLabelName } from '../../../cluster/placement/work-item.ts'
import { formerNamesMarker, removedSuffix, sharedMarker, targetDirectories } from '../../config/init-layout.ts'
import type { PrometheusConfig } from '../../config/prometheus-config.ts'
import { appendAll } from '../../core/base/append-all.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { unicodeEscape } from '../../core/base/escapes.ts'
import { isShortage, unlessAbsent } from '../../core/base/file-errors.ts'
import type { Steps } from '../../core/base/steps.ts'
import { isLegacyLabelName, labelValue, withLabel, type Labels } from '../../core/model/labels.ts'
import type { TargetGroup } from '../../core/model/target-group.ts'
import { formerNamesOf } from '../../core/model/targets/former-names.ts'
import { pathExists } from '../../core/ports/node/exists.ts'
import {
  currentPermissions,
  ownerOnly,
  writeAtomically,
  type Permissions,
} from '../../core/ports/node/files/write-atomically.ts'
import { checkOfLabels, optionLabels, type Check } from '../../ingest/checks/definition.ts'
import { printSecrets, readSecrets, type CheckSecrets } from '../../ingest/checks/secrets.ts'
import { parseTargetGroups } from '../../ingest/discovery/target-file.ts'
import { loadServerConfig, type Folder } from './configuration.ts'
import { inSlices, type FilesContext } from './context.ts'
import { makeDirectories } from './directories.ts'
import { fileNameFor, firstFileName, secretFileOf, secretFilePath } from './file-name.ts'
import { deleteOldTombstones } from './tombstones.ts'

export type NewTarget = Readonly<{
  address: string
  labels: Readonly<{ instance: string } & Record<string, string>>
  /** Those of a check whose labels name a file for them. */
  secrets?: CheckSecrets
}>
/** `job` and `metricsPath` are '' unless the target has its own. */
export type FileTarget = Readonly<{
  address: string
  instance: string
  job: string
  /** The name of the first job that reads it. */
  scrapeJob: string
  metricsPath: string
  /** The value of its label `__promhive_node__`; null if it has none. */
  node: string | null
  labels: Labels
  /** Null unless its labels define a valid check. */
  check: Check | null
  file: string
}>

export class TargetFiles {
  readonly #directory: string
  readonly #context: FilesContext
  readonly config: PrometheusConfig

  /** Reads the configuration. Throws if it is invalid. */
  static async open(context: FilesContext): Promise<TargetFiles> {
    return new TargetFiles(context, await inSlices(loadServerConfig(context), context))
  }

  private constructor(context: FilesContext, config: PrometheusConfig) {
    this.config = config
    this.#directory = dirname(config.file)
    this.#context = context
  }

  /** The static targets of the configuration, and those in the files that it reads. */
  list(): Promise<FileTarget[]> {
    return inSlices(this.#listSteps(), this.#context)
  }

  *#listSteps(): Steps<FileTarget[]> {
    const targets: FileTarget[] = []
    const jobsByFile = new Map<string, string>()
    for (const { discovery, options } of this.config.scrapeJobs) {
      for (const section of discovery) {
        if (section.kind === 'static') appendAll(targets, targetsOf(section.groups, this.config.file, options.jobName))
        if (section.kind !== 'file') continue
        for (const file of section.files.flatMap((pattern) => this.#context.source.glob(pattern)))
          if (!jobsByFile.has(file)) jobsByFile.set(file, options.jobName)
      }
    }
    for (const [file, job] of jobsByFile) {
      appendAll(targets, targetsOf(this.#read(file), file, job))
      yield
    }
    return targets
  }

  /** Parses a file of file_sd_configs. */
  #read(file: string): TargetGroup[] {
    try {
      // Another command may have removed the file since it was listed
      const bytes = unlessAbsent(() => this.#context.source.readFile(file))
      return bytes === null ? [] : this.#parse(file, bytes)
    } catch (thrown) {
      const problem = `cannot read ${file}: ${messageOf(thrown)}`
      const { onSkippedFile } = this.#context
      if (onSkippedFile === undefined || isShortage(thrown)) throw new PromhiveError('CONFIG_INVALID', problem)
      onSkippedFile(problem)
      return []
    }
  }

  #parse(file: string, bytes: Uint8Array): TargetGroup[] {
    const knownFiles = this.#context.parsed?.targetFiles
    const known = knownFiles?.get(file)
    if (known !== undefined && Buffer.compare(known.bytes, bytes) === 0) return known.groups

    const format = /\.json$/i.test(file) ? 'json' : 'yaml'
    const groupName = (index: number): string => String(index)
    const groups = parseTargetGroups(bytes, format, groupName)
    knownFiles?.set(file, { bytes, groups })
    return groups
  }

  /** Whether the target's file is in one of the directories to which `promhive add` writes. */
  isAdded({ file }: FileTarget): boolean {
    return Object.values(targetDirectories).some((path) => file.startsWith(join(this.#directory, path, '/')))
  }

  isIn(folder: Folder, { file }: FileTarget): boolean {
    return dirname(file) === join(this.#directory, targetDirectories[folder])
  }

  /** Null if the target has none, or if they cannot be used. */
  secretsOf({ check }: FileTarget): CheckSecrets | null {
    if (check?.kind !== 'http' || check.secretFile === '') return null
    return readSecrets(check, (name) => this.#context.source.readFile(secretFilePath(this.config.file, name))).value
  }

  /** Whether the target may be a check that sends its own headers in place of its job's credentials. */
  hasOwnLogin(target: FileTarget): boolean {
    if (target.check?.kind !== 'http' || target.check.secretFile === '') return false
    const secrets = this.secretsOf(target)
    return secrets === null || Object.keys(secrets.headers).length > 0
  }

  /** The path of a file below the directory of the configuration. */
  idOf(file: string): string {
    return relative(this.#directory, file)
  }

  /**
   * Writes the target's file, and returns its path. A changed target keeps its file, even if it is renamed: then one
   * atomic write changes it, and no discovery or other node can see both names or neither.
   * @param replacedFile the file of the target that this one replaces.
   */
  write(folder: Folder, target: NewTarget, replacedFile: string | null): string {
    const directory = join(this.#directory, targetDirectories[folder])
    const staysInFile = replacedFile !== null && dirname(replacedFile) === directory
    const path = staysInFile ? replacedFile : this.#pathForName(directory, target.labels.instance)
    if (!staysInFile && pathExists(path))
      throw new PromhiveError(
        'BAD_REQUEST',
        `cannot add ${target.labels.instance}: its file exists, but has been edited. Edit or delete ${path}`,
      )

    this.makeFolder(folder)
    // The secrets come first, so that the check never runs without them
    if (target.secrets !== undefined) this.#writeSecrets(secretFileOf(path), target.secrets)
    const secretLabel = target.secrets && { [optionLabels.secretFile]: basename(secretFileOf(path)) }
    const text = targetFileText({ ...target, labels: { ...target.labels, ...secretLabel } })
    writeFile(path, text, { overwrites: staysInFile })
    if (target.secrets === undefined) this.#removeSecrets(path)
    // Delete the tombstone of an earlier `remove`
    rmSync(path + removedSuffix, { force: true })
    if (replacedFile !== null && !staysInFile) this.remove(replacedFile)
    return path
  }

  /** Gives the only target of a file other labels. Its secrets stay. */
  rewrite(path: string, target: NewTarget): void {
    writeFile(path, targetFileText(target), { overwrites: true })
  }

  /** Passes over the files of targets that have been renamed. */
  #pathForName(directory: string, instance: string): string {
    for (let attempt = 1; ; attempt++) {
      const path = join(directory, fileNameFor(instance, attempt))
      if (!this.#read(path).some(({ labels }) => formerNamesOf(labels).length > 0)) return path
    }
  }

  #writeSecrets(path: string, secrets: CheckSecrets): void {
    writeFile(path, printSecrets(secrets), { overwrites: true, permissions: this.#onlyForServer(dirname(path)) })
    rmSync(path + removedSuffix, { force: true })
  }

  /** The permissions of a file that no other user may read. The server may have another user than root's command. */
  #onlyForServer(folder: string): Permissions {
    if (process.getuid?.() !== 0) return ownerOnly
    const { serverGroupId } = this.#context
    if (serverGroupId !== undefined) return { mode: 0o640, uid: 0, gid: serverGroupId() }
    const { uid, gid } = statSync(folder)
    return { mode: 0o600, uid, gid }
  }

  /** A new folder gets the access of that for machines, to which a service may write. Returns the new directories. */
  makeFolder(folder: Folder): string[] {
    const machines = join(this.#directory, targetDirectories.machines)
    return makeDirectories(
      join(this.#directory, targetDirectories[folder]),
      pathExists(machines) ? machines : this.#directory,
    )
  }

  /** @param names the values of `instance` that count as removed from now on, even if the file has another name. */
  remove(path: string, names: readonly string[] = []): void {
    if (this.#sharingNode === null) deleteOldTombstones(dirname(path), Date.now())
    for (const name of names) {
      // In a hive, a tombstone would remove the file beside it
      const namedPath = this.#pathForName(dirname(path), name)
      const hasOwnTombstone = firstFileName(basename(path)) === fileNameFor(name)
      if (!hasOwnTombstone && !pathExists(namedPath)) this.#removeFile(namedPath)
    }
    this.#removeFile(path)
    this.#removeSecrets(path)
  }

  /** Leaves the tombstone of an exporter that had no file of its own. */
  markRemoved(instance: string): void {
    this.makeFolder('machines')
    const path = this.#pathForName(join(this.#directory, targetDirectories.machines), instance)
    if (!pathExists(path)) this.#removeFile(path)
  }

  #removeSecrets(targetFile: string): void {
    if (pathExists(secretFileOf(targetFile))) this.#removeFile(secretFileOf(targetFile))
  }

  #removeFile(path: string): void {
    // In a hive, the other nodes would bring back a missing file. The modification time of a tombstone tells them that
    // the removal is newer than their copy.
    writeFile(path + removedSuffix, '', { overwrites: true })
    rmSync(path, { force: true })
  }

  /** The name of the node that reads this directory; null for a single server. */
  get nodeName(): string | null {
    return this.#sharingNode ?? this.#context.externalNodeName
  }

  /** Whether a value of `__promhive_node__` means the node that reads this directory, which may have been renamed. */
  isOwnNode(name: string | null): boolean {
    if (name === null) return false
    if (name === this.nodeName) return true
    const formerNames = this.#readMarker(formerNamesMarker)?.split('\n') ?? []
    return formerNames.includes(name)
  }

  /** The name of the node that shares these targets with its hive; null if they are not shared. */
  get #sharingNode(): string | null {
    return this.#readMarker(sharedMarker)
  }

  /** The text of a marker file, which a node of a hive writes beside the targets. Null if there is none. */
  #readMarker(name: string): string | null {
    const marker = join(this.#directory, targetDirectories.machines, name)
    const file = unlessAbsent(() => openSync(marker, constants.O_RDONLY | constants.O_NOFOLLOW))
    if (file === null) return null

    try {
      return readFileSync(file, 'utf8')
    } finally {
      closeSync(file)
    }
  }
}

function targetFileText({ address, labels }: NewTarget): string {
  // `instance` is left out if it equals the address. Otherwise an address that somebody adds to the file would get
  // the same `instance`, and the samples of both would be mixed.
  const writtenLabels = Object.entries(labels).filter(([name, value]) => name !== 'instance' || value !== address)
  const pairs = writtenLabels.map(
    ([name, value]) => `    ${isLegacyLabelName(name) ? name : quoted(name)}: ${quoted(value)}\n`,
  )
  const labelsText = pairs.length === 0 ? '' : `  labels:\n${pairs.join('')}`
  return `- targets: [${quoted(address)}]\n${labelsText}`
}

/** JSON leaves some characters unescaped that YAML refuses, or takes for line ends. */
function quoted(text: string): string {
  return JSON.stringify(text).replace(/[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g, unicodeEscape)
}

type WriteOptions = Readonly<{ overwrites: boolean; permissions?: Permissions }>

/** The service must be able to read a new target's file, whatever root's umask is. */
const readableByAll: Permissions = { mode: 0o644 }

function writeFile(path: string, text: string, options: WriteOptions): void {
  try {
    const permissions = options.permissions ?? currentPermissions(path) ?? readableByAll
    writeAtomically(path, text, { permissions, install: options.overwrites ? renameSync : linkSync })
  } catch (thrown) {
    throw new PromhiveError('UNAVAILABLE', `cannot write ${path}: ${messageOf(thrown)}`, {}, thrown)
  }
}

function targetsOf(groups: readonly TargetGroup[], file: string, scrapeJob: string): FileTarget[] {
  return groups.flatMap(({ targets, labels }) =>
    targets.map((target) => {
      const address = labelValue(target, '__address__')
      const instance = labelValue(labels, 'instance') || address
      return {
        address,
        instance,
        job: labelValue(labels, 'job'),
        scrapeJob,
        metricsPath: labelValue(labels, '__metrics_path__'),
        node: labelValue(labels, nodeLabelName) || null,
        labels,
        check: checkOfLabels(withLabel(labels, '__address__', address))?.value ?? null,
        file,
      }
    }),
  )
}
