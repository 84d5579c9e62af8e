import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { smallWorld, StorageWorld } from '../../../support/storage/world.ts'

it.each([
  { name: 'of 0.1.0 with deletions gets one warning', needs: '0.1.0', deletes: true, warnings: 1 },
  { name: 'without deletions gets no warning', needs: '0.1.0', deletes: false, warnings: 0 },
  { name: 'of 0.2.0 gets no warning', needs: '0.2.0', deletes: true, warnings: 0 },
])('in two starts, a directory $name', async ({ needs, deletes, warnings }) => {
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
