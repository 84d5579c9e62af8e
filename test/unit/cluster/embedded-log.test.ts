// When the embedded log acknowledges, delivers and removes records. test/conformance/log.ts has what all logs have in
// common.
import { describe, expect, it, vi } from 'vitest'
import { limits } from '../../../src/core/base/limits.ts'
import { nextTurn } from '../../../src/core/ports/node/turn.ts'
import { hasSettled } from '../../support/storage/settling.ts'
import {
  afterCrashes,
  append,
  contentsOf,
  filledLog,
  openSmallLog,
  segmentPath,
} from '../../support/storage/watched-log.ts'

const id = { publisher: 1, sequence: 1 }
const contentsAfterCrashes = async (disk) => [
  ...new Set(await Promise.all(afterCrashes(disk).map(async (copy) => contentsOf(await openSmallLog(copy))))),
]

/** Makes the next operations of a kind fail. */
function failNext(disk, kind, count = 1): void {
  disk.failing = (verb) => (verb === kind && count-- > 0 ? 'input/output error' : null)
}

describe('an append', () => {
  it.each(['writeSynced', 'sync', 'syncNames'] as const)(
    'to a new segment waits for %s, and then survives a crash',
    async (operation) => {
      const { disk, log } = await filledLog(4)
      const release = disk.hold(operation)
      const outcome = append(log, 5)
      expect([await hasSettled(outcome), log.end(0)]).toEqual([false, 4])
      release()
      expect(await outcome).toEqual({ kind: 'ok', offset: 5 })
      expect(await contentsAfterCrashes(disk)).toEqual(['+++++'])
    },
  )

  it('begins a segment only when it does not fit into one that has records', async () => {
    const { disk, log } = await filledLog(0)
    expect(log.size()).toEqual({ bytes: 0, firstSegment: 0, lastSegment: 0 })
    for (let sequence = 1; sequence <= 8; sequence++) await append(log, sequence)
    expect(log.size()).toEqual({ bytes: 384 + 408, firstSegment: 1, lastSegment: 2 })
    disk.setFree(200)
    expect(await log.append(0, new Uint8Array(1000), id)).toMatchObject({ kind: 'full' })
    disk.setFree(2000)
    expect(await log.append(0, new Uint8Array(1000), id)).toEqual({ kind: 'ok', offset: 9 })
    expect(log.size().lastSegment).toBe(3)
  })

  it('that is refused after its write is gone, also after a crash', async () => {
    const { disk, log } = await filledLog(2)
    // The sync fails although the record has reached the disk
    disk.failing = (verb, path) => {
      if (verb !== 'sync') return null
      disk.failing = null
      disk.open(path, 'append').syncNow()
      return 'input/output error'
    }
    const release = disk.hold('sync')
    const outcome = append(log, 3)
    expect(await hasSettled(outcome)).toBe(false)
    release()
    expect(await outcome).toEqual({ kind: 'unavailable', why: expect.stringContaining('input/output error') })
    expect([await contentsAfterCrashes(disk), log.failedWrites]).toEqual([['++'], 1])
  })

  it('is ambiguous if it cannot be undone, and nothing is written until it has been', async () => {
    const { disk, log } = await filledLog(1)
    failNext(disk, 'sync', 3)
    expect(await Promise.all([append(log, 2), append(log, 3)])).toMatchObject([
      { kind: 'ambiguous' },
      { kind: 'ambiguous' },
    ])
    expect(await append(log, 4)).toMatchObject({ kind: 'unavailable' })
    const release = disk.hold('sync')
    const outcome = append(log, 5)
    expect(await hasSettled(outcome)).toBe(false)
    release()
    expect(await outcome).toEqual({ kind: 'ok', offset: 2 })
    expect(await contentsAfterCrashes(disk)).toEqual(['++'])
    disk.hold('sync')
    expect(await hasSettled(append(log, 6))).toBe(true)
  })

  it.each(['write', 'sync'])('leaves no file behind if a %s fails while it creates a segment', async (verb) => {
    const { disk, log } = await filledLog(4)
    failNext(disk, verb)
    expect(await append(log, 5)).toMatchObject({ kind: 'unavailable' })
    expect([disk.list('/wal').length, disk.openFiles.size, log.failedWrites]).toEqual([1, 1, 1])
    expect(await append(log, 5)).toEqual({ kind: 'ok', offset: 5 })
  })

  it('is refused if it is too big, or while more than 256 MiB wait for the disk', async () => {
    const { log } = await filledLog(0, { compression: 'zstd' })
    const zeros = new Uint8Array(limits.walRecordBytesMax + 1)
    const sizes = [zeros.length, ...Array(8).fill(32 << 20), 1, 1]
    const outcomes = await Promise.all(sizes.map((size) => log.append(0, zeros.subarray(0, size), id)))
    expect(outcomes.map(({ kind }) => kind)).toEqual(['tooBig', ...Array(9).fill('ok'), 'unavailable'])
    expect(await append(log, 1)).toEqual({ kind: 'ok', offset: 10 })
  })

  it('pads its record with zeros, not with bytes of earlier records', async () => {
    const { disk, log } = await filledLog(0, { segmentBytes: 1 << 20 })
    for (const size of [1, 8193, 8200]) {
      await log.append(0, new Uint8Array(400).fill(255), id)
      await log.append(0, new Uint8Array(size).fill(1), id)
      expect([...disk.read(segmentPath(1)).subarray(-8)]).toEqual(
        size === 8200 ? Array(8).fill(1) : [1, 0, 0, 0, 0, 0, 0, 0],
      )
    }
  })
})

