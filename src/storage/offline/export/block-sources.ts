// Recognizes the samples of a block in another directory. Merges and conversions rename blocks, but keep their sources.
import { unlessUnusable } from '../../../core/base/file-errors.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { visitBlocks } from '../../tsdb/block/directory.ts'
import { readMeta, sourcesOf, type BlockMeta } from '../../tsdb/block/meta.ts'

/** Whether `whole` was made from everything that `part` was made from. */
export function hasSourcesOf(whole: BlockMeta, part: BlockMeta): boolean {
  return new Set(sourcesOf(whole)).isSupersetOf(new Set(sourcesOf(part)))
}

/** The sources that identify no block, because several have them, as the parts of a split block do. */
export function sharedSources(blocks: readonly BlockMeta[]): Set<string> {
  const occurrencesBySource = Map.groupBy(blocks.flatMap(sourcesOf), (source) => source)
  return new Set(occurrencesBySource.keys().filter((source) => occurrencesBySource.get(source)!.length > 1))
}

/** The blocks of a directory that a server may be changing. Leaves out damaged and renamed ones. */
export function readableMetas(disk: Disk, directory: string): BlockMeta[] {
  const metas = new Map<string, BlockMeta>()
  const names = visitBlocks(disk, directory, (name) => {
    const meta = unlessUnusable(() => readMeta(disk, `${directory}/${name}`))
    if (meta?.ulid === name) metas.set(name, meta)
  })
  return names.flatMap((name) => metas.get(name) ?? [])
}
