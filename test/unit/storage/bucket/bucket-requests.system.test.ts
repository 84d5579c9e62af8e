// What buckets send for Thanos' settings, and what they do about errors. All hosts are on the simulated network.
import { expect, it } from 'vitest'
import { Cancel } from '../../../../src/core/base/cancel.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { uploadOf } from '../../../../src/storage/bucket/clients/bucket.ts'
import { ConfiguredBucket } from '../../../../src/storage/bucket/clients/configured.ts'
import { GuardedBucket } from '../../../../src/storage/bucket/clients/guarded.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { simulatedNetwork } from '../../../../src/core/ports/simulated/http.ts'
import { ended } from '../../../support/buckets/history.ts'
import { testPorts } from '../../../support/buckets/objstore.ts'
import { s3Host } from '../../../support/buckets/s3-host.ts'
import { swiftHost } from '../../../support/buckets/swift-host.ts'

const bytes = (text) => new TextEncoder().encode(text)
const error = (status, code, more = '', headers = {}) => ({
  status,
  headers,
  body: bytes(`<Error><Code>${code}</Code>${more}</Error>`),
})
const keys = 'access_key: key, secret_key: s'
const s3 = (more = '', credentials = keys) =>
  `type: S3\nconfig: { bucket: blocks, endpoint: s3, part_size: 5242880, ${credentials}, ${more} }`
const large = { sizeBytes: 11 << 20, read: (_, length) => new Uint8Array(length) }
const regionOf = ({ headers }) => headers['authorization'].split('/')[2]
const reset = () => {
  throw new Error('read: connection reset by peer')
}

/** @param intercept returns a response, or null to let the host respond. */
function world(yaml, intercept = () => null, { hosts = ['s3'], environment = {}, host = s3Host('blocks') } = {}) {
  const clock = simulatedClock(1e12)
  const network = simulatedNetwork(clock, seededRng(1))
  const requests = []
  const logs = []
  for (const name of hosts)
    network.serve(
      name,
      async (request) => (
        requests.push(request),
        (await Promise.resolve(intercept(request, requests.length))) ?? host.handler(request)
      ),
    )
  const disk = simulatedDisk(seededRng(1))
  const log = (fields, message) => void logs.push({ ...fields, message })
  const ports = { ...testPorts(clock, disk, network.http('here')), logger: { ...silentLogger, debug: log, warn: log } }
  const config = { text: yaml }
  const configured = new ConfiguredBucket(() => config.text, 'bucket.yml', {
    ...ports,
    environment: { AWS_EC2_METADATA_DISABLED: 'true', ...environment },
  })
  const bucket = new GuardedBucket(configured, clock)
  const run = (promise) => ended(clock, promise)
  const list = async () => (await run(Array.fromAsync(bucket.list('')))).flat()
  return {
    clock,
    disk,
    host,
    requests,
    logs,
    config,
    configured,
    bucket,
    run,
    list,
    put: (key = 'x', source = uploadOf(bytes('1'))) => run(bucket.put(key, source)),
  }
}

it.each([
  ['in the body', () => error(400, 'AuthorizationHeaderMalformed', '<Region>eu-west-3</Region>')],
  ['in a header', () => error(403, 'AccessDenied', '', { 'x-amz-bucket-region': 'eu-west-3' })],
  ['only as the location', () => error(400, 'AuthorizationHeaderMalformed')],
  ['only as the location, after a wrong signature', () => error(403, 'SignatureDoesNotMatch')],
])('discovers a region that is named %s', async (_, refusal) => {
  const location = { status: 200, body: bytes('<LocationConstraint xmlns="x">eu-west-3</LocationConstraint>') }
  const { put, requests } = world(s3(), (request) =>
    request.url.searchParams.has('location') ? location : regionOf(request) === 'eu-west-3' ? null : refusal(),
  )
  await Promise.all([put('a'), put('b')])
  requests.length = 0
  await put()
  expect(requests.map(regionOf)).toEqual(['eu-west-3'])
})

