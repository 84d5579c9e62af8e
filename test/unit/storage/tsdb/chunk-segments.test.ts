// The bytes of chunk segments, their durability, and the messages for damaged ones.
import { expect, it } from 'vitest'
import { crc32c } from '../../../../src/core/base/crc32c.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { makeDurableDirectory } from '../../../../src/core/ports/disk.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { ChunkSegmentsReader, ChunkSegmentsWriter } from '../../../../src/storage/tsdb/block/chunk-segments.ts'
import { FileWriter } from '../../../../src/storage/tsdb/block/file-writer.ts'
import { PageCache } from '../../../../src/storage/tsdb/block/pages.ts'
import { afterPowerCut, watchOpenFiles } from '../../../support/storage/disk-checks.ts'

const segment = 2 ** 32
const dataOf = (length) => Buffer.alloc(length, 'abcdefg')
const open = (disk, foreignEncoding = 0) =>
  new ChunkSegmentsReader(disk, new PageCache(1 << 20), '/chunks', foreignEncoding)

function write(lengths, { bytesMax = 40, encoding = 1, end = (writer) => finishSteps(writer.finish()) } = {}) {
  const disk = simulatedDisk(seededRng(1))
  makeDurableDirectory(disk, '/chunks')
  const openFiles = watchOpenFiles(disk)
  const writer = new ChunkSegmentsWriter(disk, '/chunks', bytesMax)
  const refs = lengths.map((length) => writer.add(encoding, dataOf(length)))
  end(writer)
  return { disk, refs, openFiles }
}

it.each([
  { name: 'none', lengths: [], bytesMax: 40, expectedRefs: [], sizeBytes: 0 },
  { name: 'two that just fill a segment', lengths: [10, 10], bytesMax: 40, expectedRefs: [8, 24], sizeBytes: 40 },
  {
    name: 'two that need a second segment',
    lengths: [10, 10],
    bytesMax: 39,
    expectedRefs: [8, segment + 8],
    sizeBytes: 48,
  },
  {
    name: 'those larger than a segment',
    lengths: [127, 128, 1],
    bytesMax: 40,
    expectedRefs: [8, segment + 8, 2 * segment + 8],
    sizeBytes: 299,
  },
  {
    name: 'very large ones',
    lengths: [20_000, 300_000, 1],
    bytesMax: 1e6,
    expectedRefs: [8, 20_016, 320_024],
    sizeBytes: 320_031,
  },
])('chunks are durable: $name', ({ lengths, bytesMax, expectedRefs, sizeBytes }) => {
  const { disk, refs, openFiles } = write(lengths, { bytesMax })
  const reader = open(afterPowerCut(disk))
  expect([refs, reader.sizeBytes, openFiles().length]).toEqual([expectedRefs, sizeBytes, 0])
  const chunks = refs.map((ref) => reader.read(ref, ref))
  expect(refs.map((ref) => reader.verify(ref))).toEqual(lengths)
  expect(chunks.every((chunk, i) => dataOf(lengths[i]).equals(chunk))).toBe(true)
})

it.each([false, true])('an aborted writer closes all files; while it syncs: %s', (isSyncing) => {
  const end = (writer) => {
    if (isSyncing) writer.finish().next()
    writer.abort()
  }
  expect(write([30, 30, 30], { end }).openFiles().length).toBe(0)
})

it.each([
  { name: 'a wrong magic number', position: 0, bytes: [0x12], message: 'magic is 0x12bd40dd' },
  { name: 'an unknown version', position: 4, bytes: [2], message: 'version 2 is not supported' },
  { name: 'an endless length', position: 8, bytes: [0x80, 0x80, 0x80, 0x80, 0x80], message: 'no chunk begins here' },
  { name: 'too large a length', position: 8, bytes: [0x81, 0x80, 0x80, 0x20], message: 'a chunk of 67108865 bytes' },
  { name: 'a changed encoding', position: 9, bytes: [2], message: 'checksum of the chunk does not match' },
  { name: 'changed data', position: 19, bytes: [0], message: 'checksum of the chunk does not match' },
])('reports damage: $name', ({ position, bytes, message }) => {
  const { disk } = write([10])
  disk.damage('/chunks/000001', position, Uint8Array.from(bytes))
  expect(() => open(disk).read(8, 8)).toThrow(message)
})

it.each(['000001', '000002', '000003'])('names the missing segment %s', (name) => {
  const { disk, refs } = write([30, 30, 30])
  disk.remove(`/chunks/${name}`)
  expect(() => open(disk).verify(refs[2])).toThrow(new RegExp(`${name}.*the segment is missing`))
})

it('accepts an unknown encoding only if the caller decodes it', () => {
  for (const encoding of [0, 255])
    expect(() => open(write([10], { encoding }).disk).verify(8)).toThrow(`encoding ${encoding} is unknown`)
  const reader = open(write([10], { encoding: 255 }).disk, 255)
  expect([reader.verify(8), reader.encoding]).toEqual([10, 255])
})

it('reads held segments after their removal, until it is closed', () => {
  const { disk, refs, openFiles } = write([30, 31])
  const reader = open(disk)
  reader.hold()
  disk.remove('/chunks')
  expect(refs.map((ref) => reader.verify(ref))).toEqual([30, 31])
  reader.close()
  expect(openFiles().length).toBe(0)
})

it.each([0, 16_379, 16_383, 100_000, 262_139, 262_143, 262_144, 262_145])(
  'a file has numbers and their checksum after %i bytes',
  (length) => {
    const disk = simulatedDisk(seededRng(1))
    const file = new FileWriter(disk, '/file')
    file.u8(0)
    file.startCrc()
    file.raw(dataOf(length))
    for (const value of [127, 128]) file.uvarint(value)
    file.u32(0x01020304)
    file.putCrc()
    file.align(16)
    file.patch(Uint8Array.of(9), 0)
    finishSteps(file.finish())
    const expected = Buffer.concat(
      [Buffer.of(9), dataOf(length), Buffer.of(127, 128, 1, 1, 2, 3, 4)],
      16 * Math.ceil((length + 12) / 16),
    )
    expected.writeUInt32BE(crc32c(expected, 1, length + 8), length + 8)
    expect(expected.equals(disk.read('/file'))).toBe(true)
  },
)
