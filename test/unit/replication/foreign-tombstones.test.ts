import { expect, it } from 'vitest'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { makeDurableDirectory } from '../../../src/core/ports/disk.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { mergeTombstones, setAsideUnreadBlocks } from '../../../src/replication/older-releases/foreign-tombstones.ts'
import { afterPowerCut } from '../../support/storage/disk-checks.ts'

function diskWith(...directories) {
  const disk = simulatedDisk(seededRng(1))
  for (const path of directories) makeDurableDirectory(disk, `/data/${path}`)
  return disk
}

it('removes fetched tombstones only after they were merged', async () => {
  const disk = diskWith('fetched/blocks/A', 'fetched/blocks/B')
  const merged = []
  const request = (_worker, _operation, { ulid, from }) =>
    new Promise(setImmediate).then(() => disk.exists(from) && merged.push(ulid))
  await mergeTombstones({ disk, workers: { request } }, '/data/fetched')
  expect([merged, disk.list('/data')]).toEqual([['A', 'B'], []])
})

it.each([
  ['outdated-A/earlier', ['B', 'outdated-A']],
  ['promhive/shards/0', ['A', 'B', 'promhive']],
  ['promhive/brought', ['A', 'B', 'promhive']],
])('sets foreign blocks aside only if the node has neither read nor brought them: %s', (other, expected) => {
  const disk = diskWith('A', 'B', other)
  setAsideUnreadBlocks({ disk, logger: silentLogger, dataDirectory: '/data' }, [
    { ulid: 'A', shard: null },
    { ulid: 'B', shard: {} },
  ])
  expect(afterPowerCut(disk).list('/data')).toEqual(expected)
})