it.each([
  ['', { AWS_REGION: 'eu-north-1', AWS_DEFAULT_REGION: 'sa-east-1' }, 'eu-north-1'],
  ['', { AWS_DEFAULT_REGION: 'sa-east-1' }, 'sa-east-1'],
  ['region: ca-west-1', { AWS_REGION: 'eu-north-1' }, 'ca-west-1'],
])('signs with { %s } and %j for %s', async (settings, environment, region) => {
  const { put, requests } = world(s3(settings), undefined, { environment })
  await put()
  expect(requests.map(regionOf)).toEqual([region])
})

it('falls back to the default region if AWS_REGION is that of another service', async () => {
  const intercept = (request) => (regionOf(request) === 'us-east-1' ? null : error(400, 'AuthorizationHeaderMalformed'))
  const { put, host } = world(s3(), intercept, { environment: { AWS_REGION: 'eu-north-1' } })
  await put()
  expect(host.objects.has('x')).toBe(true)
})

it.each([
  ['s3', '', ['s3', 's3.dualstack.af-south-1']],
  ['s3', 'region: af-south-1', ['s3', 's3.dualstack.af-south-1']],
  ['s3', 'disable_dualstack: true, region: af-south-1', ['s3', 's3.af-south-1']],
  ['s3.af-south-1', '', ['s3.af-south-1']],
  ['s3-fips.us-east-1', '', ['s3-fips.us-east-1']],
  ['s3-fips-us-gov-west-1', '', ['s3-fips-us-gov-west-1']],
])('reaches a bucket at the endpoint %s of AWS with { %s } by %j', async (endpoint, settings, names) => {
  const yaml = s3(settings).replace('endpoint: s3', `endpoint: ${endpoint}.amazonaws.com`)
  const moved = error(301, 'PermanentRedirect', '', { 'x-amz-bucket-region': 'af-south-1' })
  const hosts = names.map((name) => `blocks.${name}.amazonaws.com`)
  const { put, requests, configured } = world(yaml, ({ url }) => (url.host === hosts.at(-1) ? null : moved), {
    hosts,
    host: s3Host('blocks', 'key', true),
  })
  await put()
  expect(requests.map(({ url }) => url.host)).toEqual(hosts)
  // Stored deletions belong to this address
  expect(configured.address).toBe(`s3://blocks at blocks.${endpoint}.amazonaws.com`)
})

const [configuredHost, dualStackHost] = ['s3', 's3.dualstack'].map((name) => `blocks.${name}.eu-west-1.amazonaws.com`)

/** A bucket of AWS that has both hosts. */
function regional(intercept) {
  const yaml = s3().replace('endpoint: s3', 'endpoint: s3.eu-west-1.amazonaws.com')
  return world(yaml, intercept, { hosts: [configuredHost, dualStackHost], host: s3Host('blocks', 'key', true) })
}

it('stays with the dual-stack host of AWS if the configured one cannot be reached', async () => {
  const { put, requests } = regional(({ url }, count) => (url.host === configuredHost || count === 3 ? reset() : null))
  await put('a')
  await put('b')
  expect(requests.map(({ url }) => url.host)).toEqual([configuredHost, dualStackHost, dualStackHost, dualStackHost])
})

it("returns to the configured host of AWS if the bucket's policy refuses the dual-stack one", async () => {
  const { put, requests } = regional(({ url }, count) => {
    if (count === 1) reset()
    return url.host === dualStackHost ? error(403, 'AccessDenied') : null
  })
  await expect(put('a')).rejects.toThrow('AccessDenied')
  await put('a')
  expect(requests.map(({ url }) => url.host)).toEqual([configuredHost, dualStackHost, configuredHost])
})

/** A bucket whose endpoint redirects all requests. */
function redirected(status, origin, query = '') {
  const intercept = ({ url }) =>
    url.host === 's3'
      ? error(status, 'Moved', '', { location: origin + url.pathname + (query || url.search) })
      : query === ''
        ? null
        : { status: 200, body: bytes('presigned') }
  return world(s3(), intercept, { hosts: ['s3', 'other'] })
}

