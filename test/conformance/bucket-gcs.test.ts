import { expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import type { Bucket } from '../../src/storage/bucket/clients/bucket.ts'
import type { HttpClientOptions } from '../../src/core/model/http-options.ts'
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
): { bucket: Bucket; clients: HttpClientOptions[] } {
  const clock = nodeClock()
  const network = simulatedNetwork(clock, seededRng(1))
  network.serve('storage.googleapis.com', gcsHost('blocks', 'good'))
  network.serve('metadata', () => ({
    status: 200,
    body: new TextEncoder().encode(`{"access_token":"${token}","expires_in":3600}`),
  }))
  const clients: HttpClientOptions[] = []
  const http = { client: (options: HttpClientOptions) => (clients.push(options), network.http('here').client(options)) }
  const ports = {
    ...testPorts(clock, simulatedDisk(seededRng(1)), http),
    environment: { GCE_METADATA_HOST: 'metadata' },
  }
  return { bucket: bucketOf(`type: GCS\nprefix: some/where\nconfig: { ${settings} }\n`, ports), clients }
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

it('GCS takes the key of a service account from the configuration', () => {
  const account = {
    type: 'service_account',
    client_email: 'me@there',
    private_key: 'pem',
    private_key_id: '7',
    token_uri: 'https://tokens',
  }
  const { clients } = onGcs(`bucket: blocks, service_account: '${JSON.stringify(account)}'`)
  expect(clients.find(({ oauth2 }) => oauth2 !== undefined)?.oauth2).toMatchObject({
    clientId: 'me@there',
    clientCertificateKey: 'pem',
    tokenUrl: 'https://tokens',
    scopes: ['https://www.googleapis.com/auth/devstorage.read_write'],
  })
  expect(() => onGcs(`bucket: blocks, service_account: '{"type":"external_account"}'`)).toThrow(
    'cannot use the service account: credentials of type "external_account" are not supported',
  )
})
