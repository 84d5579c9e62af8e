// A node that brings its samples to a hive removes only what it has sealed.
import { expect, it } from 'vitest'
import { broughtDirectory, seal, startOver } from '../../../src/replication/replicas/sealed-blocks.ts'
import { seededRng } from '../../../src/base/rng.ts'
import { simulatedDisk } from '../../../src/ports/simulated/disk.ts'
import { blockNames } from '../../../src/tsdb/block/directory.ts'
import { writeBlock } from '../../support/tsdb/blocks.ts'

const rowAt = (timeMs) => [{ labels: { __name__: 'm' }, samples: [[timeMs, 1]] }]

it.each(['meta.json', 'index'])('keeps recovered blocks, and a block with a damaged %s', async (file) => {
  const disk = simulatedDisk(seededRng(1))
  disk.makeDirectory('/data/promhive/recovered')
  disk.makeDirectory('/data/promhive/shards')
  const [intact, damaged] = [1, 2].map((minTime) => writeBlock(disk, '/data', rowAt(minTime), { minTime }).ulid)
  const recovered = writeBlock(disk, '/data/promhive/recovered', rowAt(3)).ulid
  disk.open(`/data/${damaged}/${file}`, 'create').close()

  await seal(
    { disk, random: { bytes: (length) => new Uint8Array(length) }, dataDirectory: '/data', origin: async () => null },
    async () => {},
  )
  startOver(disk, '/data')
  expect(blockNames(disk, `${broughtDirectory('/data')}/blocks`)).toContain(intact)
  expect(disk.list('/data').sort()).toEqual([`damaged-${damaged}`, 'promhive'])
  expect(disk.list('/data/promhive').sort()).toEqual(['brought', 'recovered'])
  expect(blockNames(disk, '/data/promhive/recovered')).toEqual([recovered])
})
