// Writes a file whose owner and permissions matter, such as configuration or a secret. The content goes to a draft,
// which is synced and then takes the file's name, so a reader never sees a part of it, even after a crash.
// Stored data has no owners of its own and must run on simulated disks, so it uses `replaceFile` in ports/disk.ts.
import * as fs from 'node:fs'
import { dirname, join } from 'node:path'
import { errnoOf, isDenied } from '../../../base/file-errors.ts'

/** Without `uid` or `gid`, that of this process is used. */
export type Permissions = Readonly<{ mode: number; uid?: number; gid?: number }>

type DraftOptions = Readonly<{
  /** `umask` gives those of any new file of this process, and so is not for secrets. */
  permissions: Permissions | 'umask'
  modifiedMs?: number | undefined
}>

type WriteOptions = DraftOptions &
  Readonly<{
    /** Gives the draft its name; by default a rename. `linkSync` refuses to replace a file. */
    install?: (draft: string, path: string) => void
  }>

export const ownerOnly: Permissions = { mode: 0o600 }

/** The id with which chown keeps the owner or the group. */
const unchangedId = -1

/** Replaces or creates a file. A symbolic link is replaced, not followed. Throws the errors of node:fs. */
export function writeAtomically(path: string, content: string | Uint8Array, options: WriteOptions): void {
  const { install = fs.renameSync } = options
  // No pattern such as `*.yml` matches this name, and no draft of another process or from before a crash has it
  const draft = join(dirname(path), `.draft-${Math.random().toString(36).slice(2)}`)
  writeDraft(draft, content, options)
  try {
    install(draft, path)
  } finally {
    fs.rmSync(draft, { force: true })
  }
  syncDirectory(dirname(path))
}

/** Creates and syncs a file. Throws EEXIST if it exists. After any other error, it is removed again. */
export function writeDraft(draft: string, content: string | Uint8Array, options: DraftOptions): void {
  const { permissions, modifiedMs } = options
  // Root may write in a directory of the service, which could swap in a symbolic link. 'wx' follows none, and all
  // further steps use the descriptor. Nobody else can open the draft before it has its owners
  const file = fs.openSync(draft, 'wx', permissions === 'umask' ? 0o666 : ownerOnly.mode)
  try {
    fs.writeFileSync(file, content)
    if (permissions !== 'umask') setPermissions(file, permissions)
    if (modifiedMs !== undefined) fs.futimesSync(file, modifiedMs / 1000, modifiedMs / 1000)
    fs.fsyncSync(file)
  } catch (thrown) {
    fs.rmSync(draft, { force: true })
    throw thrown
  } finally {
    fs.closeSync(file)
  }
}

/** Makes no needless call, because some network file systems refuse all of them. */
function setPermissions(file: number, { mode, uid = unchangedId, gid = unchangedId }: Permissions): void {
  if (uid !== unchangedId || gid !== unchangedId) fs.fchownSync(file, uid, gid)
  if (mode !== ownerOnly.mode) fs.fchmodSync(file, mode & 0o777)
}

/** What a replacement of the file can keep: only root can give a file to another owner. Null unless it is a file. */
export function currentPermissions(path: string): Permissions | null {
  const stats = fs.lstatSync(path, { throwIfNoEntry: false })
  if (stats?.isFile() !== true) return null
  const { mode, uid, gid } = stats
  return process.getuid?.() === 0 ? { mode, uid, gid } : { mode }
}

/** Makes the names in a directory durable, unless its file system or its permissions do not allow that. */
export function syncDirectory(path: string): void {
  let directory: number | undefined
  try {
    directory = fs.openSync(path, 'r')
    fs.fsyncSync(directory)
  } catch (thrown) {
    const isUnsupported = errnoOf(thrown) === 'EINVAL' || errnoOf(thrown) === 'ENOTSUP'
    if (!isUnsupported && !isDenied(thrown)) throw thrown
  } finally {
    if (directory !== undefined) fs.closeSync(directory)
  }
}
