// Changes several files that people also edit, either all of them or none. A file keeps its owner, its permissions and
// its encoding, and a symbolic link stays one. Each file is replaced by a rename, so a reader never sees a part of it.
import * as fs from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { messageOf, PromhiveError } from '../../../base/errors.ts'
import { errnoOf, isDenied, unlessAbsent } from '../../../base/file-errors.ts'
import { encodeTextLike } from '../../../base/text-file.ts'
import { ownerOnly, syncDirectory, writeDraft, type Permissions } from './write-atomically.ts'

export type FileChange = Readonly<{
  path: string
  /** The content from which the change was derived; null for a new file. The file must still have it. */
  before: Uint8Array | null
  /** Null removes the file. */
  text: string | null
  /** Only for a new file. By default, only its owner may read it. */
  permissions?: Permissions
}>

type Version = Readonly<{ path: string; bytes: Uint8Array | null; permissions: Permissions }>

/**
 * Applies the changes in order, so list a file before those that refer to it.
 * @param check runs when all files are in place. If it throws, they are restored.
 */
export function replaceFiles(changes: readonly FileChange[], check?: () => void): void {
  const versions = changes.map(({ path: givenPath, before, text, permissions: ofNewFile = ownerOnly }) => {
    const path = before === null ? givenPath : fs.realpathSync(givenPath)
    const permissions = before === null ? ofNewFile : fs.statSync(path)
    const bytes = text === null ? null : encodeTextLike(before, text)
    return { old: { path, bytes: before, permissions }, next: { path, bytes, permissions } }
  })

  const drafts: string[] = []
  const replaced: Version[] = []
  try {
    // All drafts come first, so that a full disk or a missing permission changes nothing. A draft also locks its file
    for (const { next } of versions) drafts.push(prepare(next))
    for (const { old } of versions) refuseIfChanged(old)
    for (const { old, next } of versions) {
      install(next)
      drafts.shift()
      replaced.push(old)
      syncDirectory(dirname(next.path))
    }
    check?.()
  } catch (thrown) {
    for (const draft of drafts) fs.rmSync(draft, { force: true })
    for (const old of replaced.reverse()) {
      prepare(old)
      install(old)
    }
    for (const { path } of replaced) syncDirectory(dirname(path))
    throw thrown
  }
}

/** A hidden name that no pattern such as `*.yml` matches. */
const draftOf = (path: string): string => join(dirname(path), `.${basename(path)}.draft`)

function prepare({ path, bytes, permissions }: Version): string {
  try {
    writeDraft(draftOf(path), bytes ?? '', { permissions })
    return draftOf(path)
  } catch (thrown) {
    throw writeError(path, thrown)
  }
}

function writeError(path: string, thrown: unknown): PromhiveError {
  const reason =
    errnoOf(thrown) === 'EEXIST'
      ? `another command is changing it. If none runs, delete ${draftOf(path)}`
      : messageOf(thrown) + (isDenied(thrown) && process.getuid?.() !== 0 ? '. Run this command with sudo' : '')
  return new PromhiveError('BAD_REQUEST', `cannot write ${path}: ${reason}`, {}, thrown)
}

function refuseIfChanged({ path, bytes }: Version): void {
  const current = unlessAbsent(() => fs.readFileSync(path))
  const isUnchanged = current === null || bytes === null ? current === bytes : current.equals(bytes)
  if (!isUnchanged)
    throw new PromhiveError('BAD_REQUEST', `cannot write ${path}: it was changed meanwhile. Run this command again`)
}

/** Puts the draft in the place of the file, or removes both. */
function install({ path, bytes }: Version): void {
  try {
    fs.renameSync(draftOf(path), path)
    if (bytes === null) fs.rmSync(path)
  } catch (thrown) {
    throw writeError(path, thrown)
  }
}
