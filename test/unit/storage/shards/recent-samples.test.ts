import { expect, it } from 'vitest'
import { hiddenMsMax } from '../../../../src/storage/shards/shared/isolation.ts'
import { RecentSamples, ringEntriesLeast } from '../../../../src/storage/shards/worker/recent-samples.ts'
import { SeriesCaps } from '../../../../src/storage/tsdb/head/series-caps.ts'

/** Three series, whose refs are their numbers. Publisher 1 writes to shard 0. */
function start() {
  const head = { count: 3, xor: { times: new Float64Array(3) } }
  const clock = { ms: 0, monotonicMs: () => clock.ms }
  const recent = new RecentSamples(head, clock, { isInHive: false })
  let sequence = 0
  const apply = (refs, timeMs, histogramRefs = []) => {
    const histograms = histogramRefs.map((ref) => ({ ref, timeMs }))
    const batch = { refs, length: refs.length, times: new Float64Array(refs.length).fill(timeMs), histograms }
    recent.note(0, { publisher: 1, sequence: ++sequence }, batch, Uint32Array.of(1, 2, 3), null)
    for (const ref of new Set(refs)) head.xor.times[ref] = Math.max(head.xor.times[ref], timeMs)
  }
  const caps = (last, ...unfinished) => {
    const found = recent.capsOf([{ publisher: 1, sequences: [last], unfinished }])
    return Object.fromEntries(
      [0, 1, 2].map((series) => [series, found?.get(series) ?? Infinity]).filter(([, ms]) => ms !== Infinity),
    )
  }
  return { clock, apply, caps }
}

it('hides later records and unfinished entries, for a limited time', () => {
  const { clock, apply, caps } = start()
  apply([0, 1], 10, [2])
  apply([0], 20)
  expect(caps(2)).toEqual({})
  clock.ms = hiddenMsMax
  expect(caps(1, [0, 1, 2, 3])).toEqual({ 0: 19, 2: 9 })
  clock.ms++
  expect(caps(1, [0, 1, 2, 3])).toEqual({})
})

it('never hides the sample of a finished append', () => {
  const { apply, caps } = start()
  apply([0, 1], 10)
  apply([0], 10)
  apply([1], 20)
  expect(caps(3, [0, 2, 0, 1])).toEqual({})
  expect(caps(3, [0, 1, 0, 2])).toEqual({ 0: 10, 1: 20 })
})

it.each([
  [300, { 0: 19, 1: 29 }],
  [ringEntriesLeast - 100, { 0: 19, 1: 29 }],
  [ringEntriesLeast - 99, { 1: 29 }],
  [ringEntriesLeast + 1, {}],
])('a ring that has wrapped around gets %i more entries', (length, expected) => {
  const { clock, apply, caps } = start()
  apply(new Uint32Array(200).fill(2), 10)
  clock.ms += hiddenMsMax + 1
  apply(new Uint32Array(100), 20)
  apply(new Uint32Array(length).fill(1), 30)
  expect(caps(1)).toEqual(expected)
})

it.each([1, 64, 65, 192, 193, 2_000])('the caps of %i series equal a Map', (count) => {
  const caps = new SeriesCaps(count)
  const expected = new Map()
  for (let i = 0; i < count / 2; i++) for (const one of [caps, expected]) one.set(count - 1 - ((i * 131) % count), i)
  const all = Array.from({ length: count + 200 }, (_, series) => series)
  expect(all.map((series) => caps.get(series))).toEqual(all.map((series) => expected.get(series) ?? Infinity))
})
