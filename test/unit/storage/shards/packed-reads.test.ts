// Packed responses arrive unchanged in another thread, and on another node.
import { describe, expect, it } from 'vitest'
import { msgpackCodec } from '../../../../protocols/msgpack.ts'
import { staleHigh, staleLow } from '../../../../src/core/model/staleness.ts'
import {
  chunksPacking,
  exemplarsPacking,
  packedIfAllowed,
  samplesPacking,
  unpacked,
} from '../../../../src/storage/shards/shared/packed-reads.ts'

const codec = msgpackCodec()
const column = (...numbers) => Float64Array.from(numbers)
const labels = (name) => ['__name__', name, 'job', 'ü']
const chunk = (minTime, ...bytes) => ({ encoding: 1, minTime, maxTime: minTime + 1, bytes: Uint8Array.from(bytes) })

const samples = [
  { labels: labels('a'), times: column(1, 2), values: column(-0, NaN), histograms: null },
  { labels: labels('b'), times: column(3), values: column(0), histograms: [{ count: 1 }] },
  { labels: labels('c'), times: column(4), values: column(5), histograms: null, startTimes: column(2) },
  {
    labels: [],
    times: column(6),
    values: column(7),
    histograms: null,
    runs: { lastTimes: column(9), counts: column(4) },
  },
]
const chunks = [
  { labels: labels('a'), chunks: [chunk(-5, 1, 2), chunk(2 ** 50, 3)] },
  { labels: labels('b'), chunks: [chunk(7, 4, 5, 6)] },
]
const exemplars = [
  { seriesLabels: labels('a'), exemplars: [{ labels: [], value: -0, timeMs: 1 }] },
  { seriesLabels: labels('b'), exemplars: [2, 3].map((n) => ({ labels: ['id', `${n}`], value: n, timeMs: n })) },
]

describe.each([
  ['thread', ({ body, transfer }) => structuredClone(body, { transfer })],
  ['node', ({ body }) => codec.unpack(codec.pack(body))],
])('to another %s', (_, send) => {
  const carry = (list, packing, mayPack = true) => unpacked(send(packedIfAllowed({ mayPack }, list, packing)), packing)

  it.each([
    ['samples', samples, samplesPacking],
    ['chunks', chunks, chunksPacking],
    ['exemplars', exemplars, exemplarsPacking],
  ])('%s', (_, list, packing) => {
    expect(carry(list, packing)).toEqual(list)
    expect(carry([], packing)).toEqual([])
    // As from a node that ignores the field
    expect(carry(list, packing, false)).toEqual(list)
  })

  it('a staleness marker keeps its bits', () => {
    const marked = {
      ...samples[0],
      times: column(1),
      values: new Float64Array(Uint32Array.of(staleLow, staleHigh).buffer),
    }
    const [, { values }] = carry([samples[0], marked], samplesPacking)
    expect([...new Uint32Array(values.buffer, values.byteOffset, 2)]).toEqual([staleLow, staleHigh])
  })
})
