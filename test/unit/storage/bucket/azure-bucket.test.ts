import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { azureSignature } from '../../../../src/storage/bucket/clients/azure-signature.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { simulatedNetwork, type HostHandler } from '../../../../src/core/ports/simulated/http.ts'
import { nodeClock } from '../../../../src/core/ports/node/clock.ts'
import { azuriteKey } from '../../../support/buckets/azurite.ts'
import { azureYaml, bucketOf, testPorts } from '../../../support/buckets/objstore.ts'

const refuse = (status: number, code: string, headers = {}) => ({
  status,
  headers,
  body: new TextEncoder().encode(
    `<?xml version="1.0"?><Error><Code>${code}</Code><Message>no\nRequestId:1</Message></Error>`,
  ),
})

function bucketOn(yaml: string, handler: HostHandler) {
  const clock = nodeClock()
  const network = simulatedNetwork(clock, seededRng(1))
  network.serve('azure', handler)
  network.serve('a.azure', handler)
  const ports = testPorts(clock, simulatedDisk(seededRng(1)), network.http('here'))
  return bucketOf(yaml, { ...ports, environment: { AZURE_AUTHORITY_HOST: 'https://azure' } })
}

it('signs as Azure wants it', () => {
  const headers = {
    'x-ms-version': '2021-12-02',
    'x-ms-date': 'Thu, 01 Jan 2026 00:00:00 GMT',
    'content-type': 'text/plain',
  }
  const request = {
    method: 'PUT',
    url: 'http://azure/account/blocks/a%20b?comp=block&blockid=MA%3D%3D',
    headers,
    bodyBytes: 3,
  }
  expect(azureSignature(request, 'account', azuriteKey)).toBe(
    'SharedKey account:XngqDssD6hVLLeM4Mkrx62T/hS86IiJyr9jHzJLXMRw=',
  )
})

it('creates a container that is missing, and believes Azure about the time', async () => {
  const seen: string[] = []
  const answers = [
    refuse(404, 'ContainerNotFound'),
    { status: 201 },
    { status: 200, body: Uint8Array.of(1) },
    refuse(403, 'AuthenticationFailed', { date: 'Thu, 01 Jan 2037 00:00:00 GMT' }),
    { status: 200, body: Uint8Array.of(2) },
    refuse(403, 'AuthenticationFailed', { date: 'Thu, 01 Jan 2037 00:00:00 GMT' }),
  ]
  const bucket = bucketOn(azureYaml('http://azure'), ({ method, url, headers }) => {
    seen.push(
      `${method} ${url.pathname}${url.search} ${headers['x-ms-date']!.slice(12, 16) === '2037' ? 'in 2037' : 'now'}`,
    )
    return answers.shift()!
  })
  expect(await bucket.get('x')).toEqual(Uint8Array.of(1))
  expect(await bucket.get('x')).toEqual(Uint8Array.of(2))
  await expect(bucket.get('x')).rejects.toMatchObject({
    code: 'CONFIG_INVALID',
    message: 'cannot read azure://devstoreaccount1/blocks/x: the credentials are refused (AuthenticationFailed): no',
  })
  const get = 'GET /blocks/x'
  expect(seen).toEqual([
    `${get} now`,
    'PUT /blocks?restype=container now',
    `${get} now`,
    `${get} now`,
    `${get} in 2037`,
    `${get} in 2037`,
  ])
})

it('asks for a token where there is no key, and says when it is refused', async () => {
  const application =
    'storage_account: a, endpoint: azure, container: blocks, az_tenant_id: t, client_id: c, client_secret'
  const handler: HostHandler = ({ url, headers, body }) => {
    if (url.pathname !== '/t/oauth2/v2.0/token')
      return { status: 200, body: new TextEncoder().encode(headers['authorization']) }
    const form = new URLSearchParams(new TextDecoder().decode(body))
    if (form.get('client_secret') !== 'good') return refuse(401, 'invalid_client')
    return {
      status: 200,
      body: new TextEncoder().encode(`{"access_token":"for ${form.get('scope')}","expires_in":3600}`),
    }
  }
  const good = bucketOn(`type: AZURE\nconfig: { ${application}: good }\n`, handler)
  expect(new TextDecoder().decode(await good.get('x'))).toBe('Bearer for https://storage.azure.com/.default')
  await expect(bucketOn(`type: AZURE\nconfig: { ${application}: bad }\n`, handler).get('x')).rejects.toMatchObject({
    code: 'CONFIG_INVALID',
  })
})
