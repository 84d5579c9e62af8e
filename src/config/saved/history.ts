// The last versions of saved documents. Each version names those that it replaced, so the histories of two nodes can be
// merged, and saves that did not know of each other can be detected. A version's `hash` is that of its text. Its
// `generation` is larger than that of its parents, and so orders the versions. A `uid` identifies a document.
//
//   ‹directory›/‹name›/index.json     { "version": 1, "uid": …, "versions": [Version, …], "check": ‹hash of both› },
//                                     the newest first
//   ‹directory›/‹name›/spare.json     a copy of the index, because nothing else has the owner and name of a document
//   ‹directory›/‹name›/‹hash›.json    a text, in any format; it is written before the index that refers to it
import { utf8Bytes, utf8Text } from '../../core/base/bytes.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { isShortage } from '../../core/base/file-errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { count, flag, list, object, text, textOf, withDefault } from '../../core/base/shape.ts'
import { xxhash64 } from '../../core/base/xxhash64.ts'
import { makeDurableDirectory, replaceFile, type Disk } from '../../core/ports/disk.ts'
import type { Version } from '../../../protocols/bus/document-messages.ts'

export const versionsKept = 20
const indexVersion = 1
const indexIndent = 1

/** The `hash` of a version that deletes the document. */
export const deletionHash = ''
const isDeletion = ({ hash }: Version): boolean => hash === deletionHash

export const hashOf = (bytes: Uint8Array): string => xxhash64(bytes).toString(16).padStart(16, '0')
/** The ETag of a document's text. */
export const versionOf = (text: string): string => hashOf(utf8Bytes(text))

/**
 * A name for a file or directory that is safe on all file systems, also on those that ignore case. Different uids get
 * different names.
 */
export function nameOf(uid: string, fallback = 'dashboard'): string {
  const lengthMax = 40
  const isSafe = uid.length <= lengthMax && /^[a-z0-9][a-z0-9_-]*$/.test(uid)
  if (isSafe) return uid

  const hyphenated = uid.toLowerCase().replace(/[^a-z0-9]+/g, '-')
  const readablePart = hyphenated.replace(/^-/, '').slice(0, lengthMax) || fallback
  return `${readablePart}.${hashOf(utf8Bytes(uid))}`
}

/** A shape is a function that checks parsed JSON, and returns it with its type. */
export const versionsShape = list(
  object({
    id: text,
    parents: list(text),
    generation: count,
    hash: textOf((hash) => /^([0-9a-f]{16})?$/.test(hash), 'a hash'),
    author: text,
    isFromFile: flag,
    timeMs: count,
    path: withDefault<string | undefined>(text, undefined),
  }),
)
/** A shape's second argument is the path of the value, for error messages. This is the path of the top level. */
const rootPath = ''
/** Release 0.2 writes no `check`, which is then read as ''. */
const indexShape = object({ uid: text, versions: versionsShape, check: withDefault(text, '') })
/** In the order in which they are read. They are written in reverse, so the spare is never the older one. */
const indexFiles = ['index.json', 'spare.json']

/** The checksum of an index. Passing the versions through `versionsShape` gives their keys a fixed order. */
const checksumOf = (uid: string, versions: readonly Version[]): string =>
  versionOf(JSON.stringify([uid, versionsShape(versions, rootPath)]))

/** The versions to keep, without duplicates, newest first. The order is total, so all nodes choose alike. */
function newestVersions(versions: readonly Version[]): readonly Version[] {
  const byId = new Map(versions.map((version) => [version.id, version]))
  return [...byId.values()].sort(newestFirst).slice(0, versionsKept)
}

const newestFirst = (a: Version, b: Version): number =>
  b.generation - a.generation || b.timeMs - a.timeMs || (a.id < b.id ? -1 : 1)

/** `author` has deleted a document at `timeMs`. `version` is the hash of its last text. */
export type Deletion = Readonly<{ uid: string; version: string; author: string; timeMs: number }>

