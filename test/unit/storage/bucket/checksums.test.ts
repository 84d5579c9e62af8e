import { expect, it } from 'vitest'
import { checkBlock } from '../../../../src/storage/bucket/blocks/check.ts'
import { findDamage } from '../../../../src/storage/bucket/blocks/checksums.ts'
import { CatalogReader } from '../../../../src/storage/bucket/catalog.ts'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { HistoryWorld, hour } from '../../../support/buckets/history.ts'

const rows = ['a', 'b', 'c'].map((name) => ({
  labels: { __name__: name },
  samples: Array.from({ length: 300 }, (_, i) => [i, i % 7]),
}))

async function stored() {
  const world = new HistoryWorld()
  const { disk, bucket } = world
  const clock = simulatedClock(hour)
  const { ulid } = await world.put(rows, { cluster: 'eu' })
  const catalog = () => new CatalogReader(bucket, clock).read()
  const [block] = (await catalog()).blocks
  const check = async (ageMsMax = hour) => (await checkBlock(block, { ageMsMax, isOwn: true }, { bucket, clock })).kind
  return { disk, bucket, clock, block, catalog, check, directory: `/bucket/${ulid}` }
}

it.each([1, 7, 64, undefined])('passes an intact block in requests of %s bytes', async (requestBytes) => {
  const { bucket, block } = await stored()
  expect(await findDamage(bucket, block, requestBytes)).toBeNull()
})

it.each(['index', 'chunks/000001'])('finds each changed byte of %s, except in padding', async (file) => {
  const { disk, bucket, block, directory } = await stored()
  const intact = disk.read(`${directory}/${file}`).slice()
  const missed = []
  for (const [at, byte] of intact.entries()) {
    disk.write(`${directory}/${file}`, intact.with(at, byte ^ 0x10))
    if ((await findDamage(bucket, block, 100)) === null) missed.push(byte)
  }
  expect(missed.filter((byte) => byte !== 0)).toEqual([])
  expect(missed.length).toBeLessThanOrEqual(file === 'index' ? 15 * rows.length + 3 : 3)
})

it.each(['index', 'chunks/000001'])('finds zeroed parts of %s', async (file) => {
  const { disk, bucket, block, directory } = await stored()
  const intact = disk.read(`${directory}/${file}`).slice()
  for (let at = 0; at + 32 <= intact.length; at += 4) {
    disk.write(`${directory}/${file}`, intact.slice().fill(0, at, at + 32))
    expect(await findDamage(bucket, block), `at ${at}`).not.toBeNull()
  }
})

it('finds a missing segment that no list of files names', async () => {
  const { disk, bucket, block, directory } = await stored()
  disk.remove(`${directory}/chunks/000001`)
  expect(await findDamage(bucket, { ...block, segmentBytes: [] })).toContain('it has 0 chunks')
})

it.each([1, 2])('marks a block only if two downloads are damaged: %i', async (times) => {
  const { bucket, catalog, check } = await stored()
  const get = bucket.get.bind(bucket)
  let left = times
  bucket.get = async (key, range) =>
    key.endsWith('000001') && left-- > 0 ? (await get(key, range)).with(20, 0xff) : get(key, range)
  expect(await check()).toBe(times === 1 ? 'intact' : 'damaged')
  expect((await catalog()).damaged).toHaveLength(times - 1)
})

it('does not take an outage for damage, and waits a while for a check that has begun', async () => {
  const { bucket, clock, catalog, check } = await stored()
  const get = bucket.get.bind(bucket)
  bucket.get = (key, range) =>
    key.endsWith('index') ? Promise.reject(new PromhiveError('UNAVAILABLE', 'down')) : get(key, range)
  await expect(check()).rejects.toThrow('down')
  bucket.get = get
  expect(await check()).toBe('unknown')
  await clock.advance(61_000)
  expect(await check()).toBe('intact')
  expect((await catalog()).problems).toEqual([])
})

it('relies on an earlier check only while it is recent', async () => {
  const { disk, clock, check, directory } = await stored()
  expect(await check()).toBe('intact')
  disk.damage(`${directory}/index`, 0, Uint8Array.of(0))
  expect(await check()).toBe('intact')
  await clock.advance(hour)
  expect(await check()).toBe('damaged')
})

it('leaves no file of a block that is removed during its check', async () => {
  const { disk, bucket, check, directory } = await stored()
  const get = bucket.get.bind(bucket)
  bucket.get = (key, range) => (key.endsWith('index') && disk.remove(directory), get(key, range))
  expect(await check()).toBe('unknown')
  expect(disk.exists(directory)).toBe(false)
})
