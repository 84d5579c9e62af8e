// Lists of label names and values, whichever way a head or a block finds them, and whether they are cached or not.
import { expect, it } from 'vitest'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { labelsFromObject, sortedUnion } from '../../../../src/core/model/labels.ts'
import { compileMatchers } from '../../../../src/core/model/matching.ts'
import { namesInBlocks, valuesInBlocks } from '../../../../src/storage/tsdb/block/label-lists.ts'
import { PageCache } from '../../../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../../src/storage/tsdb/block/reader.ts'
import { ChunkStore } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { Head } from '../../../../src/storage/tsdb/head/head.ts'
import { labelNames, labelValues } from '../../../../src/storage/tsdb/head/metadata.ts'
import { writeBlock } from '../../../support/tsdb/blocks.ts'
import { appendFloat, halves } from '../../../support/tsdb/floats.ts'
import { MemoryDisk } from '../../../support/tsdb/memory-disk.ts'

/** Each series has one sample, whose time is its number. */
const all = Array.from({ length: 200 }, (_, i) => ({
  __name__: `m${i % 2}`,
  id: `${1000 + i}`,
  ten: `t${Math.floor(i / 20)}`,
  ...(i % 7 === 0 && { [`some${Math.floor(i / 100)}`]: `v${i % 3}` }),
}))
const selectorOf = (patterns) =>
  compileMatchers(Object.entries(patterns).map(([name, value]) => ({ name, kind: '=~', value })))
const requests = [
  [{ __name__: 'm0' }],
  [{ id: '1007|1150' }],
  [{ id: '1007|1008', ten: 't0|t1|t2' }],
  [{ __name__: 'm1', ten: 't9' }, { id: '10[01].' }],
  [{ id: 'none' }],
].map((selectors) => selectors.map(selectorOf))

function expected(series, selectors, name) {
  const matches = (labels) => selectors.some((one) => one.every((m) => m.matches(labels[m.name] ?? '')))
  const texts = series.filter(matches).flatMap((labels) => (name === null ? Object.keys(labels) : (labels[name] ?? [])))
  return [...new Set<string>(texts)].sort()
}

function blockOf(disk, series) {
  disk.makeDirectory('/data')
  const { ulid } = writeBlock(disk, '/data', series.map((labels) => ({ labels, samples: [[0, 1]] }))) // prettier-ignore
  return BlockReader.open(disk, new PageCache(1 << 20), `/data/${ulid}`)
}

it('a head lists only the labels of matching series with samples in the range', () => {
  const chunks = new ChunkStore(new MemoryDisk(), () => '/chunks', 1 << 20, () => {}) // prettier-ignore
  const head = new Head(chunks, { samplesPerChunk: 4, chunkRangeMs: 1000 })
  for (const [i, labels] of all.entries()) {
    const bytes = labelBytes(labelsFromObject(labels))
    appendFloat(head, head.series(bytes, 0, bytes.length, 0), i, halves(1))
  }
  for (const selectors of requests) {
    for (const [startMs, endMs] of [
      [0, 199],
      [39, 90],
      [150, 150],
    ]) {
      // prettier-ignore
      const inRange = all.slice(startMs, endMs + 1)
      expect([...labelNames(head, selectors, startMs, endMs)].sort()).toEqual(expected(inRange, selectors, null))
      for (const name of ['id', 'ten', 'some0', 'unknown'])
        expect(labelValues(head, name, selectors, startMs, endMs).sort()).toEqual(expected(inRange, selectors, name))
    }
  }
})

it('a cached list is used only for the same blocks, selectors and label', () => {
  const parts = [all.slice(120), all.slice(0, 130)]
  const both = parts.map((series) => blockOf(new MemoryDisk(), series))
  for (const chosen of [[0, 1], [0], [1], [0, 1]]) {
    // prettier-ignore
    const blocks = chosen.map((i) => both[i])
    const series = chosen.flatMap((i) => parts[i])
    for (const selectors of requests) {
      expect(namesInBlocks({ blocks, selectors })).toEqual(expected(series, selectors, null))
      for (const name of ['id', 'ten', 'some0', 'unknown'])
        expect(valuesInBlocks(name, { blocks, selectors })).toEqual(expected(series, selectors, name))
    }
  }
})

it('a damaged posting list fails a search, and an incomplete list is not cached', () => {
  const disk = new MemoryDisk()
  const intact = blockOf(disk, all)
  const file = disk.open(`${intact.path}/index`, 'append')
  // The last byte of the first series in the list
  file.write(Uint8Array.of(255), intact.index.table.find('ten', 't3') + 11)
  file.close()

  const block = BlockReader.open(disk, new PageCache(1 << 20), intact.path)
  const list = () => valuesInBlocks('ten', { blocks: [block], selectors: requests[0] })
  expect(list).toThrow('checksum of the posting list')
  block.isDamaged = true
  expect(list()).toEqual([])
  block.isDamaged = false
  expect(list).toThrow('checksum of the posting list')
})

it('merges sorted lists in the order of UTF-8', () => {
  expect(sortedUnion(['a', 'c', '😀'], ['b', 'c', '\uffff'])).toEqual(['a', 'b', 'c', '\uffff', '😀'])
  expect([sortedUnion([], ['a']), sortedUnion(['a'], [])]).toEqual([['a'], ['a']])
})
