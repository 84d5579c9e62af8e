// The rules by which the nodes of a hive merge what commands have changed (protocols/bus/shared-changes.ts).
// Those for users are in shared-users.ts.
//
// A node replaces a file only if it has exactly a text that a command has replaced. So an edit by hand is neither
// overwritten nor spread, and of two commands that did not know of each other, neither undoes the other. All files have
// one version, because a rule may need its route.
import type { SharedChanges, SharedFile } from '../../protocols/bus/shared-changes.ts'
import { sha256Hex } from '../core/base/digests.ts'
import { isSecretFile } from './alertmanager/secret-files.ts'
import { hasOvertakenUser, mergeUsers, missingUsers } from './shared-users.ts'

/** `before` is null for a new file. */
export type WrittenFile = Readonly<{ path: string; before: string | null; text: string; isSecret: boolean }>

/** A node that has missed more edits of a file needs `cluster pull`. */
const editsMax = 200

const digestOfText = (text: string | null): string => (text === null ? '' : sha256Hex(text))

const versionsOf = (files: readonly SharedFile[]): number[] =>
  files.flatMap(({ edits }) => edits.map(({ version }) => version))

/** 0 before the first change. */
export const filesVersion = ({ files }: SharedChanges): number =>
  versionsOf(files).reduce((highest, version) => Math.max(highest, version), 0)

export const isEmpty = ({ files, users }: SharedChanges): boolean => files.length === 0 && users.length === 0

export const digestOfChanges = (changes: SharedChanges): string =>
  isEmpty(changes) ? '' : sha256Hex(JSON.stringify(changes))

/** Records the files that one command has written. */
export function withFiles(changes: SharedChanges, written: readonly WrittenFile[], nowMs: number): SharedChanges {
  const version = Math.max(nowMs, filesVersion(changes) + 1)
  const files = new Map(changes.files.map((file) => [file.path, file]))
  for (const { path, before, text, isSecret } of written) {
    const recorded = files.get(path)
    const isEditedByHand = recorded?.text !== before
    const earlier = (recorded?.edits ?? []).map((edit) => (isEditedByHand ? { ...edit, replaced: null } : edit))
    const edits = [...earlier, { version, replaced: digestOfText(before) }].slice(-editsMax)
    files.set(path, { path, text, isSecret, edits })
  }
  return { ...changes, files: withoutUnusedSecrets([...files.values()]) }
}

/** The secret of a removed channel must not stay in the record, nor reach a node that returns. */
function withoutUnusedSecrets(files: readonly SharedFile[]): SharedFile[] {
  return files.filter(({ path }) => {
    const reference = path.split('/').slice(-2).join('/')
    return !isSecretFile(reference) || files.some(({ text }) => text.includes(reference))
  })
}

export function mergeChanges(local: SharedChanges, remote: SharedChanges): SharedChanges {
  const files = filesVersion(remote) > filesVersion(local) ? remote.files : local.files
  return { files, users: mergeUsers(local.users, remote.users) }
}

/** The part of `remote` that a node with `local` has yet to apply. */
export function missingChanges(local: SharedChanges, remote: SharedChanges): SharedChanges {
  const files = filesVersion(remote) > filesVersion(local) ? remote.files : []
  return { files, users: missingUsers(local.users, remote.users) }
}

/** Whether a node that has merged `remote` lacks its effect, because of commands that did not know of it. */
export function hasOvertaken(local: SharedChanges, remote: SharedChanges): boolean {
  if (remote.users.some((user) => hasOvertakenUser(local.users, user))) return true
  const version = filesVersion(remote)
  if (version > filesVersion(local) || versionsOf(local.files).includes(version)) return false
  return remote.files.some(({ path, text }) => local.files.find((file) => file.path === path)?.text !== text)
}

/**
 * What a node with `local` does with a file of later changes.
 * @param currentText null if the node lacks the file.
 */
export function decideOnFile(
  file: SharedFile,
  currentText: string | null,
  local: SharedChanges,
): 'keep' | 'replace' | 'conflict' {
  const localVersion = filesVersion(local)
  const missedEdits = file.edits.filter(({ version }) => version > localVersion)
  if (missedEdits.length === 0 || currentText === file.text) return 'keep'
  const digest = digestOfText(currentText)
  return missedEdits.some(({ replaced }) => replaced === digest) ? 'replace' : 'conflict'
}
