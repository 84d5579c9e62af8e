import { expect, it } from 'vitest'
import { adminBackend } from '../../../src/server/prometheus/series-backend.ts'
import { simulatedClock } from '../../../src/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/ports/simulated/disk.ts'
import { simulatedRandom } from '../../../src/ports/simulated/random.ts'
import { seededRng } from '../../../src/base/rng.ts'

it('gives a snapshot its name when it is whole, and removes what is left of others', async () => {
  const disk = simulatedDisk(seededRng(1))
  const random = simulatedRandom(1)
  let fails = true
  const seen = []
  const workers = {
    requestAll: (_, { directory }) => {
      seen.push(disk.list('data/snapshots'))
      disk.makeDirectory(`${directory}/01BLOCK`)
      return fails ? Promise.reject(new Error('disk full')) : Promise.resolve([])
    },
  }
  const admin = adminBackend(workers, { drain: () => Promise.resolve() }, { disk, clock: simulatedClock(), random, dataDirectory: 'data' })
  await expect(admin.snapshot(false)).rejects.toThrow('disk full')
  expect(disk.list('data/snapshots')).toEqual([])
  disk.makeDirectory('data/snapshots/killed.tmp/01BLOCK')
  fails = false
  const name = await admin.snapshot(false)
  expect(seen[1]).toEqual([`${name}.tmp`])
  expect(disk.list('data/snapshots')).toEqual([name])
  expect(disk.list(`data/snapshots/${name}`)).toEqual(['01BLOCK'])
})
