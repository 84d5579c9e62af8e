import { expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { DirectoryBucket } from '../../src/storage/bucket/clients/directory.ts'
import { nodeClock } from '../../src/core/ports/node/clock.ts'
import type { Bucket } from '../../src/storage/bucket/clients/bucket.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { simulatedNetwork } from '../../src/core/ports/simulated/http.ts'
import { bucketOf, s3Yaml, testPorts } from '../support/buckets/objstore.ts'
import { s3Host, type S3Host } from '../support/buckets/s3-host.ts'
import { bucketConformance } from './bucket.ts'

function onS3(yaml: string): { bucket: Bucket; host: S3Host } {
  const clock = nodeClock()
  const network = simulatedNetwork(clock, seededRng(1))
  const host = s3Host('blocks')
  network.serve('s3:9000', host.handler)
  return { bucket: bucketOf(yaml, testPorts(clock, simulatedDisk(seededRng(1)), network.http('here'))), host }
}

bucketConformance('directory', async () => {
  const disk = simulatedDisk(seededRng(1))
  disk.makeDirectory('/bucket')
  return new DirectoryBucket(disk, '/bucket/', 'some/where/')
})
bucketConformance('S3', async () => onS3(s3Yaml('s3:9000', 'key', 'secret', 'some/where')).bucket)

it.each([
  [
    'a wrong key',
    s3Yaml('s3:9000', 'other'),
    'CONFIG_INVALID',
    'cannot read s3://blocks/x: the credentials are refused (InvalidAccessKeyId): no',
  ],
  [
    'no such bucket',
    s3Yaml('s3:9000').replace('blocks', 'none'),
    'CONFIG_INVALID',
    'cannot read s3://none/x: NoSuchBucket: no',
  ],
  ['nobody there', s3Yaml('s4:9000'), 'UNAVAILABLE', /^cannot read s3:\/\/blocks\/x: .*connection refused/],
])('S3 says what is wrong: %s', async (_, yaml, code, message) => {
  await expect(onS3(yaml).bucket.get('x')).rejects.toMatchObject({
    code,
    message: typeof message === 'string' ? message : expect.stringMatching(message),
  })
})

it('S3 is asked again where it was busy, and believed about the time', async () => {
  const { bucket, host } = onS3(s3Yaml('s3:9000'))
  host.objects.set('x', Uint8Array.of(1))
  const answers = [
    { status: 503 },
    {
      status: 403,
      headers: { date: 'Thu, 01 Jan 2037 00:00:00 GMT' },
      body: new TextEncoder().encode('<Error><Code>RequestTimeTooSkewed</Code></Error>'),
    },
  ]
  const times: string[] = []
  host.faults.answer = ({ headers }) => (times.push(headers['x-amz-date']!.slice(0, 4)), answers.shift() ?? null)
  expect(await bucket.get('x')).toEqual(Uint8Array.of(1))
  expect(times.at(-1)).toBe('2037')
})
