// Buckets on a real S3 server.
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { nodeClock } from '../../src/core/ports/node/clock.ts'
import { nodeHttp } from '../../src/core/ports/node/http/http.ts'
import { uploadOf, type Bucket } from '../../src/storage/bucket/clients/bucket.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { bucketConformance } from '../conformance/bucket.ts'
import { minioMissing, startMinio, type Minio } from '../support/buckets/minio.ts'
import { bucketOf, s3Yaml, testPorts } from '../support/buckets/objstore.ts'

describe.skipIf(minioMissing !== '')(`minio${minioMissing === '' ? '' : ` (${minioMissing})`}`, () => {
  let minio: Minio
  let buckets = 0
  beforeAll(async () => void (minio = await startMinio()))
  afterAll(() => minio?.close())

  const open = async (): Promise<Bucket> => {
    const http = nodeHttp({ environment: {}, userAgent: 'test' })
    const yaml = s3Yaml(minio.endpoint, minio.key, minio.secret, `of/test/${buckets++}`)
    return bucketOf(yaml, testPorts(nodeClock(), simulatedDisk(seededRng(1)), http))
  }
  bucketConformance('minio', open, 1_005)

  it('logs in with the keys of a credential_process', async () => {
    const disk = simulatedDisk(seededRng(1))
    const keys = JSON.stringify({ Version: 1, AccessKeyId: minio.key, SecretAccessKey: minio.secret })
    disk.write('/config', Buffer.from(`[default]\ncredential_process = echo '${keys}'`))
    const yaml = `type: S3\nconfig: { bucket: blocks, endpoint: '${minio.endpoint}', insecure: true }`
    const bucket = bucketOf(yaml, {
      ...testPorts(nodeClock(), disk, nodeHttp({ environment: {}, userAgent: 'test' })),
      environment: { AWS_CONFIG_FILE: '/config', AWS_EC2_METADATA_DISABLED: 'true' },
    })
    await bucket.put('by-program', uploadOf(Uint8Array.of(1)))
    expect([...(await bucket.get('by-program'))]).toEqual([1])
    await bucket.close()
  })

  it('lists when objects were written', async () => {
    const bucket = await open()
    await bucket.put('dated', uploadOf(Uint8Array.of(1)))
    const [[{ modifiedMs }]] = await Array.fromAsync(bucket.list('dated'))
    expect(Math.abs(modifiedMs - Date.now())).toBeLessThan(600_000)
    await bucket.close()
  })
})

describe.skipIf(minioMissing !== '')(
  `minio in another region, with TLS${minioMissing === '' ? '' : ` (${minioMissing})`}`,
  () => {
    let minio: Minio
    let buckets = 0
    beforeAll(async () => void (minio = await startMinio({ region: 'eu-central-1', tls: true })))
    afterAll(() => minio?.close())

    const open = (
      settings = '',
      { environment = {}, endpoint = minio.endpoint, prefix = `of/${buckets++}` } = {},
    ): Bucket => {
      const more = `http_config: { insecure_skip_verify: true }${settings === '' ? '' : `, ${settings}`}`
      const yaml = s3Yaml(endpoint, minio.key, minio.secret, prefix).replace('insecure: true', more)
      const disk = simulatedDisk(seededRng(1))
      disk.write('/key', new Uint8Array(32).fill(7))
      return bucketOf(yaml, {
        ...testPorts(nodeClock(), disk, nodeHttp({ environment: {}, userAgent: 'test' })),
        environment,
      })
    }
    const encrypted = 'sse_config: { type: SSE-C, encryption_key: /key }'
    for (const settings of ['', 'send_content_md5: false', 'signature_version2: true', encrypted])
      bucketConformance(`minio with { ${settings} }`, async () => open(settings), 3)

    it.each(['eu-central-1', 'us-west-2'])('lists with AWS_REGION=%s', async (AWS_REGION) => {
      expect(await Array.fromAsync(open('', { environment: { AWS_REGION } }).list(''))).toEqual([[]])
    })

    it('names the right region if the configured one is wrong', async () => {
      await expect(open('region: us-west-2').get('x')).rejects.toMatchObject({
        code: 'CONFIG_INVALID',
        message: expect.stringContaining('eu-central-1'),
      })
    })

    it('an object with SSE-C cannot be read without its key', async () => {
      await open(encrypted, { prefix: 'secret' }).put('x', uploadOf(Uint8Array.of(1)))
      await expect(open('', { prefix: 'secret' }).get('x')).rejects.toThrow('Server Side Encryption')
    })

    it('uploads and reads through connections that are reset', async () => {
      // every other connection breaks after a megabyte in either direction
      let connections = 0
      let resets = 0
      const proxy = createServer((client) => {
        const server = connect(Number(minio.endpoint.split(':')[1]), '127.0.0.1')
        let left = connections++ % 2 === 0 ? 1 << 20 : 7 << 20
        for (const [from, to] of [
          [client, server],
          [server, client],
        ]) {
          from.pipe(to)
          from.on('error', () => {}).on('close', () => to.destroy())
          from.on('data', ({ length }) => left > 0 && (left -= length) <= 0 && (resets++, client.resetAndDestroy()))
        }
      })
      await once(proxy.listen(0, '127.0.0.1'), 'listening')
      const bucket = open('', { endpoint: `127.0.0.1:${proxy.address().port}` })
      onTestFinished(async () => void (await bucket.close(), proxy.close()))
      const large = new Uint8Array(11 << 20).map((_, i) => (i * 2654435761) >>> 24)
      await bucket.put('large', uploadOf(large))
      expect(
        Buffer.compare(await bucket.get('large', { offset: 9, length: 6 << 20 }), large.subarray(9, 9 + (6 << 20))),
      ).toBe(0)
      expect(resets).toBeGreaterThanOrEqual(4)
    })
  },
)