it('signs a redirected request for its new host', async () => {
  const { put, list, requests } = redirected(307, 'https://other')
  await put()
  expect(await list()).toMatchObject([{ key: 'x' }])
  expect(requests[1].headers['authorization']).not.toBe(requests[0].headers['authorization'])
})

it('adds no signature to a redirect that has its own', async () => {
  const { bucket, run, requests } = redirected(302, 'https://other', '?X-Amz-Signature=1')
  expect(await run(bucket.get('x'))).toEqual(bytes('presigned'))
  expect(requests[1].headers).not.toHaveProperty('authorization')
})

it.each([
  ['leaves TLS', 307, 'http://other'],
  ['would drop the upload', 302, 'https://other'],
  ['never ends', 307, 'https://s3'],
])('names a redirect that %s', async (_, status, origin) => {
  const { put, requests } = redirected(status, origin)
  await expect(put()).rejects.toThrow('Moved')
  expect(requests.filter(({ url }) => url.host !== 's3')).toEqual([])
})

it.each([
  ['', true],
  ['send_content_md5: false', false],
])('uploads with { %s } have a checksum that every store accepts', async (settings, hasMd5) => {
  const { put, requests } = world(s3(settings))
  await put()
  await put('large', large)
  expect(requests.flatMap(({ headers }) => Object.keys(headers)).filter((name) => name.includes('checksum'))).toEqual(
    [],
  )
  const uploads = requests.filter(({ method }) => method === 'PUT')
  expect(
    uploads.map(({ headers }) => ['content-md5' in headers, headers['x-amz-content-sha256'].length === 64]),
  ).toEqual(Array(4).fill([hasMd5, !hasMd5]))
})

it.each([
  ['a reset', reset],
  ['status 408', () => ({ status: 408 })],
  ['RequestTimeout', () => error(400, 'RequestTimeout')],
])('%s of every other request fails nothing', async (_, fail) => {
  const { put, list, run, bucket } = world(s3(), (_, count) => (count % 2 === 1 ? fail() : null))
  await put('large', large)
  expect(await list()).toMatchObject([{ key: 'large', sizeBytes: large.sizeBytes }])
  expect(await run(bucket.get('large', { offset: 1, length: 2 }))).toHaveLength(2)
  await run(bucket.remove('large'))
  expect(bucket.traffic.failures).toEqual({ list: 0, get: 0, put: 0, remove: 0 })
})

it.each([
  ['its response is lost', (host, request) => (host.handler(request), reset()), error(404, 'NoSuchUpload')],
  ['its body reports an error', () => error(200, 'InternalError'), null],
])('completes an upload in parts although %s', async (_, first, later) => {
  let attempts = 0
  const isCompletion = ({ method, url }) => method === 'POST' && url.searchParams.has('uploadId')
  const { put, host } = world(s3(), (request) =>
    !isCompletion(request) ? null : attempts++ === 0 ? first(host, request) : later,
  )
  await put('large', large)
  expect([attempts, host.objects.get('large').length]).toEqual([2, large.sizeBytes])
})

const azure = (more) =>
  `type: AZURE\nconfig: { storage_account: a, storage_account_key: a2V5, container: c, endpoint: "", ${more} }`
const swift = (more, path = 'v3') =>
  `type: SWIFT\nconfig: { container_name: blocks, username: me, password: s, auth_url: "http://stack/${path}", ${more} }`

