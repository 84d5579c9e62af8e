// What the embedded log finds when it is opened: an incomplete last write is removed, and damage costs only the records
// that it hits.
import { expect, it } from 'vitest'
import { encodeSegmentHead } from '../../../cluster/embedded/log-format.ts'
import { viewLog } from '../../../cluster/embedded/log-open.ts'
import { nextTurn } from '../../../src/core/ports/node/turn.ts'
import {
  afterCrashes,
  append,
  bodyOf,
  contentsOf,
  filledLog,
  openSmallLog,
  segmentPath,
} from '../../support/storage/watched-log.ts'

/** Three segments, with the commits [1, 2] [3, 4] | [5, 6] [7, 8] | [9] [10, 11, 12]. */
async function written() {
  const { disk, log } = await filledLog(0)
  for (const batch of [[1, 2], [3, 4], [5, 6], [7, 8], [9], [10, 11, 12]])
    await Promise.all(batch.map((one) => append(log, one)))
  await log.close()
  return disk
}

const flip = (segment, position) => (disk) =>
  disk.damage(segmentPath(segment), position, Uint8Array.of(disk.read(segmentPath(segment))[position] ^ 1))
const inRecord = (at) => (sequence) => (disk) => {
  const segment = Math.ceil(sequence / 4)
  flip(segment, Buffer.from(disk.read(segmentPath(segment))).indexOf(bodyOf(sequence)) + at)(disk)
}
const head = inRecord(-30)
const body = inRecord(0)
const tableHead = (segment) => flip(segment, 24)
/** Changes the first offset of the shard. */
const tableBody = (segment) => flip(segment, 24 + 64 + 17)
const remove = (segment) => (disk) => disk.remove(segmentPath(segment))
const copy = (from, to) => (disk) => disk.write(segmentPath(to), disk.read(segmentPath(from)))
const cut = (segment, size) => (disk) => {
  const file = disk.open(segmentPath(segment), 'append')
  file.truncate(size)
  file.syncNow()
  file.close()
}
const hole = (segment, position, bytes = 72) =>
  `${segmentPath(segment)}: ${bytes} bytes from ${position} on are no records`

// prettier-ignore
it.each([
  ['nothing', [], '++++++++++++', 0, []],
  ['a body', [body(3)], '++x+++++++++', 0, []],
  ['a header', [head(3)], '++x+++++++++', 0, [hole(1, 240)]],
  ['the last header of an older segment', [head(8)], '+++++++x++++', 0, [hole(2, 336)]],
  ['the last body of an older segment', [body(8)], '+++++++x++++', 0, []],
  ['a body before the last commit', [body(9)], '++++++++x+++', 0, []],
  ['a header before the last commit', [head(9)], '++++++++x+++', 0, [hole(3, 120)]],
  ['the first header of the commit before the last', [remove(3), head(5)], '++++x+++', 0, [hole(2, 120)]],
  ['the first header of the last commit', [head(10)], '+++++++++', 216, []],
  ['the first body of the last commit', [body(10)], '+++++++++', 216, []],
  ['the last header', [head(12)], '+++++++++++', 72, []],
  ['the last body', [body(12)], '+++++++++++', 72, []],
  ['a body and a later header of the last commit', [body(10), head(12)], '+++++++++', 216, []],
  ['the last two commits', [head(9), body(11)], '++++++++x+', 144, [hole(3, 120)]],
  ['the end of the file, in a body', [cut(3, 407)], '+++++++++++', 71, []],
  ['the end of the file, in a header', [cut(3, 200)], '+++++++++', 8, []],
  ['the end of the file, in the first record', [cut(3, 130)], '++++++++', 10, []],
  ['the head of a segment', [flip(2, 0)], '++++++++++++', 0, [`${segmentPath(2)}: magic is 0x474c4851`]],
  ['the table of the last segment', [tableHead(3)], '++++++++++++', 0, [hole(3, 24, 96)]],
  ['the body of a table', [tableBody(2)], '++++++++++++', 0, []],
  ['the first table and the first record', [tableHead(1), head(1)], 'x+++++++++++', 0, [hole(1, 24, 144)]],
  ['a whole segment', [remove(2)], '++++xxxx++++', 0, []],
  ['the last records of a shard before a table', [cut(2, 264), cut(3, 120)], '++++++xx', 0, []],
  ['the first record after trimming', [remove(1), head(5)], '----x+++++++', 0, [hole(2, 120)]],
  ['all but the table after trimming', [remove(1), remove(2), cut(3, 120)], '--------', 0, []],
  ['the oldest table after trimming', [remove(1), tableHead(2)], '----++++++++', 0, [hole(2, 24, 96)]],
  ['all records before a damaged table', [cut(1, 96), tableHead(2)], 'xxxx++++++++', 0, [hole(2, 24, 96)]],
])('damage to %s', async (_, faults, contents, tornBytes, damage) => {
  const disk = await written()
  for (const fault of faults) fault(disk)
  const log = await openSmallLog(disk)
  expect([await contentsOf(log), log.tornBytes, log.damage]).toEqual([contents, tornBytes, damage])
  expect(await append(log, 13)).toEqual({ kind: 'ok', offset: contents.length + 1 })
  const again = await openSmallLog(disk)
  expect([await contentsOf(log), await contentsOf(again), again.tornBytes]).toEqual([`${contents}+`, `${contents}+`, 0])
})

