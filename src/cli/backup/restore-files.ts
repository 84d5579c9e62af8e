// Writes the files of a restore. None is overwritten. A file that already has the right content is accepted, so that an
// interrupted restore can be repeated.
import * as fs from 'node:fs'
import { dirname } from 'node:path'
import { PromhiveError } from '../../core/base/errors.ts'
import type { Account } from '../../core/ports/systemd.ts'
import { sameOwner } from '../init/new-files.ts'
import { toolPorts } from '../tool/tool-io.ts'
import type { PlannedFile } from './restore-plan.ts'

const { disk } = toolPorts
const entryAt = (path: string): fs.Stats | undefined => fs.lstatSync(path, { throwIfNoEntry: false })

export function refuseConflicts(files: readonly PlannedFile[]): void {
  const conflicts = files.filter(conflictsWithExisting).map(({ path }) => path)
  if (conflicts.length > 0)
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot write ${conflicts.join(', ')}: restore overwrites no file. Move them away, or restore to another directory`,
    )
}

function conflictsWithExisting({ path, kind, content }: PlannedFile): boolean {
  const existing = entryAt(path)
  if (existing === undefined) return false
  if (kind === 'directory') return !existing.isDirectory()
  if (kind === 'link') return !existing.isSymbolicLink() || fs.readlinkSync(path) !== String(content)
  return !existing.isFile() || !fs.readFileSync(path).equals(content)
}

/**
 * If a write fails, the new files are removed again.
 * @param service gets the files as their group; null for a directory.
 */
export function writeFiles(files: readonly PlannedFile[], service: Account | null): void {
  const created: string[] = []
  try {
    for (const file of files) {
      if (entryAt(file.path) !== undefined) continue
      writeEntry(file, service)
      created.push(file.path)
    }
  } catch (thrown) {
    for (const path of created.reverse()) disk.remove(path)
    throw thrown
  }
}

/** The entry gets its name when it is complete, with its owner and mode. */
function writeEntry({ path, kind, mode, isOfService, content }: PlannedFile, service: Account | null): void {
  const draft = `${dirname(path)}/.restore-draft`
  disk.remove(draft)
  try {
    if (kind === 'link') fs.symlinkSync(content, draft)
    else if (kind === 'directory') fs.mkdirSync(draft, { mode: 0o700 })
    else fs.writeFileSync(draft, content, { flag: 'wx', mode: 0o600, flush: true })

    if (service !== null) fs.lchownSync(draft, isOfService ? service.uid : sameOwner, service.gid)
    if (kind !== 'link') fs.chmodSync(draft, mode)
    disk.rename(draft, path)
    disk.syncDirectory(dirname(path))
  } finally {
    disk.remove(draft)
  }
}
