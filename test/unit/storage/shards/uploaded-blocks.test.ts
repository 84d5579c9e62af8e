import { expect, it } from 'vitest'
import { waitingForUpload } from '../../../../src/storage/shards/worker/uploaded-blocks.ts'
import { MemoryDisk } from '../../../support/tsdb/memory-disk.ts'

const meta = (ulid, level = 1) => ({ ulid, compaction: { level } })

it('blocks wait for their upload, unless they were compacted or the file is broken', () => {
  const disk = new MemoryDisk()
  const warnings = []
  const waiting = (path) => {
    const waits = waitingForUpload(disk, path, { warn: (fields) => warnings.push(fields) })
    return [meta('A'), meta('B'), meta('C', 2)].filter(waits).map(({ ulid }) => ulid)
  }
  disk.write('/thanos.shipper.json', new TextEncoder().encode('{"version":1,"uploaded":["A"]}'))
  expect(waiting('/thanos.shipper.json')).toEqual(['B'])
  disk.write('/new', new TextEncoder().encode('{"version":1,"uploaded":null}'))
  expect(waiting('/new')).toEqual(['A', 'B'])
  expect([waiting(''), warnings]).toEqual([[], []])
  expect(waiting('/missing')).toEqual([])
  expect(warnings).toHaveLength(1)
})
