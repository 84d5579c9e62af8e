// How snapshots are written is tested in ../worker/snapshots.test.ts.
import { describe, expect, it } from 'vitest'
import { PromhiveError } from '../../../../../src/core/base/errors.ts'
import { seededRng } from '../../../../../src/core/base/rng.ts'
import { finishSteps } from '../../../../../src/core/base/steps.ts'
import { simulatedDisk } from '../../../../../src/core/ports/simulated/disk.ts'
import * as files from '../../../../../src/storage/shards/shared/shard-files.ts'
import { blockNames } from '../../../../../src/storage/tsdb/block/directory.ts'
import { ulidFrom } from '../../../../../src/storage/tsdb/block/ulid.ts'
import { snapshotHeadBytes } from '../../../../../src/storage/tsdb/head/snapshot.ts'
import { afterCrashes, watchOpenFiles } from '../../../../support/storage/disk-checks.ts'
import { applyNext, startParts, timesOf } from '../../../../support/storage/worker-parts.ts'
import { writeBlock } from '../../../../support/tsdb/blocks.ts'

const directory = '/data/promhive/shards/0'
const nameOf = (applied) => `snapshot-${String(applied).padStart(16, '0')}`
const snapshotsOn = (disk) => disk.list(directory).filter((name) => name.includes('snapshot'))

/** A disk with the snapshots 9 and 10 of shard 0. The newer one has two series and three full chunks. */
function saved() {
  const { shard, snapshots, disk } = startParts()
  shard.applied = 8
  applyNext(shard, { names: ['a'], samples: [[0, 1]] })
  snapshots.now(shard)
  applyNext(shard, { names: ['a', 'b'], samples: Array.from({ length: 13 }, (_, i) => [1, i + 1]) })
  snapshots.now(shard)
  return disk
}

describe('a start', () => {
  it('uses the older snapshot if the newer one is damaged, which can be taken back for good', () => {
    const disk = saved()
    // Only the checksum shows this damage
    disk.damage(
      `${directory}/${nameOf(10)}`,
      disk.stat(`${directory}/${nameOf(10)}`).sizeBytes - 3,
      Uint8Array.of(1, 2, 3),
    )
    const { shard, logged } = startParts(disk)
    expect([timesOf(shard), logged.length, files.newestSnapshotOffset(disk, '/data', 0)]).toEqual([{ a: [1] }, 1, 9])
    expect(files.setAsideNames(disk, '/data', 0)).toEqual([`damaged-${nameOf(10)}`])
    disk.syncDirectory(directory)
    files.takeBackSnapshot(disk, '/data', 0, `damaged-${nameOf(10)}`)
    for (const crashed of afterCrashes(disk)) expect(snapshotsOn(crashed)).toEqual([nameOf(9), nameOf(10)])
  })

  it.each([
    ['EIO', [`damaged-${nameOf(9)}`, `damaged-${nameOf(10)}`]],
    ['EMFILE', [nameOf(9), nameOf(10)]],
  ])('sets a snapshot aside after %s only if that means damage', (errno, names) => {
    const disk = saved()
    const openFiles = watchOpenFiles(disk)
    disk.failing = (verb, path) => {
      if (verb === 'read' && path.includes('snapshot')) throw new PromhiveError('INTERNAL', 'cannot read', { errno })
      return null
    }
    if (errno === 'EIO')
      expect(startParts(disk).logged.map(({ problem }) => problem)).toEqual(['cannot read', 'cannot read'])
    else expect(() => startParts(disk)).toThrow('cannot read')
    expect([snapshotsOn(disk), openFiles()]).toEqual([names, []])
  })

  it('ignores and removes an unfinished snapshot', () => {
    const disk = saved()
    disk.write(`${directory}/${nameOf(11)}.tmp`, Uint8Array.of(1))
    expect([0, 1].map((shard) => files.newestSnapshotOffset(disk, '/data', shard))).toEqual([10, 0])
    expect([startParts(disk).shard.applied, snapshotsOn(disk)]).toEqual([10, [nameOf(9), nameOf(10)]])
  })

  it('counts only the series of the snapshot, in a head that has others', () => {
    const { head, shard } = startParts(undefined, { ids: [1] })
    applyNext(shard, { names: 'stuvwxyz'.split('') })
    expect(head.count).toBeGreaterThan(0)
    const given = { shard: 0, head, buffer: new files.FileBuffer(), onDamaged: expect.unreachable }
    expect(files.readSnapshot(saved(), '/data', given).series).toBe(2)
  })

  it('reserves room for the newest snapshots, but no more than their files can hold', () => {
    const disk = saved()
    const openFiles = watchOpenFiles(disk)
    const path = `${directory}/${nameOf(10)}`
    const sizes = () => files.snapshotSizes(disk, '/data', [1, 0])
    expect(sizes()).toEqual({ series: 2, chunks: 3 })
    disk.damage(path, 8, new Uint8Array(8).fill(255))
    const { sizeBytes } = disk.stat(path)
    expect(sizes()).toEqual({ series: Math.floor(sizeBytes / 4), chunks: sizeBytes })
    disk.write(path, disk.read(path).subarray(0, snapshotHeadBytes - 1))
    expect([sizes(), openFiles()]).toEqual([{ series: 0, chunks: 0 }, []])
  })
})

