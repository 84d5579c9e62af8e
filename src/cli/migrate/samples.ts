// Copies Prometheus' data directory to Promhive's.
import { unlessAbsent } from '../../core/base/file-errors.ts'
import { Room } from '../../core/ports/disk-reserve.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { blockNames, deleteBlock } from '../../storage/tsdb/block/directory.ts'
import { copyBlock, copyTree } from '../tool/tsdb/copy.ts'

/** The folders of Prometheus' head, in the order for removal. `wal` comes last, since the others need it. */
export const headFolders = ['chunks_head', 'wbl', 'wal']

/** The first pass, while Prometheus still runs and may change or remove blocks. `completeCopy` corrects the result. */
export function copyBlocks(disk: Disk, from: string, to: string): void {
  // `Room` watches the free space. Prometheus may still write to the same disk, so this copy counts as an `addition`,
  // which must leave a reserve free
  const room = new Room(disk, to, 'addition')
  for (const ulid of blockNames(disk, from))
    if (!disk.exists(`${to}/${ulid}`)) unlessAbsent(() => copyBlock(ulid, from, to, { room }))
}

/** Completes the copy after Prometheus has stopped. */
export function completeCopy(disk: Disk, from: string, to: string): void {
  const readOrEmpty = (path: string): Uint8Array => unlessAbsent(() => disk.read(path)) ?? new Uint8Array()
  const isSameFile = (name: string): boolean =>
    Buffer.compare(readOrEmpty(`${from}/${name}`), readOrEmpty(`${to}/${name}`)) === 0
  // Only these two files of a block can change
  const isCurrent = (ulid: string): boolean => isSameFile(`${ulid}/meta.json`) && isSameFile(`${ulid}/tombstones`)

  for (const ulid of blockNames(disk, to))
    if (!disk.exists(`${from}/${ulid}`) || !isCurrent(ulid)) deleteBlock(disk, to, ulid)
  // An interrupted attempt may have left a head. It is copied anew below, without hard links
  for (const name of headFolders) disk.remove(`${to}/${name}`)

  // Monitoring is down until this copy is done. So it counts as an `order`, which may use more of the disk
  const room = new Room(disk, to, 'order')
  for (const ulid of blockNames(disk, from)) if (!disk.exists(`${to}/${ulid}`)) copyBlock(ulid, from, to, { room })
  for (const name of headFolders)
    if (disk.exists(`${from}/${name}`)) copyTree(`${from}/${name}`, `${to}/${name}`, { room, mayLink: () => false })
  disk.syncDirectory(to)
}
