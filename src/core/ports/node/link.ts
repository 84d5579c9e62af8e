// Hard links, also on file systems that have none, such as many shares of a NAS and the folders of virtual machines.
import * as fs from 'node:fs'
import { errnoOf } from '../../base/file-errors.ts'
import { pathExists } from './exists.ts'

/** The errors by which file systems refuse a link, although a copy may work. */
const linkRefusals = new Set<unknown>(['EPERM', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'EMLINK', 'EXDEV'])

/**
 * Creates a hard link, or a copy if the file system refuses that.
 * Like a link, a copy appears only when it is complete, and fails if `to` exists. Throws Node's errors.
 * @param checkRoom throws if there is no room for a copy of this size.
 */
export function linkOrCopy(from: string, to: string, checkRoom?: (bytes: number) => void): void {
  try {
    fs.linkSync(from, to)
  } catch (thrown) {
    if (!linkRefusals.has(errnoOf(thrown)) || pathExists(to)) throw thrown
    checkRoom?.(fs.statSync(from).size)
    copyWhole(from, to)
  }
}

function copyWhole(from: string, to: string): void {
  const draft = `${to}.tmp`
  try {
    fs.rmSync(draft, { force: true })
    fs.copyFileSync(from, draft, fs.constants.COPYFILE_EXCL | fs.constants.COPYFILE_FICLONE)
    // The copy must be synced here. Callers sync only the directory, which is enough only for a link
    const fd = fs.openSync(draft, 'r')
    try {
      fs.fsyncSync(fd)
    } finally {
      fs.closeSync(fd)
    }
    fs.renameSync(draft, to)
  } finally {
    fs.rmSync(draft, { force: true })
  }
}
