// Durable copies of a data directory's files, for the moves between Prometheus and Promhive.
import { constants, copyFileSync, linkSync, statSync, type Stats } from 'node:fs'
import type { Room } from '../../../core/ports/disk-reserve.ts'
import { creationSuffix } from '../../../storage/tsdb/block/writer.ts'
import { toolPorts } from '../tool-io.ts'

const { disk } = toolPorts

/** The user ids of two data directories. */
type Owners = Readonly<{ source: number; target: number }>

/**
 * `mayLink` says whether a file may be hard-linked, which is safe only if nobody changes it in place. Copies that take
 * new space must fit into `room`.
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
  if (options.mayLink(source) && succeeds(() => linkSync(from, to))) return
  // A clone, as on Btrfs and XFS, takes no space
  if (!succeeds(() => copyFileSync(from, to, constants.COPYFILE_FICLONE_FORCE | constants.COPYFILE_EXCL))) {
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

function succeeds(share: () => void): boolean {
  try {
    share()
    return true
  } catch {
    // Another file system, or one that cannot share files. Any other cause also fails the copy, which reports it
    return false
  }
}

/**
 * Whether `copyBlock`, run by the owner of the target, makes a hard link of a file in the source, provided that both
 * are on one mount. Linux lets only root link the files of other users.
 */
export function isLinkable(file: Stats, owners: Owners): boolean {
  return file.uid === owners.target || (owners.source === 0 && owners.target === 0)
}

/** Whether `copyBlock` is likely to make hard links between these directories. */
export function canShareFiles(from: string, to: string): boolean {
  const source = statSync(from)
  const target = statSync(to)
  return source.dev === target.dev && source.uid === target.uid
}

/** `name` is that of the copy, by default the original's. `adjust` may replace files of the copy before it gets it. */
type BlockCopy = Readonly<{ room: Room; name?: string; adjust?: (draft: string) => void }>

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
