// Saves and deletes shared dashboards: checks that nobody has changed them meanwhile, and chooses their files.
//
//                                   a lone node                             a hive
//   file of --web.dashboards        is replaced                             stays; a saved file takes precedence
//   new dashboard                   goes to --web.dashboards if possible    is a saved file
//
// Saved files are in the data directory. In a hive, all nodes have them (src/replication/documents.ts).
//
// Shared dashboards are those of no tenant. The library is the index of all dashboards and their files. In a change,
// `text` is null for a deletion, and `expected` is the version to replace, or null for a new dashboard. `resolves` ends
// a conflict between versions that two nodes have saved independently.
import type { DashboardChange as Change, VersionData } from '../../../protocols/http/dashboards/edits.ts'
import { utf8Bytes, utf8Text } from '../../core/base/bytes.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { limits } from '../../core/base/limits.ts'
import { dashboardIn, edited } from './editing/edits.ts'
import { textOf } from './json.ts'
import type { DashboardFiles, DashboardLibrary, DashboardOrigin } from './library.ts'
import { directoryOf } from '../../core/ports/disk.ts'
import { ChangeQueue, versionData, whoChanged, type Sharing } from '../../config/saved/changes.ts'
import type { DocumentFolder } from '../../config/saved/folder.ts'
import { hashOf, nameOf, versionOf, type Deletion } from '../../config/saved/history.ts'
import { documentKinds } from '../../config/saved/kinds.ts'

/** A directory as the library reads it, and as it is written. */
export type WritableFiles = Readonly<{ files: DashboardFiles; folder: DocumentFolder }>

export type StoreDependencies = Readonly<{
  library: Pick<DashboardLibrary, 'origin' | 'invalidate' | 'uids'>
  /** The folder of saved files in the data directory. */
  saved: WritableFiles
  /** The directory of --web.dashboards on a single server; null in a hive. */
  given: WritableFiles | null
  /** Shares changes with the other nodes of a hive; null outside of one. */
  sharing: Sharing | null
}>

const fileNameOf = documentKinds.sharedDashboards.pathOf
/** The path by which a folder or a source of files means its directory itself. */
const directoryItself = ''
/** Grafana's rule. */
const validUid = /^[\w-]{1,40}$/

export class DashboardStore {
  readonly #deps: StoreDependencies
  readonly #changes: ChangeQueue

  constructor(deps: StoreDependencies) {
    this.#deps = deps
    this.#changes = new ChangeQueue(deps.sharing)
    for (const folder of this.#folders) folder.onChange = () => deps.library.invalidate()
  }

  /**
   * Returns the new version; '' after a deletion.
   * @throws PromhiveError CONFLICT, FORBIDDEN, BAD_REQUEST, DECODE, TOO_LARGE or UNAVAILABLE.
   */
  async change(change: Change): Promise<string> {
    // A dashboard from a file may have any uid, and keeps it when it is restored
    const isNew = change.expected === null && this.versions(change.uid).length === 0
    const hasUid = checkUid(change, isNew) !== ''
    return this.#changes.run(change.uid, change.uid, () => this.#applyChange(change, hasUid))
  }

  /** The newest first. */
  versions(uid: string): readonly VersionData[] {
    const newestMs = (versions: readonly Readonly<{ timeMs: number }>[]): number => versions[0]?.timeMs ?? 0
    const versionsByFolder = this.#folders.map(({ history }) => history.versions(uid))
    versionsByFolder.sort((a, b) => newestMs(b) - newestMs(a))
    return versionsByFolder.flat().map(versionData)
  }

  /** @throws PromhiveError NOT_FOUND. */
  text(uid: string, version: string): string {
    const { history } = this.#folders.find((folder) => folder.history.hasText(uid, version)) ?? this.#deps.saved.folder
    return utf8Text(history.read(uid, version))
  }

  /** The deleted dashboards whose uids are free, so that saving their last text restores them. */
  async deletions(): Promise<Deletion[]> {
    const { library } = this.#deps
    const all = this.#folders.flatMap(({ history }) => history.deletions())
    // Both folders may have had the dashboard. The later deletion counts
    const byUid = new Map(all.sort((a, b) => a.timeMs - b.timeMs).map((deletion) => [deletion.uid, deletion]))
    const usedUids = await library.uids()
    return [...byUid.values()].filter(({ uid }) => !usedUids.has(uid))
  }

  get #folders(): readonly DocumentFolder[] {
    return [this.#deps.saved, this.#deps.given].flatMap((directory) => directory?.folder ?? [])
  }

  async #applyChange(change: Change, hasUid: boolean): Promise<string> {
    const { uid, expected, author } = change
    const origin = await this.#currentOrigin(uid)
    const currentVersion = origin === null ? null : versionOf(origin.text)
    const isExpectedVersion = currentVersion === expected

    // The client may be repeating a change whose response was lost
    const isAlreadySaved = origin?.readOnly === '' && origin.text === change.text
    if (!isExpectedVersion && !isAlreadySaved) {
      const why =
        expected === null ? 'there is already one with this uid' : whoChanged(this.versions(uid), currentVersion)
      throw refusal('CONFLICT', change, why)
    }
    const conflict = this.#deps.saved.folder.conflictOf(uid)
    if (conflict !== undefined && !change.resolves) throw refusal('CONFLICT', change, conflict)
    if (origin !== null && origin.readOnly !== '')
      throw refusal('FORBIDDEN', change, `${origin.readOnly}. Save a copy with another uid`)

    const { files, folder, path } = origin === null ? this.#newFile(change) : this.#fileOf(change, origin)
    // An unchanged text is only saved again if that resolves a conflict between nodes
    const resolvesConflict = isExpectedVersion && conflict !== undefined
    if (isAlreadySaved && !resolvesConflict) return currentVersion!

    // A dashboard without a uid in its text is identified by its path. So it needs a uid if it goes to another source
    const needsUid = !hasUid && files !== origin?.files
    const text = needsUid && change.text !== null ? withUid(change.text, uid) : change.text
    const bytes = text === null ? null : utf8Bytes(text)
    if (bytes !== null && bytes.length > limits.dashboardBytesMax)
      throw refusal('TOO_LARGE', change, `it has more than ${limits.dashboardBytesMax} bytes`)

    // Only a new file counts against the limit. A directory that does not exist yet cannot be listed
    const addsToDirectory = !folder.has(path) && folder.has(directoryItself)
    if (addsToDirectory && files.list().length >= limits.dashboardFilesMax)
      throw refusal('TOO_LARGE', change, `there are already ${limits.dashboardFilesMax} files`)

    folder.save(uid, path, bytes, author)
    return bytes === null ? '' : hashOf(bytes)
  }

