// /federate reads the newest samples in steps. Samples that arrive in its pauses must not make the response a mix of
// two states.
import { expect, it } from 'vitest'
import { latestOf } from '../../../../src/storage/shards/worker/latest.ts'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { labelsFromObject } from '../../../../src/core/model/labels.ts'
import { ChunkStore } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { Head } from '../../../../src/storage/tsdb/head/head.ts'
import { appendFloat, halves } from '../../../support/tsdb/floats.ts'
import { MemoryDisk } from '../../../support/tsdb/memory-disk.ts'

it.each([
  [255, 0],
  [256, 1],
  [257, 1],
  [1300, 5],
])('%i series are read with %i pauses, as they were at the start', (count, pauses) => {
  const chunks = new ChunkStore(
    new MemoryDisk(),
    () => '/chunks',
    1 << 20,
    () => {},
  )
  const head = new Head(chunks, { samplesPerChunk: 4, chunkRangeMs: 1000 })
  let scrapes = 0
  const scrape = () => {
    // Each scrape has one series more than the last
    for (let i = 0; i < count + scrapes; i++) {
      const bytes = labelBytes(labelsFromObject({ __name__: 'm', i: String(i) }))
      appendFloat(head, head.series(bytes, 0, bytes.length, 0), 100 + scrapes, halves(i + scrapes / 10))
    }
    head.views.advance()
    scrapes++
  }
  scrape()
  const none = { parts: () => [] }
  const context = {
    shards: null,
    memory: { reserve: () => {}, release: () => {} },
    pause: (freeze) => (freeze(), scrape(), true),
  }
  const request = { matchers: [[{ name: '__name__', kind: '=', value: 'm' }]], startMs: 0, endMs: 1000, limit: 0 }
  const steps = latestOf({ head, blocks: none, hinted: none }, request, context)
  let step = steps.next()
  while (!step.done) step = steps.next()

  const { labels, times, values } = step.value.body
  expect(scrapes - 1).toBe(pauses)
  expect([...times]).toEqual(Array(count).fill(100))
  expect([...values]).toEqual(labels.map((own) => Number(own.at(-1))))
  expect(new Set(values).size).toBe(count)
})