describe('a commit', () => {
  it.each([
    ['4,096 records', Array(4097).fill(1), [4096, 1]],
    ['8 MiB', [(8 << 20) - 1, 1, 1], [2, 1]],
  ])('takes the appends of one turn, up to %s', async (_, sizes, expected) => {
    const commits = []
    const { log } = await filledLog(0, {
      compression: sizes[0] > 1 ? 'zstd' : 'none',
      onCommit: (_, records) => commits.push(records),
    })
    await Promise.all(sizes.map((size) => log.append(0, new Uint8Array(size), id)))
    await log.close()
    expect([commits, log.end(0)]).toEqual([expected, sizes.length])
  })

  it('reports its duration only if it succeeds', async () => {
    let nowMs = 100
    const commits = []
    const { disk, log } = await filledLog(1, {
      nowMs: () => (nowMs += 7),
      onCommit: (...commit) => commits.push(commit),
    })
    failNext(disk, 'write')
    await append(log, 2)
    expect(commits).toEqual([[7, 1]])
  })
})

describe('trimming', () => {
  it.each([
    { before: 4, contents: '---++++++', firstSegment: 1 },
    { before: 5, contents: '----+++++', firstSegment: 2 },
    { before: 9, contents: '--------+', firstSegment: 3 },
    { before: 100, contents: '---------', firstSegment: 3 },
  ])('before $before leaves $contents, from segment $firstSegment on', async ({ before, contents, firstSegment }) => {
    const { disk, log } = await filledLog(9)
    await Promise.all([log.trim(0, before), log.trim(0, 2), log.trim(7, 100)])
    expect([await contentsOf(log), log.size().firstSegment, disk.openFiles.size]).toEqual([
      contents,
      firstSegment,
      4 - firstSegment,
    ])
    for (const copy of afterCrashes(disk)) expect(`/wal/${copy.list('/wal')[0]}`).toBe(segmentPath(firstSegment))
    await append(log, 10)
    expect(await contentsOf(log)).toBe(`${contents}+`)
  })

  it('keeps a segment while another shard needs it, and remembers the start of each shard in the next one', async () => {
    const { disk, log } = await filledLog(3)
    await append(log, 1, 1)
    await log.trim(0, 3)
    await append(log, 4)
    await log.trim(0, 4)
    await log.close()
    const again = await openSmallLog(disk)
    expect([await contentsOf(again, 0), await contentsOf(again, 1), again.first(2), again.end(2)]).toEqual([
      '--++',
      '+',
      1,
      0,
    ])
  })

  it('removes a segment only when the removal of the older one is durable, so that a crash leaves no gap', async () => {
    const { disk, log } = await filledLog(9)
    const release = disk.hold('syncNames')
    const trimmed = Promise.race([log.trim(0, 5), log.trim(0, 9)])
    await nextTurn()
    void log.trim(0, 9)
    expect([await hasSettled(trimmed), disk.list('/wal').length]).toEqual([false, 2])
    release()
    await trimmed
    expect(disk.list('/wal').length).toBe(1)
  })

  it('continues after a removal has failed', async () => {
    const { disk, log } = await filledLog(5)
    failNext(disk, 'write')
    await expect(log.trim(0, 5)).rejects.toThrow('input/output error')
    await log.trim(0, 5)
    expect(log.size().firstSegment).toBe(2)
  })
})

it.each([
  ['an append', 'writeSynced', (log) => append(log, 6)],
  ['trimming', 'syncNames', (log) => log.trim(0, 5)],
] as const)('closing waits for %s, refuses new appends and closes all files', async (_, operation, begin) => {
  const { disk, log } = await filledLog(5)
  const release = disk.hold(operation)
  void begin(log)
  const closed = log.close()
  expect(await hasSettled(closed)).toBe(false)
  expect(await append(log, 7)).toEqual({ kind: 'unavailable', why: 'the log is closed' })
  release()
  await closed
  expect(disk.openFiles.size).toBe(0)
})

