// Label sets that are kept between queries: their JSON and their order stay right, also when the number of a removed
// series is used again.
import { expect, it } from 'vitest'
import { JsonBytes } from '../../../../src/core/model/json-bytes.ts'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { orderOf } from '../../../../src/core/model/label-order.ts'
import { compareLabels, labelsFromObject, labelsToObject, type Labels } from '../../../../src/core/model/labels.ts'
import { ChunkStore } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { Head } from '../../../../src/storage/tsdb/head/head.ts'
import { MemoryDisk } from '../../../support/tsdb/memory-disk.ts'

const newHead = () =>
  new Head(new ChunkStore(new MemoryDisk(), () => '/chunks'), { samplesPerChunk: 10, chunkRangeMs: 1000 })
function add(head: Head, labels: Record<string, string>): number {
  const bytes = labelBytes(labelsFromObject(labels))
  return head.series(bytes, 0, bytes.length, 0)
}
function jsonOf(sets: readonly Labels[], pageBytes = 1 << 14): unknown[] {
  const out = new JsonBytes(() => new Uint8Array(pageBytes))
  return sets.map((labels) => {
    const from = out.length
    out.labels(labels)
    return JSON.parse(new TextDecoder().decode(out.copy().subarray(from)))
  })
}

it.each([1 << 14, 4096])(
  'the JSON of a known label set is the same every time, with pages of %i bytes',
  (pageBytes) => {
    const head = newHead()
    const sets = Array.from({ length: 300 }, (_, i) => ({
      __name__: 'm',
      i: String(i),
      text: 'é"\\\n\x7f😀\x7f\u{10ffff}'.repeat(i % 7),
      long: 'x'.repeat((i % 5) ** 5),
    }))
    const known = sets.map((labels) => head.knownLabels.of(add(head, labels)))
    const wanted = known.map(labelsToObject)
    for (let round = 0; round < 4; round++) expect(jsonOf(known, pageBytes)).toEqual(wanted)
    expect(sets.map((labels) => head.knownLabels.of(add(head, labels))).every((labels, i) => labels === known[i])).toBe(
      true,
    )
  },
)

it('the number of a removed series is used again with other labels', () => {
  const head = newHead()
  const old = add(head, { __name__: 'old' })
  expect(jsonOf([head.knownLabels.of(old)])).toEqual([{ __name__: 'old' }])
  head.removeUnused(0)
  const next = add(head, { __name__: 'new' })
  expect(next).toBe(old)
  for (let round = 0; round < 3; round++) expect(jsonOf([head.knownLabels.of(next)])).toEqual([{ __name__: 'new' }])
})

it('lists of known label sets are sorted as others are', () => {
  const head = newHead()
  const known = Array.from({ length: 100 }, (_, i) =>
    head.knownLabels.of(add(head, { a: String((i * 37) % 10), b: String((i * 61) % 100) })),
  )
  for (const list of [known, known.toReversed(), known, known.slice(1), [...known.slice(1), known[0]!], known]) {
    expect(Array.from(orderOf(list), (row) => list[row])).toEqual(list.toSorted(compareLabels))
  }
})
