import { decodeJwt } from 'jose'
import { expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import type { Bucket } from '../../src/storage/bucket/clients/bucket.ts'
import { nodeKeys } from '../../src/core/ports/node/keys.ts'
import { nodeClock } from '../../src/core/ports/node/clock.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { simulatedNetwork } from '../../src/core/ports/simulated/http.ts'
import { gcsHost } from '../support/buckets/gcs-host.ts'
import { bucketOf, testPorts } from '../support/buckets/objstore.ts'
import { bucketConformance } from './bucket.ts'

/** A machine in Google's cloud, whose metadata server is `metadata`. */
function onGcs(
  settings = 'bucket: blocks, chunk_size_bytes: 5242880',
  token = 'good',
): { bucket: Bucket; assertions: object[] } {
  const clock = nodeClock()
  const network = simulatedNetwork(clock, seededRng(1))
  network.serve('storage.googleapis.com', gcsHost('blocks', 'good'))
  network.serve('metadata', () => ({
    status: 200,
    body: new TextEncoder().encode(`{"access_token":"${token}","expires_in":3600}`),
  }))
  const assertions: object[] = []
  network.serve('tokens', ({ body }) => {
    assertions.push(decodeJwt(new URLSearchParams(Buffer.from(body).toString()).get('assertion')))
    return { status: 200, body: Buffer.from('{"access_token":"good","expires_in":3600}') }
  })
  const ports = {
    ...testPorts(clock, simulatedDisk(seededRng(1)), network.http('here')),
    environment: { GCE_METADATA_HOST: 'metadata' },
  }
  return { bucket: bucketOf(`type: GCS\nprefix: some/where\nconfig: { ${settings} }\n`, ports), assertions }
}

bucketConformance('GCS', async () => onGcs().bucket)

it.each([
  [
    'a wrong token',
    'bucket: blocks',
    'bad',
    'cannot read gs://blocks/some/where/x: the credentials are refused (AuthenticationRequired): no',
  ],
  ['no such bucket', 'bucket: none', 'good', 'cannot read gs://none/some/where/x: NoSuchBucket: no'],
])('GCS says what is wrong: %s', async (_, settings, token, message) => {
  await expect(onGcs(settings, token).bucket.get('x')).rejects.toMatchObject({ code: 'CONFIG_INVALID', message })
})

it('GCS takes the key of a service account from the configuration', async () => {
  const account = {
    type: 'service_account',
    client_email: 'me@there',
    private_key: nodeKeys().newPair().privateKey,
    token_uri: 'https://tokens',
  }
  const { bucket, assertions } = onGcs(`bucket: blocks, service_account: '${JSON.stringify(account)}'`, 'bad')
  await expect(bucket.get('x')).rejects.toMatchObject({ code: 'NOT_FOUND' })
  expect(assertions).toEqual([
    {
      iss: 'me@there',
      aud: 'https://tokens',
      scope: 'https://www.googleapis.com/auth/devstorage.read_write',
      iat: expect.any(Number),
      exp: expect.any(Number),
    },
  ])
  expect(() => onGcs(`bucket: blocks, service_account: '{"type":"other"}'`)).toThrow(
    'cannot use the service account: credentials of type "other" are not supported',
  )
})
