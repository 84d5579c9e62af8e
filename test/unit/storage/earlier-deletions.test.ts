import { expect, it } from 'vitest'
import { seededRng } from '../../../src/base/rng.ts'
import { simulatedDisk } from '../../../src/ports/simulated/disk.ts'
import { smallWorld, StorageWorld } from '../../support/storage/world.ts'

it.each([
  ['0.1.0', true, 1],
  ['0.1.0', false, 0],
  ['0.2.0', true, 0],
])('a directory of %s (deletions: %s) gets %i warnings in two starts', async (needs, deletes, warnings) => {
  const world = new StorageWorld(simulatedDisk(seededRng(1)), 0, smallWorld)
  const storage = await world.open()
  if (deletes) await world.run(storage.appender.deleteSeries([{ name: 'job', kind: '=', value: 'a' }], 0, 1))
  await world.run(storage.close())
  const path = '/data/promhive/layout.json'
  world.disk.write(
    path,
    Buffer.from(JSON.stringify({ ...JSON.parse(Buffer.from(world.disk.read(path)).toString()), needs })),
  )
  const logged = []
  for (let start = 0; start < 2; start++) {
    await world.run((await world.open()).close())
    logged.push(world.warnings)
  }
  expect(logged.flat().filter((line) => line.includes('send these delete_series requests again'))).toHaveLength(
    warnings,
  )
})
