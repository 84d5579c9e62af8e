import { expect, it } from 'vitest'
import { ReplicaFetcher, transferredFiles } from '../../../src/replication/replicas/replica-fetcher.ts'
import { utf8Bytes, utf8Text } from '../../../src/core/base/bytes.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { replaceFile } from '../../../src/core/ports/disk.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { readTombstones, Tombstones, writeTombstones } from '../../../src/storage/tsdb/block/tombstones.ts'
import { writeBlock } from '../../support/tsdb/blocks.ts'

it('leaves nothing of a block that only an interrupted transfer had', async () => {
  const disk = simulatedDisk(seededRng(1))
  const gone = '01HF7YAT00CEN5SJDHEVW2797J'
  const kept = '01HF7YC1209KBC7R6EPE0RWKC0'
  const transferOf = (block, isComplete) => {
    const files = ['index', 'meta.json'].map((name) => ({ name: `blocks/${block}/${name}`, bytes: 4 }))
    const request = async (_, { kind, name }) =>
      kind === 'copy' ? { copy: 'id', files } : new Uint8Array(isComplete || name?.endsWith('index') ? 4 : 0)
    const deps = { peers: { request }, disk, clock: simulatedClock(), dataDirectory: '/data', bytesPerSecond: Infinity }
    return new ReplicaFetcher(deps).fetchReplica(0, 2, async () => {})
  }
  await expect(transferOf(gone, false)).rejects.toThrow('it ends after 0 of 4 bytes')
  await transferOf(kept, true)
  expect(disk.list('/data')).toEqual([kept, 'promhive'])
})

/** A node that fetches from one with a block of shard 0 in /source. Each read takes a second. */
function fetcherWithSource() {
  const disk = simulatedDisk(seededRng(1))
  const clock = simulatedClock()
  const write = (directory) => {
    disk.makeDirectory(directory)
    const shard = { shard: 0, shards: 2, generation: 1 }
    return writeBlock(disk, directory, [{ labels: { __name__: 'm' }, samples: [[1, 1]] }], { shard }).ulid
  }
  const block = write('/source/blocks')
  const files = transferredFiles(disk, '/source')
  const reads = []
  const request = async (_, { kind, name }) => {
    if (kind !== 'read') return { copy: 'id', files }
    reads.push(name)
    await clock.sleep(1_000)
    return disk.read(`/source/${name}`)
  }
  const fetcher = new ReplicaFetcher({
    peers: { request },
    disk,
    clock,
    dataDirectory: '/data',
    bytesPerSecond: Infinity,
  })
  const settle = async (...work) => void (await Promise.all([...work, clock.advance(30_000)]))
  const contentOf = (directory) => files.map(({ name }) => disk.read(`${directory}/${name.slice('blocks/'.length)}`))
  return { disk, write, block, files, reads, fetcher, settle, contentOf }
}

it.each(['meta.json', 'index', null])(
  'fetches a block again only if its own one has a damaged file: %s',
  async (damaged) => {
    const { disk, write, block, files, reads, fetcher, settle, contentOf } = fetcherWithSource()
    write('/data')
    if (damaged !== null) {
      const { sizeBytes } = disk.stat(`/data/${block}/${damaged}`)
      const file = disk.open(`/data/${block}/${damaged}`, 'create')
      file.write(new Uint8Array(sizeBytes), 0)
      file.close()
    }
    await settle(fetcher.fetchReplica(0, 2, async () => {}))
    expect(reads).toHaveLength(damaged === null ? 0 : files.length)
    expect(contentOf('/data')).toEqual(contentOf('/source/blocks'))
  },
)

it.each([
  ['its old replica', '/data'],
  ['an interrupted transfer', '/data/promhive/incoming/0/blocks'],
])('gets a deletion that has left the size of the files of %s unchanged', async (_, blocks) => {
  const { disk, write, block, files, reads, fetcher, settle } = fetcherWithSource()
  const deleteUntil = (blockDirectory, shardDirectory, maxTime) => {
    const tombstones = new Tombstones()
    tombstones.add(1, { minTime: 0, maxTime })
    writeTombstones(disk, blockDirectory, tombstones)
    disk.makeDirectory(shardDirectory)
    replaceFile(disk, `${shardDirectory}/deletions`, utf8Bytes(`{"offset":${maxTime}}`))
  }
  deleteUntil(`${blocks}/${write(blocks)}`, '/data/promhive/incoming/0/shard', 10)
  deleteUntil(`/source/blocks/${block}`, '/source/shard', 20)
  files.splice(0, Infinity, ...transferredFiles(disk, '/source'))
  await settle(fetcher.fetchReplica(0, 2, async () => {}))
  expect(readTombstones(disk, `/data/${block}`).of(1)).toEqual([{ minTime: 0, maxTime: 20 }])
  expect(utf8Text(disk.read('/data/promhive/shards/0/deletions'))).toBe('{"offset":20}')
  expect(reads).toEqual([`blocks/${block}/tombstones`, 'shard/deletions'])
})
