// Keeps the files of `promhive add` equal on all nodes. For each file, the version with the latest modification time
// wins. A removal is recorded by renaming the file, and never inferred from its absence: a node with an empty directory
// must not end all monitoring.
// These files list targets for file discovery, or have the secrets of a check. In a TargetFile, a `base64` of null
// stands for a removed file.
import { hash } from 'node:crypto'
import { lstatSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import type { TargetFile } from '../../../protocols/bus/member-messages.ts'
import { unlessAbsent, unlessUnusable } from '../../core/base/file-errors.ts'
import { formerNamesMarker, removedSuffix, secretSuffix, sharedMarker, targetDirectories } from '../init-layout.ts'
import { pathExists } from '../../core/ports/node/exists.ts'
import { currentPermissions, ownerOnly, writeAtomically } from '../../core/ports/node/files/write-atomically.ts'

const fileBytesMax = 2 ** 20

const isSharedName = (name: string): boolean =>
  !name.startsWith('.') && (name.endsWith('.yml') || name.endsWith(secretSuffix))

const isCheck = ({ path }: TargetFile): boolean => dirname(path) === targetDirectories.checks

function digestOf(files: readonly TargetFile[]): string {
  const contents = files.map(({ path, base64 }) => `${path} ${base64}`).sort()
  return hash('sha256', contents.join('\n'))
}

/** With equal times, the contents decide, so that all nodes choose the same version. */
function isNewer(file: TargetFile, other: TargetFile | undefined): boolean {
  if (other === undefined) return true
  if (file.modifiedMs !== other.modifiedMs) return file.modifiedMs > other.modifiedMs
  return (file.base64 ?? '') > (other.base64 ?? '')
}

export class SharedTargets {
  /** The hash of the contents at the last `scan`, except checks; '' if there are no directories of targets. */
  digest = ''
  /** The same for checks. It is separate because releases up to 0.10 share none, and would report a difference. */
  checksDigest = ''
  readonly #root: string
  /** The files of the last `scan`, by their path relative to `#root`. */
  #files = new Map<string, TargetFile>()

  /** @param root the directory of the configuration. */
  constructor(root: string) {
    this.#root = root
  }

  /** Tells `promhive add` and `promhive remove` that the directories are shared, and by which node. */
  mark(nodeName: string, formerNames: readonly string[] = []): void {
    for (const directory of this.#existingDirectories) {
      updateMarker(join(this.#root, directory, formerNamesMarker), formerNames.join('\n'))
      updateMarker(join(this.#root, directory, sharedMarker), nodeName)
    }
  }

  /** Reads all shared files, including the records of removals, and updates the digests. */
  scan(): TargetFile[] {
    const directories = this.#existingDirectories
    const newestByPath = new Map<string, TargetFile>()
    for (const directory of directories) {
      for (const name of readdirSync(join(this.#root, directory))) {
        const file = unlessAbsent(() => this.#read(`${directory}/${name}`))
        if (file !== null && isNewer(file, newestByPath.get(file.path))) newestByPath.set(file.path, file)
      }
    }

    const files = [...newestByPath.values()]
    this.digest = directories.length === 0 ? '' : digestOf(files.filter((file) => !isCheck(file)))
    this.checksDigest = directories.length === 0 ? '' : digestOf(files.filter(isCheck))
    this.#files = newestByPath
    return files
  }

  /** Writes the files of another node that are newer than the local ones, and returns these files. */
  merge(remoteFiles: readonly TargetFile[]): TargetFile[] {
    // An earlier release has not made this directory. A service may not make it, and gets it from `cluster pull`
    if (this.#existingDirectories.length > 0 && remoteFiles.some(isCheck))
      unlessUnusable(() => mkdirSync(join(this.#root, targetDirectories.checks), { recursive: true }))

    this.scan()
    const directories = this.#existingDirectories
    const newer = remoteFiles
      .filter(({ path }) => directories.includes(dirname(path)) && isSharedName(basename(path)))
      .filter((file) => {
        const localFile = this.#files.get(file.path)
        return file.base64 !== localFile?.base64 && isNewer(file, localFile)
      })

    for (const { path, base64, modifiedMs } of newer) {
      const activePath = join(this.#root, path)
      const removedPath = activePath + removedSuffix
      const isRemoved = base64 === null
      // Delete first, so that a crash cannot leave both files: a target that is scraped although it counts as removed
      rmSync(isRemoved ? activePath : removedPath, { force: true })
      writeFile(isRemoved ? removedPath : activePath, Buffer.from(base64 ?? '', 'base64'), modifiedMs)
    }
    this.scan()
    return newer
  }

  get #existingDirectories(): string[] {
    const directories = Object.values(targetDirectories).filter((directory) => pathExists(join(this.#root, directory)))
    // Checks alone are in a directory that `promhive init` has not written, such as Prometheus' own. The server may not
    // write there
    return directories.every((directory) => directory === targetDirectories.checks) ? [] : directories
  }

  /** Null for files that are not shared. */
  #read(storedPath: string): TargetFile | null {
    const isRemoved = storedPath.endsWith(removedSuffix)
    const path = isRemoved ? storedPath.slice(0, -removedSuffix.length) : storedPath
    const stat = lstatSync(join(this.#root, storedPath))
    if (!isSharedName(basename(path)) || !stat.isFile() || stat.size > fileBytesMax) return null

    const modifiedMs = Math.round(stat.mtimeMs)
    return { path, modifiedMs, base64: isRemoved ? null : readFileSync(join(this.#root, path), 'base64') }
  }
}

/** Writes the file if its text differs. A missing file counts as empty, so an empty text creates none. */
function updateMarker(path: string, text: string): void {
  const currentText = unlessAbsent(() => readFileSync(path, 'utf8')) ?? ''
  if (currentText !== text) writeFile(path, Buffer.from(text))
}

function writeFile(path: string, bytes: Uint8Array, modifiedMs?: number): void {
  const permissions = path.endsWith(secretSuffix) ? ownerOnly : (currentPermissions(path) ?? 'umask')
  writeAtomically(path, bytes, { permissions, modifiedMs })
}
