// Durable copies of a data directory's files, for the moves between Prometheus and Promhive.
import { constants, copyFileSync, linkSync, statSync, type Stats } from 'node:fs'
import type { Room } from '../../../core/ports/disk-reserve.ts'
import { creationSuffix } from '../../../storage/tsdb/block/writer.ts'
import { toolPorts } from '../tool-io.ts'

const { disk } = toolPorts
const rootUid = 0

/** The user ids of two data directories. */
type Owners = Readonly<{ source: number; target: number }>

/**
 * `mayLink` says whether a file may be hard-linked, which is safe only if nobody changes it in place. Copies that take
 * new space must fit into `room`, which checks the free space of the target's disk.
 */
type CopyOptions = Readonly<{ room: Room; mayLink: (file: Stats) => boolean }>

/** Copies a file, or a directory with its contents. Throws STORAGE_FULL before a file that does not fit. */
export function copyTree(from: string, to: string, options: CopyOptions): void {
  if (disk.stat(from).isDirectory) {
    disk.makeDirectory(to)
    for (const name of disk.list(from)) copyTree(`${from}/${name}`, `${to}/${name}`, options)
    disk.syncDirectory(to)
    return
  }

  const source = statSync(from)
  const isLinked = options.mayLink(source) && succeeds(() => linkSync(from, to))
  if (isLinked) return

  // A clone, as on Btrfs and XFS, takes no space
  const isCloned = succeeds(() => copyFileSync(from, to, constants.COPYFILE_FICLONE_FORCE | constants.COPYFILE_EXCL))
  if (!isCloned) {
    options.room.check(source.size)
    copyFileSync(from, to, constants.COPYFILE_EXCL)
  }

  const file = disk.open(to, 'read')
  try {
    file.syncNow()
  } finally {
    file.close()
  }
}

/** Tries to link or clone a file. */
function succeeds(operation: () => void): boolean {
  try {
    operation()
    return true
  } catch {
    // Usually the target is on another file system, or on one that cannot share files. With any other cause, the
    // ordinary copy that follows fails too, and reports it
    return false
  }
}

/**
 * Whether `copyBlock`, run by the owner of the target, makes a hard link of a file in the source, provided that both
 * are on one mount. Linux lets only root link the files of other users.
 */
export function isLinkable(file: Stats, owners: Owners): boolean {
  const rootOwnsBoth = owners.source === rootUid && owners.target === rootUid
  return file.uid === owners.target || rootOwnsBoth
}

/** Whether `copyBlock` is likely to make hard links between these directories. */
export function canShareFiles(from: string, to: string): boolean {
  const source = statSync(from)
  const target = statSync(to)
  return source.dev === target.dev && source.uid === target.uid
}

type BlockCopy = Readonly<{
  room: Room
  /** The name of the copy's directory; by default the original's ULID. */
  name?: string
  /** May replace files in `draft`, the temporary directory of the copy, before it is renamed to `name`. */
  adjust?: (draft: string) => void
}>

/**
 * Copies a block between data directories, completely or not at all. Prometheus and Promhive never change the files of
 * a block in place, so a file is hard-linked instead of copied, unless its copy needs a different owner.
 */
export function copyBlock(ulid: string, from: string, to: string, { room, name = ulid, adjust }: BlockCopy): void {
  const draft = `${to}/${name}${creationSuffix}`
  const owners = { source: statSync(from).uid, target: statSync(to).uid }
  const mayLink = (file: Stats): boolean => isLinkable(file, owners) || owners.source === owners.target
  disk.remove(draft)
  try {
    copyTree(`${from}/${ulid}`, draft, { room, mayLink })
    adjust?.(draft)
    disk.rename(draft, `${to}/${name}`)
    disk.syncDirectory(to)
  } finally {
    disk.remove(draft)
  }
}