  /** The current text and file of a dashboard, checked on disk now; null if there is none. */
  async #currentOrigin(uid: string): Promise<DashboardOrigin | null> {
    const { library } = this.#deps
    library.invalidate()
    try {
      return await library.origin(uid)
    } catch (thrown) {
      if (thrown instanceof PromhiveError && thrown.code === 'NOT_FOUND') return null
      throw thrown
    }
  }

  /** Chooses the directory and the name for a file that does not exist yet. */
  #newFile(change: Change): WritableFiles & Readonly<{ path: string }> {
    const { given, saved } = this.#deps
    const name = fileNameOf(change.uid)
    // A file of the usual name may hold another dashboard. The second name includes a hash of the uid
    const names = [...this.#formerPaths(change.uid), name, `${nameOf(change.uid)}.${versionOf(change.uid)}.json`]
    const freeName = names.find((path) => given?.folder.has(path) === false)
    if (given !== null && freeName !== undefined) {
      const isWritable = given.files.whyReadOnly?.(directoryItself) === null
      if (isWritable) return { ...given, path: freeName }
    }

    if (saved.folder.has(name))
      throw refusal('CONFLICT', change, `${saved.folder.directory}/${name} exists, and has something else in it`)
    return { ...saved, path: name }
  }

  /** The file of a deleted dashboard in --web.dashboards, whose directory is its folder, if it can be written again. */
  #formerPaths(uid: string): string[] {
    const { given } = this.#deps
    const path = given?.folder.history.currentVersion(uid)?.path
    if (path === undefined) return []
    const directory = path.includes('/') ? directoryOf(path) : directoryItself
    return given?.files.whyReadOnly?.(directory) === null ? [path] : []
  }

  /** Chooses the file for a change to an existing dashboard, as in the table above. */
  #fileOf(change: Change, { files, path }: DashboardOrigin): WritableFiles & Readonly<{ path: string }> {
    const { given, saved, sharing } = this.#deps
    if (files === given?.files) return { ...given, path }

    if (files === saved.files) {
      if (sharing === null || path === fileNameOf(change.uid)) return { ...saved, path }
      throw refusal('FORBIDDEN', change, `in a hive, its file must be named ${fileNameOf(change.uid)}`)
    }

    // The file is in --web.dashboards of a hive's node
    if (change.text === null)
      throw refusal('FORBIDDEN', change, `each node has its own ${path} in --web.dashboards. Delete it there`)
    return this.#newFile(change)
  }
}

const withUid = (text: string, uid: string): string =>
  edited({ text, edits: [{ kind: 'dashboard', uid }], path: '' }).text

/** Returns the uid in the text of a change; '' if it has none. @throws PromhiveError BAD_REQUEST or DECODE. */
export function checkUid(change: Change, isNew = change.expected === null): string {
  const { uid, text } = change
  if (isNew && !validUid.test(uid))
    throw refusal('BAD_REQUEST', change, 'a uid has 1 to 40 letters, digits, "-" and "_"')
  const uidInText = text === null ? uid : textOf(dashboardIn(text)['uid'])
  if (uidInText !== '' && uidInText !== uid)
    throw refusal('BAD_REQUEST', change, `its text has the uid ${JSON.stringify(uidInText)}`)
  return uidInText
}

export const refusal = (code: PromhiveError['code'], { uid, text }: Change, why: string): PromhiveError =>
  new PromhiveError(code, `cannot ${text === null ? 'delete' : 'save'} the dashboard ${JSON.stringify(uid)}: ${why}`)
