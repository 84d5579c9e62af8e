// Stores a node's permanent identity, so that it rejoins its hive as the same member after a restart. member.json has
// the hive's random id (`hive`), the hive's name (`called`) and the node's number.
//
//   ‹data›/promhive/member.json   {hive, called, number}
//   ‹data›/promhive/epoch         the highest epoch of this node that is known here
//
// The epoch numbers the runs of a node's process: each start chooses a higher one.
import { utf8Bytes, utf8Text } from '../../src/core/base/bytes.ts'
import { messageOf, PromhiveError } from '../../src/core/base/errors.ts'
import { count, object, text } from '../../src/core/base/shape.ts'
import { replaceFile, type Disk } from '../../src/core/ports/disk.ts'

const identityShape = object({ hive: text, called: text, number: count })
export type Identity = ReturnType<typeof identityShape>
/** The JSON path by which a shape's errors name the top-level value. */
const wholeDocument = ''

/** Returns null if the data directory has never belonged to a hive. @throws PromhiveError STORAGE_CORRUPT */
export function readIdentity(disk: Disk, directory: string): Identity | null {
  const path = `${directory}/member.json`
  if (!disk.exists(path)) return null
  try {
    const json: unknown = JSON.parse(utf8Text(disk.read(path)))
    return identityShape(json, wholeDocument)
  } catch (thrown) {
    throw new PromhiveError(
      'STORAGE_CORRUPT',
      `cannot read ${path}, which contains the identity of this node: ${messageOf(thrown)}`,
      { path },
      thrown,
    )
  }
}

export function writeIdentity(disk: Disk, directory: string, identity: Identity): void {
  const path = `${directory}/member.json`
  replaceFile(disk, path, utf8Bytes(JSON.stringify(identity) + '\n'))
}

/** Returns 0 if the file is missing or damaged. */
export function readEpoch(disk: Disk, directory: string): number {
  const path = `${directory}/epoch`
  if (!disk.exists(path)) return 0
  return Number(utf8Text(disk.read(path))) || 0
}

export function writeEpoch(disk: Disk, directory: string, epoch: number): void {
  replaceFile(disk, `${directory}/epoch`, utf8Bytes(`${epoch}\n`))
}
