// A directory with one file for each document, and the history of those that were saved through the server.
// A file is replaced atomically, and never before its previous text is in the history.
//
// A document, such as a dashboard, is identified by its uid. A version is known by the hash of its text. The heads are
// the versions that no other has replaced, and the first head is the current version. There are several heads if nodes
// without contact have each saved a version.
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { directoryOf, makeDurableDirectory, replaceFile, type Disk } from '../../core/ports/disk.ts'
import { deletionHash, hashOf, VersionHistory } from './history.ts'
import type { Version } from '../../../protocols/bus/document-messages.ts'

export type FolderDependencies = Readonly<{ disk: Disk; clock: Pick<Clock, 'nowMs'>; logger: Logger }>

export type DocumentKind = Readonly<{
  /** For messages: `rule group`. */
  noun: string
  /** Relative to the data directory. */
  directory: string
  /** The first part of the NATS subjects on which the nodes of a hive exchange such documents. */
  subject: string
  bytesMax: number
  /** If true, only the system user that runs the server may read the files of such documents. */
  hasSecrets?: boolean
  /** The file of a document, relative to `directory`. */
  pathOf: (uid: string) => string
}>

export class DocumentFolder {
  readonly kind: DocumentKind
  readonly directory: string
  readonly history: VersionHistory
  /** Is called after a file or its history has changed. */
  onChange: (uid: string) => void = () => {}
  readonly #deps: FolderDependencies
  /** Documents whose files may differ from their history. */
  readonly #unwrittenUids: Set<string>

  /** @param historyDirectory by default it begins with a dot, so that listings of the files skip it. */
  constructor(
    kind: DocumentKind,
    directory: string,
    deps: FolderDependencies,
    historyDirectory = `${directory}/.versions`,
  ) {
    this.kind = kind
    this.directory = directory
    this.history = new VersionHistory(deps.disk, historyDirectory, deps.logger)
    this.#deps = deps
    this.#unwrittenUids = new Set(this.history.uids())
  }

  has(path: string): boolean {
    return this.#deps.disk.exists(`${this.directory}/${path}`)
  }

  /**
   * The paths of all files except hidden ones, relative to the directory.
   * @param prefix a subdirectory with a trailing slash, for the recursion.
   */
  files(prefix = ''): string[] {
    const { disk } = this.#deps
    const directory = `${this.directory}/${prefix}`.replace(/\/$/, '')
    const names = disk.list(directory).filter((name) => !name.startsWith('.') && this.has(prefix + name))
    return names.flatMap((name) => {
      const path = prefix + name
      return disk.stat(`${this.directory}/${path}`).isDirectory ? this.files(`${path}/`) : [path]
    })
  }

  /**
   * The text of the current version, from the history or else from the file. Null if it was deleted, or if both are
   * damaged.
   */
  current(uid: string): Uint8Array | null {
    const hash = this.history.currentVersion(uid)?.hash ?? deletionHash
    try {
      return hash === deletionHash ? null : this.history.read(uid, hash)
    } catch (thrown) {
      const path = this.kind.pathOf(uid)
      const bytes = this.has(path) ? this.#deps.disk.read(`${this.directory}/${path}`) : null
      if (bytes !== null && hashOf(bytes) === hash) return bytes
      this.#deps.logger.error({ uid, err: messageOf(thrown) }, `Cannot read a saved ${this.kind.noun}`)
      return null
    }
  }

  /**
   * @param path from the listing of the directory, or from `kind.pathOf`.
   * @param bytes null deletes the file.
   */
  save(uid: string, path: string, bytes: Uint8Array | null, author: string): void {
    this.#runChange(uid, path, () => {
      this.#recordEditedFile(uid, path, (hash) => hash !== this.history.currentVersion(uid)?.hash)
      this.#write(path, bytes)
      const origin = { author, isFromFile: false, timeMs: Math.round(this.#deps.clock.nowMs()) }
      // Lets a restored document return to its file
      const recordsPath = bytes === null && path !== this.kind.pathOf(uid)
      this.history.append(uid, bytes, recordsPath ? { ...origin, path } : origin)
    })
  }

