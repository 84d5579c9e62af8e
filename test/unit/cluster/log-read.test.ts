// How the embedded log reads records back: neighbours together, in bounded pieces, and never with wrong bytes.
import { expect, it } from 'vitest'
import { decodeRecordHead, encodeRecordHead, kindSnappy, viewOf } from '../../../cluster/embedded/log-format.ts'
import { ShardIndex } from '../../../cluster/embedded/log-index.ts'
import { readFailureOf } from '../../../cluster/read-failure.ts'
import { contentsOf, filledLog, segmentPath } from '../../support/storage/watched-log.ts'

/**
 * Writes records with these sizes in the file; negative ones go to another shard. Returns the number of records in each
 * span.
 */
async function spansOf(sizes: number[], compression = 'none'): Promise<number[]> {
  const spans = [0]
  const { log } = await filledLog(0, { segmentBytes: 8 << 20, compression, pause: async () => void spans.push(0) })
  await Promise.all(
    sizes.map((size) =>
      log.append(size < 0 ? 1 : 0, new Uint8Array(Math.abs(size) - 64), { publisher: 1, sequence: 1 }),
    ),
  )
  for await (const _ of log.read(0, 1)) spans[spans.length - 1]++
  return spans.slice(0, -1)
}

it.each([
  ['neighbours', Array(40).fill(72), [40]],
  ['up to 512 KiB', [256 << 10, 256 << 10, 72, 600 << 10, 72], [2, 1, 1, 1]],
  ['across 4 KiB of another shard', [72, -4096, 72, -4104, 72], [2, 1]],
  ['across more, if half of the bytes are its own', [4000, -8000, 4000, -8008, 8000], [2, 1]],
])('reads together: %s', async (_, sizes, expected) => expect(await spansOf(sizes)).toEqual(expected))

it('reads no more than the requested records, and returns them with their ids', async () => {
  const { disk, log } = await filledLog(2)
  const id = { publisher: 2 ** 40 + 1, sequence: 2 ** 33 + 2 }
  await log.append(0, Uint8Array.of(7), id)
  expect(await Array.fromAsync(log.read(0, 3))).toEqual([{ offset: 3, ...id, bytes: Uint8Array.of(7) }])
  expect(disk.reads).toEqual([65])
})

it('indexes no record in a gap, or in a segment that was removed', () => {
  const index = new ShardIndex(0)
  const segments = [1, 2].map((number) => ({ number, lastWithin: new Map() }))
  for (const offset of [1, 2, 4, 5]) index.add(segments[offset < 5 ? 0 : 1], offset, 0, 0)
  const state = () => [
    index.first,
    [1, 2, 3, 4, 5, 6].map((offset) => index.find(offset)?.segment.number ?? 0).join(''),
  ]
  expect(state()).toEqual([1, '110120'])
  index.drop(segments[0], 5)
  expect(state()).toEqual([5, '000020'])
  index.drop(segments[1], 6)
  expect(state()).toEqual([6, '000000'])
})

it('ends a span when its records have been decompressed to 2 MiB', async () => {
  expect(await spansOf(Array(3).fill((1 << 20) + 64), 'zstd')).toEqual([2, 1])
})

const second = 96 + 72
/** Rewrites the header of the second record with a valid checksum. */
const forged = (change) => (disk) => {
  const bytes = disk.read(segmentPath(1))
  const head = decodeRecordHead(bytes, viewOf(bytes), second, bytes.length, second)
  encodeRecordHead(bytes, viewOf(bytes), second, { ...head, ...change })
  disk.damage(segmentPath(1), 0, bytes)
}

it.each([
  [
    'a damaged header',
    (disk) => disk.damage(segmentPath(1), second + 40, Uint8Array.of(9)),
    `bad header in ${segmentPath(1)} at 168`,
  ],
  ['a damaged body', (disk) => disk.damage(segmentPath(1), second + 71, Uint8Array.of(9)), 'checksum does not match'],
  ['the header of another position', forged({ position: 96 }), 'bad header'],
  ['the header of another shard', forged({ shard: 1 }), 'does not match'],
  ['the header of another offset', forged({ offset: 3 }), 'does not match'],
  ['another length', forged({ bodyBytes: 7 }), 'does not match'],
  ['an unknown kind', forged({ kind: 9 }), 'a record of unknown kind 9'],
  ['a body that cannot be decompressed', forged({ kind: kindSnappy }), `in ${segmentPath(1)} at 168`],
])('delivers the records before one with %s, and then fails', async (_, damage, why) => {
  const { disk, log } = await filledLog(3)
  damage(disk)
  const seen = []
  const failure = await Array.fromAsync(log.read(0, 1), ({ offset }) => seen.push(offset)).catch(readFailureOf)
  expect([seen, failure, await contentsOf(log)]).toEqual([
    [1],
    { kind: 'corrupt', offset: 2, why: expect.stringContaining(why) },
    '+x+',
  ])
})

it('reports an error of the disk as damage', async () => {
  const { disk, log } = await filledLog(1)
  disk.failing = () => 'input/output error'
  await expect(Array.fromAsync(log.read(0, 1))).rejects.toThrow(/record 1 is damaged: .*input\/output error/)
})
