// A directory with one JSON file for each dashboard, and the history of those that were saved through the server.
// A file is replaced atomically, and never before its previous text is in the history.
import { messageOf } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import type { Clock } from '../../ports/clock.ts'
import { makeDurableDirectory, replaceFile, type Disk } from '../../ports/disk.ts'
import { hashOf, nameOf, VersionHistory, type Version } from './history.ts'

export type FolderDependencies = Readonly<{ disk: Disk; clock: Pick<Clock, 'nowMs'>; logger: Logger }>

export const fileNameOf = (uid: string): string => `${nameOf(uid)}.json`

export class DashboardFolder {
  readonly directory: string
  readonly history: VersionHistory
  /** Is called after a file has changed. */
  onChange: () => void = () => {}
  readonly #deps: FolderDependencies
  /** Dashboards whose files may be behind their history. */
  readonly #unwritten: Set<string>

  constructor(directory: string, historyDirectory: string, deps: FolderDependencies) {
    this.directory = directory
    this.history = new VersionHistory(deps.disk, historyDirectory, deps.logger)
    this.#deps = deps
    this.#unwritten = new Set(this.history.uids())
  }

  has(path: string): boolean {
    return this.#deps.disk.exists(`${this.directory}/${path}`)
  }

  /** @param path from the listing of the directory, or from `fileNameOf`. @param bytes null deletes the file. */
  save(uid: string, path: string, bytes: Uint8Array | null, author: string): void {
    this.#keepFile(uid, path, (hash) => hash !== this.history.heads(uid)[0]?.hash)
    this.#write(path, bytes)
    this.history.append(uid, bytes, { author, isFromFile: false, timeMs: Math.round(this.#deps.clock.nowMs()) })
  }

  /** In a hive: adds the versions of another node, and writes the current one to the file. */
  merge(uid: string, versions: readonly Version[], texts: ReadonlyMap<string, Uint8Array>): void {
    const { history } = this
    const path = fileNameOf(uid)
    const found = this.#keepFile(uid, path, (hash) => !history.hasText(uid, hash))
    this.#unwritten.add(uid)
    history.add(uid, versions, texts)
    const current = history.heads(uid)[0]?.hash ?? ''
    if (current !== found) this.#write(path, current === '' ? null : history.read(uid, current))
    this.#unwritten.delete(uid)
  }

  /** In a hive: writes the files that a crash or a full disk has left behind their history. */
  repair(): void {
    for (const uid of Array.from(this.#unwritten)) {
      try {
        this.merge(uid, [], new Map())
      } catch (thrown) {
        this.#deps.logger.warn({ uid, err: messageOf(thrown) }, 'Cannot write the file of a dashboard')
      }
    }
  }

  /** Describes current versions that differ from each other; undefined if there is only one. */
  conflictOf(uid: string): string | undefined {
    const heads = this.history.heads(uid)
    const others = heads.filter(({ hash }) => hash !== heads[0]!.hash)
    if (others.length === 0) return undefined
    const name = ({ author, hash }: Version): string => `a ${hash === '' ? 'deletion' : 'save'}${author === '' ? '' : ` by ${author}`}`
    return `nodes without contact to each other have both changed it. It shows ${name(heads[0]!)}, but not ${others.map(name).join(' and ')}`
  }

  /** Adds the file's text to the history if somebody has changed it on disk. Returns its hash; '' if there is no file. */
  #keepFile(uid: string, path: string, isNew: (hash: string) => boolean): string {
    const { disk } = this.#deps
    const file = `${this.directory}/${path}`
    if (!disk.exists(file)) return ''
    const bytes = disk.read(file)
    const hash = hashOf(bytes)
    if (isNew(hash))
      this.history.append(uid, bytes, { author: '', isFromFile: true, timeMs: Math.max(0, Math.round(disk.stat(file).modifiedMs)) })
    return hash
  }

  #write(path: string, bytes: Uint8Array | null): void {
    const { disk } = this.#deps
    const file = `${this.directory}/${path}`
    makeDurableDirectory(disk, this.directory)
    // If the temporary file of replaceFile were a link, the write would follow it
    disk.remove(`${file}.tmp`)
    if (bytes !== null) replaceFile(disk, file, bytes)
    else {
      disk.remove(file)
      disk.syncDirectory(file.slice(0, file.lastIndexOf('/')))
    }
    this.onChange()
  }
}

/** The folder in the data directory. The listing of its files skips the history, whose name begins with a dot. */
export const savedFolder = (directory: string, deps: FolderDependencies): DashboardFolder =>
  new DashboardFolder(directory, `${directory}/.versions`, deps)