it.each([
  { yaml: s3(), attempts: 10, tookMs: 7_400 },
  { yaml: s3('max_retries: 1'), attempts: 1, tookMs: 0 },
  { yaml: s3('max_retries: 3'), attempts: 3, tookMs: 600 },
  {
    yaml: 'type: COS\nconfig: { endpoint: s3, secret_id: a, secret_key: b, max_retries: 2 }',
    attempts: 2,
    tookMs: 200,
  },
  {
    yaml: 'type: OBS\nconfig: { bucket: b, endpoint: s3, access_key: a, secret_key: b, max_retries: 2 }',
    attempts: 3,
    tookMs: 600,
  },
  { yaml: 'type: GCS\nconfig: { bucket: b, max_retries: 2 }', attempts: 2, tookMs: 200 },
  { yaml: azure('max_retries: 2'), attempts: 3, tookMs: 600 },
  {
    yaml: azure('max_retries: 9, pipeline_config: { max_tries: 3, retry_delay: 2s, max_retry_delay: 5s }'),
    attempts: 4,
    tookMs: 11_000,
  },
  { yaml: swift('retries: 1'), attempts: 2, tookMs: 200 },
])('$yaml makes $attempts attempts to upload within $tookMs ms', async ({ yaml, attempts, tookMs }) => {
  const times = []
  const token = { status: 200, body: bytes('{"access_token":"a","expires_in":3600}') }
  const hosts = ['s3', 'b.s3', 'storage.googleapis.com', 'tokens', 'a.blob.core.windows.net', 'stack']
  const intercept = ({ method, url }) =>
    url.host === 'tokens' ? token : method === 'PUT' ? (times.push(clock.nowMs()), reset()) : null
  const { put, clock } = world(yaml, intercept, {
    hosts,
    environment: { GCE_METADATA_HOST: 'tokens' },
    host: swiftHost('stack', 'blocks', 's'),
  })
  await expect(put()).rejects.toMatchObject({
    code: 'UNAVAILABLE',
    message: expect.stringContaining('connection reset'),
  })
  expect([times.length, times.at(-1) - times[0]]).toEqual([attempts, tookMs])
})

it("Azure's try_timeout ends an attempt, and the next one is made", async () => {
  const intercept = (_, count) => (count === 1 ? new Promise(() => {}) : { status: 201 })
  const { put, requests } = world(azure('pipeline_config: { try_timeout: 2s }'), intercept, {
    hosts: ['a.blob.core.windows.net'],
  })
  await put()
  expect(requests).toHaveLength(2)
})

it.each(['0s', '5s', '1d'])('response_header_timeout: %s leaves time for the body of an upload', async (timeout) => {
  const { put, clock, host } = world(s3(`http_config: { response_header_timeout: ${timeout} }`), () =>
    clock.sleep(8_000),
  )
  await put('x', { ...large, sizeBytes: 4 << 20 })
  expect(host.objects.has('x')).toBe(true)
})

it('max_conns_per_host limits concurrent requests, and a cancelled one does not wait', async () => {
  let running = 0
  let most = 0
  const { put, run, clock, bucket } = world(s3('http_config: { max_conns_per_host: 2 }'), async () => {
    most = Math.max(most, ++running)
    await clock.sleep(1_000)
    running--
  })
  const uploads = Promise.all(['a', 'b', 'c', 'd', 'e'].map((key) => bucket.put(key, uploadOf(bytes(key)))))
  const cancel = new Cancel()
  const read = bucket.get('a', undefined, cancel).catch(({ code }) => [code, running])
  await clock.advance(100)
  cancel.cancel()
  expect(await read).toEqual(['QUERY_CANCELED', 2])
  await run(uploads)
  await put()
  expect(most).toBe(2)
})

it('trace logs each request without its credentials', async () => {
  const { put, logs } = world(s3('trace: { enable: true }, session_token: hidden'))
  await put()
  expect(logs).toEqual([
    { message: 'request to the bucket', method: 'PUT', url: 'https://s3/blocks/x', status: 200, ms: 0, requestId: '' },
  ])
})

const expired = ({ headers }) => (headers['x-amz-security-token'] === 'new' ? null : error(400, 'ExpiredToken'))

it.each(['put', 'get', 'list'])('ExpiredToken makes %s read the configuration again', async (operation) => {
  const { config, host, run, bucket, ...of } = world(s3('session_token: old'), expired)
  host.objects.set('x', bytes('1'))
  config.text = s3('session_token: new')
  const once =
    operation === 'get'
      ? () => bucket.get('x')
      : operation === 'put'
        ? () => bucket.put('x', uploadOf(bytes('1')))
        : of.list
  await run(Promise.all([once(), once()]))
  expect(bucket.trouble).toBeNull()
})

