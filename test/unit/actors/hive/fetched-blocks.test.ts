import { expect, it } from 'vitest'
import { ReplicaFetcher } from '../../../../actors/hive/replica-fetcher.ts'
import { seededRng } from '../../../../src/base/rng.ts'
import { simulatedClock } from '../../../../src/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/ports/simulated/disk.ts'

it('leaves nothing of a block that only an interrupted transfer had', async () => {
  const disk = simulatedDisk(seededRng(1))
  const [gone, kept] = ['01HF7YAT00CEN5SJDHEVW2797J', '01HF7YC1209KBC7R6EPE0RWKC0']
  const transferOf = (block, isComplete) => {
    const files = ['index', 'meta.json'].map((name) => ({ name: `blocks/${block}/${name}`, bytes: 4 }))
    const request = async (_, { kind, name }) =>
      kind === 'copy' ? { copy: 'id', files } : new Uint8Array(isComplete || name?.endsWith('index') ? 4 : 0)
    const deps = { peers: { request }, disk, clock: simulatedClock(), dataDirectory: '/data', bytesPerSecond: Infinity }
    return new ReplicaFetcher(deps).make(0, 2, async () => {})
  }
  await expect(transferOf(gone, false)).rejects.toThrow('it ends after 0 of 4 bytes')
  await transferOf(kept, true)
  expect(disk.list('/data')).toEqual([kept, 'promhive'])
})
