// Series go into a block in the order of their labels.
import { expect, it } from 'vitest'
import { seriesByLabels } from '../../../../src/storage/shards/worker/series-by-labels.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { compareLabels, labelsFromObject } from '../../../../src/core/model/labels.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { ChunkStore } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { Head } from '../../../../src/storage/tsdb/head/head.ts'

it('gives the series of some shards, sorted as their labels are', () => {
  const rng = seededRng(5)
  const chunks = new ChunkStore(simulatedDisk(rng), () => '/data', 8 << 20)
  const head = new Head(chunks, { samplesPerChunk: 120, chunkRangeMs: 7_200_000 })
  const texts = ['a', 'b', 'aa', 'ab', 'é', '\ue000', '😀']
  for (let i = 0; i < 600; i++) {
    const some = texts.filter(() => rng.chance(0.4)).map((name) => [name, texts[rng.below(texts.length)]!])
    const bytes = labelBytes(labelsFromObject(Object.fromEntries(some)))
    head.series(bytes, 0, bytes.length, rng.below(3))
  }
  const all = Array.from({ length: head.count }, (_, series) => series)
  const shard = (id) => ({ head, members: () => all.filter((series) => head.shards[series] === id) })
  const sorted = finishSteps(seriesByLabels([shard(0), shard(2)]))
  const expected = all.filter((series) => head.shards[series] !== 1)
  expect(sorted.toSorted((a, b) => a - b)).toEqual(expected)
  // Series of two shards may have equal labels, and then any order
  expect(sorted.map((series) => head.labels(series))).toEqual(
    expected.map((series) => head.labels(series)).sort(compareLabels),
  )
  expect(sorted.length).toBeGreaterThan(200)
})
