// The servers have lost a log, and another one has taken its place: whoever sends reads on to the end of the old one,
// and then the new one from its beginning.
import { expect, it } from 'vitest'
import { SentLog } from '../../../src/replication/sending/sent-log.ts'
import { decodeWriteBatch } from '../../../protocols/bus/write-batch.ts'

const first = 2 ** 32
const recordOf = (offset) => ({ offset, publisher: 1, sequence: offset, bytes: new Uint8Array(4) })

function logs() {
  let hear = () => {}
  let begin = 1
  const kept = []
  const hiveLog = {
    listen: (_, listener) => ((hear = listener), () => {}),
    writer: () => ({ logStart: begin }),
    keepFrom: () => {},
  }
  const log = {
    end: () => kept.at(-1)?.offset ?? 0,
    async *read(_, from) {
      if (from < begin) throw new Error(`the log begins at ${begin}`)
      yield* kept.filter(({ offset }) => offset >= from)
    },
  }
  const startMs = 1_700_000_000_000
  const times = [0, 900, 1_000, 70_000].map((ms) => startMs + ms)
  const samples = async (fromMs, toMs) => {
    const found = times.filter((timeMs) => timeMs >= fromMs && timeMs <= toMs)
    return found.length === 0
      ? []
      : [{ labels: ['__name__', 'm'], times: found, values: found.map((timeMs) => timeMs - startMs), histograms: null }]
  }
  const since = async (offset) => ({ fromMs: offset < 6 ? startMs : Infinity, toMs: times.at(-1) })
  const base = () => ({ offset: 5, publishers: [{ publisher: 7, sequence: 40, records: [] }] })
  const stored = { since, samples, base, ageMsMax: 1e9 }
  const ends = { lost: 7, replica: 7 }
  const sent = new SentLog({ shard: 0, log, hiveLog, stored, lostEnd: () => ends.lost, replicaEnd: () => ends.replica })
  return {
    ends,
    sent,
    take: (...offsets) => offsets.forEach((offset) => hear(recordOf(offset))),
    replace(...offsets) {
      begin = offsets[0]
      kept.push(...offsets.map(recordOf))
    },
    read: async (from) => (await Array.fromAsync(sent.read(0, from))).map(({ offset }) => offset),
  }
}

it.each([
  ['from the middle of the old log', 6, [6, 7, first, first + 1]],
  ['from its end', 8, [first, first + 1]],
  ['in the new one', first + 1, [first + 1]],
])('reads on %s', async (_, from, offsets) => {
  const { take, replace, read } = logs()
  take(5, 6, 7)
  replace(first, first + 1)
  take(first, first + 1)
  expect(await read(from)).toEqual(offsets)
})

it('reads from the servers what a replica that was made anew did not hear', async () => {
  const { take, replace, read, sent } = logs()
  take(5, 6, 7)
  replace(first, first + 1, first + 2)
  take(first + 2)
  expect(await read(7)).toEqual([7, first, first + 1, first + 2])
  // it is kept as long as somebody needs it
  await sent.keepFrom(0, 7)
  expect(await read(7)).toEqual([7, first, first + 1, first + 2])
  await sent.keepFrom(0, 8)
  expect(await read(7)).toEqual([first - 1, first, first + 1, first + 2])
})

it('stays in the lost log until its replica has all records from which the new log continues', async () => {
  const { take, replace, read, ends } = logs()
  take(5, 6, 7)
  ends.lost = 9
  replace(first)
  expect(await read(8)).toEqual([])
  ends.replica = first
  take(first)
  // The cache lacks records 8 and 9, so they are rebuilt.
  expect(await read(7)).toEqual([7, first - 1, first])
})

it('makes records of the samples where those of the old log are gone, and goes on from each of them', async () => {
  const { replace, sent } = logs()
  replace(first)
  const read = async (from) =>
    (await Array.fromAsync(sent.read(0, from))).map(({ offset, bytes }) => [
      offset,
      offset < first ? [...decodeWriteBatch(bytes).values] : null,
    ])
  const found = await read(3)
  const second = found[0][0]
  expect(found).toEqual([
    [second, [0, 900]],
    [second + 1, [1_000]],
    [second + 70, [70_000]],
    [first - 1, []],
    [first, null],
  ])
  expect(await read(second + 1)).toEqual(found.slice(1))
  expect(sent.isRebuilt(second)).toBe(true)
})

it('resumes at the same second if the replacement log is lost too', async () => {
  const { replace, sent } = logs()
  const read = async (from) =>
    (await Array.fromAsync(sent.read(0, from)))
      .filter(({ isRebuilt }) => isRebuilt)
      .map(({ offset, bytes }) => ({ offset, values: [...decodeWriteBatch(bytes).values] }))
  replace(first)
  const [, { offset }] = await read(3)
  replace(2 * first)
  expect((await read(offset)).flatMap(({ values }) => values)).toEqual([1_000, 70_000])
})