it('reads files of any size, and reuses the memory for those that are about as large', () => {
  const disk = simulatedDisk(seededRng(1))
  const buffer = new files.FileBuffer()
  const reads = [10, 11, 5, 20].map((size) => {
    disk.write('/file', new Uint8Array(size).fill(size))
    const bytes = buffer.read(disk, '/file')
    expect(bytes).toEqual(new Uint8Array(size).fill(size))
    return bytes.buffer
  })
  expect(new Set(reads).size).toBe(2)
})

it('a snapshot that takes several writes is read back whole', () => {
  const { shard, disk } = startParts()
  const names = Array.from({ length: 20 }, (_, i) => `${i}`.padEnd(30_000, 'x'))
  applyNext(shard, { names })
  const { bytes } = finishSteps(files.writeSnapshot(disk, '/data', { ...shard.state(), packs: false }))
  expect(bytes).toBeGreaterThan(512 << 10)
  expect(disk.stat(`${directory}/${nameOf(1)}`).sizeBytes).toBe(bytes)
  expect(startParts(disk).shard.members()).toHaveLength(20)
})

it('lists the files of decisions by their first offset', () => {
  const disk = simulatedDisk(seededRng(1))
  for (const name of ['decisions-10-12', 'decisions-9-9', 'decisions-100-200', 'decisions.tmp'])
    disk.write(`/${name}`, Uint8Array.of(1))
  expect(files.decisionFiles(disk, '/').map(({ from, until }) => `${from}-${until}`)).toEqual([
    '9-9',
    '10-12',
    '100-200',
  ])
})

it.each([
  [8, []],
  [9, [nameOf(9)]],
])('removes the snapshots after offset %i', (applied, left) => {
  const disk = saved()
  files.removeSnapshotsAfter(disk, '/data', 0, applied)
  expect(snapshotsOn(disk)).toEqual(left)
})

it('a removed shard does not return after a crash', () => {
  const disk = saved()
  files.removeShardFiles(disk, '/data', 0)
  expect(afterCrashes(disk).map((crashed) => crashed.exists(directory))).toEqual([false, false])
})

const blockOf = (disk, number, shard) =>
  writeBlock(disk, '/data', [{ labels: { a: 'b' }, samples: [[1, 1]] }], { ulid: ulidFrom(number, 'block'), shard })

it('removes the blocks of a replica, but none of other shards, hives or programs, nor unreadable ones', () => {
  const disk = saved()
  const own = { shard: 0, generation: 1, hive: 'own' }
  const names = [own, { ...own, shard: 1 }, { ...own, hive: 'other' }, null, own].map(
    (shard, i) => blockOf(disk, i, shard).ulid,
  )
  disk.remove(`/data/${names[4]}/meta.json`)
  files.removeReplicaFiles(disk, '/data', 0, 'own')
  for (const one of [disk, ...afterCrashes(disk)]) expect(blockNames(one, '/data')).toEqual(names.slice(1))
  expect(disk.exists(directory)).toBe(false)
})

it('links what a new replica needs: the newest snapshot, decisions, chunks and blocks', () => {
  const disk = saved()
  const meta = blockOf(disk, 1, null)
  const linked = [
    ...files.linkShardFiles(disk, '/data', 0, '/out'),
    ...files.linkBlocks(disk, [{ path: `/data/${meta.ulid}`, meta }], '/out'),
  ]
  const ofShard = [nameOf(10), 'decisions-9-9', 'decisions-10-10', 'chunks/00000000'].map((name) => `shard/${name}`)
  const ofBlock = ['chunks/000001', 'index', 'meta.json', 'tombstones'].map((name) => `blocks/${meta.ulid}/${name}`)
  expect(linked).toEqual([...ofShard, ...ofBlock].map((name) => ({ name, bytes: disk.read(`/out/${name}`).length })))
})
