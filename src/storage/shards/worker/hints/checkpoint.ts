// The file that lets a restarted replica keep the blocks of its hinted records: those that writers have sent to it
// directly while the log was down. It is only a cache. Without it, the writers send all these records again.
//
//   ┌ CRC-32C of the rest <u32, little-endian> ┬ Checkpoint as MessagePack ┐
import { msgpackCodec } from '../../../../../protocols/msgpack.ts'
import { crc32c } from '../../../../core/base/crc32c.ts'
import { unlessAbsent } from '../../../../core/base/file-errors.ts'
import { replaceFile, type Disk } from '../../../../core/ports/disk.ts'
import { corrupt, fileStart } from '../../../tsdb/block/corrupt.ts'
import type { IdentifiedRecord } from '../../shared/operations.ts'

export type Checkpoint = Readonly<{
  /** The checkpoint is valid only in the same hive, and until the shard splits, which doubles its `modulus`. */
  hive: string
  modulus: number
  /** Oldest first. Each block is in a folder of its own, beside the checkpoint. */
  blocks: readonly Readonly<{ folder: string; ulid: string }>[]
  /**
   * For each writer, a record with the labels of the series that its later records name only by number. It also has the
   * sequence number of the writer's last record in these blocks (temporary-head.ts).
   */
  announcements: readonly IdentifiedRecord[]
  /** For each writer, the wall time at which its last hint arrived. Releases up to 0.7 write none. */
  arrivals?: readonly (readonly [publisher: number, atMs: number])[]
}>

/** A new format must get a new name, so that a release discards a checkpoint that it cannot read. */
export const checkpointName = 'checkpoint-1'
const checksumBytes = 4

export function writeCheckpoint(disk: Disk, directory: string, checkpoint: Checkpoint): void {
  const body = msgpackCodec().pack(checkpoint)
  const bytes = Buffer.concat([Buffer.alloc(checksumBytes), body])
  bytes.writeUInt32LE(crc32c(body))
  replaceFile(disk, `${directory}/${checkpointName}`, bytes)
}

/** Returns null if there is none. Throws STORAGE_CORRUPT, and the errors of the disk. */
export function readCheckpoint(disk: Disk, directory: string): Checkpoint | null {
  const path = `${directory}/${checkpointName}`
  const bytes = unlessAbsent(() => Buffer.from(disk.read(path)))
  if (bytes === null) return null

  const body = bytes.subarray(checksumBytes)
  const isIntact = body.length > 0 && bytes.readUInt32LE() === crc32c(body)
  if (!isIntact) throw corrupt(path, fileStart, 'its checksum does not match')
  return msgpackCodec().unpack(body) as Checkpoint
}