it('a listing whose token expires between two pages has each object once', async () => {
  const { config, host, list } = world(s3('session_token: old'), (request, count) =>
    count === 1 ? null : expired(request),
  )
  for (let i = 10; i < 35; i++) host.objects.set(String(i), bytes('1'))
  config.text = s3('session_token: new')
  expect((await list()).map(({ key }) => key)).toEqual([...host.objects.keys()])
})

it("ExpiredToken makes the bucket read AWS' credentials file again", async () => {
  let isExpired = false
  const environment = { AWS_SHARED_CREDENTIALS_FILE: '/credentials' }
  const { disk, put, requests } = world(
    s3('', 'aws_sdk_auth: true'),
    (request) => (isExpired ? expired(request) : null),
    { environment },
  )
  for (const token of ['old', 'new']) {
    disk.write(
      '/credentials',
      bytes(`[default]\naws_access_key_id=key\naws_secret_access_key=s\naws_session_token=${token}\n`),
    )
    await put()
    isExpired = true
  }
  expect(requests.map(({ headers }) => headers['x-amz-security-token'])).toEqual(['old', 'old', 'new'])
})

it('sts_endpoint issues the credentials of a web identity', async () => {
  const credentials = '<Credentials><AccessKeyId>key</AccessKeyId><SecretAccessKey>s</SecretAccessKey></Credentials>'
  const result = `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult>${credentials}</AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`
  const environment = { AWS_WEB_IDENTITY_TOKEN_FILE: '/token', AWS_ROLE_ARN: 'role' }
  const intercept = ({ url }) => (url.host === 'sts' ? { status: 200, body: bytes(result) } : null)
  const { disk, put, requests } = world(s3('', 'sts_endpoint: "https://sts"'), intercept, {
    environment,
    hosts: ['s3', 'sts'],
  })
  disk.write('/token', bytes('t'))
  await put()
  expect(requests.map(({ url }) => url.host)).toEqual(['sts', 's3'])
})

it('an unknown key that Thanos ignores is a warning', () => {
  const { logs } = world('type: COS\nconfig: { endpoint: s3, secret_id: a, secret_key: b, colour: red }')
  expect(logs).toEqual([
    { problem: expect.stringContaining('field colour not found'), message: expect.stringContaining('is ignored') },
  ])
})

it.each([
  ['static', ''],
  ['dynamic', 'use_dynamic_large_objects: true'],
])("Swift lists the real size of a %s large object, whatever the server's listing says", async (_, settings) => {
  const host = swiftHost('stack', 'blocks', 's', { listsManifests: true })
  const { put, list, run, bucket, requests } = world(
    swift(`large_object_chunk_size: 1000, ${settings}`, 'v2.0'),
    undefined,
    {
      hosts: ['stack'],
      host,
    },
  )
  await put('empty', uploadOf(new Uint8Array(0)))
  for (const sizeBytes of [3_500, 2_500]) {
    await put('index', { ...large, sizeBytes })
    expect(await list()).toMatchObject([
      { key: 'empty', sizeBytes: 0 },
      { key: 'index', sizeBytes },
    ])
  }
  requests.length = 0
  await list()
  expect(requests.filter(({ headers }) => 'range' in headers)).toEqual([])
  await run(bucket.remove('index'))
  expect([...host.objects.keys()].filter((key) => !key.endsWith('00000003'))).toEqual(['blocks/empty'])
})

it.each([
  [403, 'InvalidObjectState'],
  [409, 'BlobArchived'],
])('an archived object (%i %s) does not affect the others', async (status, code) => {
  const { bucket, run, put } = world(s3(), (_, number) => (number === 2 ? error(status, code) : null))
  await put()
  await expect(run(bucket.get('old'))).rejects.toMatchObject({
    code: 'STORAGE_CORRUPT',
    message: expect.stringContaining('archive storage'),
  })
  expect(bucket.trouble).toBeNull()
  expect(await run(bucket.get('x'))).toHaveLength(1)
})
