// Copies Prometheus' data directory to Promhive's.
import { unlessAbsent } from '../../core/base/file-errors.ts'
import { Room } from '../../core/ports/disk-reserve.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { blockNames, deleteBlock } from '../../storage/tsdb/block/directory.ts'
import { copyBlock, copyTree } from '../tool/tsdb/copy.ts'

/** The folders of Prometheus' head, in the order for removal. `wal` comes last, since the others need it. */
export const headFolders = ['chunks_head', 'wbl', 'wal']

/** The first pass, while Prometheus still runs and may change or remove blocks. `copyRest` corrects the result. */
export function copyBlocks(disk: Disk, from: string, to: string): void {
  // Prometheus may still write to the same disk, so the copy must leave a reserve free (`addition`)
  const room = new Room(disk, to, 'addition')
  for (const ulid of blockNames(disk, from))
    if (!disk.exists(`${to}/${ulid}`)) unlessAbsent(() => copyBlock(ulid, from, to, { room }))
}

/** Completes the copy after Prometheus has stopped. */
export function copyRest(disk: Disk, from: string, to: string): void {
  // Only these files of a block can change
  const isCurrent = (ulid: string): boolean =>
    ['meta.json', 'tombstones'].every((name) => {
      const contentIn = (directory: string): Uint8Array =>
        unlessAbsent(() => disk.read(`${directory}/${ulid}/${name}`)) ?? new Uint8Array()
      return Buffer.compare(contentIn(from), contentIn(to)) === 0
    })

  for (const ulid of blockNames(disk, to))
    if (!disk.exists(`${from}/${ulid}`) || !isCurrent(ulid)) deleteBlock(disk, to, ulid)
  // An interrupted attempt may have left a head. It is copied anew below, without hard links
  for (const name of headFolders) disk.remove(`${to}/${name}`)

  // Monitoring is down until this copy is done, so it may use more of the disk (`order`)
  const room = new Room(disk, to, 'order')
  for (const ulid of blockNames(disk, from)) if (!disk.exists(`${to}/${ulid}`)) copyBlock(ulid, from, to, { room })
  for (const name of headFolders)
    if (disk.exists(`${from}/${name}`)) copyTree(`${from}/${name}`, `${to}/${name}`, { room, mayLink: () => false })
  disk.syncDirectory(to)
}