export class VersionHistory {
  readonly #disk: Disk
  readonly #directory: string
  readonly #versions = new Map<string, readonly Version[]>()
  /** Documents whose index was read from the spare. */
  readonly #damagedUids = new Set<string>()

  /** @throws PromhiveError STORAGE_NEWER. */
  constructor(disk: Disk, directory: string, logger: Logger) {
    this.#disk = disk
    this.#directory = directory
    for (const name of disk.list(directory)) this.#open(name, logger)
  }

  /** Loads the index in one document's directory, or its spare if the index is missing or damaged. */
  #open(name: string, logger: Logger): void {
    for (const file of indexFiles) {
      const path = `${this.#directory}/${name}/${file}`
      try {
        if (!this.#disk.exists(path)) continue
        const uid = this.#load(path)
        const isSpare = file !== indexFiles[0]
        if (isSpare) this.#damagedUids.add(uid)
        return
      } catch (thrown) {
        const isOfNewerRelease = thrown instanceof PromhiveError && thrown.code === 'STORAGE_NEWER'
        // A lack of resources, such as open files, does not mean that the index is damaged
        if (isShortage(thrown) || isOfNewerRelease) throw thrown
        logger.warn({ path, err: messageOf(thrown) }, 'Cannot read the earlier versions of a saved document')
      }
    }
  }

