// The saved documents of one kind, each with an owner and a name. The store does not look into their texts.
//
// A `uid` is a document's owner and name in one text.
import type { VersionData } from '../../../protocols/http/dashboards/edits.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { limits } from '../../core/base/limits.ts'
import { memoryExcess } from '../../core/base/memory/client-memory.ts'
import { limitForTenant } from '../../core/base/memory/tenant-reserve.ts'
import { dayMs } from '../../core/base/time/units.ts'
import { ChangeQueue, versionData, whoChanged, type Sharing } from './changes.ts'
import type { DocumentFolder } from './folder.ts'
import { deletionHash, hashOf, type Deletion } from './history.ts'
import { joinName, splitName } from './kinds.ts'

/** `owner` is a tenant, or '' for none. A name of several parts, or from a user, is made with `joinName`. */
export type DocumentKey = Readonly<{ owner: string; name: string }>

export type SavedDocument = DocumentKey &
  Readonly<{
    text: string
    /** The ETag, without quotes. */
    version: string
    author: string
    timeMs: number
    /** Describes another current version, which a partitioned node has saved. The next save replaces both. */
    conflict?: string
  }>

export type DocumentChange = DocumentKey &
  Readonly<{
    author: string
    /**
     * The precondition of the change: the version that must be the current one; `*` if the document must exist; null if
     * it must not exist; undefined for no precondition.
     */
    expected: string | null | undefined
    /**
     * Returns the new text, or null to delete the document. Throws to refuse the change. No document of this owner
     * changes meanwhile.
     */
    edit: (current: string | null) => string | null | Promise<string | null>
  }>

/** `bytesMax` limits the memory of all owners' documents. `bytesOf` gives the memory that a document takes in use. */
export type DocumentMemory = Readonly<{ bytesMax: number; bytesOf: (text: string) => number }>

/** How long the history of a deleted document is kept. */
const deletedKeptMs = 30 * dayMs

const uidOf = ({ owner, name }: DocumentKey): string => `${joinName(owner)}/${name}`
const keyOf = (uid: string): DocumentKey => ({ owner: splitName(uid)[0]!, name: uid.slice(uid.indexOf('/') + 1) })

/** @param currentVersion null if the document does not exist. */
function meetsPrecondition(expected: DocumentChange['expected'], currentVersion: string | null): boolean {
  if (expected === undefined) return true
  return expected === '*' ? currentVersion !== null : expected === currentVersion
}

/** Does not throw, because a file that was edited on disk may be in any encoding. */
const decodeLeniently = (bytes: Uint8Array): string => new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes)

export class DocumentStore {
  readonly #folder: DocumentFolder
  readonly #changes: ChangeQueue
  readonly #documents = new Map<string, SavedDocument>()
  readonly #listeners = new Set<() => void>()
  /** Whether other nodes of a hive have the documents too. */
  readonly #isShared: boolean
  readonly #memory: DocumentMemory | null
  /** Caches the results of `#memory.bytesOf`. */
  readonly #memoryBytes = new WeakMap<SavedDocument, number>()
  /** Deleted documents that have no texts any more. */
  readonly #prunedUids = new Set<string>()

  /** @param sharing null outside a hive. */
  constructor(folder: DocumentFolder, sharing: Sharing | null, memory: DocumentMemory | null = null) {
    this.#memory = memory
    this.#folder = folder
    this.#isShared = sharing !== null
    this.#changes = new ChangeQueue(sharing)
    for (const uid of folder.history.uids()) this.#load(uid)
    folder.onChange = (uid) => this.#load(uid)
  }

  /** In the same order on all nodes. An unchanged document stays the same object. @param owner default: all owners. */
  list(owner?: string): readonly SavedDocument[] {
    return [...this.#documents]
      .filter(([, document]) => owner === undefined || document.owner === owner)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([, document]) => document)
  }

  get(key: DocumentKey): SavedDocument | null {
    return this.#documents.get(uidOf(key)) ?? null
  }