it('reports a segment that repeats an earlier one, and does not write to it', async () => {
  const disk = await written()
  copy(3, 4)(disk)
  cut(4, 192)(disk)
  cut(3, 192)(disk)
  const log = await openSmallLog(disk)
  expect(log.damage).toEqual(
    ['segment number is 3', 'offset 9 of shard 0 comes twice'].map((text) => `${segmentPath(4)}: ${text}`),
  )
  await append(log, 10)
  expect([await contentsOf(log), log.size().lastSegment]).toEqual(['++++++++++', 5])
})

it('does not take damage to the last commit of an earlier run for an incomplete write', async () => {
  const { disk } = await filledLog(1)
  await append(await openSmallLog(disk), 2)
  body(1)(disk)
  expect(await contentsOf(await openSmallLog(disk))).toBe('x+')
})

it('does not take the damaged first record of a new shard for a trimmed one', async () => {
  const { disk, log } = await filledLog(4)
  for (const sequence of [5, 6]) await append(log, sequence, 1)
  await log.trim(0, 5)
  head(5)(disk)
  expect(await contentsOf(await openSmallLog(disk), 1)).toBe('x+')
})

it('reads only the bodies of the last commit', async () => {
  const { disk } = await filledLog(30, { segmentBytes: 1 << 20 })
  await openSmallLog(disk)
  expect(disk.reads.length).toBeLessThan(10)
})

it('does not reuse the number of a commit that it has removed', async () => {
  const { disk } = await filledLog(3)
  const lastBatch = async () => (await viewLog(disk, '/wal', async () => {})).batch
  const before = await lastBatch()
  body(3)(disk)
  await append(await openSmallLog(disk), 3)
  expect(await lastBatch()).toBe(before + 1)
})

it.each([0, 10, 60, 100])('removes an incomplete write and segments of %i bytes for good', async (size) => {
  const disk = await written()
  for (const fault of [body(12), copy(3, 4), cut(4, size), copy(4, 5), cut(5, size)]) fault(disk)
  disk.syncDirectory('/wal')
  const log = await openSmallLog(disk)
  expect([await contentsOf(log), log.damage, disk.openFiles.size]).toEqual(['+++++++++++', [], 3])
  for (const crashed of afterCrashes(disk))
    expect([crashed.list('/wal').length, crashed.stat(segmentPath(3)).sizeBytes]).toEqual([3, 336])
})

it('begins anew if its only segment is incomplete, and ignores other files', async () => {
  const { disk } = await filledLog(1)
  cut(1, 30)(disk)
  disk.write('/wal/notes.txt', bodyOf(1))
  expect(await viewLog(disk, '/wal', async () => {})).toMatchObject({ segments: [], damage: [] })
  const log = await openSmallLog(disk)
  expect([log.end(0), disk.list('/wal')]).toEqual([0, ['notes.txt']])
})

it('changes nothing if the files are intact', async () => {
  const disk = await written()
  const { operations } = disk
  await openSmallLog(disk)
  expect(disk.operations).toBe(operations)
})

it('orders segments by number when their names grow longer', async () => {
  const disk = await written()
  for (const [i, number] of [99_999_998, 99_999_999, 100_000_000].entries()) {
    disk.damage(segmentPath(i + 1), 0, encodeSegmentHead(number, 2))
    disk.rename(segmentPath(i + 1), `/wal/${number}.log`)
  }
  expect(await contentsOf(await openSmallLog(disk))).toBe('++++++++++++')
})

it('refuses a segment of a newer version, and leaves no file open', async () => {
  const disk = await written()
  disk.damage(segmentPath(2), 0, encodeSegmentHead(2, 3))
  await expect(openSmallLog(disk)).rejects.toMatchObject({
    code: 'STORAGE_CORRUPT',
    message: expect.stringContaining('version 3'),
  })
  expect(disk.openFiles.size).toBe(0)
})

it('can be viewed while it is written: incomplete writes and segments are skipped, not removed', async () => {
  const disk = await written()
  for (const fault of [body(12), copy(3, 4), cut(4, 60)]) fault(disk)
  const { operations } = disk
  const { segments, shards, tornBytes, damage } = await viewLog(disk, '/wal', async () => {})
  expect([segments.length, shards.get(0).last, tornBytes, damage, disk.operations]).toEqual([3, 11, 72, [], operations])
})

it('keeps all records of a segment with a damaged table, also if it is so large that the scan pauses', async () => {
  const { disk, log } = await filledLog(0, { segmentBytes: 8 << 20 })
  const record = new Uint8Array(32 << 10)
  await Promise.all(Array.from({ length: 150 }, (_, sequence) => log.append(0, record, { publisher: 1, sequence })))
  tableHead(1)(disk)
  await append(await openSmallLog(disk, { pause: nextTurn }), 151)
  const again = await openSmallLog(disk, { pause: nextTurn })
  expect([again.end(0), again.damage]).toEqual([151, [hole(1, 24)]])
  expect(await Array.fromAsync(again.read(0, 150), ({ offset }) => offset)).toEqual([150, 151])
})
