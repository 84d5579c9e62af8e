// How clouds are told who we are: what Azure's logins send and take, and which way logins go.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it, onTestFinished, vi } from 'vitest'
import { sendingClient } from '../../../../src/storage/remote-write/signed-client.ts'
import { googleLogin } from '../../../../src/core/cloud/google.ts'
import { loadConfig } from '../../../../src/config/prometheus-config.ts'
import { azureTokens } from '../../../../src/core/cloud/azure.ts'
import { Api } from '../../../../src/core/cloud/api.ts'
import { openMechanism } from '../../../../src/ingest/discovery/open.ts'
import { SharedWatches } from '../../../../src/ingest/discovery/kubernetes/shared.ts'
import { defaultHttpClientOptions } from '../../../../src/core/model/http-options.ts'
import type { Http } from '../../../../src/core/ports/http.ts'
import { memoryFiles } from '../../../support/config-files.ts'
import { discoveryBench } from '../../../support/discovery/discovery.ts'
import { clientCertificate } from '../../../support/certificates.ts'
import { shortKey } from '../../../support/odd-certificates.ts'

// Virtual time does not wait for an import
await Promise.all([discoveryBench().ports.clouds.azure(), discoveryBench().ports.clouds.google()])

const rsaKey = discoveryBench().ports.keys.newPair().privateKey
const directory = mkdtempSync(join(tmpdir(), 'promhive-logins-'))
afterAll(() => rmSync(directory, { recursive: true }))
const written = (name: string, text: string): string => {
  writeFileSync(join(directory, name), text)
  return join(directory, name)
}
const json = (value: unknown) => ({ status: 200, body: new TextEncoder().encode(JSON.stringify(value)) })

/** Stops the real clock, with which the library compares a token's expiry. Returns the second an hour later. */
function stopClock(): number {
  vi.useFakeTimers({ toFake: ['Date'], now: 1_700_000_000_000 })
  onTestFinished(() => void vi.useRealTimers())
  return 1_700_003_600
}

it.each([
  ['as seconds since 1970', (seconds) => ({ expires_on: String(seconds) }), 3480],
  ['as a date', (seconds) => ({ expires_on: new Date(seconds * 1000).toISOString() }), 3480],
  ['not at all', () => ({}), 0],
])('Azure says when a token ends: %s', async (_, end, seconds) => {
  const { network, ports, clock } = discoveryBench()
  const expirySeconds = stopClock()
  let given = 0
  network.serve('169.254.169.254', ({ url, headers }) => {
    expect([url.searchParams.get('resource'), headers['metadata']]).toEqual(['https://x', 'true'])
    return json({ access_token: `t${++given}`, resource: 'https://x', ...end(expirySeconds) })
  })
  const authorize = azureTokens({ kind: 'machine', clientId: '' }, 'https://x/.default', 'https://home', ports)
  const api = new Api(ports.http.client(defaultHttpClientOptions), clock, 5_000, 't', new AbortController().signal)
  const token = async (): Promise<string> => {
    const asked = authorize(api)
    await clock.advance(10)
    return (await asked)['authorization']!
  }
  expect(await token()).toBe('Bearer t1')
  await clock.advance(Math.max(0, seconds * 1000 - 1000))
  expect(await token()).toBe(seconds === 0 ? 'Bearer t2' : 'Bearer t1')
  await clock.advance(2000)
  expect(await token()).toBe(seconds === 0 ? 'Bearer t3' : 'Bearer t2')
})

it('Azure: a certificate that the environment names', async () => {
  const { network, ports, clock } = discoveryBench()
  const forms: URLSearchParams[] = []
  network.serve('home', ({ body }) => {
    forms.push(new URLSearchParams(new TextDecoder().decode(body)))
    return json({ access_token: 't', expires_in: 3600 })
  })
  const environment = {
    AZURE_TENANT_ID: 'tenant',
    AZURE_CLIENT_ID: 'client',
    AZURE_CLIENT_CERTIFICATE_PATH: written('azure.pem', `${clientCertificate}\n${rsaKey}`),
    AZURE_FEDERATED_TOKEN_FILE: '/no/such/file', // the certificate comes first
  }
  const authorize = azureTokens({ kind: 'sdk', tenantId: '' }, 'https://x/.default', 'https://home', {
    ...ports,
    environment,
  })
  const api = new Api(ports.http.client(defaultHttpClientOptions), clock, 5_000, 't', new AbortController().signal)
  const asked = authorize(api)
  await clock.advance(10)
  expect(await asked).toEqual({ authorization: 'Bearer t' })
  const claims: unknown = JSON.parse(
    Buffer.from(forms[0]!.get('client_assertion')!.split('.')[1]!, 'base64url').toString(),
  )
  expect(claims).toMatchObject({ iss: 'client', sub: 'client', aud: 'https://home/tenant/oauth2/v2.0/token' })
})