  /** The newest first. */
  versions(key: DocumentKey): readonly VersionData[] {
    const { history } = this.#folder
    const uid = uidOf(key)
    const isReadable = (hash: string): boolean => hash === this.get(key)?.version || history.hasText(uid, hash)
    return history
      .versions(uid)
      .filter(({ hash }) => hash === deletionHash || isReadable(hash))
      .map(versionData)
  }

  /** @throws PromhiveError NOT_FOUND. */
  text(key: DocumentKey, version: string): string {
    const current = this.get(key)
    return current?.version === version ? current.text : decodeLeniently(this.#folder.history.read(uidOf(key), version))
  }

  /** The deleted documents whose last text is still kept. */
  deletions(): (DocumentKey & Omit<Deletion, 'uid'>)[] {
    return this.#folder.history.deletions().map(({ uid, ...deletion }) => ({ ...keyOf(uid), ...deletion }))
  }

  /** The files of documents that `list` lacks, because their text or their history is lost. */
  unreadable(): string[] {
    const { history, kind, directory } = this.#folder
    const existingUids = history.uids().filter((uid) => history.currentVersion(uid)?.hash !== deletionHash)
    const paths = new Set([
      ...existingUids.map(kind.pathOf),
      ...this.#folder.files().filter((path) => /\.(yml|json)$/.test(path)),
    ])
    for (const uid of this.#documents.keys()) paths.delete(kind.pathOf(uid))
    return Array.from(paths, (path) => `${directory}/${path}`)
  }

  /** Removes the history of documents that were deleted long ago, or whose owner has deleted too many others since. */
  prune(nowMs: number): void {
    const { history, kind } = this.#folder
    // The most recent deletion comes first
    const deletions = history
      .uids()
      .filter((uid) => !this.#prunedUids.has(uid) && history.currentVersion(uid)?.hash === deletionHash)
      .map((uid) => ({ uid, ageMs: nowMs - history.currentVersion(uid)!.timeMs }))
      .sort((a, b) => a.ageMs - b.ageMs)
    const deletionsByOwner = Map.groupBy(deletions, ({ uid }) => keyOf(uid).owner)

    const isExpired = ({ ageMs }: Readonly<{ ageMs: number }>, newerDeletions: number): boolean =>
      ageMs > deletedKeptMs || newerDeletions >= limits.savedDocumentsMax
    const expired = [...deletionsByOwner.values()]
      .flatMap((deletionsOfOwner) => deletionsOfOwner.filter(isExpired))
      .filter(({ uid }) => !this.#folder.has(kind.pathOf(uid)))
    for (const { uid } of expired) {
      if (this.#isShared) {
        // A node that has missed the deletion may return at any time, so the index stays
        history.removeTexts(uid)
        this.#prunedUids.add(uid)
      } else history.forget(uid)
    }
  }

  /** Calls the listener after each change, also one from another node. Returns the function that ends this. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /**
   * Returns the hash of the new version; `deletionHash` after a deletion.
   * @throws PromhiveError CONFLICT, TOO_LARGE or UNAVAILABLE, and whatever `edit` throws.
   */
  change(change: DocumentChange): Promise<string> {
    // Locking the owner keeps concurrent saves within its limits
    return this.#changes.run(uidOf(change), change.owner, () => this.#applyChange(change))
  }

  async #applyChange(change: DocumentChange): Promise<string> {
    const { owner, name, expected, author } = change
    const { noun, pathOf } = this.#folder.kind
    const uid = uidOf(change)
    const previous = this.get(change)
    const current = previous?.version ?? null
    const text = await change.edit(previous?.text ?? null)

    const refusal = (code: PromhiveError['code'], reason: string): PromhiveError => {
      const verb = text === null ? 'delete' : 'save'
      const quotedName = JSON.stringify(splitName(name).join('/'))
      return new PromhiveError(code, `cannot ${verb} the ${noun} ${quotedName}: ${reason}`)
    }

    // In a hive, a version from a node that was cut off may arrive during a long edit
    const latest = this.get(change)?.version ?? null
    if (latest !== current) throw refusal('CONFLICT', whoChanged(this.versions(change), latest))

    // Tools send unchanged documents again and again, which must not push earlier versions out of the history
    const isUnchanged = text === (previous?.text ?? null)
    if (isUnchanged && previous?.conflict === undefined) return current ?? deletionHash

    if (!meetsPrecondition(expected, current))
      throw refusal(
        'CONFLICT',
        expected === null ? 'there is already one of this name' : whoChanged(this.versions(change), current),
      )

    const bytes = text === null ? null : utf8Bytes(text)
    if (bytes !== null) {
      const excess = this.#storageExcess(change, previous, bytes.length) ?? this.#memoryExcess(owner, previous, text!)
      if (excess !== null) throw refusal('TOO_LARGE', excess)
    }

    this.#folder.save(uid, pathOf(uid), bytes, author)
    return bytes === null ? deletionHash : hashOf(bytes)
  }

  /** The reason to refuse a text that is too large, or whose owner has too much already; null if it fits. */
  #storageExcess({ owner, name }: DocumentKey, previous: SavedDocument | null, textBytes: number): string | null {
    const { bytesMax } = this.#folder.kind
    if (textBytes > bytesMax) return `it has more than ${bytesMax} bytes`

    const { savedDocumentsMax, savedBytesMax } = limits
    const others = this.list(owner).filter((other) => other.name !== name)
    if (previous === null && others.length >= savedDocumentsMax) return `there are already ${savedDocumentsMax}`

    const ownerBytes = others.reduce((sum, other) => sum + Buffer.byteLength(other.text), textBytes)
    return ownerBytes > savedBytesMax ? `all of them together would have more than ${savedBytesMax} bytes` : null
  }

  /**
   * The reason to refuse a text that exceeds the memory limit, or null if it fits. A document may always shrink.
   * Documents from the disk and from other nodes are not checked.
   */
  #memoryExcess(owner: string, previous: SavedDocument | null, text: string): string | null {
    if (this.#memory === null) return null
    const { bytesMax, bytesOf } = this.#memory
    const sizeOf = (document: SavedDocument): number => {
      if (!this.#memoryBytes.has(document)) this.#memoryBytes.set(document, bytesOf(document.text))
      return this.#memoryBytes.get(document)!
    }

    const growthBytes = bytesOf(text) - (previous === null ? 0 : sizeOf(previous))
    if (growthBytes <= 0) return null

    const bytesAfterSave = (documents: readonly SavedDocument[]): number =>
      documents.reduce((sum, document) => sum + sizeOf(document), growthBytes)
    const totalBytes = bytesAfterSave(this.list())
    const ownerBytes = bytesAfterSave(this.list(owner))
    // A small part of the limit is reserved for tenants that use little, so the limit depends on the owner's total
    const fits = totalBytes <= limitForTenant(bytesMax, ownerBytes)
    return fits ? null : memoryExcess('all of them together', bytesMax)
  }

  /** Updates `#documents` from the folder's current version, and tells the listeners if that has changed. */
  #load(uid: string): void {
    this.#prunedUids.delete(uid)
    const { hash: version = deletionHash, author = '', timeMs = 0 } = this.#folder.history.currentVersion(uid) ?? {}
    const conflict = this.#folder.conflictOf(uid)
    const previous = this.#documents.get(uid)
    const previousVersion = previous?.version ?? deletionHash
    if (version === previousVersion && conflict === previous?.conflict) return

    const bytes = this.#folder.current(uid)
    if (bytes === null) this.#documents.delete(uid)
    else
      this.#documents.set(uid, {
        ...keyOf(uid),
        text: decodeLeniently(bytes),
        version,
        author,
        timeMs,
        ...(conflict !== undefined && { conflict }),
      })
    for (const listener of this.#listeners) listener()
  }
}
