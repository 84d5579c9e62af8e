// The logins of Google's library. The keys name hosts on loopback where nothing listens, which only the simulated
// network serves. So a request that bypasses our HTTP client fails, and stays on this machine.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { Cancel } from '../../../src/core/base/cancel.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { Api } from '../../../src/core/cloud/api.ts'
import { googleLogin } from '../../../src/core/cloud/google.ts'
import { defaultHttpClientOptions } from '../../../src/core/model/http-options.ts'
import { nodeClock } from '../../../src/core/ports/node/clock.ts'
import { nodeClouds } from '../../../src/core/ports/node/clouds/clouds.ts'
import { simulatedNetwork } from '../../../src/core/ports/simulated/http.ts'
import { temporaryDirectory } from '../../support/processes.ts'

const directory = temporaryDirectory()
afterAll(() => directory.remove())
const file = join(directory.path, 'token')
writeFileSync(file, 'hunter2')

const origin = 'http://127.0.0.1:1'
const federated = {
  type: 'external_account',
  audience: '//iam.googleapis.com/projects/1/locations/global/workloadIdentityPools/p/providers/p',
  subject_token_type: 'urn:ietf:params:oauth:token-type:jwt',
  token_url: `${origin}/exchange`,
  credential_source: { file },
}

/** Authorizes two requests. Returns the header of the last or the error, and the paths that were requested. */
async function authorizeWith(key) {
  const clock = nodeClock()
  const network = simulatedNetwork(clock, seededRng(1))
  const paths = []
  network.serve('127.0.0.1:1', ({ url, headers, body }) => {
    paths.push(url.pathname)
    const form = new URLSearchParams(Buffer.from(body ?? '').toString())
    const response = {
      '/subject': { id: 'fetched' },
      '/exchange': { access_token: `${form.get('subject_token')} for ${form.get('scope')}`, expires_in: 3600 },
      '/a:generateAccessToken': { accessToken: `as ${headers['authorization']}`, expireTime: '2999-01-01T00:00:00Z' },
    }[url.pathname]
    const refusal = { error: 'invalid_grant', error_description: 'no' }
    return { status: response ? 200 : 400, body: Buffer.from(JSON.stringify(response ?? refusal)) }
  })
  const api = new Api(network.http('us').client(defaultHttpClientOptions), clock, 30_000, 'test', new Cancel())
  const authorize = googleLogin({ clock, clouds: nodeClouds(), environment: {} }, 'x', { text: JSON.stringify(key) })
  const outcome = await authorize(api)
    .then(() => authorize(api))
    .then(
      ({ authorization }) => authorization,
      ({ message }) => message,
    )
  return { outcome, paths }
}

it.each([
  ['a file', {}, 'Bearer hunter2 for x', ['/exchange']],
  [
    'a URL',
    { credential_source: { url: `${origin}/subject`, format: { type: 'json', subject_token_field_name: 'id' } } },
    'Bearer fetched for x',
    ['/subject', '/exchange'],
  ],
  [
    'a file, as a service account',
    { service_account_impersonation_url: `${origin}/a:generateAccessToken` },
    'Bearer as Bearer hunter2 for https://www.googleapis.com/auth/cloud-platform',
    ['/exchange', '/a:generateAccessToken'],
  ],
])('workload identity federation logs in once with the token of %s', async (_, settings, outcome, paths) => {
  expect(await authorizeWith({ ...federated, ...settings })).toEqual({ outcome, paths })
})

it.each([
  [{ ...federated, token_url: `${origin}/refusing` }, /refusing answered 400: .*invalid_grant/],
  [{ ...federated, credential_source: { file: `${file}.gone` } }, /token.gone does not exist/],
  [{ ...federated, credential_source: { file, format: { type: 'json', subject_token_field_name: 'id' } } }, /format/],
  [{ type: 'service_account', client_email: 'e', private_key: 'hunter2', token_uri: origin }, /DECODER|key/],
])('a failed login gives its cause without secrets: %#', async (key, cause) => {
  const { outcome } = await authorizeWith(key)
  expect(outcome).toMatch(cause)
  expect(outcome).not.toContain('hunter2')
})
