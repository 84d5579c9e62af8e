import { expect, it } from 'vitest'
import { hashOfLabelBytes } from '../../../../protocols/bus/shard-numbers.ts'
import { labelBytes } from '../../../../src/model/label-bytes.ts'
import { equals } from '../../../../src/model/matcher.ts'
import { compileMatchers } from '../../../../src/model/matching.ts'
import { publisherEpochs } from '../../../../src/storage/shared/publishers.ts'
import { selectSeries } from '../../../../src/tsdb/head/select.ts'
import { applyNext, startParts, timesOf } from '../../../support/storage/worker-parts.ts'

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
  // when, shard, shards at first, modulus in the snapshot, requested modulus, resulting modulus, whether series are
  // removed
  ['at the start', 2, 2, 1, 1, 4, true],
  ['at the start', 0, 2, 1, 1, 2, false],
  ['at the start', 0, 2, 4, 1, 4, false],
  ['later', 0, 2, 1, 4, 4, true],
  ['later', 0, 1, 2, 4, 4, true],
])(
  '%s, shard %i of %i with modulus %i, at least %i, gets modulus %i',
  (when, id, total, stored, least, modulus, isNarrowed) => {
    const { shard, sent } = loads[when](saved(id, stored), id, total, least)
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
