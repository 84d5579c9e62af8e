import { expect, it } from 'vitest'
import { uploadBlock } from '../../../../src/storage/bucket/blocks/upload.ts'
import { HistoryWorld } from '../../../support/buckets/history.ts'
import { writeBlock } from '../../../support/tsdb/blocks.ts'

it('does not complete a block whose file becomes shorter during the upload', async () => {
  const { disk, bucket } = new HistoryWorld()
  const meta = writeBlock(disk, '/blocks', [{ labels: { __name__: 'up' }, samples: [[1, 1]] }])
  const directory = `/blocks/${meta.ulid}`

  const upload = uploadBlock(bucket, disk, directory, meta, {
    labels: [],
    source: 'sidecar',
    resolutionMs: 0,
    nowMs: 0,
  })
  disk.write(`${directory}/index`, disk.read(`${directory}/index`).slice(0, -1))

  await expect(upload).rejects.toThrow(`cannot upload ${directory}/index`)
  expect(disk.exists(`/bucket/${meta.ulid}/meta.json`)).toBe(false)
})
