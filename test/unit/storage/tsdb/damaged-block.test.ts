// A server tries to open a damaged block at every reload, so a failed attempt must leave no file open.
import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { isDamaged } from '../../../../src/storage/tsdb/block/directory.ts'
import { writeBlock } from '../../../support/tsdb/blocks.ts'

it.each(['index', 'meta.json', 'tombstones', null])('closes all files of a block whose damaged file is %s', (name) => {
  const disk = simulatedDisk(seededRng(1))
  disk.makeDirectory('/data')
  const path = `/data/${writeBlock(disk, '/data', [{ labels: { __name__: 'm' }, samples: [[1, 1]] }]).ulid}`
  if (name !== null) disk.write(`${path}/${name}`, new Uint8Array(200))
  let openFiles = 0
  const open = (...given) => {
    const file = disk.open(...given)
    openFiles++
    return {
      size: () => file.size(),
      read: (...range) => file.read(...range),
      close: () => (openFiles--, file.close()),
    }
  }
  const watched = new Proxy(disk, { get: (_, method) => (method === 'open' ? open : disk[method].bind(disk)) })
  expect(isDamaged(watched, path)).toBe(name !== null)
  expect(openFiles).toBe(0)
})
