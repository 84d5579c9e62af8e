// When an append ends and with which result, given the acks of its shard.
import { expect, it } from 'vitest'
import { isClockCheck } from '../../../../../protocols/bus/write-batch.ts'
import { counted } from '../../../../../src/storage/shards/shared/counts.ts'
import { overLimit, unannounced } from '../../../../../src/storage/shards/shared/refusals.ts'
import { scriptedAppender } from '../../../../support/storage/scripted-appender.ts'

it('takes an ack for all earlier records, and its rejections only for its own', async () => {
  const { appender, append, ack, states, results, sent, outstandingBytes } = scriptedAppender({ shards: 2 })
  for (let i = 0; i < 3; i++) await append()
  const { shard, bytes } = sent[2]
  await ack(3, null, { shard: 1 - shard })
  expect([states, appender.recordsWaiting]).toEqual([['waiting', 'waiting', 'waiting'], 3])
  await ack(2, [0, counted.outOfOrder], { shard })
  expect([states, appender.recordsWaiting, outstandingBytes()]).toEqual([
    ['applied', 'applied', 'waiting'],
    1,
    bytes.length,
  ])
  expect(results).toMatchObject([
    { appended: 1, outOfOrder: 0 },
    { appended: 0, outOfOrder: 1 },
  ])
})

it('keeps an ack that overtakes the confirmation of its record', async () => {
  const { append, ack, hold, states, results, outstandingBytes } = scriptedAppender()
  const confirm = hold()
  await append()
  await append()
  await ack(1, [0, counted.duplicate])
  expect(states).toEqual(['waiting', 'waiting'])
  await confirm()
  expect([states, results[0].duplicate]).toEqual([['applied', 'waiting'], 1])
  await ack(2)
  expect(outstandingBytes()).toBe(0)
})

it('does not take an ack from before a record was sent for that of the record', async () => {
  const { append, ack, states } = scriptedAppender()
  await ack(1)
  await append()
  expect(states).toEqual(['waiting'])
})

it('passes each rejection to the append that has the sample', async () => {
  const { begin, clock, ack, results, handle, open } = scriptedAppender()
  const spans = []
  const buckets = new Float64Array(0)
  const counts = {
    isFloat: false,
    schema: 0,
    zeroThreshold: 0,
    zeroCount: 0,
    count: 0,
    sum: 0,
    customBounds: null,
    counterReset: 0,
  }
  const histogram = {
    ...counts,
    positiveSpans: spans,
    negativeSpans: spans,
    positiveBuckets: buckets,
    negativeBuckets: buckets,
  }
  const other = open('other')
  for (let i = 0; i < 3; i++) begin({ handles: [handle, other], histograms: [{ handle, timeMs: 1, histogram }] })
  await clock.settle()
  // The six floats precede the three histograms
  await ack(1, [1, counted.outOfOrder, 2, counted.duplicate, 4, overLimit, 1, 6, counted.tooOld, 7, overLimit, 0])
  expect(results).toMatchObject([
    { appended: 1, outOfOrder: 1, duplicate: 0, tooOld: 1, overLimit: 0, histogramsRefused: 1 },
    { appended: 1, outOfOrder: 0, duplicate: 1, tooOld: 0, overLimit: 1, histogramsRefused: 1 },
    { appended: 2, outOfOrder: 0, duplicate: 0, tooOld: 0, overLimit: 1, histogramsRefused: 0 },
  ])
  for (let i = 0; i < 2; i++) begin({ handles: [], histograms: [{ handle, timeMs: 2, histogram }] })
  await clock.settle()
  await ack(2, [0, overLimit, 0, 1, counted.tooOld])
  expect(results.slice(3)).toMatchObject([
    { overLimit: 1, histogramsRefused: 1 },
    { tooOld: 1, histogramsRefused: 1 },
  ])
})

it('stops waiting for each overdue ack in time, with one timer that ends with the last wait', async () => {
  const { append, ack, clock, states } = scriptedAppender()
  await append()
  await clock.advance(600)
  await append()
  expect(clock.pending).toBe(1)
  await clock.advance(1_399)
  expect(states).toEqual(['waiting', 'waiting'])
  await clock.advance(1)
  expect(states).toEqual(['durable', 'waiting'])
  await clock.advance(1_000)
  expect([states, clock.pending]).toEqual([['durable', 'durable'], 0])
  await ack(2)
  await append()
  expect([states[2], clock.pending]).toEqual(['waiting', 1])
})

