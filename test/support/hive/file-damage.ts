// What bad sectors and careless people do to the files of a replica.
import { filesBelow } from '../../../src/core/ports/files-below.ts'
import { isBlockOf, shardDirectory } from '../../../src/storage/shards/shared/shard-files.ts'
import type { Rng } from '../../../src/core/base/rng.ts'
import type { SimulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { blockNames } from '../../../src/storage/tsdb/block/directory.ts'
import type { HiveWorld } from '../../../src/simulation/hive-world.ts'

/** Damages any file of a node's replica, unless that may be the only good one. Returns whether it did. */
export function damageReplica(world: HiveWorld, name: string, shard: number, rng: Rng): boolean {
  const node = world.node(name)
  if (node === null) return false
  const isSettled = ({ membership: { table }, storage }: typeof node): boolean =>
    table.rows[shard]?.ready.length === 2 &&
    table.rows[shard].verified === undefined &&
    (storage === node.storage || storage.workers.losses.all.length === 0)
  if (!world.nodes.every(isSettled)) return false
  const disk = world.disk(name)!
  const blocks = blockNames(disk, '/data')
    .map((block) => `/data/${block}`)
    .filter((path) => isBlockOf(disk, path, shard))
  const files = [...blocks, shardDirectory('/data', shard)].flatMap((directory) => filesBelow(disk, directory))
  const paths = [...blocks, ...files]
  if (paths.length === 0) return false
  const path = paths[rng.below(paths.length)]!
  world.addToLog(`---- ${name}: ${path} ${damageFile(disk, path, rng)}`)
  return true
}

function damageFile(disk: SimulatedDisk, path: string, rng: Rng): string {
  const { sizeBytes, isDirectory } = disk.stat(path)
  if (isDirectory || sizeBytes === 0 || rng.chance(0.2)) {
    disk.remove(path)
    disk.syncDirectory(path.slice(0, path.lastIndexOf('/')))
    return 'is removed'
  }
  const at = rng.below(sizeBytes)
  if (rng.chance(0.7)) {
    disk.damage(path, at, Uint8Array.of(disk.read(path)[at]! ^ (1 << rng.below(8))))
    return `has a flipped bit at ${at} of ${sizeBytes}`
  }
  const file = disk.open(path, 'append')
  file.truncate(at)
  file.syncNow()
  file.close()
  return `is cut from ${sizeBytes} to ${at}`
}