it('Azure: a workload identity, whose file is read for each login', async () => {
  const { network, ports, clock } = discoveryBench()
  network.serve('own-authority', ({ url, body }) => {
    const form = new URLSearchParams(new TextDecoder().decode(body))
    return json({ access_token: `${url.pathname} ${form.get('client_id')} ${form.get('client_assertion')}` })
  })
  const environment = {
    AZURE_AUTHORITY_HOST: 'https://own-authority/',
    AZURE_TENANT_ID: 'tenant',
    AZURE_CLIENT_ID: 'client',
    AZURE_FEDERATED_TOKEN_FILE: join(directory, 'federated'),
  }
  const authorize = azureTokens({ kind: 'sdk', tenantId: '' }, 'x', 'https://home', { ...ports, environment })
  const api = new Api(ports.http.client(defaultHttpClientOptions), clock, 5_000, 't', new AbortController().signal)
  for (const token of ['first', 'second']) {
    written('federated', `${token}\n`)
    const [headers] = await Promise.all([authorize(api), clock.advance(1_000)])
    expect(headers).toEqual({ authorization: `Bearer /tenant/oauth2/v2.0/token client ${token}` })
  }
})

/** Notes for each request whether the environment's proxy may take it. */
function noting(http: Http, seen: Map<string, boolean>): Http {
  return {
    client(options) {
      const client = http.client(options)
      const { proxyFromEnvironment = false } = options
      return {
        request(request) {
          seen.set(new URL(request.url).host, proxyFromEnvironment && request.isDirect !== true)
          // who signs with a token of OAuth2 asks for it on the way
          if (options.oauth2 !== undefined)
            seen.set(new URL(options.oauth2.tokenUrl).host, options.oauth2.proxyFromEnvironment === true)
          return client.request(request)
        },
        close: () => client.close(),
      }
    },
  }
}

const googleKey = JSON.stringify({
  type: 'service_account',
  client_email: 'e',
  private_key: rsaKey,
  token_uri: 'https://google/token',
})
const kubeconfig = `{current-context: c, contexts: [{name: c, context: {cluster: c, user: u}}], clusters: [{name: c, cluster: {server: 'https://api'}}],
  users: [{name: u, user: {auth-provider: {name: oidc, config: {idp-issuer-url: 'https://issuer', refresh-token: r}}}}]}`
const azure = 'subscription_id: s, tenant_id: t, client_id: c, client_secret: s'
const machine = 'subscription_id: s, authentication_method: ManagedIdentity'
const stackitKey = JSON.stringify({ credentials: { privateKey: shortKey, tokenEndpoint: 'https://stackit/token' } })
const stackit = `project: p, endpoint: 'https://iaas', service_account_key_path: '${written('stackit.json', stackitKey)}'`
const id = '00000000-0000-0000-0000-000000000001'

