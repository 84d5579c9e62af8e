// The list of the blocks that `restore-backup` has written. Only their samples are known to be older than a deletion
// that the backup lacks. The list lies beside the file that says which storage the backup is from, its origin
// (src/storage/shards/shared/origin-file.ts), and moves into promhive/ with that file.
import { originFile } from '../../../protocols/http/backup-responses.ts'
import type { Logger } from '../../core/base/logger.ts'
import { list, object, text, withDefault } from '../../core/base/shape.ts'
import { directoryOf, type Disk } from '../../core/ports/disk.ts'
import { readState, writeState, type StateFormat } from '../../core/ports/state-file.ts'
import { readableMetas } from '../offline/export/block-sources.ts'
import { importKey, isForeign } from '../shards/worker/block-owners.ts'
import { blockNames } from '../tsdb/block/directory.ts'
import { readMeta, sourcesOf } from '../tsdb/block/meta.ts'

/** `sources` are the blocks from which the restored ones were made. Releases up to 0.11 record none. */
type RestoredBlocks = Readonly<{ keys: readonly string[]; sources: readonly string[] }>

const format: StateFormat<RestoredBlocks> = {
  shape: object({ keys: list(text), sources: withDefault(list(text), []) }),
}
const noBlocks: RestoredBlocks = { keys: [], sources: [] }

const originPath = (directory: string): string => `${directory}/${originFile}`
const listPath = (directory: string): string => `${directoryOf(originPath(directory))}/restored-blocks.json`

/** @param directory a data directory before its first start. */
export const hasRestoredBlocks = (disk: Disk, directory: string): boolean => disk.exists(listPath(directory))

/**
 * Records all blocks in a directory. A backup without an origin gets no list, because nothing tells which deletions it
 * lacks.
 */
export function recordRestoredBlocks(disk: Disk, directory: string): void {
  if (!disk.exists(originPath(directory))) return
  // A backup that has a list is itself a restored directory, to which blocks may have been added
  if (hasRestoredBlocks(disk, directory)) return

  const metas = blockNames(disk, directory).map((name) => readMeta(disk, `${directory}/${name}`))
  writeState(disk, listPath(directory), format, { keys: metas.map(importKey), sources: metas.flatMap(sourcesOf) })
}

/**
 * Returns the `importKey` of each restored block. Unlike the name, this key also depends on the block's numbers of
 * series and samples. A shard names a new block after its time window, so two different blocks may have the same name.
 * @param directory the data directory before its first start, and its promhive/ afterwards.
 */
export function restoredKeys(disk: Disk, directory: string, logger: Logger): readonly string[] {
  return readList(disk, directory, logger).keys
}

/**
 * The keys of the blocks that a single server has merged from restored ones alone, as it may do before it first reaches
 * its bucket. It never merges foreign blocks with those of its shards.
 */
export function mergedRestoredKeys(disk: Disk, dataDirectory: string, logger: Logger): readonly string[] {
  const restoredSources = new Set(readList(disk, `${dataDirectory}/promhive`, logger).sources)
  return readableMetas(disk, dataDirectory)
    .filter((meta) => isForeign(meta) && sourcesOf(meta).every((source) => restoredSources.has(source)))
    .map(importKey)
}

function readList(disk: Disk, directory: string, logger: Logger): RestoredBlocks {
  const path = listPath(directory)
  const { value: stored, problem } = readState(disk, path, format)
  if (problem === null) return stored ?? noBlocks

  logger.warn({ path, err: problem }, 'the file is damaged: deletions since the backup are not repeated')
  return noBlocks
}
