// The files of a replica on their way from one node to another.
import { expect, it } from 'vitest'
import { PeerResponder } from '../../../src/replication/peers/peer-responder.ts'
import { ReplicaFetcher, transferredFiles } from '../../../src/replication/replicas/replica-fetcher.ts'
import { abandonedMs } from '../../../actors/membership/timers.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { simulatedRandom } from '../../../src/core/ports/simulated/random.ts'
import { writeBlock } from '../../support/tsdb/blocks.ts'

it('keeps a block that it reuses, although the old replica compacts it away during the download', async () => {
  const disk = simulatedDisk(seededRng(1))
  disk.makeDirectory('/data')
  const { ulid } = writeBlock(disk, '/data', [{ labels: { __name__: 'm' }, samples: [[1, 1]] }], {
    shard: { shard: 0, generation: 1 },
  })
  const meta = disk.read(`/data/${ulid}/meta.json`)
  const blockFiles = transferredFiles(disk, '/data').map(({ name, bytes }) => ({ name: `blocks/${name}`, bytes }))
  const files = [{ name: 'shard/snapshot', bytes: 1 }, ...blockFiles]
  const fetched = []
  const request = async (_node, { kind, name }) => {
    if (kind !== 'read') return { copy: 'x', files }
    fetched.push(name)
    disk.remove(`/data/${ulid}`)
    return new Uint8Array(1)
  }
  const fetcher = new ReplicaFetcher({
    peers: { request },
    disk,
    clock: simulatedClock(),
    dataDirectory: '/data',
    bytesPerSecond: 1e9,
  })
  await fetcher.fetchReplica(0, 2, async () => {})
  expect(fetched).toEqual(['shard/snapshot'])
  expect(disk.read(`/data/${ulid}/meta.json`)).toEqual(meta)
})

it('removes a transfer that nobody reads', async () => {
  const disk = simulatedDisk(seededRng(1))
  const clock = simulatedClock()
  const workers = { receivedTo: () => 0, requestOwner: async () => [] }
  const replicas = { matchesTable: () => true }
  const responder = new PeerResponder({
    workers,
    replicas,
    disk,
    clock,
    random: simulatedRandom(1),
    dataDirectory: '/data',
  })
  const { copy } = await responder.respond({ kind: 'copy', shard: 0 })
  await clock.advance(abandonedMs)
  expect(disk.list('/data/promhive/outgoing')).toEqual([copy])
  await clock.advance(abandonedMs)
  expect(disk.list('/data/promhive/outgoing')).toEqual([])
  responder.stop()
})
