// Estimates the disk space that a single server needs to become the first node of a hive.
import { largest } from '../../core/base/extremes.ts'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import { lackingBytes } from '../../core/ports/disk-reserve.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { isForeign } from '../../storage/shards/worker/block-owners.ts'
import { blockNames } from '../../storage/tsdb/block/directory.ts'
import { readMeta } from '../../storage/tsdb/block/meta.ts'
import { sharedBytes, sizeOf } from '../migrate/space.ts'

/** The space for NATS' streams, and for the records that wait on the node's disk while NATS is down (the spool). */
const logBytes = 64e6

/** Describes a lack of space, and its remedy; null if there is enough. */
export function spaceProblem(disk: Disk, directory: string, getsOneShard: boolean): string | null {
  // The heads may be written as blocks. Their size is estimated from that of the snapshots and logs
  const headBytes = sizeOf(directory, ['promhive/shards', 'promhive/log'])

  // A hive with several shards rewrites the blocks that a Prometheus has written ("foreign" blocks)
  const isRewritten = (name: string): boolean =>
    !getsOneShard && unlessUnusable(() => isForeign(readMeta(disk, `${directory}/${name}`))) === true
  const blocks = blockNames(disk, directory).filter(isRewritten)

  // Blocks are rewritten one at a time, so there must be room for the largest. But files that have a second hard link,
  // in the old directory that `promhive migrate` has left, all count: removing them after the rewrite frees nothing
  const linkedBytes = sharedBytes(directory, blocks)
  const hasOneLink = ({ nlink }: Readonly<{ nlink: number }>): boolean => nlink === 1
  const unlinkedSizes = blocks.map((name) => sizeOf(directory, [name], hasOneLink))
  const rewrittenBytes = linkedBytes + largest([0, ...unlinkedSizes])

  // The disk must also keep its reserve of free space
  const neededBytes = logBytes + headBytes + rewrittenBytes
  const missingBytes = lackingBytes(disk, directory, { kind: 'addition', bytes: neededBytes })
  if (missingBytes === 0) return null

  const remedy = linkedBytes > 0 ? 'run `sudo promhive migrate --finish`, or make room' : 'make room'
  return `a hive needs ${Math.ceil(missingBytes / 1e6)} MB more than ${directory} has free, so ${remedy}`
}
