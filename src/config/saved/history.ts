// The last versions of saved documents. Each version names those that it replaced, so the histories of two nodes can be
// merged, and saves that did not know of each other can be detected. A version's `hash` is that of its text, and ''
// for a deletion. Its `generation` is larger than that of its parents, and so orders the versions.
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

export const hashOf = (bytes: Uint8Array): string => xxhash64(bytes).toString(16).padStart(16, '0')
/** The ETag of a document's text. */
export const versionOf = (text: string): string => hashOf(utf8Bytes(text))

/**
 * A name for a file or directory that is safe on all file systems, also on those that ignore case. Different uids get
 * different names.
 */
export function nameOf(uid: string, fallback = 'dashboard'): string {
  if (/^[a-z0-9][a-z0-9_-]{0,39}$/.test(uid)) return uid
  return `${
    uid
      .toLowerCase()
      .replace(/[^a-z0-9]+/g, '-')
      .replace(/^-/, '')
      .slice(0, 40) || fallback
  }.${hashOf(utf8Bytes(uid))}`
}

export const versionsShape = list(
  object({
    id: text,
    parents: list(text),
    generation: count,
    hash: textOf((hash) => /^([0-9a-f]{16})?$/.test(hash), 'a hash'),
    author: text,
    isFromFile: flag,
    timeMs: count,
  }),
)
/** Release 0.2 writes no `check`. */
const indexShape = object({ uid: text, versions: versionsShape, check: withDefault(text, '') })
/** In the order in which they are read. They are written in reverse, so the spare is never the older one. */
const indexFiles = ['index.json', 'spare.json']

/** The checksum of an index. Passing the versions through `versionsShape` gives their keys a fixed order. */
const checkOf = (uid: string, versions: readonly Version[]): string =>
  versionOf(JSON.stringify([uid, versionsShape(versions, '')]))

/** The versions to keep, newest first. The order is total, so all nodes choose the same versions in the same order. */
const newest = (versions: readonly Version[]): readonly Version[] =>
  [...new Map(versions.map((one) => [one.id, one])).values()]
    .sort((a, b) => b.generation - a.generation || b.timeMs - a.timeMs || (a.id < b.id ? -1 : 1))
    .slice(0, versionsKept)

export class VersionHistory {
  readonly #disk: Disk
  readonly #directory: string
  readonly #versions = new Map<string, readonly Version[]>()
  /** Documents whose index was read from the spare. */
  readonly #damaged = new Set<string>()

  /** @throws PromhiveError STORAGE_NEWER. */
  constructor(disk: Disk, directory: string, logger: Logger) {
    this.#disk = disk
    this.#directory = directory
    for (const name of disk.list(directory)) this.#open(name, logger)
  }

  #open(name: string, logger: Logger): void {
    for (const file of indexFiles) {
      const path = `${this.#directory}/${name}/${file}`
      try {
        if (!this.#disk.exists(path)) continue
        const uid = this.#load(path)
        if (file !== indexFiles[0]) this.#damaged.add(uid)
        return
      } catch (thrown) {
        // A lack of resources, such as open files, does not mean that the index is damaged
        if (isShortage(thrown) || (thrown instanceof PromhiveError && thrown.code === 'STORAGE_NEWER')) throw thrown
        logger.warn({ path, err: messageOf(thrown) }, 'Cannot read the earlier versions of a saved document')
      }
    }
  }

  /** Returns the uid. */
  #load(path: string): string {
    const json: unknown = JSON.parse(utf8Text(this.#disk.read(path)))
    if (object({ version: count })(json, '').version > indexVersion)
      throw new PromhiveError('STORAGE_NEWER', `cannot open ${path}: a newer Promhive has written it`, { path })
    const { uid, versions, check } = indexShape(json, '')
    if (check !== '' && check !== checkOf(uid, versions))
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
    return this.versions(uid)
      .filter(({ id }) => !replaced.has(id))
      .sort((a, b) => Number(a.hash === '') - Number(b.hash === ''))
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
    return hash !== '' && this.versions(uid).some((one) => one.hash === hash)
  }

  /** Adds a version that replaces all others. @param bytes null for a deletion. */
  append(uid: string, bytes: Uint8Array | null, more: Pick<Version, 'author' | 'isFromFile' | 'timeMs'>): void {
    const hash = bytes === null ? '' : hashOf(bytes)
    const content = {
      parents: this.heads(uid).map(({ id }) => id),
      generation: (this.versions(uid)[0]?.generation ?? 0) + 1,
      hash,
      ...more,
    }
    this.add(
      uid,
      [{ id: hashOf(utf8Bytes(JSON.stringify(content))), ...content }],
      new Map(bytes === null ? [] : [[hash, bytes]]),
    )
  }

  /** Filters another node's versions: returns the ones that this history lacks, and that are new enough to be kept. */
  lacking(uid: string, versions: readonly Version[]): readonly Version[] {
    const own = new Set(this.versions(uid).map(({ id }) => id))
    return newest([...versions, ...this.versions(uid)]).filter(({ id }) => !own.has(id))
  }

  /** Adds versions durably, and removes the oldest. Leaves out versions that would be current without having a text. */
  add(uid: string, versions: readonly Version[], texts: ReadonlyMap<string, Uint8Array>): void {
    const disk = this.#disk
    // A replaced version is needed even without its text: its parents would otherwise become current again
    const replaced = new Set(this.versions(uid).flatMap(({ parents }) => parents))
    const complete: Version[] = []
    for (const version of this.lacking(uid, versions)) {
      const { id, hash, parents } = version
      if (!(hash === '' || replaced.has(id) || texts.has(hash) || this.hasText(uid, hash))) continue
      complete.push(version)
      for (const parent of parents) replaced.add(parent)
    }
    if (complete.length === 0 && !this.#damaged.has(uid)) return
    const directory = this.directoryOf(uid)
    const kept = newest([...complete, ...this.versions(uid)])
    makeDurableDirectory(disk, directory)
    for (const [hash, bytes] of texts) replaceFile(disk, `${directory}/${hash}.json`, bytes)
    const index = utf8Bytes(
      JSON.stringify({ version: indexVersion, uid, versions: kept, check: checkOf(uid, kept) }, null, 1),
    )
    for (const file of indexFiles.toReversed()) replaceFile(disk, `${directory}/${file}`, index)
    this.#versions.set(uid, kept)
    this.#damaged.delete(uid)
    this.removeTexts(uid, kept)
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
