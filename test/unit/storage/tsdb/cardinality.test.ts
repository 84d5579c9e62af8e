import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { labelsFromObject } from '../../../../src/core/model/labels.ts'
import { cardinality, cardinalityOfAll } from '../../../../src/storage/tsdb/head/cardinality.ts'
import { ChunkStore } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { Head } from '../../../../src/storage/tsdb/head/head.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'

const newHead = () =>
  new Head(new ChunkStore(simulatedDisk(seededRng(1)), (shard) => `/${shard}`, 8 << 20), {
    samplesPerChunk: 120,
    chunkRangeMs: 7_200_000,
  })

it('the largest entries over several heads are those of one head with everything', async () => {
  const rng = seededRng(7)
  const whole = newHead()
  const heads = [newHead(), newHead(), newHead()]
  const values = { id: new Set(), 'a=b': new Set(), __name__: new Set() }
  for (let i = 0; i < 4000; i++) {
    // few large ones, many small ones, and names and values that differ from head to head
    const skewed = Math.floor(rng.next() ** 3 * 300)
    const labels = { __name__: `m${skewed}`, 'a=b': `é${Math.floor(rng.next() ** 2 * 500)}`, id: String(i) }
    for (const [name, value] of Object.entries(labels)) values[name].add(value)
    const bytes = labelBytes(labelsFromObject(labels))
    for (const head of [whole, heads[(skewed + rng.below(2)) % 3]]) head.series(bytes, 0, bytes.length, 0)
  }
  const asked = []
  const all = await cardinalityOfAll(async (question) => {
    asked.push(question)
    return heads.map((head) => cardinality(head, question))
  }, 10)
  const one = cardinality(whole, { limit: 10 })
  const numbers = (list) => list.map(({ value }) => value)
  for (const list of ['seriesCountByMetricName', 'seriesCountByLabelValuePair', 'memoryInBytesByLabelName'])
    expect(numbers(all[list])).toEqual(numbers(one[list]))
  expect(all.seriesCountByMetricName[0]).toEqual(one.seriesCountByMetricName[0])
  expect(all.labelValueCountByLabelName).toEqual(
    Object.entries(values).map(([name, set]) => ({ name, value: set.size })),
  )
  expect(all.labelPairs).toBe(values.id.size + values['a=b'].size + values.__name__.size)
  expect(one.memoryInBytesByLabelName.find(({ name }) => name === 'id').value).toBe(
    4000 * ('id'.length + 2) + 10 + 90 * 2 + 900 * 3 + 3000 * 4,
  )
  expect(asked).toHaveLength(3)
  expect(await cardinalityOfAll(async (question) => [cardinality(whole, question)], 10)).toEqual({
    ...one,
    labelPairs: null,
  })
})

it('selectors, a focus label and a time of creation count what a plain list counts, over several heads and shards', async () => {
  const rng = seededRng(3)
  const heads = [newHead(), newHead()]
  const all = Array.from({ length: 2000 }, (_, i) => {
    const labels = {
      __name__: `m${rng.below(4)}`,
      job: `j${Math.floor(rng.next() ** 2 * 6)}`,
      id: `${i}`,
      user: `u${rng.below(300)}`,
    }
    const bytes = labelBytes(labelsFromObject(labels))
    // As in a hive, both heads have all series, and each responds for one shard
    for (const head of heads) head.series(bytes, 0, bytes.length, i % 2, i * 1000)
    return labels
  })
  const matchers = [[{ name: '__name__', kind: '=~', value: 'm[01]' }], [{ name: 'job', kind: '=', value: 'j1' }]]
  const scope = { matchers, focusLabel: 'job', createdFromMs: 500 }
  const found = await cardinalityOfAll(
    async (request) => heads.map((head, i) => cardinality(head, { ...request, scope }, Uint8Array.of(1 - i, i))),
    3,
  )
  const wanted = all.slice(500).filter(({ __name__: name, job }) => name === 'm0' || name === 'm1' || job === 'j1')
  const jobs = Array.from(
    Map.groupBy(wanted, ({ job }) => job),
    ([name, { length }]) => ({ name, value: length }),
  )
  expect(found.series).toBe(wanted.length)
  expect(found.seriesCountByFocusLabelValue).toEqual(jobs.sort((a, b) => b.value - a.value).slice(0, 3))
  expect(found.labelValueCountByLabelName[1]).toEqual({
    name: 'user',
    value: new Set(wanted.map(({ user }) => user)).size,
  })
})
