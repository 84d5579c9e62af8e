import { expect, it } from 'vitest'
import { utf8Bytes, utf8Text } from '../../../../src/core/base/bytes.ts'
import { encodeMeta, newCompaction, noStats, readMeta } from '../../../../src/storage/tsdb/block/meta.ts'

const ulid = '01JGZXQ7M4D2K8V9N3R5T6W7Y8'
const meta = {
  ulid,
  minTime: 0,
  maxTime: 7_200_000,
  stats: { ...noStats, numSamples: 5, numSeries: 2, numChunks: 2 },
  compaction: newCompaction(ulid),
  shard: { shard: 3, generation: 1 },
}
const read = (json) => readMeta({ read: () => utf8Bytes(JSON.stringify(json)) }, 'block')

it('members that a later version or another program adds to meta.json are no damage', () => {
  const json = JSON.parse(utf8Text(encodeMeta(meta)))
  // what 0.1.0 writes and expects, whatever is added
  expect(json.promhive.check).toBe(590_488_995)
  const { stats, compaction, promhive } = json
  const added = {
    ...json,
    thanos: { labels: {} },
    stats: { ...stats, numNew: 1 },
    compaction: { new: [1], ...compaction },
    promhive: { ...promhive, new: 1 },
  }
  expect(read(added)).toEqual(meta)
  expect(() => read({ ...added, maxTime: 7_200_001 })).toThrow('checksum of the block description does not match')
})
