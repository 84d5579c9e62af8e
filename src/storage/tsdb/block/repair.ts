// Repairs blocks of Prometheus 2.1, whose meta.json says version 2 and whose index of version 2 says version 1.
// This happens before they are opened.
// Source: prometheus tsdb/repair.go.
import { utf8Bytes, utf8Text } from '../../../core/base/bytes.ts'
import { ifUsable } from '../../../core/base/file-errors.ts'
import { replaceFile, type Disk } from '../../../core/ports/disk.ts'
import { metaFile } from './meta.ts'

export function needsIndexRepair(disk: Disk, block: string): boolean {
  return oldMeta(disk, block) !== null
}

/** Returns true if the block was repaired and can now be opened. Does nothing if its meta.json cannot be read. */
export function repairIndexVersion(disk: Disk, block: string): boolean {
  const meta = oldMeta(disk, block)
  if (meta === null) return false
  const index = disk.read(`${block}/index`)
  // Byte 4 of an index, after the magic number, is its version
  if (index.length > 4) index[4] = 2
  // meta.json is written last: until it says version 1, the repair is repeated
  replaceFile(disk, `${block}/index`, index)
  replaceFile(disk, `${block}/${metaFile}`, utf8Bytes(JSON.stringify({ ...meta, version: 1 }, null, '\t')))
  return true
}

/** The content of meta.json if it says version 2, otherwise null. */
function oldMeta(disk: Disk, path: string): object | null {
  const meta = ifUsable((): unknown => JSON.parse(utf8Text(disk.read(`${path}/${metaFile}`))))
  return typeof meta === 'object' && meta !== null && 'version' in meta && meta.version === 2 ? meta : null
}
