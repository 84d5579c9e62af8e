// The files of a shard's split (docs/internals/replication.md#splitting-a-shard). The child begins as hard links to its
// parent's head snapshot and blocks, so a split copies no samples. Each of the two then removes the other's series from
// its head. Their blocks are *wide* until compaction has rewritten them: they still have series of both, and are read
// through a hash filter.
//
// The parent is the shard that splits, and the child the new one. A shard has the series whose hash equals its id
// modulo a power of two, its modulus, which the split doubles. Its manifest lists its blocks and its losses of samples.
import { ByteWriter } from '../../../core/base/bytes.ts'
import { makeDurableDirectory, type Disk } from '../../../core/ports/disk.ts'
import type { ShardId } from '../../../core/model/ids.ts'
import { placementHash } from '../../../core/model/label-bytes.ts'
import { canLink, linkBlock, setAsideBlock } from '../../tsdb/block/directory.ts'
import { writeMeta, type BlockMeta } from '../../tsdb/block/meta.ts'
import type { BlockReader } from '../../tsdb/block/reader.ts'
import { derivedUlid } from '../../tsdb/block/ulid.ts'
import { linkShardFiles, removeReplicaFiles, shardDirectory } from '../shared/shard-files.ts'
import type { Shard } from './shard.ts'
import { writeManifest, type Manifest } from '../shared/manifest-file.ts'
import { assert } from '../../../core/base/assert.ts'

type Parent = Readonly<{ shard: ShardId; blocks: readonly BlockReader[]; manifest: Manifest; hive: string | undefined }>

/**
 * Creates the child's files from the parent's newest snapshot and its blocks. The child's directory appears last, when
 * all is durable.
 */
export function linkChild(disk: Disk, dataDirectory: string, parent: Parent, child: ShardId): void {
  const own = shardDirectory(dataDirectory, child)
  const unfinished = `${dataDirectory}/promhive/incoming/child-${child}`
  removeReplicaFiles(disk, dataDirectory, child, parent.hive)
  disk.remove(unfinished)
  disk.syncDirectory(`${dataDirectory}/promhive/shards`)
  for (const { path, meta } of parent.blocks.filter((block) => canLink(disk, block))) {
    const linked = childMeta(meta, child)
    const target = `${dataDirectory}/${linked.ulid}`
    disk.remove(`${target}.tmp`)
    linkBlock(disk, path, `${target}.tmp`)
    writeMeta(disk, `${target}.tmp`, linked)
    // An earlier attempt may have left a block whose shard can no longer be read.
    if (disk.exists(target)) setAsideBlock(disk, dataDirectory, linked.ulid)
    disk.rename(`${target}.tmp`, target)
  }
  disk.syncDirectory(dataDirectory)
  makeDurableDirectory(disk, `${unfinished}/shard/chunks`)
  linkShardFiles(disk, dataDirectory, parent.shard, unfinished)
  writeManifest(disk, `${unfinished}/shard`, childManifest(parent.manifest, child))
  for (const directory of ['shard/chunks', 'shard']) disk.syncDirectory(`${unfinished}/${directory}`)
  disk.rename(`${unfinished}/shard`, own)
  disk.syncDirectory(`${dataDirectory}/promhive/shards`)
  disk.remove(unfinished)
}

function renamerFor(child: ShardId): (ulid: string) => string {
  return (ulid) => derivedUlid(ulid, `shard ${child}`)
}

function childManifest(manifest: Manifest, child: ShardId): Manifest {
  const rename = renamerFor(child)
  return {
    ...manifest,
    blocks: manifest.blocks.map((block) => ({ ...block, ulid: rename(block.ulid), source: rename(block.source) })),
    arrivals: (manifest.arrivals ?? []).map((arrival) => ({ ...arrival, sources: arrival.sources.map(rename) })),
    losses: manifest.losses.map((loss) =>
      loss.block === undefined ? loss : { ...loss, id: rename(loss.block), block: rename(loss.block) },
    ),
  }
}

/** The sources are renamed too: a shard skips a cut if any block lists the name of that cut's block as a source. */
function childMeta(meta: BlockMeta, child: ShardId): BlockMeta {
  const rename = renamerFor(child)
  return {
    ...meta,
    ulid: rename(meta.ulid),
    shard: { ...meta.shard!, shard: child },
    compaction: { ...meta.compaction, sources: meta.compaction.sources.map(rename), parents: [] },
  }
}

/** Gives a shard a larger modulus, and removes the series that now belong to other shards from its head. */
export function narrowShard(shard: Shard, modulus: number): void {
  const { head } = shard
  assert(
    modulus >= shard.modulus && shard.id < modulus,
    `shard ${shard.id} of modulus ${shard.modulus} cannot get ${modulus}`,
  )
  shard.modulus = modulus
  const labels = new ByteWriter(1024)
  const isOther = (series: number): boolean => {
    labels.length = 0
    head.writeLabels(series, labels)
    return (placementHash(labels) & (modulus - 1)) !== shard.id
  }
  const others = new Set(shard.members().filter(isOther))
  head.views.beforeRemoval()
  // Forgets the numbers (refs) by which writers name these series. An entry is the series + 1, or 0 for none, and
  // `holders` counts the refs to a series
  for (const { refs } of shard.publishers.values())
    for (let ref = 0; ref < refs.length; ref++) if (others.has(refs[ref]! - 1)) refs[ref] = 0
  for (const series of others) {
    head.holders[series] = 0
    head.outOfOrder.delete(series, -Infinity, Infinity)
  }
  head.removeSeries(others)
  shard.forget(others)
  // Makes the limiter count the series again
  shard.limiter.samplesRemoved(0)
}
