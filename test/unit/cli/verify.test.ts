import { expect, it, vi } from 'vitest'
import { printVerification } from '../../../src/cli/tool/verify.ts'
import { StorageVerification } from '../../../src/replication/repair/verification.ts'

const span = 'from 1970-01-01T00:00:00.000Z to 1970-01-01T00:00:01.000Z'
const texts = [`shard 0 may lack samples ${span}: cannot read A`, `shard 1 may lack samples ${span}: cannot read B`]
const lossOf = (shard, block) => ({ shard, id: block, startMs: 0, endMs: 1_000, cause: `cannot read ${block}` })

/** Verifies a node with two damaged blocks. */
async function verified(action) {
  const all = [lossOf(0, 'A'), lossOf(1, 'B')]
  const losses = { all, uncovered: all, found: all.length }
  const accept = async (_shard, _operation, loss) => (losses.uncovered = losses.uncovered.filter((one) => one !== loss))
  const verification = new StorageVerification(
    { losses, requestAll: async () => [], requestOwner: accept } as never,
    null,
  )

  verification.handle(action)
  await vi.waitUntil(() => !verification.handle('status').isRunning)
  return { node: '', ...verification.handle('status') }
}

it('names each loss, and no other nodes on a single server', async () => {
  expect(printVerification([await verified('start')])).toEqual([
    ...texts.map((text) => `this node: ${text}`),
    'Restore the blocks from a backup. To do without these samples, use --accept-losses.',
  ])
})

it('names each accepted loss', async () => {
  expect(printVerification([await verified('acceptLosses')])).toEqual(
    texts.map((text) => `this node: accepted that ${text}`),
  )
})

it('advises a hive to start its nodes', async () => {
  const down = { node: 'b', isRunning: false, error: 'b is down', found: 0, accepted: [], losses: [] }
  expect(printVerification([await verified('start'), down]).at(-1)).toContain('Start the nodes that are down')
})