/** Each call of `wait` lasts until the next call of `step`. */
function stepper() {
  let gate = Promise.withResolvers<void>()
  const step = () => (gate.resolve(), (gate = Promise.withResolvers()), nextTurn())
  return { wait: () => gate.promise, step }
}

describe('a reader', () => {
  it('pauses after each read of the disk, and ends where the log ended when it began', async () => {
    const { wait, step } = stepper()
    const { log } = await filledLog(6, { pause: wait })
    const seen = []
    const reading = Array.fromAsync(log.read(0, 2), ({ offset }) => seen.push(offset))
    await append(log, 7)
    await nextTurn()
    expect(seen).toEqual([2, 3, 4])
    await step()
    await step()
    await reading
    expect(seen).toEqual([2, 3, 4, 5, 6])
  })

  it('may begin just after the end, but not beyond', async () => {
    const { log } = await filledLog(2)
    expect(await Array.fromAsync(log.read(0, 3))).toEqual([])
    await expect(Array.fromAsync(log.read(0, 4))).rejects.toThrow('the log ends at 2')
    await expect(Array.fromAsync(log.read(1, 0))).rejects.toThrow('the log starts at 1')
  })
})

describe('a follower', () => {
  /** Collects offsets and failures. */
  function follow(log, from, { room, onRecord = (_) => {} } = {}) {
    const seen = []
    const handler = ({ offset }) => (seen.push(offset), onRecord(offset))
    return { seen, cancel: log.follow(0, from, handler, (why) => seen.push(why), room) }
  }

  it('gets stored records only while it has room, and new ones after them', async () => {
    const { wait, step } = stepper()
    const { log } = await filledLog(5)
    const behind = follow(log, 3, { room: wait })
    const level = follow(log, 6, { room: wait })
    await append(log, 6)
    expect([behind.seen, level.seen]).toEqual([[], []])
    await step()
    expect(behind.seen).toEqual([3, 4])
    await step()
    await step()
    await Promise.all([append(log, 7), append(log, 1, 1), append(log, 8)])
    expect(behind.seen).toEqual([3, 4, 5, 6, 7, 8])
    expect(level.seen).toEqual([6, 7, 8])
  })

  it('pauses after each read of the disk, and gets nothing from a closed log', async () => {
    const { wait, step } = stepper()
    const { log } = await filledLog(9, { pause: wait })
    const { seen } = follow(log, 4)
    await nextTurn()
    expect(seen).toEqual([4])
    await step()
    await log.close()
    const late = follow(log, 1)
    await step()
    expect([seen, late.seen]).toEqual([[4, 5, 6, 7, 8], []])
  })

  it.each([
    [1, [{ kind: 'truncated', first: 2 }]],
    [3, [3, 4, 5]],
    [4, [4, 5]],
    [5, [{ kind: 'regressed', last: 3 }]],
  ])('that begins at %i in the records 2 and 3 gets %j', async (from, expected) => {
    const { log } = await filledLog(3)
    await log.trim(0, 2)
    const { seen } = follow(log, from)
    await nextTurn()
    await Promise.all([append(log, 4), append(log, 5)])
    expect(seen).toEqual(expected)
  })

  it.each([0, 2, 4, 6])('gets nothing once it has cancelled at record %i', async (last) => {
    const { log } = await filledLog(5)
    const { seen, cancel } = follow(log, 1, { onRecord: (offset) => offset === last && cancel() })
    if (last === 0) cancel()
    if (last === 0) await log.trim(0, 3)
    await nextTurn()
    await Promise.all([append(log, 6), append(log, 7)])
    expect(seen).toEqual([1, 2, 3, 4, 5, 6].slice(0, last))
  })

  it('whose handler throws is ended with an uncaught error, and the others continue', async ({ onTestFinished }) => {
    const { log } = await filledLog(0)
    const broken = follow(log, 1, { onRecord: () => expect.unreachable('a bug') })
    const other = follow(log, 1)
    const microtasks = vi.spyOn(globalThis, 'queueMicrotask').mockImplementation(() => {})
    onTestFinished(() => microtasks.mockRestore())
    expect(await Promise.all([append(log, 1), append(log, 2)])).toMatchObject([{ kind: 'ok' }, { kind: 'ok' }])
    expect([broken.seen, other.seen]).toEqual([[1], [1, 2]])
    expect(microtasks.mock.calls[0][0]).toThrow('a bug')
  })
})
