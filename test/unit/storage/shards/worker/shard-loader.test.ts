import { expect, it } from 'vitest'
import { hashOfLabelBytes } from '../../../../../protocols/bus/shard-numbers.ts'
import { labelBytes } from '../../../../../src/core/model/label-bytes.ts'
import { equals } from '../../../../../src/core/model/matcher.ts'
import { compileMatchers } from '../../../../../src/core/model/matching.ts'
import { publisherEpochs } from '../../../../../src/storage/shards/shared/publishers.ts'
import { selectSeries } from '../../../../../src/storage/tsdb/head/select.ts'
import { applyNext, startParts, timesOf } from '../../../../support/storage/worker-parts.ts'

const names = 'abcdefghijklmnop'.split('')
const namesOf = (shard, modulus) =>
  names.filter((name) => {
    const bytes = labelBytes(['__name__', name])
    return (hashOfLabelBytes(bytes, 0, bytes.length) & (modulus - 1)) === shard
  })

/**
 * A disk with a snapshot of one shard that has all `names`, like the snapshot that the child of a split gets from its
 * parent.
 */
function saved(id, modulus = 1) {
  const { shard, snapshots, manifests, disk } = startParts(undefined, { ids: [id] })
  shard.modulus = 1
  applyNext(shard, {}, publisherEpochs + 7)
  const perSeries = names.map((_, ref) => [ref, 1])
  applyNext(shard, { names, samples: perSeries, exemplars: perSeries }, 2 * publisherEpochs + 3)
  shard.modulus = modulus
  manifests.change(id, { deletedUntil: 2 })
  snapshots.now(shard)
  return disk
}

const loads = {
  'at the start': (disk, id, shardsTotal) => startParts(disk, { ids: [id], shardsTotal }),
  later(disk, id, shardsTotal, modulus = 1) {
    const parts = startParts(disk, { ids: [], shardsTotal })
    return { ...parts, shard: parts.loader.add(id, modulus) }
  },
}

it.each(Object.keys(loads))('a shard that is loaded %s can be queried, and reports where its log continues', (when) => {
  const { shard, head, exemplars, manifests, sent } = loads[when](saved(0), 0, 1)
  expect(selectSeries(head, compileMatchers([equals('__name__', 'c')]), null)).toHaveLength(1)
  expect([timesOf(shard).c, exemplars.size, manifests.of(0).deletedUntil]).toEqual([[1], 10, 2])
  expect(sent).toMatchObject([{ kind: 'opened', shard: 0, applied: 2, log: 1, modulus: 1, publisher: 7, series: 16 }])
})

it.each([
  { when: 'at the start', id: 2, total: 2, storedModulus: 1, leastModulus: 1, modulus: 4, isNarrowed: true },
  { when: 'at the start', id: 0, total: 2, storedModulus: 1, leastModulus: 1, modulus: 2, isNarrowed: false },
  { when: 'at the start', id: 0, total: 2, storedModulus: 4, leastModulus: 1, modulus: 4, isNarrowed: false },
  { when: 'later', id: 0, total: 2, storedModulus: 1, leastModulus: 4, modulus: 4, isNarrowed: true },
  { when: 'later', id: 0, total: 1, storedModulus: 2, leastModulus: 4, modulus: 4, isNarrowed: true },
])(
  '$when, shard $id of $total with modulus $storedModulus, at least $leastModulus, gets modulus $modulus',
  ({ when, id, total, storedModulus, leastModulus, modulus, isNarrowed }) => {
    const { shard, sent } = loads[when](saved(id, storedModulus), id, total, leastModulus)
    expect([sent[0].modulus, Object.keys(timesOf(shard))]).toEqual([modulus, isNarrowed ? namesOf(id, modulus) : names])
  },
)

it('counts a damaged snapshot, and removes unfinished files of chunks', () => {
  const disk = saved(0)
  disk.damage('/data/promhive/shards/0/snapshot-0000000000000002', 40, Uint8Array.of(1, 2, 3))
  disk.write('/data/promhive/shards/0/chunks/00000009.tmp', Uint8Array.of(1))
  const { loader, shard } = startParts(disk)
  expect([loader.snapshotsDamaged, shard.applied, disk.list('/data/promhive/shards/0/chunks')]).toEqual([1, 0, []])
})
