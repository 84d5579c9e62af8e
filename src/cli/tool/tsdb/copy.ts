// Durable copies of a data directory's files, for the moves between Prometheus and Promhive.
import { constants, copyFileSync, linkSync, statSync } from 'node:fs'
import { creationSuffix } from '../../../tsdb/block/writer.ts'
import { toolPorts } from '../tool-io.ts'

const { disk } = toolPorts

/** Copies a file, or a directory with its contents. `mayLink` is for files that nobody changes in place. */
export function copyTree(from: string, to: string, { mayLink }: Readonly<{ mayLink: boolean }>): void {
  if (disk.stat(from).isDirectory) {
    disk.makeDirectory(to)
    for (const name of disk.list(from)) copyTree(`${from}/${name}`, `${to}/${name}`, { mayLink })
    disk.syncDirectory(to)
    return
  }
  if (mayLink && tryToLink(from, to)) return

  copyFileSync(from, to, constants.COPYFILE_FICLONE | constants.COPYFILE_EXCL)
  const file = disk.open(to, 'read')
  try {
    file.syncNow()
  } finally {
    file.close()
  }
}

function tryToLink(from: string, to: string): boolean {
  try {
    linkSync(from, to)
    return true
  } catch {
    // Another file system, or one without hard links. Any other cause also fails the copy, which reports it
    return false
  }
}

/** Whether `copyBlock` is likely to make hard links between these directories. */
export function canShareFiles(from: string, to: string): boolean {
  const source = statSync(from)
  const target = statSync(to)
  return source.dev === target.dev && source.uid === target.uid
}

/** `adjust` may replace files of the copy before it gets its name. */
type BlockChanges = Readonly<{ name?: string; adjust?: (draft: string) => void }>

/**
 * Copies a block between data directories, completely or not at all. Both programs replace the files of a block instead
 * of changing them, so directories with the same owner can share these files.
 */
export function copyBlock(ulid: string, from: string, to: string, { name = ulid, adjust }: BlockChanges = {}): void {
  const draft = `${to}/${name}${creationSuffix}`
  disk.remove(draft)
  try {
    copyTree(`${from}/${ulid}`, draft, { mayLink: statSync(from).uid === statSync(to).uid })
    adjust?.(draft)
    disk.rename(draft, `${to}/${name}`)
    disk.syncDirectory(to)
  } finally {
    disk.remove(draft)
  }
}
