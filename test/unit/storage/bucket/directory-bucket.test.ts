// A directory as a bucket, on a disk that can lose power or go away. test/conformance/bucket.test.ts has the contract
// of all buckets.
import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { DirectoryBucket } from '../../../../src/storage/bucket/clients/directory.ts'
import { makeDurableDirectory } from '../../../../src/core/ports/disk.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { afterPowerCut, watchOpenFiles } from '../../../support/storage/disk-checks.ts'

const sourceOf = (bytes) => ({
  sizeBytes: bytes.length,
  read: (at, length) => Buffer.concat([bytes.subarray(at)], length),
})
const keysOn = async (disk, prefix = '') =>
  (await Array.fromAsync(new DirectoryBucket(disk, '/b').list(prefix))).flat().map(({ key }) => key)

async function start(...keys) {
  const disk = simulatedDisk(seededRng(1))
  makeDurableDirectory(disk, '/b')
  const bucket = new DirectoryBucket(disk, '/b/')
  for (const key of keys) await bucket.put(key, sourceOf(Buffer.from('text')))
  return { disk, bucket }
}

it.each([
  ['', ['a-b', 'a/b', 'a/bc/d', 'c']],
  ['a/', ['a/b', 'a/bc/d']],
  ['a/bc', ['a/bc/d']],
  ['cd', []],
])('lists durable objects below %j in order, without drafts', async (prefix, keys) => {
  const { disk } = await start('a/b', 'a/bc/d', 'a-b', 'c', 'a/e.promhive-draft')
  expect(await keysOn(afterPowerCut(disk), prefix)).toEqual(keys)
})

it('lists pages of 1,000, and refuses to go on without its directory', async () => {
  const { disk, bucket } = await start()
  for (let i = 0; i < 2_001; i++) disk.write(`/b/${i}`, new Uint8Array())
  const pages = bucket.list('')
  for (let i = 0; i < 2; i++) expect((await pages.next()).value.length).toBe(1_000)
  disk.remove('/b')
  await expect(pages.next()).rejects.toThrow('cannot list /b:')
  await expect(bucket.put('a', sourceOf(Buffer.alloc(1)))).rejects.toThrow('cannot write to /b:')
})

it('copies a large object in pieces, and reads only complete ranges', async () => {
  const { disk, bucket } = await start()
  const bytes = Buffer.alloc(2 ** 22 + 3, 'abcdefg')
  const openFiles = watchOpenFiles(disk)
  await bucket.put('a', sourceOf(bytes))
  expect(bytes.equals(await bucket.get('a'))).toBe(true)
  expect([...(await bucket.get('a', { offset: 2 ** 22, length: 3 }))]).toEqual([...bytes.subarray(-3)])
  await expect(bucket.get('a', { offset: 2 ** 22, length: 4 })).rejects.toThrow(`it ends after ${bytes.length} bytes`)
  expect(openFiles()).toEqual([])
})

it('removes objects and their empty folders durably, but not its own', async () => {
  const { disk, bucket } = await start('a/b/c/d', 'a/e')
  for (const key of ['missing/x', 'a/b/c/d']) await bucket.remove(key)
  expect(afterPowerCut(disk).list('/b/a')).toEqual(['e'])
  await bucket.remove('a/e')
  expect([afterPowerCut(disk).list('/b'), disk.exists('/b')]).toEqual([[], true])
})
