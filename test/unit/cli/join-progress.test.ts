// `promhive join` must not wait for copies that the hive postpones.
import { expect, it } from 'vitest'
import { followJoin } from '../../../src/cli/join/progress.ts'

it('ends, and says why the node has no copies, while the hive waits for a node that is down', async () => {
  const member = { state: 'member', alive: true, shards: 1, copying: 0 }
  const status = {
    node: 'new',
    settled: false,
    underWay: [],
    nodes: [
      { ...member, name: 'first' },
      { ...member, name: 'second', alive: false, replaceInSeconds: 430 },
      { ...member, name: 'new', shards: 0 },
    ],
    managedNats: { nodes: ['first'] },
    machineLoss: { survives: 'no', text: 'verdict' },
  }
  const lines = []
  const io = { print: (line) => lines.push(line), flush() {} }
  const service = { host: { sleep: () => Promise.reject(new Error('the command waits')) } }

  await followJoin(async () => status, { waits: true }, { io, service })
  expect(lines).toContain(
    'new may get no copies yet: the replicas of second are replaced in 8 min unless it returns. If it is gone for good, drain it.',
  )
})
