// Buckets of the other clouds that Thanos knows, each on a small copy of its service.
import { expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { uploadOf, type Bucket } from '../../src/storage/bucket/clients/bucket.ts'
import { objstoreConfigOf, openBucket } from '../../src/storage/bucket/clients/open.ts'
import { nodeClock } from '../../src/core/ports/node/clock.ts'
import { nodeKeys } from '../../src/core/ports/node/keys.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { simulatedNetwork, type HostHandler } from '../../src/core/ports/simulated/http.ts'
import { ociHost } from '../support/buckets/oci-host.ts'
import { testPorts } from '../support/buckets/objstore.ts'
import { s3Host } from '../support/buckets/s3-host.ts'
import { swiftHost } from '../support/buckets/swift-host.ts'
import { bucketConformance } from './bucket.ts'

const pair = nodeKeys().newPair()
/** One key file in the places where it may be. */
const files = {
  '/home/me/.oci/config':
    '[OTHER]\nuser=x\n[DEFAULT]\nuser=u\ntenancy = t\nfingerprint=f\nregion=eu-frankfurt-1\nkey_file=~/key.pem\n',
  '/home/me/key.pem': pair.privateKey,
}

function open(yaml: string, host: string, handler: HostHandler): Bucket {
  const clock = nodeClock()
  const network = simulatedNetwork(clock, seededRng(1))
  network.serve(host, handler)
  const disk = simulatedDisk(seededRng(1))
  disk.makeDirectory('/home/me/.oci')
  for (const [path, text] of Object.entries(files)) disk.write(path, new TextEncoder().encode(text))
  const config = objstoreConfigOf(yaml, 'bucket.yml')
  const ports = { ...testPorts(clock, disk, network.http('here')), environment: { HOME: '/home/me' } }
  // smaller parts than some services take, so that the contract's large object has several
  return openBucket(config.kind === 'FILESYSTEM' ? config : { ...config, partBytes: 5 << 20 }, ports)
}

const ociKey = `privatekey: ${JSON.stringify(pair.privateKey)}`
const ociRaw = `provider: raw, bucket: blocks, tenancy_ocid: t, user_ocid: u, fingerprint: f, region: eu-frankfurt-1, ${ociKey}`
const ociAddress = 'objectstorage.eu-frankfurt-1.oraclecloud.com'
const swiftUser = 'container_name: blocks, username: me'

type Kind = readonly [type: string, settings: string, host: string, handler: () => HostHandler]
const kinds: readonly Kind[] = [
  ['COS', 'bucket: blocks, app_id: "7", region: ap-beijing, secret_id: key, secret_key: s', 'blocks-7.cos.ap-beijing.myqcloud.com', () => s3Host('blocks-7', 'key', true).handler],
  ['ALIYUNOSS', 'bucket: blocks, endpoint: oss-cn-hangzhou.aliyuncs.com, access_key_id: key, access_key_secret: s', 'blocks.oss-cn-hangzhou.aliyuncs.com', () => s3Host('blocks', 'key', true).handler],
  ['BOS', 'bucket: blocks, endpoint: bj.bcebos.com, access_key: key, secret_key: s', 's3.bj.bcebos.com', () => s3Host('blocks').handler],
  ['OBS', 'bucket: blocks, endpoint: obs.cn-north-4.myhuaweicloud.com, access_key: key, secret_key: s', 'blocks.obs.cn-north-4.myhuaweicloud.com', () => s3Host('blocks', 'key', true).handler],
  ['OCI', ociRaw, ociAddress, () => ociHost('blocks', 't/u/f')],
  ['SWIFT', `${swiftUser}, password: s, auth_url: "http://stack/v3", domain_name: d, project_name: p`, 'stack', () => swiftHost('stack', 'blocks', 's').handler],
] // prettier-ignore
const openKind = ([type, settings, host, handler]: Kind): Bucket =>
  open(`type: ${type}\nprefix: some/where\nconfig: { ${settings} }\n`, host, handler())
for (const kind of kinds) bucketConformance(kind[0], async () => openKind(kind))

it.each<Kind>([
  ['COS', 'endpoint: "http://blocks-7.cos:81", secret_id: key, secret_key: s', 'blocks-7.cos:81', () => s3Host('blocks-7', 'key', true).handler],
  ['OCI', 'provider: default, bucket: blocks', ociAddress, () => ociHost('blocks', 't/u/f')],
  ['SWIFT', `${swiftUser}, password: s, auth_url: "http://stack/auth/v1.0"`, 'stack', () => swiftHost('stack', 'blocks', 's').handler],
])('%s is found by other settings, too: %s', async (...kind) => {
  const bucket = openKind(kind)
  await bucket.put('x', uploadOf(Uint8Array.of(7)))
  expect(await bucket.get('x')).toEqual(Uint8Array.of(7))
}) // prettier-ignore

it.each([
  ['OCI', 'cannot find oci://blocks: the credentials are refused (NotAuthenticated): no', ociRaw.replace('user_ocid: u', 'user_ocid: v')],
  ['OCI', 'cannot list oci://none: BucketNotFound: no', ociRaw.replace('blocks', 'none')],
  ['SWIFT', 'cannot list swift://blocks: http://stack/v3/auth/tokens answered 401', `${swiftUser}, password: wrong, auth_url: "http://stack/v3"`],
  ['SWIFT', 'cannot list swift://none: there is no such bucket', 'container_name: none, username: me, password: s, auth_url: "http://stack/v3"'],
])('%s: %s', async (type, message, settings) => {
  const [host, handler] = type === 'OCI' ? [ociAddress, ociHost('blocks', 't/u/f')] : ['stack', swiftHost('stack', 'blocks', 's').handler]
  const bucket = open(`type: ${type}\nconfig: { ${settings} }\n`, host, handler)
  await expect(bucket.list('')[Symbol.asyncIterator]().next()).rejects.toMatchObject({ code: 'CONFIG_INVALID', message })
}) // prettier-ignore

it('the parts of a large object in OpenStack are removed with it', async () => {
  const { objects, handler } = swiftHost('stack', 'blocks', 's')
  const bucket = open(
    `type: SWIFT\nconfig: { ${swiftUser}, password: s, auth_url: "http://stack/v3" }\n`,
    'stack',
    handler,
  )
  await bucket.put('large', { sizeBytes: 6 << 20, read: (_, length) => new Uint8Array(length) })
  expect([...objects.keys()]).toEqual([
    'blocks/segments/large/00000000',
    'blocks/segments/large/00000001',
    'blocks/large',
  ])
  await bucket.remove('large')
  expect([...objects.keys()]).toEqual([])
})