  /** Reads an index file into `#versions`, and returns the uid of its document. */
  #load(path: string): string {
    const json: unknown = JSON.parse(utf8Text(this.#disk.read(path)))
    const headerShape = object({ version: count })
    if (headerShape(json, rootPath).version > indexVersion)
      throw new PromhiveError('STORAGE_NEWER', `cannot open ${path}: a newer Promhive has written it`, { path })

    const { uid, versions, check } = indexShape(json, rootPath)
    if (check !== '' && check !== checksumOf(uid, versions))
      throw new PromhiveError('STORAGE_CORRUPT', 'checksum does not match', { path })
    this.#versions.set(uid, versions)
    return uid
  }

  uids(): readonly string[] {
    return [...this.#versions.keys()].sort()
  }

  /** The newest first. */
  versions(uid: string): readonly Version[] {
    return this.#versions.get(uid) ?? []
  }

  /**
   * The versions that no other one has replaced. The first is the current one; a text takes precedence over a deletion.
   */
  heads(uid: string): readonly Version[] {
    const replaced = new Set(this.versions(uid).flatMap(({ parents }) => parents))
    const heads = this.versions(uid).filter(({ id }) => !replaced.has(id))
    return [...heads.filter((head) => !isDeletion(head)), ...heads.filter(isDeletion)]
  }

  /** Undefined if the document has no history. The version may be a deletion. */
  currentVersion(uid: string): Version | undefined {
    return this.heads(uid)[0]
  }

  /** The documents that are deleted, and still have an earlier text. */
  deletions(): Deletion[] {
    return this.uids().flatMap((uid) => {
      const current = this.currentVersion(uid)
      if (current === undefined || !isDeletion(current)) return []
      const { author, timeMs } = current
      const lastText = this.versions(uid).find((version) => this.hasText(uid, version.hash))
      return lastText === undefined ? [] : [{ uid, version: lastText.hash, author, timeMs }]
    })
  }

  /** @throws PromhiveError NOT_FOUND or STORAGE_CORRUPT. */
  read(uid: string, hash: string): Uint8Array {
    if (!this.hasText(uid, hash))
      throw new PromhiveError('NOT_FOUND', `there is no version ${JSON.stringify(hash)} of ${JSON.stringify(uid)}`)
    const path = `${this.directoryOf(uid)}/${hash}.json`
    const bytes = this.#disk.read(path)
    if (hashOf(bytes) !== hash)
      throw new PromhiveError('STORAGE_CORRUPT', `cannot read a saved version: ${path} is damaged`, { path })
    return bytes
  }

  hasText(uid: string, hash: string): boolean {
    return this.hasVersion(uid, hash) && this.#disk.exists(`${this.directoryOf(uid)}/${hash}.json`)
  }

  /** Whether a version had this text, which may have been removed since. */
  hasVersion(uid: string, hash: string): boolean {
    return hash !== deletionHash && this.versions(uid).some((version) => version.hash === hash)
  }

  /** Adds a version that replaces all others. @param bytes null for a deletion. */
  append(
    uid: string,
    bytes: Uint8Array | null,
    origin: Pick<Version, 'author' | 'isFromFile' | 'timeMs' | 'path'>,
  ): void {
    const hash = bytes === null ? deletionHash : hashOf(bytes)
    const content = {
      parents: this.heads(uid).map(({ id }) => id),
      generation: (this.versions(uid)[0]?.generation ?? 0) + 1,
      hash,
      ...origin,
    }
    const version = { id: hashOf(utf8Bytes(JSON.stringify(content))), ...content }

    const texts = new Map<string, Uint8Array>()
    if (bytes !== null) texts.set(hash, bytes)
    this.add(uid, [version], texts)
  }

  /** Filters another node's versions: returns the ones that this history lacks, and that are new enough to be kept. */
  lacking(uid: string, versions: readonly Version[]): readonly Version[] {
    const localIds = new Set(this.versions(uid).map(({ id }) => id))
    return newestVersions([...versions, ...this.versions(uid)]).filter(({ id }) => !localIds.has(id))
  }

  /**
   * Adds versions durably, and removes the oldest. Leaves out versions that would be current without having a text.
   * @param texts the texts of the new versions, by hash.
   */
  add(uid: string, versions: readonly Version[], texts: ReadonlyMap<string, Uint8Array>): void {
    const disk = this.#disk
    const replaced = new Set(this.versions(uid).flatMap(({ parents }) => parents))
    const accepted: Version[] = []
    for (const version of this.lacking(uid, versions)) {
      const { id, hash, parents } = version
      // A replaced version is added even without its text: its parents would otherwise become current again
      const needsText = hash !== deletionHash && !replaced.has(id)
      if (needsText && !texts.has(hash) && !this.hasText(uid, hash)) continue
      accepted.push(version)
      for (const parent of parents) replaced.add(parent)
    }
    if (accepted.length === 0 && !this.#damagedUids.has(uid)) return

    const directory = this.directoryOf(uid)
    const keptVersions = newestVersions([...accepted, ...this.versions(uid)])
    makeDurableDirectory(disk, directory)
    for (const [hash, bytes] of texts) replaceFile(disk, `${directory}/${hash}.json`, bytes)
    const index = { version: indexVersion, uid, versions: keptVersions, check: checksumOf(uid, keptVersions) }
    const indexBytes = utf8Bytes(JSON.stringify(index, null, indexIndent))
    for (const file of indexFiles.toReversed()) replaceFile(disk, `${directory}/${file}`, indexBytes)

    this.#versions.set(uid, keptVersions)
    this.#damagedUids.delete(uid)
    this.removeTexts(uid, keptVersions)
  }

  removeTexts(uid: string, except: readonly Version[] = []): void {
    const directory = this.directoryOf(uid)
    const needed = new Set([...indexFiles, ...except.map(({ hash }) => `${hash}.json`)])
    for (const name of this.#disk.list(directory)) if (!needed.has(name)) this.#disk.remove(`${directory}/${name}`)
  }

  /**
   * Removes all versions, including the record of a deletion. This is unsafe in a hive, where a node that has missed
   * the deletion would bring the document back.
   */
  forget(uid: string): void {
    this.#disk.remove(this.directoryOf(uid))
    this.#versions.delete(uid)
  }

  directoryOf(uid: string): string {
    return `${this.#directory}/${nameOf(uid)}`
  }
}
