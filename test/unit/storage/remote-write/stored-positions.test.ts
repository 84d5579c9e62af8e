// After a restart, the reader begins at the position of the slowest write shard. That must not set back the positions
// of the others.
import { expect, it } from 'vitest'
import { WriteBatchBuilder } from '../../../../protocols/bus/write-batch.ts'
import { hashBytes, labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { resumed, sending, url } from '../../../support/storage/sending.ts'

/** Two log shards with one record each. Both series belong to the first of two write shards. */
const records = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h']
  .map((name) => labelBytes(['__name__', name]))
  .filter((bytes) => hashBytes(bytes, 0, bytes.length) % 2 === 0)
  .slice(0, 2)
  .map((bytes, shard) => {
    const builder = new WriteBatchBuilder()
    builder.announce(0, bytes)
    builder.add(0, 1.7e12, shard)
    return [{ offset: 1, publisher: 1, sequence: 2, bytes: builder.encode(1.7e12 + shard) }]
  })
const log = {
  endsAtOpen: [Infinity, Infinity],
  bytes: 0,
  segment: 0,
  first: () => 1,
  end: () => 1,
  keepFrom: async () => {},
  async *read(shard, from) {
    yield* records[shard].slice(from - 1)
  },
}

it.each([1, 100])(
  'a second restart does not resend acknowledged samples, with max_samples_per_send: %i',
  async (size) => {
    const run = async (positions, isDown: boolean): Promise<number[]> => {
      const world = sending({ log, positions, decisions: async () => ({ until: 1, records: [] }) })
      world.isDown = () => isDown
      await world.apply({ url, queue_config: { max_samples_per_send: size } })
      await world.stop()
      return world.values()
    }
    // The first write shard has sent the record of the second log shard.
    const first = resumed([[1, 0, 2, 0], [1, 0, 1, 0]]) // prettier-ignore
    await run(first, true)
    const { done, sending: to } = first.notes.at(-1)
    expect(await run(resumed(done, to), false)).toEqual([0])
  },
)

it('an endpoint adds write shards if storing its position is too slow for one', async () => {
  const world = sending({ positions: { ...resumed([[1, 0]]), note: () => world.clock.sleep(500).then(() => true) } })
  await world.apply({ url, queue_config: { max_samples_per_send: 1 } })
  for (let ref = 1; ref < 40; ref++) world.builder.announce(ref, labelBytes(['__name__', `m${ref}`]))
  for (let round = 0; round < 20; round++) {
    for (let ref = 1; ref < 40; ref++) world.builder.add(ref, world.clock.nowMs(), round)
    await world.append(round)
  }
  await world.stop()
  // One write shard would have sent 400.
  expect(world.values().length).toBeGreaterThan(700)
})