it.each<[section: string, through: Record<string, boolean>]>([
  ['gce_sd_configs: [{project: p, zone: z}]', { google: true, 'compute.googleapis.com': true }],
  [
    'ovhcloud_sd_configs: [{endpoint: "https://ovh", application_key: a, application_secret: s, consumer_key: c, service: vps}]',
    { ovh: true },
  ],
  [`kubernetes_sd_configs: [{role: node, kubeconfig_file: '${written('kubeconfig', kubeconfig)}'}]`, { issuer: true }],
  [`azure_sd_configs: [{${azure}}]`, { 'login.microsoftonline.com': true, 'management.azure.com': false }],
  [
    `azure_sd_configs: [{${azure}, proxy_url: 'http://own'}]`,
    { 'login.microsoftonline.com': false, 'management.azure.com': false },
  ],
  [`stackit_sd_configs: [{${stackit}}]`, { iaas: false, stackit: false }],
  [`stackit_sd_configs: [{${stackit}, proxy_from_environment: true}]`, { iaas: true, stackit: true }],
  [`azure_sd_configs: [{${machine}, proxy_from_environment: true}]`, { '169.254.169.254': false }],
  ['ec2_sd_configs: [{access_key: a, secret_key: s, proxy_from_environment: true}]', { '169.254.169.254': false }],
  ['ec2_sd_configs: [{region: r, access_key: a, secret_key: s, role_arn: arn}]', { 'sts.r.amazonaws.com': false }],
])("discovery's login by the proxy of the environment: %s", async (section, through) => {
  const bench = discoveryBench()
  const seen = new Map<string, boolean>()
  const http = noting(bench.ports.http, seen)
  bench.network.serve('login.microsoftonline.com', () => json({ access_token: 't', expires_in: 3600 }))
  bench.network.serve('google', () => json({ access_token: 't', expires_in: 3600 }))
  const yaml = `scrape_configs: [{job_name: j, ${section}}]`
  const { config, problems } = loadConfig('/p.yml', { ...memoryFiles({ '/p.yml': yaml }), env: () => undefined })
  expect(problems).toEqual([])
  const kubernetes = new SharedWatches({
    http,
    clock: bench.clock,
    programs: { run: () => Promise.reject(new Error('none')) },
  })
  const environment = { GOOGLE_APPLICATION_CREDENTIALS: written('google.json', googleKey) }
  const mechanism = openMechanism(config!.scrapeJobs[0]!.discovery[0]!, 'j', {
    ...bench.ports,
    http,
    kubernetes,
    environment,
  })
  mechanism.start(() => {})
  await bench.clock.advance(1_000)
  mechanism.stop()
  expect(Object.fromEntries(seen)).toEqual(through)
})

it.each<[section: string, through: Record<string, boolean>]>([
  ['sigv4: {region: r, access_key: a, secret_key: s, role_arn: arn}', { 'sts.r.amazonaws.com': true }],
  [`azuread: {oauth: {client_id: ${id}, client_secret: s, tenant_id: ${id}}}`, { 'login.microsoftonline.com': true }],
  [`google_iam: {credentials_file: '${written('iam.json', googleKey)}'}`, { google: true, receiver: false }],
])("remote write's login by the proxy of the environment: %s", async (section, through) => {
  const { network, ports, clock } = discoveryBench()
  network.serve('google', () => json({ access_token: 't', expires_in: 3600 }))
  const seen = new Map<string, boolean>()
  const yaml = `remote_write: [{url: "http://receiver/w", ${section}}]`
  const { config } = loadConfig('/p.yml', { ...memoryFiles({ '/p.yml': yaml }), env: () => undefined })
  const client = sendingClient(config!.remoteWrite[0]!, noting(ports.http, seen), ports, 'test')
  const sent = client
    .request({ method: 'POST', url: 'http://receiver/w', timeoutMs: 1000, bodyBytesMax: 10 })
    .catch(() => {})
  await clock.advance(10_000)
  await sent
  expect(Object.fromEntries(seen)).toEqual(through)
  await client.close()
})

it.each(['Azure', 'Google'])('%s: while its renewal fails, a token is used until it expires', async (cloud) => {
  const { network, ports, clock } = discoveryBench()
  const expirySeconds = stopClock()
  let requests = 0
  network.serve('169.254.169.254', () =>
    ++requests === 1
      ? json({ access_token: 't', expires_in: 3600, expires_on: expirySeconds, resource: 'https://x' })
      : { ...json({}), status: 500 },
  )
  const authorize =
    cloud === 'Azure'
      ? azureTokens({ kind: 'machine', clientId: '' }, 'https://x/.default', 'https://home', ports)
      : googleLogin(ports, 'x')
  const api = new Api(ports.http.client(defaultHttpClientOptions), clock, 5_000, 't', new AbortController().signal)
  const after = async (seconds: number) => {
    await clock.advance(seconds * 1000)
    const asked = authorize(api).catch(() => null)
    await clock.advance(10)
    return [(await asked)?.['authorization'], requests]
  }
  expect(await after(0)).toEqual(['Bearer t', 1])
  expect(await after(3550)).toEqual(['Bearer t', 2])
  expect(await after(1)).toEqual(['Bearer t', 2])
  expect(await after(48)).toEqual(['Bearer t', 3])
  expect(await after(2)).toEqual([undefined, 4])
})
