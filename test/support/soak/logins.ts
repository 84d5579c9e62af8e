// Soaks of logins. A round is one login on a new TLS connection.
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { get } from 'node:https'
import { createSecureContext } from 'node:tls'
import { hashSync } from 'bcryptjs'
import { client, startMockProvider } from '../access/mock-provider.ts'
import { programAddress, rate, repeat, type Site, type Soak } from './site.ts'

const email = 'kim@example.org'
const grants = [{ users: [email], may: ['read'] }]
const guardedPath = '/api/v1/status/buildinfo'
type Settings = Readonly<{ access?: object; web?: object; tls?: object }>

/** Returns a function that makes a request, and checks its status. */
async function startGuarded(site: Site, { access, web, tls }: Settings) {
  const webConfig = { tls_server_config: { cert_file: 'chain.pem', key_file: 'leaf.key', ...tls }, ...web }
  const flags = [`--web.config.file=${site.write('web.yml', webConfig)}`]
  if (access !== undefined) flags.push(`--web.access.file=${site.write('access.yml', access)}`)
  await site.startServer({}, flags)

  const secureContext = createSecureContext(site.tls)
  return async (path: string, headers: Readonly<Record<string, string>>, status = 200): Promise<IncomingMessage> => {
    const [response] = await once(
      get(`https://${programAddress}${path}`, { headers, secureContext, agent: false }),
      'response',
    )
    await once(response.resume(), 'end')
    assert.equal(response.statusCode, status)
    return response
  }
}

const withHeaders =
  (settings: Settings, headers: Readonly<Record<string, string>>, status = 200): Soak =>
  async (site) => {
    const request = await startGuarded(site, settings)
    return repeat(async () => void (await request(guardedPath, headers, status)))
  }

const token = 'a-token-of-the-soak'
const tokenAccess = {
  tokens: [{ name: 'soak', sha256: createHash('sha256').update(token).digest('hex') }],
  grants: [{ tokens: ['soak'], may: ['read'] }],
}

export const loginSoaks: Readonly<Record<string, Soak>> = {
  password: withHeaders(
    { web: { basic_auth_users: { kim: hashSync('secret', 4) } } },
    { authorization: `Basic ${btoa('kim:secret')}` },
  ),
  token: withHeaders({ access: tokenAccess }, { authorization: `Bearer ${token}` }),
  'wrong token': withHeaders({ access: tokenAccess }, { authorization: 'Bearer wrong' }, 401),
  proxy: withHeaders(
    { access: { proxy: { from: ['127.0.0.1/32'], user_header: 'X-User' }, grants } },
    { 'x-user': email },
  ),
  'client certificate': withHeaders(
    {
      tls: {
        client_auth_type: 'RequireAndVerifyClientCert',
        client_ca_file: 'root.pem',
        client_allowed_sans: ['localhost'],
      },
    },
    {},
  ),

  async JWT(site) {
    const provider = await startMockProvider({ tls: site.tls })
    const jwt = [{ issuer: provider.issuer, audiences: [client.id] }]
    const request = await startGuarded(site, { access: { jwt, grants } })
    return repeat(
      async () =>
        void (await request(guardedPath, {
          authorization: `Bearer ${provider.token({ email, email_verified: true })}`,
        })),
    )
  },

  async 'OpenID Connect'(site) {
    const provider = await startMockProvider({ tls: site.tls, id: { email, email_verified: true } })
    const oidc = {
      issuer: provider.issuer,
      client_id: client.id,
      client_secret_file: site.write('secret', client.secret),
    }
    const request = await startGuarded(site, { access: { oidc, grants } })
    const cookieOf = ({ headers }: IncomingMessage) => ({ cookie: headers['set-cookie']![0]!.split(';')[0]! })
    return repeat(async () => {
      const begun = await request('/login', {}, 302)
      const { state, nonce } = Object.fromEntries(new URL(begun.headers.location!).searchParams)
      const done = await request(`/login/callback?state=${state}&code=${nonce}`, cookieOf(begun), 302)
      await request(guardedPath, cookieOf(done))
    })
  },

  /** The server logs in at a target, with tokens that expire at once. */
  async 'OAuth 2 of scrapes'(site) {
    let tokens = 0
    await site.serve('https', 443, ({ url }) => {
      if (url.pathname !== '/token') return { status: 200, headers: { 'content-type': 'text/plain' }, text: 'a 1\n' }
      tokens++
      const grant = { access_token: `token-${tokens}`, token_type: 'Bearer', expires_in: 1 }
      return { status: 200, headers: { 'content-type': 'application/json' }, text: JSON.stringify(grant) }
    })
    const oauth2 = { client_id: 'id', client_secret: 'secret', token_url: 'https://localhost/token' }
    const job = { scheme: 'https', oauth2, static_configs: [{ targets: ['localhost:443'] }] }
    const jobs = Array.from({ length: rate * 2 }, (_, i) => ({ job_name: `job-${i}`, ...job }))
    await site.startServer({ global: { scrape_interval: '2s' }, scrape_configs: jobs })
    return () => tokens
  },
}