  /**
   * Adds to the history the file's text, if it was edited on disk, and the `versions` of another node with their
   * `texts` by hash. Then writes the current version to the file.
   */
  merge(uid: string, versions: readonly Version[] = [], texts: ReadonlyMap<string, Uint8Array> = new Map()): void {
    const { history } = this
    const path = this.kind.pathOf(uid)
    this.#runChange(uid, path, () => {
      const fileHash = this.#recordEditedFile(uid, path, (hash) => !history.hasVersion(uid, hash))
      this.#unwrittenUids.add(uid)
      history.add(uid, versions, texts)
      const currentHash = history.currentVersion(uid)?.hash ?? deletionHash
      if (currentHash !== fileHash)
        this.#write(path, currentHash === deletionHash ? null : history.read(uid, currentHash))
      this.#unwrittenUids.delete(uid)
    })
  }

  /** Runs `write`. Afterwards, even if it fails, makes files with secrets private and calls `onChange`. */
  #runChange(uid: string, path: string, write: () => void): void {
    const { disk } = this.#deps
    const { hasSecrets = false } = this.kind
    try {
      // The directory protects new files until they are private themselves
      if (hasSecrets && !disk.exists(this.directory)) {
        makeDurableDirectory(disk, this.directory)
        disk.makePrivate?.(this.directory)
      }
      write()
    } finally {
      if (hasSecrets)
        for (const written of [`${this.directory}/${path}`, this.history.directoryOf(uid)]) disk.makePrivate?.(written)
      this.onChange(uid)
    }
  }

  /** Reconciles files and history after a start, a crash or a full disk. */
  repair(): void {
    for (const uid of Array.from(this.#unwrittenUids)) {
      try {
        this.merge(uid)
      } catch (thrown) {
        this.#deps.logger.warn({ uid, err: messageOf(thrown) }, `Cannot write the file of a saved ${this.kind.noun}`)
      }
    }
  }

  /** Describes current versions that differ from each other; undefined if there is only one. */
  conflictOf(uid: string): string | undefined {
    const heads = this.history.heads(uid)
    const otherHeads = heads.filter(({ hash }) => hash !== heads[0]!.hash)
    if (otherHeads.length === 0) return undefined

    const describe = ({ author, hash }: Version): string => {
      const change = hash === deletionHash ? 'a deletion' : 'a save'
      return author === '' ? change : `${change} by ${author}`
    }
    const shown = describe(heads[0]!)
    const hidden = otherHeads.map(describe).join(' and ')
    return `nodes without contact to each other have both changed it. It shows ${shown}, but not ${hidden}`
  }

  /**
   * Adds the file's text to the history if `isNew` says that somebody has changed it on disk. Returns the text's hash,
   * or `deletionHash` if there is no file.
   */
  #recordEditedFile(uid: string, path: string, isNew: (hash: string) => boolean): string {
    const { disk } = this.#deps
    const file = `${this.directory}/${path}`
    if (!disk.exists(file)) return deletionHash

    const bytes = disk.read(file)
    const hash = hashOf(bytes)
    if (isNew(hash))
      this.history.append(uid, bytes, {
        author: '',
        isFromFile: true,
        timeMs: Math.max(0, Math.round(disk.stat(file).modifiedMs)),
      })
    return hash
  }

  #write(path: string, bytes: Uint8Array | null): void {
    const { disk } = this.#deps
    const file = `${this.directory}/${path}`
    makeDurableDirectory(disk, directoryOf(file))
    // If the temporary file of replaceFile were a link, the write would follow it
    disk.remove(`${file}.tmp`)
    if (bytes !== null) replaceFile(disk, file, bytes)
    else {
      disk.remove(file)
      disk.syncDirectory(directoryOf(file))
    }
  }
}
