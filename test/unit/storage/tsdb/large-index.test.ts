// The tables of an index are read through one buffer, which a large table fills many times.
import { expect, it, vi } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { PageCache, PagedFile } from '../../../../src/storage/tsdb/block/pages.ts'
import { IndexReader } from '../../../../src/storage/tsdb/index/reader.ts'
import { writeBlock } from '../../../support/tsdb/blocks.ts'

it('reads labels across refills of the buffer, and allocates much less than it reads', () => {
  const disk = simulatedDisk(seededRng(1))
  const names = ['a', 'b', 'c'].map((letter) => letter.repeat(1000))
  const values = Array.from({ length: 300 }, (_, i) => `${1000 + i}`.repeat(i === 150 ? 70_000 : i + 1))
  const rows = names.flatMap((name) => values.map((value) => ({ labels: { [name]: value }, samples: [[1, 1]] })))
  const file = new PagedFile(disk, new PageCache(0), `/data/${writeBlock(disk, '/data', rows).ulid}/index`)
  const index = new IndexReader(file)

  const reads = vi.spyOn(file, 'readInto').mock
  expect(index.table.names()).toEqual(names)
  const buffers = new Set(reads.calls.map(([into]) => into.buffer))
  expect(buffers.values().reduce((sum, { byteLength }) => sum + byteLength, 0)).toBeLessThan(file.size / 3)

  for (const name of names) expect(Array.from(index.table.values(name), ([value]) => value)).toEqual(values)
  expect([...index.symbols.all()]).toEqual(['', ...values, ...names])
})
