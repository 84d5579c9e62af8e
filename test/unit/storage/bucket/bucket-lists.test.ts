// A list that ends early or is malformed is an error, for every kind of bucket.
import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { uploadOf } from '../../../../src/storage/bucket/clients/bucket.ts'
import { DirectoryBucket } from '../../../../src/storage/bucket/clients/directory.ts'
import { nodeClock } from '../../../../src/core/ports/node/clock.ts'
import { nodeKeys } from '../../../../src/core/ports/node/keys.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { simulatedNetwork } from '../../../../src/core/ports/simulated/http.ts'
import { azureYaml, bucketOf, s3Yaml, testPorts } from '../../../support/buckets/objstore.ts'
import { ociHost } from '../../../support/buckets/oci-host.ts'
import { swiftHost } from '../../../support/buckets/swift-host.ts'

const ociUser = `tenancy_ocid: t, user_ocid: u, fingerprint: f, privatekey: ${JSON.stringify(nodeKeys().newPair().privateKey)}`
/** The settings, the host on the simulated network, and its handler of logins. */
const kinds = {
  S3: [s3Yaml('s3').replace('insecure', 'region: r, insecure'), 's3'],
  'S3 v1': [s3Yaml('s3').replace('insecure', 'region: r, list_objects_version: v1, insecure'), 's3'],
  AZURE: [azureYaml('http://azure/account'), 'azure'],
  OCI: [
    `type: OCI\nconfig: { provider: raw, bucket: blocks, region: eu-frankfurt-1, ${ociUser} }`,
    'objectstorage.eu-frankfurt-1.oraclecloud.com',
    ociHost('blocks', 't/u/f'),
  ],
  SWIFT: [
    'type: SWIFT\nconfig: { container_name: blocks, username: me, password: s, auth_url: "http://stack/v3" }',
    'stack',
    swiftHost('stack', 'blocks', 's').handler,
  ],
}

async function list(kind, pageAt) {
  const [yaml, host, login] = kinds[kind]
  const clock = nodeClock()
  const network = simulatedNetwork(clock, seededRng(1))
  let pages = 0
  network.serve(host, (request) => {
    if (!request.url.searchParams.has('prefix')) return login(request)
    return ++pages > 5
      ? { status: 400 }
      : { status: 200, body: new TextEncoder().encode(pageAt(request.url.searchParams)) }
  })
  const bucket = bucketOf(yaml, testPorts(clock, simulatedDisk(seededRng(1)), network.http('here')))
  return (await Array.fromAsync(bucket.list('a'))).flat().map(({ key }) => key)
}

const s3 = (inner) => `<ListBucketResult>${inner}</ListBucketResult>`
const entry = (key = 'a', size = '<Size>1</Size>') => `<Contents><Key>${key}</Key>${size}</Contents>`
const more = '<IsTruncated>true</IsTruncated>'
const last = '<IsTruncated>false</IsTruncated>'
const azure = (inner) => `<EnumerationResults>${inner}</EnumerationResults>`

it.each([
  ['S3', 'list_objects_version: v1', s3(more + entry())],
  ['S3', 'repeats a page', s3(`${more}<NextContinuationToken>t</NextContinuationToken>${entry()}`)],
  ['S3', 'repeats a page', s3(entry())],
  ['S3', 'neither true nor false', s3(`<IsTruncated>1</IsTruncated>${entry()}`)],
  ['S3', 'has no name', s3(last + entry(''))],
  ['S3', 'requested prefix', s3(last + entry('b'))],
  ['S3', 'no valid size', s3(last + entry('a', ''))],
  ['S3', 'no XML', s3(last + entry()).slice(0, -5)],
  ['S3', 'found <Error>', '<Error><Code>InternalError</Code></Error>'],
  ['S3 v1', 'neither objects nor a NextMarker', s3(more)],
  ['S3 v1', 'repeats a page', s3(more + entry())],
  ['AZURE', 'no <Blobs>', azure('<NextMarker/>')],
  ['AZURE', 'no <NextMarker>', azure('<Blobs/>')],
  ['AZURE', 'no valid size', azure('<Blobs><Blob><Name>a</Name></Blob></Blobs><NextMarker/>')],
  ['AZURE', 'repeats a page', azure('<Blobs/><NextMarker>m</NextMarker>')],
  ['OCI', 'objects: not a list', '{"code":"InternalError"}'],
  ['OCI', 'size: not an integer', '{"objects":[{"name":"a"}]}'],
  ['OCI', 'repeats a page', '{"objects":[],"nextStartWith":"a"}'],
  ['OCI', 'JSON', '{"objects":['],
  ['SWIFT', 'JSON', ''],
  ['SWIFT', 'not a list', '{}'],
  ['SWIFT', 'name: not a string', '[{"subdir":"a/"}]'],
  ['SWIFT', 'repeats a page', '[{"name":"a.json","bytes":1}]'],
])('%s: %s', async (kind, why, page) => {
  await expect(list(kind, () => page)).rejects.toMatchObject({
    code: 'UNAVAILABLE',
    message: expect.stringContaining(why),
  })
})

it.each([
  ['S3', s3(last)],
  ['AZURE', azure('<Blobs/><NextMarker/>')],
  ['OCI', '{"objects":[],"nextStartWith":null}'],
  ['SWIFT', '[]'],
])('%s: an empty list is none of these', async (kind, page) => expect(await list(kind, () => page)).toEqual([]))

it('S3 without IsTruncated is listed until a page is empty', async () => {
  const pageAt = (query) =>
    s3(['a1', 'a2'].filter((key) => key > (query.get('start-after') ?? '')).map((key) => entry(key))[0] ?? '')
  expect(await list('S3', pageAt)).toEqual(['a1', 'a2'])
})

it('FILESYSTEM: a directory that goes during a list', async () => {
  const disk = simulatedDisk(seededRng(1))
  disk.makeDirectory('/bucket')
  await new DirectoryBucket(disk, '/bucket').put('a/index', uploadOf(Uint8Array.of(1)))
  const vanishing = new Proxy(disk, {
    get: (_, name) => (path) => (name === 'list' && path.endsWith('a/') && disk.remove('/bucket'), disk[name](path)),
  })
  await expect(Array.fromAsync(new DirectoryBucket(vanishing, '/bucket').list(''))).rejects.toThrow(
    'there is no directory /bucket',
  )
})
