// Selections that are kept between queries hold only as long as no series is added or removed.
import { expect, it } from 'vitest'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { labelsFromObject, labelValue } from '../../../../src/core/model/labels.ts'
import { ChunkStore } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { Head } from '../../../../src/storage/tsdb/head/head.ts'
import { mergedSource } from '../../../../src/storage/tsdb/query/merged-source.ts'
import { MemoryDisk } from '../../../support/tsdb/memory-disk.ts'

it.each([undefined, ['n']])('a repeated selector finds new series and no removed ones, with the names %o', (names) => {
  const head = new Head(new ChunkStore(new MemoryDisk(), () => '/chunks'), { samplesPerChunk: 10, chunkRangeMs: 1000 })
  const add = (n: number, createdUs: number) => {
    const bytes = labelBytes(labelsFromObject({ __name__: 'm', n: String(n) }))
    return head.series(bytes, 0, bytes.length, 0, createdUs)
  }
  const found = () => {
    const matchers = [{ name: 'n', kind: '=~', value: '[1-9]' } as const]
    const set = mergedSource(head, () => []).select({
      matchers,
      startMs: 0,
      endMs: 10,
      ...(names !== undefined && { names, inAnyOrder: true }),
    })
    return Array.from({ length: set.length }, (_, i) => labelValue(set.labels(i), 'n'))
  }
  const append = (series: number) => head.append(series, Float64Array.of(5), Uint32Array.of(0, 0), 0)
  append(add(1, 30))
  append(add(2, 10))
  expect([found(), found()]).toEqual([
    ['2', '1'],
    ['2', '1'],
  ])
  add(3, 20)
  expect(found()).toEqual(['2', '3', '1'])
  head.removeUnused(0)
  expect(found()).toEqual(['2', '1'])
  append(add(4, 40))
  expect([found(), found()]).toEqual([
    ['2', '1', '4'],
    ['2', '1', '4'],
  ])
})