it('counts a record without an ack as outstanding until it is forgotten', async () => {
  const { appender, append, clock, sent, outstandingBytes } = scriptedAppender({ forgetMs: 5_000 })
  await clock.advance(1_000)
  await append()
  await clock.advance(5_499)
  expect([appender.recordsWaiting, outstandingBytes()]).toEqual([1, sent[0].bytes.length])
  await clock.advance(1)
  expect([appender.recordsWaiting, outstandingBytes()]).toEqual([0, 0])
})

it('stops waiting for the records of a lost log, but not for those of the new one', async () => {
  const { appender, append, clock, responses, states, sent, outstandingBytes } = scriptedAppender()
  await append()
  responses.push({ kind: 'ok', offset: 100 })
  await append()
  appender.replaced(0, 100)
  await clock.settle()
  expect([states, appender.recordsWaiting, outstandingBytes()]).toEqual([
    ['durable', 'waiting'],
    1,
    sent[1].bytes.length,
  ])
})

it.each([
  { name: 'recent samples are durable', batch: { ageMs: 60_000 }, windowMs: 0, state: 'durable' },
  { name: 'older samples fail', batch: { ageMs: 60_001 }, windowMs: 0, state: 'UNAVAILABLE' },
  { name: 'the out-of-order window allows older ones', batch: { ageMs: 90_000 }, windowMs: 90_000, state: 'durable' },
  { name: "the batch's own window does too", batch: { ageMs: 90_000, lateMs: 90_000 }, windowMs: 0, state: 'durable' },
  { name: 'a lingering batch is durable', batch: { ageMs: 90_000, lingers: true }, windowMs: 0, state: 'durable' },
])('without an ack, $name', async ({ batch, windowMs, state }) => {
  const { appender, append, clock, states } = scriptedAppender({ safeAgeMs: 60_000 })
  appender.outOfOrderWindowMs = windowMs
  await clock.advance(1_000)
  await append(batch)
  await clock.advance(3_000)
  expect(states).toEqual([state])
})

it.each([
  [{ isEarly: false, isPartial: false }, 'applied'],
  [{ isEarly: true, isPartial: false }, 'applied'],
  [{ isEarly: true, isPartial: true }, 'UNAVAILABLE'],
])('believes only an in-sync replica that old samples are stored: %j', async ({ isEarly, isPartial }, state) => {
  const { append, ack, hold, states } = scriptedAppender({ safeAgeMs: 60_000 })
  const confirm = hold()
  await append({ ageMs: 90_000 })
  if (!isEarly) await confirm()
  await ack(1, null, { isPartial })
  await confirm()
  expect(states).toEqual([state])
})

it('fails appends whose series a replica does not know, and announces them again once for all records so far', async () => {
  let announced = 0
  const { append, ack, clock, states } = scriptedAppender({ announceAgain: () => announced++ })
  const announcedAfter = (offset, outcome) => ack(offset, [0, outcome]).then(() => announced)
  for (let i = 0; i < 3; i++) await append()
  expect([
    await announcedAfter(1, counted.duplicate),
    await announcedAfter(2, unannounced),
    await announcedAfter(3, unannounced),
  ]).toEqual([0, 1, 1])
  await append()
  await clock.advance(2_000)
  expect(await announcedAfter(4, unannounced)).toBe(2)
  expect(states).toEqual(['applied', 'UNAVAILABLE', 'UNAVAILABLE', 'durable'])
})

it('requests a clock check after samples were too old, at most every 30 seconds', async () => {
  const { append, ack, clock, sent } = scriptedAppender()
  await append()
  for (const [afterMs, outcome, isChecked] of [
    [0, counted.outOfOrder, false],
    [1_000, counted.tooOld, true],
    [29_999, counted.outOfBounds, false],
    [1, counted.outOfBounds, true],
  ] as const) {
    await clock.advance(afterMs)
    await ack(sent.length, [0, outcome])
    await append()
    expect(isClockCheck(sent.at(-1).bytes)).toBe(isChecked)
  }
})
