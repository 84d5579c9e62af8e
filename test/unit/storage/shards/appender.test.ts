// The publisher of a node, against a log that fails when told to.
import { expect, it } from 'vitest'
import { labelsFromObject } from '../../../../src/core/model/labels.ts'
import { nodeClock } from '../../../../src/core/ports/node/clock.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import type { AppendOutcome, Log } from '../../../../cluster/ports.ts'
import { LogAppender } from '../../../../src/storage/shards/main/appender.ts'
import { decodeWriteBatch } from '../../../../protocols/bus/write-batch.ts'

it('takes back more refs in one record than a call stack holds, also where the log failed first', async () => {
  const series = 200_000
  const released: number[] = []
  let failing = false
  let offset = 0
  const log = {
    append: (_: number, bytes: Uint8Array): Promise<AppendOutcome> => {
      if (failing) return Promise.resolve({ kind: 'unavailable', why: 'told to' })
      released.push(decodeWriteBatch(bytes).released.length)
      queueMicrotask(() => queueMicrotask(() => appender.applied(0, offset, null)))
      return Promise.resolve({ kind: 'ok', offset: ++offset })
    },
  } as unknown as Log
  const appender = new LogAppender({
    log,
    clock: nodeClock(),
    shards: 1,
    publisher: 1,
    lingerMs: 1,
    appliedWaitMs: () => 1000,
    outstandingBytesMax: 1 << 30,
  })
  const handles = Uint32Array.from({ length: series }, (_, i) => appender.open(labelsFromObject({ i: String(i) })))
  const one = (handle: number, timeMs: number) =>
    appender.append({ length: 1, handles: Uint32Array.of(handle), values: Float64Array.of(1), times: null, timeMs })
  await one(handles[0]!, 1)
  const kept = appender.open(labelsFromObject({ i: 'kept' }))
  for (const handle of handles) appender.release(handle)
  failing = true
  await expect(one(kept, 2)).rejects.toThrow(/told to/)
  failing = false
  await one(kept, 3)
  expect(released.reduce((sum, n) => sum + n, 0)).toBe(series)
  // the refs are free again
  expect(new Set(handles).has(appender.open(labelsFromObject({ i: 'new' })))).toBe(true)
})

it('waits once for word of a shard that is silent, and again when it has been heard', async () => {
  const clock = simulatedClock(1_000)
  let offset = 0
  const log = {
    append: (): Promise<AppendOutcome> => Promise.resolve({ kind: 'ok', offset: ++offset }),
  } as unknown as Log
  const appender = new LogAppender({
    log,
    clock,
    shards: 1,
    publisher: 1,
    lingerMs: 1,
    appliedWaitMs: () => 2_000,
    outstandingBytesMax: 1 << 30,
  })
  const handle = Uint32Array.of(appender.open(labelsFromObject({ i: '0' })))
  const waitedMs = async (): Promise<number> => {
    const startMs = clock.monotonicMs()
    let doneMs = NaN
    void appender
      .append({ length: 1, handles: handle, values: Float64Array.of(1), times: null, timeMs: offset })
      .then(() => (doneMs = clock.monotonicMs()))
    for (let i = 0; i < 40 && Number.isNaN(doneMs); i++) await clock.advance(100)
    return doneMs - startMs
  }
  expect(await waitedMs()).toBeGreaterThanOrEqual(2_000)
  expect(await waitedMs()).toBeLessThan(200)
  appender.applied(0, offset, null)
  expect(await waitedMs()).toBeGreaterThanOrEqual(2_000)
})

it.each(['is overdue', 'is overtaken', 'is that of a partial copy'])(
  'fails an append that may be too old if its report %s',
  async (what) => {
    const clock = simulatedClock(1.7e12)
    let offset = 0
    const log = {
      append: (): Promise<AppendOutcome> => Promise.resolve({ kind: 'ok', offset: ++offset }),
    } as unknown as Log
    const options = {
      shards: 1,
      publisher: 1,
      lingerMs: 1,
      appliedWaitMs: () => 2_000,
      outstandingBytesMax: 1 << 30,
      safeAgeMs: 60_000,
    }
    const appender = new LogAppender({ log, clock, ...options })
    const handles = Uint32Array.of(appender.open(labelsFromObject({ i: '0' })))
    const outcomes = Promise.allSettled(
      [61_000, 59_000].map((ageMs) =>
        appender.append({
          length: 1,
          handles,
          values: Float64Array.of(1),
          times: Float64Array.of(clock.nowMs() - ageMs),
          timeMs: 0,
        }),
      ),
    )
    await clock.advance(100)
    if (what === 'is overtaken') appender.applied(0, offset + 1, null)
    if (what === 'is that of a partial copy') appender.applied(0, offset, null, true)
    await clock.advance(3_000)
    expect(await outcomes).toMatchObject([{ reason: { code: 'UNAVAILABLE' } }, { value: { appended: 1 } }])
  },
)

it('releases refs under a load that puts samples into every record', async () => {
  const clock = simulatedClock(1_000)
  const released: number[] = []
  let records = 0
  const log = {
    async append(_: number, bytes: Uint8Array): Promise<AppendOutcome> {
      await clock.sleep(10)
      released.push(...decodeWriteBatch(bytes).released)
      appender.applied(0, ++records, null)
      return { kind: 'ok', offset: records }
    },
  }
  const appender = new LogAppender({
    log,
    clock,
    shards: 1,
    publisher: 1,
    lingerMs: 1,
    appliedWaitMs: () => 2_000,
    outstandingBytesMax: 1 << 30,
  })
  const handles = Uint32Array.of(appender.open(labelsFromObject({ i: 'kept' })))
  const ended: number[] = []
  // Two appends arrive during each write to the log, and each ends a series.
  for (let i = 0; i < 200; i++) {
    ended.push(appender.open(labelsFromObject({ i: String(i) })))
    void appender.append({ length: 1, handles, values: Float64Array.of(1), times: null, timeMs: i })
    appender.release(ended.at(-1)!)
    await clock.advance(5)
  }
  expect(released.length).toBeGreaterThan(150)
  expect(released).toEqual(ended.slice(0, released.length))
})

it('resolves a request to cut stale series that selects no shard', async () => {
  const clock = simulatedClock(1_000)
  const log = { append: (): Promise<AppendOutcome> => Promise.resolve({ kind: 'ok', offset: 1 }) }
  const appender = new LogAppender({
    log,
    clock,
    shards: 2,
    publisher: 1,
    lingerMs: 1,
    appliedWaitMs: () => 2_000,
    outstandingBytesMax: 1 << 30,
  })
  let isResolved = false
  void appender.cutStaleSeries(() => false).then(() => (isResolved = true))
  await clock.advance(60_000)
  expect([isResolved, appender.activeAppends]).toEqual([true, 0])
})
