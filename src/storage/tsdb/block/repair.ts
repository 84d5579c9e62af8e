// Repairs blocks of Prometheus 2.1, whose meta.json says version 2 and whose index of version 2 says version 1.
// This happens before they are opened.
// Source: prometheus tsdb/repair.go.
import { utf8Bytes, utf8Text } from '../../../core/base/bytes.ts'
import { unlessUnusable } from '../../../core/base/file-errors.ts'
import { replaceFile, type Disk } from '../../../core/ports/disk.ts'
import { metaFile } from './meta.ts'

/** An index has its version after the magic number. */
const indexVersionOffset = 4
const realIndexVersion = 2
const wrongMetaVersion = 2

export function needsIndexRepair(disk: Disk, block: string): boolean {
  return readMisversionedMeta(disk, block) !== null
}

/** Returns true if the block was repaired and can now be opened. Does nothing if its meta.json cannot be read. */
export function repairIndexVersion(disk: Disk, block: string): boolean {
  const meta = readMisversionedMeta(disk, block)
  if (meta === null) return false
  const index = disk.read(`${block}/index`)
  if (index.length > indexVersionOffset) index[indexVersionOffset] = realIndexVersion
  // meta.json is written last: until it says version 1, the repair is repeated
  replaceFile(disk, `${block}/index`, index)
  replaceFile(disk, `${block}/${metaFile}`, utf8Bytes(JSON.stringify({ ...meta, version: 1 }, null, '\t')))
  return true
}

/** The content of meta.json if it says version 2, otherwise null. */
function readMisversionedMeta(disk: Disk, path: string): object | null {
  const meta = unlessUnusable((): unknown => JSON.parse(utf8Text(disk.read(`${path}/${metaFile}`))))
  if (typeof meta !== 'object' || meta === null) return null
  return 'version' in meta && meta.version === wrongMetaVersion ? meta : null
}
