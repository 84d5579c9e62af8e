import { expect, it } from 'vitest'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { DirectoryBucket } from '../../../../src/storage/bucket/clients/directory.ts'
import { History, waitingDirectory } from '../../../../src/storage/bucket/history.ts'
import { labelsFromObject } from '../../../../src/core/model/labels.ts'
import { makeDurableDirectory } from '../../../../src/core/ports/disk.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk, type SimulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { writeBlock } from '../../../support/tsdb/blocks.ts'
import type { BlockMeta } from '../../../../src/storage/tsdb/block/meta.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'
import { hour } from '../../../support/buckets/history.ts'

const identity = { externalLabels: labelsFromObject({ cluster: 'eu' }), replicaLabels: [] }

function open(
  disk: SimulatedDisk,
  bucketDisk = simulatedDisk(seededRng(2)),
): { history: History; bucket: DirectoryBucket; bucketDisk: SimulatedDisk } {
  makeDurableDirectory(bucketDisk, '/bucket')
  const bucket = new DirectoryBucket(bucketDisk, '/bucket')
  const options = { directory: '/history', cacheBytes: 1e9, listEveryMs: 1e9, identity }
  return {
    history: new History(options, { bucket, disk, clock: simulatedClock(), logger: silentLogger }),
    bucket,
    bucketDisk,
  }
}

/** Two windows that wait for their upload. */
function waiting(disk: SimulatedDisk): BlockMeta[] {
  const directory = waitingDirectory('/history')
  disk.makeDirectory(directory)
  return [0, 1].map((window) => {
    const minTime = window * 2 * hour
    const maxTime = (window + 1) * 2 * hour
    return writeBlock(disk, directory, [{ labels: { __name__: 'up' }, samples: [[minTime + 1, 1]] }], {
      minTime,
      maxTime,
      ulid: ulidFrom(maxTime, 'w'),
    })
  })
}

it('uploads the oldest first, and keeps what is not in the bucket', async () => {
  const disk = simulatedDisk(seededRng(1))
  const [first, second] = waiting(disk)
  const { history, bucket } = open(disk)
  const put = bucket.put.bind(bucket)
  const written: string[] = []
  bucket.put = async (key, source) => {
    if (key.startsWith(second!.ulid)) throw new PromhiveError('STORAGE_FULL', 'the bucket is full')
    written.push(key.slice(27))
    await put(key, source)
  }
  await expect(history.upload()).rejects.toThrow('the bucket is full')
  expect(written).toEqual(['chunks/000001', 'index', 'meta.json'])
  expect(disk.list(waitingDirectory('/history'))).toEqual([second!.ulid])
  expect(history.status()).toMatchObject({ uploadedUntilMs: first!.maxTime, uploads: { done: 1, failed: 1 } })
  bucket.put = put
  await history.upload()
  expect(history.status()).toMatchObject({ uploadedUntilMs: second!.maxTime, uploads: { done: 2 }, blocks: 2 })
  expect(disk.list(waitingDirectory('/history'))).toEqual([])
  await history.close()
})

it.each(['chunks/000001', 'index', 'meta.json'])('a block with a truncated %s stops no other upload', async (file) => {
  const disk = simulatedDisk(seededRng(1))
  const [first, second] = waiting(disk)
  const path = `${waitingDirectory('/history')}/${first!.ulid}/${file}`
  disk.write(path, disk.read(path).slice(0, 8))
  const { history, bucketDisk } = open(disk)
  await expect(history.upload()).rejects.toThrow('cannot upload the damaged block')
  expect([bucketDisk.list('/bucket'), history.status().uploads]).toEqual([[second!.ulid], { done: 1, failed: 1 }])
  await history.upload()
  await history.close()
})

it('a crash at any step of an upload loses no block', async () => {
  const count = async (): Promise<number> => {
    const disk = simulatedDisk(seededRng(1))
    waiting(disk)
    const { history, bucketDisk } = open(disk)
    await history.upload()
    await history.close()
    return bucketDisk.operations
  }
  const operations = await count()
  expect(operations).toBeGreaterThan(20)
  for (let at = 1; at < operations; at += 3) {
    const disk = simulatedDisk(seededRng(at))
    const names = waiting(disk).map(({ ulid }) => ulid)
    const first = open(disk)
    first.bucketDisk.stopAt(first.bucketDisk.operations + at)
    await first.history.upload().catch(() => {})
    first.bucketDisk.crash()
    const there = await open(disk, first.bucketDisk)
      .history.list()
      .then(() => first.bucketDisk.list('/bucket'))
    // what is not in the bucket still waits
    for (const name of names)
      expect(there.includes(name) || disk.list(waitingDirectory('/history')).includes(name)).toBe(true)
    const again = open(disk, first.bucketDisk)
    await again.history.upload()
    expect(again.history.status()).toMatchObject({ blocks: 2, partialBlocks: 0, problems: [] })
    expect(disk.list(waitingDirectory('/history'))).toEqual([])
  }
})
