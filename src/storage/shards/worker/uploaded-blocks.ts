// Delays the compaction of blocks until another program, such as the Thanos sidecar, has uploaded them. That program
// lists its uploads in a file. Source: prometheus cmd/prometheus, exludeBlocksPendingUpload.
import { messageOf } from '../../../core/base/errors.ts'
import { isShortage } from '../../../core/base/file-errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import { utf8Text } from '../../../core/base/bytes.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import type { BlockMeta } from '../../tsdb/block/meta.ts'

/**
 * Returns a predicate for the blocks that must wait. If the file cannot be read, none waits, as in Prometheus, so that
 * compaction never stops for good. A `path` of '' means that no such file is configured.
 */
export function waitingForUpload(disk: Disk, path: string, logger: Logger): (meta: BlockMeta) => boolean {
  if (path === '') return () => false
  try {
    return readUploadTest(disk, path)
  } catch (thrown) {
    if (isShortage(thrown)) throw thrown
    logger.warn({ path, err: messageOf(thrown) }, 'Cannot read the file of uploaded blocks')
    return () => false
  }
}

/** Like `waitingForUpload`, but throws if the file cannot be read. */
export function readUploadTest(disk: Disk, path: string): (meta: BlockMeta) => boolean {
  const { uploaded } = JSON.parse(utf8Text(disk.read(path))) as Readonly<{ uploaded?: readonly string[] | null }>
  const uploadedUlids = new Set(uploaded ?? [])
  // Level 1 is a block written from the head. Blocks of higher levels, which compaction has made, count as uploaded
  return ({ ulid, compaction }) => compaction.level === 1 && !uploadedUlids.has(ulid)
}
